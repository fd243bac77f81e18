// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Brings a data group's members in line with the plan, on its leader. It adds members first, and removes others later.
struct ReplicaChanger {
    /// What is left to do.
    enum Need: Equatable {
        case nothing, time
        /// The leader has to leave, so one of these members has to take over.
        case successor([MemberID])
    }

    private let member: MemberState
    private let changes: RecentChanges
    private let indexes: IndexSurvey
    /// The time in milliseconds before which no further membership change starts.
    private var pausedUntil: UInt64 = 0
    /// The members that are ready to be removed, and since when.
    private var leaving: (members: [MemberID], since: UInt64) = ([], 0)

    /// Longer than a membership change usually takes to be committed.
    private static var stepMilliseconds: UInt64 { 500 }
    /// Front ends stop using a leaving replica within this time.
    private static var leavingMilliseconds: UInt64 { 300 }

    init(_ member: MemberState, _ changes: RecentChanges, _ indexes: IndexSurvey) {
        (self.member, self.changes, self.indexes) = (member, changes, indexes)
    }

    mutating func review(_ roster: Roster) -> Need {
        let (record, status): (ClusterMap.Group, NodeStatus) = (roster.record, roster.status)
        guard status.configuredAt <= status.commitIndex else { return .time }
        for replica in record.replicas
        where replica.addedAt <= status.configuredAt.rawValue
            && !roster.members.contains(replica.member)
        {
            changes.propose(.replicaRemoved(group: record.id, member: replica.member))
        }
        let isReporting: Bool = reportVoters(roster)
        if let node = roster.nodeWithoutMember {
            // Wait while the directory is still recording this node's new member. Adding the node again would replace
            // that member.
            if !changes.isAddingReplica(on: node), beginStep() {
                add(node, to: record.id, reportsVotes: roster.table.supportsHealing)
            }
            return .time
        }
        let spare: [MemberID] = roster.spareMembers
        let unmarked: [ClusterMap.Replica] = record.replicas.filter {
            spare.contains($0.member) && $0.state == .created
        }
        if spare != leaving.members || !unmarked.isEmpty { leaving = (spare, member.now) }
        guard !spare.isEmpty else {
            return record.isSettled && roster.isComplete && !isReporting ? .nothing : .time
        }
        // A working replica stays until those that replace it can search.
        if unmarked.contains(where: {
            status.voters.contains($0.member) && roster.isRunning($0.member)
        }),
            !indexes.areReady(roster.planned.map(\.node))
        {
            return .time
        }
        guard !spare.contains(status.member) else {
            return .successor(roster.planned.map(\.member))
        }
        // The map that shows this mark also shows every node whose removal has counted on the replica.
        for replica in unmarked {
            changes.propose(.replicaState(group: record.id, member: replica.member, .leaving))
        }
        if member.now >= leaving.since + Self.leavingMilliseconds, beginStep() {
            member.node.changeMembers(spare.map { .remove($0) }, after: status.configuredAt) { _ in
            }
        }
        return .time
    }

    /// - Returns: True if the map does not yet record some planned member as a voter.
    private func reportVoters(_ roster: Roster) -> Bool {
        guard roster.table.supportsHealing, roster.status.configuration?.change == nil else {
            return false
        }
        let unreported: [ClusterMap.Replica] = roster.planned.filter { replica in
            guard roster.status.voters.contains(replica.member) else { return false }
            switch replica.state {
            case .planned: return false
            case .created: return !replica.isKnownVoter
            case .leaving, .lost:
                return roster.isRunning(replica.member) && member.now >= pausedUntil
            }
        }
        for replica in unreported {
            changes.propose(
                .replicaVotes(
                    group: roster.record.id, member: replica.member,
                    term: roster.status.term.rawValue,
                    plan: roster.table.map.planNumber))
        }
        return !unreported.isEmpty
    }

    private mutating func beginStep() -> Bool {
        guard member.now >= pausedUntil else { return false }
        pausedUntil = member.now + Self.stepMilliseconds
        return true
    }

    /// A member at the same address is replaced, unless it is running.
    private func add(_ node: MemberID, to group: GroupNumber, reportsVotes: Bool) {
        member.node.changeMembers([.add(address: "\(node)")], after: nil) { [changes] result in
            guard let outcome = try? result.get(), let invitation = outcome.invitations.first else {
                return
            }
            var writer: ByteWriter = ByteWriter()
            invitation.write(to: &writer)
            let replica: ClusterMap.Replica = ClusterMap.Replica(
                node: node, member: invitation.member, addedAt: outcome.index.rawValue,
                invitation: writer.bytes, isLearner: reportsVotes)
            changes.propose(.replicaAdded(group: group, replica))
        }
    }
}
