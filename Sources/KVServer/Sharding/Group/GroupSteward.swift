// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft
internal import Synchronization

/// Does what the map asks of a data group's leader: it reports itself, and brings the members and the leadership in
/// line with the plan.
struct GroupSteward {
    private let group: GroupNumber
    private let member: MemberState
    private let writes: WriteBatcher
    private let changes: RecentChanges
    private let switchboard: Switchboard
    /// The time in milliseconds before which no further command or membership change starts.
    private var pausedUntil: UInt64 = 0
    /// When this member became the leader, or last tried to hand over; nil if it does not lead.
    private var leadsSince: UInt64?
    /// When this leader first saw each leaving member.
    private var leavingSince: [MemberID: UInt64] = [:]

    /// Longer than a command or a membership change takes to be committed and recorded.
    private static var stepMilliseconds: UInt64 { 500 }
    /// Front ends stop using a leaving replica within this time.
    private static var leavingMilliseconds: UInt64 { 300 }
    private static var transferMilliseconds: UInt64 { 1000 }

    init(_ group: GroupNumber, _ backEnd: BackEnd, _ calls: GroupCalls, _ switchboard: Switchboard)
    {
        self.group = group
        member = backEnd.member
        writes = backEnd.writes
        changes = RecentChanges(calls, backEnd.member)
        self.switchboard = switchboard
    }

    /// - Returns: True if something is left to do.
    mutating func review(_ status: NodeStatus, _ table: RoutingTable, mayAct: Bool) -> Bool {
        guard mayAct, let record = table.map.group(group), let configuration = status.configuration
        else {
            (leadsSince, leavingSince) = (nil, [:])
            return false
        }
        leadsSince = leadsSince ?? member.now
        guard let slots = member.node.inspect({ $0.slots }) else {
            if let secret = switchboard.definitions.withLock({ $0?.secret }) {
                propose(.initialize(group: group, secret: secret))
            }
            return true
        }
        if record.term < status.term.rawValue {
            changes.propose(.leader(group: group, node: table.node, term: status.term.rawValue))
            return true
        }
        // After a release, the directory closes a move only when this group owns the slots. So this one was aborted.
        if let incoming = slots.incoming, incoming.isOpen, incoming.id <= table.map.lastMove,
            !table.map.moves.contains(where: { $0.id == incoming.id })
        {
            propose(.discard(id: incoming.id))
            return true
        }
        return reviewMembers(record, status, configuration, table)
            || reviewLeader(record, status, table)
    }

    private mutating func propose(_ step: MoveStep) {
        if beginStep() { writes.append(own: KVCommand(step)) }
    }

    private mutating func beginStep() -> Bool {
        guard member.now >= pausedUntil else { return false }
        pausedUntil = member.now + Self.stepMilliseconds
        return true
    }

    /// Adds the missing members first, and removes the others once those vote.
    private mutating func reviewMembers(
        _ record: ClusterMap.Group, _ status: NodeStatus, _ configuration: Configuration,
        _ table: RoutingTable
    ) -> Bool {
        guard status.configuredAt <= status.commitIndex else { return true }
        let members: [MemberID] = configuration.members.map(\.id)
        for replica in record.replicas
        where replica.addedAt <= status.configuredAt.rawValue && !members.contains(replica.member) {
            changes.propose(.replicaRemoved(group: group, member: replica.member))
        }
        let wanted: [ClusterMap.Replica] = record.replicas.filter {
            record.placement.nodes.contains($0.node) && members.contains($0.member)
                && ($0.state == .planned || $0.state == .created)
        }
        let others: [MemberID] = members.filter { id in !wanted.contains { $0.member == id } }
        func isLeaving(_ id: MemberID) -> Bool {
            record.replicas.contains { $0.member == id && $0.state == .leaving }
        }
        if let node = record.placement.nodes.first(where: { node in
            !wanted.contains { $0.node == node }
                && !others.contains { status.node(of: $0) == node && isLeaving($0) }
        }) {
            let lost: MemberID? = record.replicas.first { $0.node == node && $0.state == .lost }?
                .member
            if beginStep() { add(node, replacing: lost) }
            return true
        }
        let areVoters: Bool = wanted.allSatisfy { configuration.voters.contains($0.member) }
        // A member that has no vote yet can go at any time.
        guard
            let other = others.first(where: {
                areVoters || isLeaving($0) || !configuration.voters.contains($0)
            })
        else { return !record.isSettled || !areVoters }
        if other == status.member {
            transfer(to: wanted.map(\.member), status)
        } else if record.replicas.contains(where: { $0.member == other && $0.state == .created }) {
            changes.propose(.replicaState(group: group, member: other, .leaving))
        } else if member.now >= leavingSince[other, default: member.now] + Self.leavingMilliseconds
        {
            if beginStep() { member.node.changeMembers([.remove(other)]) { _ in } }
        } else {
            leavingSince[other] = leavingSince[other] ?? member.now
        }
        return true
    }

    /// A member at the same address is replaced, unless it is running.
    /// - Parameter lost: A lost replica on that node. It may run again if its directory has come back, and then goes first.
    private func add(_ node: MemberID, replacing lost: MemberID?) {
        member.node.changeMembers([.add(address: "\(node)")]) {
            [group, changes, weak member] result in
            if case .failure(.addressInUse(_, by: let running)) = result, running == lost {
                member?.node.changeMembers([.remove(running)]) { _ in }
            }
            guard let outcome = try? result.get(), let invitation = outcome.invitations.first else {
                return
            }
            var writer: ByteWriter = ByteWriter()
            invitation.write(to: &writer)
            let replica: ClusterMap.Replica = ClusterMap.Replica(
                node: node, member: invitation.member, addedAt: outcome.index.rawValue,
                invitation: writer.bytes)
            changes.propose(.replicaAdded(group: group, replica))
        }
    }

    private mutating func reviewLeader(
        _ record: ClusterMap.Group, _ status: NodeStatus, _ table: RoutingTable
    ) -> Bool {
        guard let node = record.placement.nodes.first, node != table.node,
            table.place(of: node)?.isDown == false,
            let preferred = record.replica(on: node)
        else { return false }
        // A new leader would have to abort the move.
        if table.map.move(involving: group)?.source != group {
            transfer(to: [preferred.member], status)
        }
        return true
    }

    /// Transfers the leadership to the first of some members that is a voter, responsive and up to date.
    private mutating func transfer(to candidates: [MemberID], _ status: NodeStatus) {
        guard member.now >= (leadsSince ?? member.now) + Self.transferMilliseconds,
            let successor = candidates.first(where: { status.canLead($0) })
        else { return }
        leadsSince = member.now
        member.node.transferLeadership(to: successor) { _ in }
    }
}

extension NodeStatus {
    /// True if a follower could take over at once, as its leader sees it.
    func canLead(_ member: MemberID) -> Bool {
        guard voters.contains(member),
            let follower = followers.first(where: { $0.member == member })
        else {
            return false
        }
        return !follower.isSentSnapshot && follower.silence < .milliseconds(200)
            && follower.matchIndex > .zero && commitIndex - follower.matchIndex < 64
    }
}
