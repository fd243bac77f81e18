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
    /// The voters, sorted by id.
    public let voters: [MemberID]
    /// The learners that become voters as soon as they have caught up, sorted by id.
    public let joining: [MemberID]
    /// The pending change, or `nil` if no voters are being replaced.
    public let change: Change?
    /// The highest id that any member ever had: none is given out twice.
    package let highestID: UInt16

    /// A replacement of voters that is in progress.
    public struct Change: Sendable, Hashable {
        /// The members after the change, sorted by id.
        public let members: [MemberID]
        /// The voters after the change, sorted by id.
        public let voters: [MemberID]
        /// Whether joint consensus has begun, so that decisions need both the old and new
        /// majorities.
        ///
        /// While this is `false`, the new voters are still catching up.
        public let isJoint: Bool
    }

    /// - Parameter highestID: If it was another member's that is gone.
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

    /// That of a group which all of these found.
    package init(founders: [Peer]) { self.init(members: founders, voters: founders.map(\.id)) }

    /// The most voters a group may have.
    package static let mostVoters = 9

    /// The members that receive the log but do not vote, sorted by id.
    public var learners: [MemberID] { members.map(\.id).filter { !hasVote($0) } }

    /// Returns whether a member belongs to this configuration, as a voter or otherwise.
    public func contains(_ member: MemberID) -> Bool { members.contains { $0.id == member } }

    /// Whether a member was one and is none any more, rather than not yet.
    func hasRemoved(_ member: MemberID) -> Bool {
        !contains(member) && member.rawValue <= highestID
    }

    /// Whether a member's vote counts, of whichever voters it is one.
    package func hasVote(_ member: MemberID) -> Bool {
        voters.contains(member) || successors?.contains(member) ?? false
    }

    /// Whether a member that leads may go on: not if it is about to lose its vote.
    package func mayKeepLeading(_ member: MemberID) -> Bool {
        (successors ?? voters).contains(member)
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

    /// The voters besides ``voters``, if there are any.
    private var successors: [MemberID]? {
        guard let change, change.isJoint else { return nil }
        return change.voters
    }

    /// The highest value that a majority of voters has reached, given what each has; while voters are replaced, of
    /// the old ones and of the new.
    ///
    /// Recomputed from scratch every time: an incremental tracker is where quorum bugs live.
    package func reachedByQuorum<Value: Comparable>(_ value: (MemberID) -> Value) -> Value {
        let reached = Self.reached(voters, value)
        guard let successors else { return reached }
        return min(reached, Self.reached(successors, value))
    }

    private static func reached<Value: Comparable>(
        _ voters: [MemberID], _ value: (MemberID) -> Value
    ) -> Value {
        // There are few voters, so counting costs less than sorting a new array.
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

    /// Whether a majority of voters satisfies a condition; while they are replaced, one of the old and one of the new.
    package func quorumSatisfies(_ condition: (MemberID) -> Bool) -> Bool {
        func satisfies(_ voters: [MemberID]) -> Bool {
            voters.count(where: condition) >= Self.quorum(of: voters)
        }
        return satisfies(voters) && successors.map(satisfies) ?? true
    }

    /// How many voters make a majority.
    package static func quorum(of voters: [MemberID]) -> Int { voters.count / 2 + 1 }
}

extension Configuration: CustomStringConvertible {
    /// The voters, learners and pending changes, such as
    /// `1, 2 (learning: 3), and 4 once caught up`.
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

/// The configurations of a log, in log order; the newest is in force, committed or not.
///
/// A configuration takes effect when appended (dissertation §4.1), so a history is needed to take one back when the
/// log is truncated, and to know which one held where a state stands.
package struct ConfigurationHistory: Sendable, Equatable {
    /// A configuration and the entry that brought it.
    package struct Step: Sendable, Hashable {
        package let index: LogIndex
        package let configuration: Configuration

        package init(index: LogIndex, configuration: Configuration) {
            self.index = index
            self.configuration = configuration
        }
    }

    /// The one in force.
    package private(set) var newest: Step
    private var earlier: [Step] = []

    /// - Parameter first: What the group was founded with, or what a state says.
    package init(_ first: Step) { newest = first }

    /// A configuration is in force from an entry on.
    package mutating func append(_ configuration: Configuration, at index: LogIndex) {
        precondition(index > newest.index, "a configuration at \(index) after \(newest.index)")
        earlier.append(newest)
        newest = Step(index: index, configuration: configuration)
    }

    /// Entries from an index on are void, and so is what they brought.
    package mutating func truncate(from index: LogIndex) {
        while newest.index >= index, let last = earlier.popLast() { newest = last }
    }

    /// Nobody will ask any more what held before an entry.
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

    /// What held after an entry.
    package func step(at index: LogIndex) -> Step {
        if newest.index <= index { return newest }
        return earlier.last { $0.index <= index } ?? earlier.first ?? newest
    }
}
