// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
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
    /// The time in milliseconds before which no further step is proposed.
    private var pausedUntil: UInt64 = 0
    /// The time in milliseconds before which no further update of the definitions is proposed.
    private var nextUpdate: UInt64 = 0
    /// When this member became the leader, or last tried to hand over; nil if it does not lead.
    private var leadsSince: UInt64?
    private var replicas: ReplicaChanger
    private let indexes: IndexSurvey

    /// Longer than a command takes to be committed.
    private static var stepMilliseconds: UInt64 { 500 }
    private static var transferMilliseconds: UInt64 { 1000 }

    init(_ group: GroupNumber, _ backEnd: BackEnd, _ calls: GroupCalls, _ switchboard: Switchboard)
    {
        self.group = group
        member = backEnd.member
        writes = backEnd.writes
        changes = RecentChanges(calls, backEnd.member)
        self.switchboard = switchboard
        indexes = IndexSurvey(group, backEnd.member, calls)
        replicas = ReplicaChanger(backEnd.member, changes, indexes)
    }

    /// - Returns: True if something is left to do.
    mutating func review(_ status: NodeStatus, _ table: RoutingTable, mayAct: Bool) -> Bool {
        guard mayAct, let record = table.map.group(group), status.configuration != nil
        else {
            leadsSince = nil
            return false
        }
        leadsSince = leadsSince ?? member.now
        let roster: Roster = Roster(
            record, status, table, downAfter: member.options.process.downAfter)
        if table.isStandby || member.isStandby {
            // The primary's log decides everything but the members and the leader.
            guard record.term < status.term.rawValue else {
                return reviewMembers(roster, record, status, table)
            }
            changes.propose(.leader(group: group, node: table.node, term: status.term.rawValue))
            return true
        }
        guard let slots = member.node.inspect({ $0.slots }) else {
            if let secret = switchboard.definitions.withLock({ $0?.secret }) {
                propose(.initialize(group: group, secret: secret))
            }
            return true
        }
        if var adoption = record.repair?.adoption, slots.adoptedAt != adoption.epoch {
            adoption.time = record.createdAt
            if member.view.supports(.selfHealing) { propose(.adopt(adoption)) }
            return true
        }
        let isUpdating: Bool = updateDefinitions()
        // The first leader report opens the group for clients. A repaired group waits for most of its voters, so that
        // writes are replicated.
        let mayOpen: Bool =
            !isUpdating
            && (record.repair == nil || 2 * roster.plannedVoterCount > record.placement.nodes.count)
        if record.term < status.term.rawValue, record.leader != nil || mayOpen {
            changes.propose(.leader(group: group, node: table.node, term: status.term.rawValue))
            return true
        }
        // The directory has closed this move, yet the keys are still staged. A released move is closed only after
        // `own`, so it was aborted.
        if let incoming = slots.incoming, incoming.isOpen, incoming.id <= table.map.lastMove,
            !table.map.moves.contains(where: { $0.id == incoming.id })
        {
            propose(.discard(id: incoming.id))
            return true
        }
        return reviewMembers(roster, record, status, table) || isUpdating
    }

    private mutating func reviewMembers(
        _ roster: Roster, _ record: ClusterMap.Group, _ status: NodeStatus, _ table: RoutingTable
    ) -> Bool {
        switch replicas.review(roster) {
        case .nothing: return reviewLeader(record, status, table)
        case .time: return true
        case .successor(let candidates):
            transfer(to: candidates, status)
            return true
        }
    }

    /// Logs the users and functions that the group has missed, for example while it had no majority.
    /// - Returns: False if it has them.
    private mutating func updateDefinitions() -> Bool {
        guard let definitions = switchboard.definitions.withLock({ $0 }),
            member.node.inspect({ $0.definitionsVersion }) < definitions.version
        else { return false }
        if member.now >= nextUpdate {
            nextUpdate = member.now + Self.stepMilliseconds
            writes.append(own: definitions.update)
        }
        return true
    }

    private mutating func propose(_ step: MoveStep) {
        guard member.now >= pausedUntil else { return }
        pausedUntil = member.now + Self.stepMilliseconds
        writes.append(own: KVCommand(step))
    }

    private mutating func reviewLeader(
        _ record: ClusterMap.Group, _ status: NodeStatus, _ table: RoutingTable
    ) -> Bool {
        guard let node = record.placement.nodes.first, node != table.node,
            table.announcedPlace(of: node) != nil,
            let preferred = record.replica(on: node)
        else { return false }
        // A new leader would have to abort the move.
        if table.map.move(involving: group)?.source != group, indexes.areReady([node]) {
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
