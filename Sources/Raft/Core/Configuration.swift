// SPDX-License-Identifier: Apache-2.0

/// The members of a group, and which of them are voters (dissertation §4).
///
/// Voters are replaced in steps, each of which is a log entry. First, new members catch up as
/// learners. Next, every decision needs a majority of both the old and the new voters (joint
/// consensus, §4.3). Finally, only the new voters count. Any set of voters can therefore replace
/// any other, and a new leader completes a change that its predecessor started.
public struct Configuration: Sendable, Hashable {
    /// All members and their transport addresses, sorted by id.
    public let members: [Peer]
    /// The voters, sorted by id. While ``change`` is pending, these are the old voters, and it holds the new ones.
    public let voters: [MemberID]
    /// The learners that are to become voters once they have caught up, sorted by id.
    ///
    /// A learner that gets its vote through the pending ``change`` is listed there instead.
    public let joining: [MemberID]
    /// The members and voters that the group is changing to, or `nil` if no such change is pending.
    public let change: Change?
    /// The highest id in this or any earlier configuration. New members get higher ids than this.
    package let highestID: UInt16

    /// A membership change in progress that adds, removes or replaces voters.
    public struct Change: Sendable, Hashable {
        /// All members after the change, both voters and learners, sorted by id.
        public let members: [MemberID]
        /// The voters after the change, sorted by id.
        public let voters: [MemberID]
        /// Whether joint consensus has begun, so that decisions need both the old and new
        /// majorities.
        ///
        /// While this is `false`, the new voters are still catching up.
        public let isJoint: Bool
    }

    /// - Parameter highestID: The highest id assigned so far. It matters only if that member has been removed.
    package init(
        members: [Peer], voters: [MemberID], joining: [MemberID] = [], change: Change? = nil,
        highestID: UInt16 = 0
    ) {
        self.members = members.sorted { $0.id < $1.id }
        self.voters = voters.sorted()
        self.joining = joining.sorted()
        self.change = change
        self.highestID = max(highestID, self.members.last?.id.rawValue ?? 0)
    }

    /// Creates the first configuration of a group, in which all initial members are voters.
    package init(initialMembers: [Peer]) {
        self.init(members: initialMembers, voters: initialMembers.map(\.id))
    }

    /// The most voters a group may have.
    package static let maximumVoters = 9

    /// The members that receive the log but do not vote, sorted by id.
    public var learners: [MemberID] { members.map(\.id).filter { !hasVote($0) } }

    /// Returns whether a member belongs to this configuration, as a voter or otherwise.
    public func contains(_ member: MemberID) -> Bool { members.contains { $0.id == member } }

    /// True if the member has been removed: it is not in this configuration, and its id is at most ``highestID``.
    ///
    /// A higher id may belong to a member that a later configuration adds, so it does not count as removed. If the
    /// initial members' ids have gaps, the unused ids in those gaps do count as removed.
    func hasRemoved(_ member: MemberID) -> Bool {
        !contains(member) && member.rawValue <= highestID
    }

    /// True if the member is a voter. During joint consensus, both the old and the new voters are.
    package func hasVote(_ member: MemberID) -> Bool {
        voters.contains(member) || incomingVoters?.contains(member) ?? false
    }

    /// True if the member may remain the leader. During joint consensus, only the new voters may.
    package func mayKeepLeading(_ member: MemberID) -> Bool {
        (incomingVoters ?? voters).contains(member)
    }

    /// A member's current or upcoming part in the configuration.
    public enum Standing: String, Sendable {
        /// The member votes.
        case voter
        /// The member receives the log but does not vote.
        case learner
        /// The member will vote once it has caught up, or already votes in the new majority.
        case joining
        /// The member will be removed once the new voters have taken over.
        case leaving
    }

    /// Returns the standing of a member of this configuration.
    public func standing(of member: MemberID) -> Standing {
        if let change {
            if !change.members.contains(member) { return .leaving }
            if change.voters.contains(member), !voters.contains(member) { return .joining }
        }
        return voters.contains(member) ? .voter : joining.contains(member) ? .joining : .learner
    }

    /// The new voters during joint consensus, when ``voters`` holds the old ones; nil at any other time.
    private var incomingVoters: [MemberID]? {
        guard let change, change.isJoint else { return nil }
        return change.voters
    }

    /// Returns the highest value that a majority of the voters has reached, such as a match index.
    ///
    /// During joint consensus, both a majority of the old voters and a majority of the new ones must have reached it.
    /// The result is recomputed on every call, because incremental tracking is a common source of quorum bugs.
    package func reachedByQuorum<Value: Comparable>(_ value: (MemberID) -> Value) -> Value {
        let reached = Self.reached(voters, value)
        guard let incomingVoters else { return reached }
        return min(reached, Self.reached(incomingVoters, value))
    }

