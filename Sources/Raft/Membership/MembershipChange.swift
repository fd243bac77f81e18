// SPDX-License-Identifier: Apache-2.0

/// A change to a group's membership.
///
/// Changes that you request together are applied as one, so any set of voters can replace any
/// other. A new member that replaces no other member does not block anything while it catches up.
public enum MembershipChange: Sendable, Hashable {
    /// Adds a member with the given transport address.
    ///
    /// The member becomes a voter once it has caught up, unless `isLearner` is `true`. If an
    /// unreachable member has the same address, the new member replaces it, and votes only if the
    /// old one did.
    case add(address: String, isLearner: Bool = false)
    /// Removes a member permanently. Its id is never reused.
    case remove(MemberID)
    /// Makes a learner a voter.
    case promote(MemberID)
    /// Makes a voter a learner.
    case demote(MemberID)
    /// Changes a member's transport address.
    ///
    /// A process that still runs at the old address is disconnected and stops. So the other voters
    /// must form a reachable majority, unless the member is the only voter.
    case move(MemberID, to: String)
}

extension Configuration {
    /// The most members a group may have.
    package static let maximumMembers = 64

    /// Returns the first configuration of a membership change.
    ///
    /// If an earlier change is still waiting for members to catch up, the result combines the two.
    /// - Parameters:
    ///   - changes: The changes, which are applied together.
    ///   - isReachable: Whether the leader has recently heard from a member.
    /// - Throws: If a change is invalid, or the result would not be a valid configuration.
    package func changed(
        by changes: [MembershipChange], isReachable: (MemberID) -> Bool
    ) throws(MembershipError) -> Configuration {
        var draft = MembershipDraft(self)
        for change in changes { try draft.take(change, isReachable: isReachable) }
        return try draft.configuration()
    }

    /// The joint configuration that starts joint consensus for this configuration's pending change of voters; nil if no
    /// change is pending, or this configuration is already joint.
    package var begun: Configuration? {
        guard let change, !change.isJoint else { return nil }
        return Configuration(
            members: members, voters: voters, joining: joining,
            change: Change(members: change.members, voters: change.voters, isJoint: true),
            highestID: highestID)
    }

    /// Returns the joint configuration that makes voters of joining members that have caught up.
    package func giving(votesTo newcomers: [MemberID]) -> Configuration {
        Configuration(
            members: members, voters: voters,
            joining: joining.filter { !newcomers.contains($0) },
            change: Change(
                members: members.map(\.id), voters: (voters + newcomers).sorted(), isJoint: true),
            highestID: highestID)
    }

    /// The final configuration that follows this joint configuration; nil if this one is not joint.
    package var completed: Configuration? {
        guard let change, change.isJoint else { return nil }
        return Configuration(
            members: members.filter { change.members.contains($0.id) }, voters: change.voters,
            joining: joining, highestID: highestID)
    }
}

/// The target membership, built up by applying the requested changes one at a time.
private struct MembershipDraft {
    private let current: Configuration
    /// All current and added members, including those that the changes remove.
    private var members: [Peer]
    private var staying: [MemberID]
    private var voters: [MemberID]
    private var joining: [MemberID]
    /// The members that these changes add as voters or promote.
    private var newcomers: [MemberID] = []
    /// True if a change removes or demotes a voter. Replacing an unreachable member at its address does not count.
    private var takesVotes = false
    private var highestID: UInt16

    init(_ current: Configuration) {
        self.current = current
        members = current.members
        staying = current.change?.members ?? members.map(\.id)
        voters = current.change?.voters ?? current.voters
        joining = current.joining
        highestID = current.highestID
    }

    mutating func take(
        _ change: MembershipChange, isReachable: (MemberID) -> Bool
    ) throws(MembershipError) {
        switch change {
        case .add(let address, let isLearner):
            try require(address)
            var isLearner = isLearner
            if let other = member(at: address) {
                guard !isReachable(other) else { throw .addressInUse(address, by: other) }
                isLearner = isLearner || !hasVote(other)
                remove(other)
            }
            guard let id = MemberID(UInt64(highestID) + 1) else { throw .tooMany }
            highestID = id.rawValue
            members.append(Peer(id: id, address: address))
            staying.append(id)
            if !isLearner { newcomers.append(id) }
        case .remove(let member):
            try require(member)
            takesVotes = takesVotes || voters.contains(member)
            remove(member)
        case .promote(let member):
            try require(member)
            guard !hasVote(member) else { throw .votesAlready(member) }
            // A voter whose demotion is still pending keeps its vote. It must not be listed as joining too.
            if current.voters.contains(member) {
                voters.append(member)
            } else {
                newcomers.append(member)
            }
        case .demote(let member):
            try require(member)
            guard hasVote(member) else { throw .learnsAlready(member) }
            takesVotes = takesVotes || voters.contains(member)
            takeVote(from: member)
        case .move(let member, let address):
            try require(member)
            try require(address)
            if let other = self.member(at: address), other != member {
                throw .addressInUse(address, by: other)
            }
            members.removeAll { $0.id == member }
            members.append(Peer(id: member, address: address))
        }
    }

    private func member(at address: String) -> MemberID? {
        members.last { $0.address == address && staying.contains($0.id) }?.id
    }

    private func require(_ member: MemberID) throws(MembershipError) {
        guard staying.contains(member) else {
            throw .unknownMember(member, among: staying.sorted())
        }
    }

    private func require(_ address: String) throws(MembershipError) {
        guard 1...255 ~= address.utf8.count else { throw .unusableAddress }
    }

    private mutating func remove(_ member: MemberID) {
        staying.removeAll { $0 == member }
        takeVote(from: member)
    }

    /// True if the member is a voter in the draft, or will become one when it has caught up.
    private func hasVote(_ member: MemberID) -> Bool {
        voters.contains(member) || joining.contains(member) || newcomers.contains(member)
    }

    private mutating func takeVote(from member: MemberID) {
        voters.removeAll { $0 == member }
        joining.removeAll { $0 == member }
        newcomers.removeAll { $0 == member }
    }

    func configuration() throws(MembershipError) -> Configuration {
        // If the changes also remove or demote voters, all new voters get their votes together, once all have caught
        // up. Otherwise each new voter gets its vote as soon as it has caught up.
        let voters = takesVotes ? voters + newcomers : voters
        let joining = takesVotes ? joining : joining + newcomers
        guard !voters.isEmpty else { throw .noVoterLeft }
        // Until a pending change is complete, the current voters count toward the limit too.
        guard
            max(voters.count, current.voters.count) + joining.count <= Configuration.maximumVoters,
            staying.count <= Configuration.maximumMembers
        else { throw .tooMany }
        let isLasting = Set(voters) == Set(current.voters)
        return Configuration(
            members: members.filter {
                staying.contains($0.id) || !isLasting && current.voters.contains($0.id)
            },
            voters: current.voters, joining: joining,
            change: isLasting
                ? nil
                : Configuration.Change(
                    members: staying.sorted(), voters: voters.sorted(), isJoint: false),
            highestID: highestID)
    }
}
