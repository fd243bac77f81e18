// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Does what the plan asks of the directory's leader: it makes the first plan, heals and rebalances the cluster,
/// starts moves and removes retired groups.
struct MapCoordinator {
    private let member: MemberState
    private let changes: RecentChanges
    private let health: NodeHealth
    private unowned let services: any NodeServices
    private let replaceAfter: Interval?
    private var healer: ReplicaHealer
    private let rebalancer: AutoRebalancer?
    /// When to look at the directory's voters next, in milliseconds.
    private var nextVoterCheck: UInt64 = 0
    /// When this leader first saw that the first plan is missing, and that each group can be removed, in milliseconds.
    private var unplannedSince: UInt64?
    private var emptySince: [GroupNumber: UInt64] = [:]

    /// Every move copies at the speed of a disk, so more would only slow the clients down.
    private static var maximumMoves: Int { 8 }
    /// How long the first plan waits for all nodes to report their zones.
    private static var zoneTimeout: UInt64 { 3000 }
    /// Watchers, and the receivers of the log if there are any, read the last changes of a group within this time.
    private var removalDelay: UInt64 {
        let isHeld: Bool = member.status?.retention.activeHolds.isEmpty == false
        return isHeld || member.node.inspect({ $0.isShipped }) ? 10_000 : 1000
    }

    init(
        _ member: MemberState, _ calls: GroupCalls, _ changes: RecentChanges, _ health: NodeHealth,
        _ services: any NodeServices, _ options: NodeOptions
    ) {
        (self.member, self.changes, self.health) = (member, changes, health)
        self.services = services
        replaceAfter = options.replaceAfter
        healer = ReplicaHealer(replaceAfter: options.replaceAfter, CapacitySurvey(member, calls))
        rebalancer =
            !options.rebalancesAutomatically
            ? nil
            : AutoRebalancer(member, calls) { [unowned services] plan in
                services.log(
                    "rebalancing the cluster", isWarning: false, ["plan": "\(plan.replaces + 1)"])
                changes.propose(.plan(plan))
            }
    }

    private var hasDatabases: Bool { member.view.supports(.shardedDatabases) }

    mutating func review(_ map: ClusterMap, _ places: [MemberPlace]) {
        guard let status = member.status, let members = status.configuration?.members.map(\.id)
        else { return }
        for node in map.nodes
        where !members.contains(node.id) && status.configuredAt <= status.commitIndex {
            changes.propose(.nodeRemoved(node.id))
        }
        guard map.initialGroupCount == 0 else {
            let since: UInt64 = unplannedSince ?? member.now
            unplannedSince = since
            let hasWaited: Bool = member.now >= since + Self.zoneTimeout
            guard map.nodes.count >= members.count || hasWaited,
                let plan = ClusterPlanner.initialPlan(
                    of: map, members: members, absent: member.isStandby ? health.absent : [],
                    hasWaited: hasWaited, placesDatabases: hasDatabases && !member.isStandby)
            else { return }
            changes.propose(.plan(plan))
            return
        }
        unplannedSince = nil
        guard !member.isStandby else { return heal(map, status) }
        var planner: ClusterPlanner = ClusterPlanner(map)
        planner.acceptFinishedMoves()
        // Later, the directory keeps a database only if the operator has cancelled its move.
        if hasDatabases, !map.goal.hasAssignedDatabases { planner.placeDatabases() }
        if planner.hasChanges { changes.propose(.plan(planner.plan)) }
        heal(map, status)
        rebalancer?.review(map, absent: health.absent, failing: healer.failingNodes)
        removeRetiredGroups(map)
        if member.clusterTime >= map.pausedUntil { startMoves(map, places) }
    }

    private mutating func heal(_ map: ClusterMap, _ status: NodeStatus) {
        if member.view.supports(.selfHealing) {
            for node in health.unreachable().compactMap(map.node) where node.isOffline != true {
                changes.propose(.nodeOffline(node.id, true))
            }
        }
        if let plan = healer.review(
            map, health, at: member.now, mayCreateGroups: !member.isStandby),
            changes.propose(.plan(plan))
        {
            for new in plan.placements {
                let old: [MemberID] = map.group(new.group)?.placement.nodes ?? []
                guard Set(new.nodes) != Set(old) else { continue }
                services.log(
                    "planning other nodes for a group", isWarning: false,
                    [
                        "group": "\(new.group)", "old": old.list(","), "new": new.nodes.list(","),
                        "unreachable": old.filter(health.absent.contains).list(","),
                    ])
            }
        }
        healVoters(map, status)
    }

    private mutating func healVoters(_ map: ClusterMap, _ status: NodeStatus) {
        guard member.now >= nextVoterCheck, let configuration = status.configuration else { return }
        let voters: DirectoryVoters = DirectoryVoters(
            configuration.futureVoters, in: map, absent: health.absent)
        switch voters.nextStep(
            dead: replaceAfter.map(health.unreachable) ?? [],
            mayShrink: member.view.supports(.shardedGuarantees))
        {
        case nil: break
        case .record(let change):
            // The configuration that it follows from must not be undone.
            if status.configuredAt <= status.commitIndex { changes.propose(change) }
        case .change(let steps):
            nextVoterCheck = member.now + 1000
            member.node.changeMembers(steps, after: status.configuredAt) { _ in }
        }
    }

    private mutating func removeRetiredGroups(_ map: ClusterMap) {
        var empty: [GroupNumber: UInt64] = [:]
        for group in map.groups where group.placement.isRetiring && map.canRemove(group.id) {
            let since: UInt64 = emptySince[group.id] ?? member.now
            empty[group.id] = since
            if member.now >= since + removalDelay { changes.propose(.groupRemoved(group.id)) }
        }
        emptySince = empty
    }

    private func startMoves(_ map: ClusterMap, _ places: [MemberPlace]) {
        var busy: Set<GroupNumber> = Set(map.moves.flatMap { [$0.source, $0.target] })
        func isAvailable(_ id: GroupNumber) -> Bool {
            guard !busy.contains(id) else { return false }
            let leader: MemberID? = map.group(id)?.leader
            return id == .directory || places.contains { $0.id == leader && !$0.isDown }
        }
        var movesDatabase: Bool = map.moves.contains { $0.slots.database != 0 }
        for (slots, source, target) in map.owners.differences(from: map.goal)
        where busy.count < 2 * Self.maximumMoves && isAvailable(source) && isAvailable(target) {
            guard slots.database == 0 || !movesDatabase else { continue }
            busy.formUnion([source, target])
            // After an aborted move the change is the same, so it is delayed.
            if changes.propose(.startMove(slots)), slots.database != 0 { movesDatabase = true }
        }
    }
}