    private static func reached<Value: Comparable>(
        _ voters: [MemberID], _ value: (MemberID) -> Value
    ) -> Value {
        // For each voter's value, count the voters that have reached it. With few voters, that is faster than sorting.
        var reached: Value = value(voters[0])
        for voter in voters.dropFirst() { reached = min(reached, value(voter)) }
        for voter in voters {
            let candidate: Value = value(voter)
            guard candidate > reached else { continue }
            if voters.count(where: { value($0) >= candidate }) >= quorum(of: voters) {
                reached = candidate
            }
        }
        return reached
    }

    /// True if a majority of the voters satisfies a condition.
    ///
    /// During joint consensus, both a majority of the old voters and a majority of the new ones must satisfy it.
    package func quorumSatisfies(_ condition: (MemberID) -> Bool) -> Bool {
        func satisfies(_ voters: [MemberID]) -> Bool {
            voters.count(where: condition) >= Self.quorum(of: voters)
        }
        return satisfies(voters) && incomingVoters.map(satisfies) ?? true
    }

    /// How many voters make a majority.
    package static func quorum(of voters: [MemberID]) -> Int { voters.count / 2 + 1 }
}

extension Configuration: CustomStringConvertible {
    /// A summary of the voters, learners and pending changes.
    ///
    /// For example, `1, 2 (learning: 3), and 4 once caught up` means that members 1 and 2 are voters, member 3 is a
    /// learner, and member 4 is a learner that becomes a voter once it has caught up.
    public var description: String {
        func list(_ members: [MemberID]) -> String {
            members.map(\.description).joined(separator: ", ")
        }
        let learning = learners.filter {
            change?.voters.contains($0) != true && !joining.contains($0)
        }
        return list(voters) + (learning.isEmpty ? "" : " (learning: \(list(learning)))")
            + (joining.isEmpty ? "" : ", and \(list(joining)) once caught up")
            + (change.map {
                $0.isJoint
                    ? ", in a joint configuration with new voters \(list($0.voters))"
                    : ", changing to voters \(list($0.voters)) once they have caught up"
            } ?? "")
    }
}

/// The configurations in a log, in log order. The newest one is in effect, whether or not it is committed.
///
/// A configuration takes effect when it is appended (dissertation §4.1). The earlier ones are kept, because truncating
/// the log can bring one back into effect. Callers also look them up by index, for example for a snapshot.
package struct ConfigurationHistory: Sendable, Equatable {
    /// A configuration and the index of the entry that contains it. A group's initial configuration has index zero.
    package struct Step: Sendable, Hashable {
        package let index: LogIndex
        package let configuration: Configuration

        package init(index: LogIndex, configuration: Configuration) {
            self.index = index
            self.configuration = configuration
        }
    }

    /// The configuration that is in effect.
    package private(set) var newest: Step
    private var earlier: [Step] = []

    /// - Parameter first: The group's initial configuration, or the one in the snapshot that the log follows.
    package init(_ first: Step) { newest = first }

    /// Records the configuration in the entry at `index`. It takes effect immediately.
    package mutating func append(_ configuration: Configuration, at index: LogIndex) {
        precondition(index > newest.index, "a configuration at \(index) after \(newest.index)")
        earlier.append(newest)
        newest = Step(index: index, configuration: configuration)
    }

    /// Discards the configurations at `index` and later, whose entries were truncated.
    package mutating func truncate(from index: LogIndex) {
        while newest.index >= index, let last = earlier.popLast() { newest = last }
    }

    /// Discards the configurations older than the one that was in effect at `index`.
    package mutating func compact(through index: LogIndex) {
        if newest.index <= index { return earlier.removeAll() }
        if let first = earlier.lastIndex(where: { $0.index <= index }) {
            earlier.removeFirst(first)
        }
    }

    /// Whether an entry after `index` has removed a member.
    func hasRemoval(after index: LogIndex) -> Bool {
        let first: LogIndex = step(at: index).index
        return earlier.contains { step in
            step.index >= first
                && !step.configuration.members.allSatisfy { newest.configuration.contains($0.id) }
        }
    }

    /// Returns the configuration that was in effect at `index`, or the oldest known one if that has been discarded.
    package func step(at index: LogIndex) -> Step {
        if newest.index <= index { return newest }
        return earlier.last { $0.index <= index } ?? earlier.first ?? newest
    }
}
