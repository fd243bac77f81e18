// SPDX-License-Identifier: Apache-2.0

internal import KVRouting
package import KVStateMachine
package import Raft

/// Changes a cluster's plan, moving as little as it can.
package struct ClusterPlanner {
    package private(set) var plan: ClusterPlan
    private let map: ClusterMap

    private var absent: Set<MemberID>
    /// The size and load of the slots; nil to balance their number.
    var usage: SlotUsage?
    var room: NodeRoom = .unlimited

    /// - Parameter absent: The nodes that are unreachable, or are no longer members. They get no new replicas.
    package init(_ map: ClusterMap, absent: Set<MemberID> = []) {
        self.map = map
        self.absent = absent
        plan = ClusterPlan(of: map)
    }

    var hasChanges: Bool { plan != ClusterPlan(of: map) }

    private var placer: ReplicaPlacer {
        ReplicaPlacer(
            map.nodes.filter { !plan.drainingNodes.contains($0.id) }, absent: absent,
            replicaCount: plan.replicaCount, room: room)
    }

    private var stayingGroups: [GroupNumber] {
        plan.placements.filter { !$0.isRetiring }.map(\.group)
    }

    /// Adds groups, and gives all groups equal shares of the slots.
    package mutating func addGroups(_ count: Int) throws(KVError) {
        guard count > 0, count <= ClusterMap.maximumGroups - plan.placements.count,
            count < Int(GroupNumber.max - map.lastGroup)
        else {
            throw KVError(
                "ERR cannot add \(count) groups: a cluster has 1 to \(ClusterMap.maximumGroups)")
        }
        guard placer.nodeCount > 0 else {
            throw KVError("ERR no node can take a replica yet: retry")
        }
        let new: ClosedRange<GroupNumber> = map.lastGroup + 1...map.lastGroup + GroupNumber(count)
        plan.placements += new.map { ClusterMap.Placement(group: $0, nodes: []) }
        balanceSlots()
        try fill()
        placer.balanceLeaders(&plan.placements)
    }

    /// Gives a group to each database that is planned in the directory or in a retiring group.
    ///
    /// It needs ``StoreFeature/shardedDatabases``.
    package mutating func placeDatabases() {
        let staying: [GroupNumber] = stayingGroups
        // Otherwise the operator has cancelled the first plan.
        guard plan.goal.count(of: .directory) == 0 else { return }
        for run in plan.goal.databaseRuns where !staying.contains(run.group) {
            guard
                let group = staying.min(by: {
                    plan.goal.databases(of: $0).count < plan.goal.databases(of: $1).count
                })
            else { return }
            plan.goal.assign(run.slots, to: group)
        }
    }

    /// Makes the first plan. The groups of a restored cluster exist already, and keep their slots.
    package mutating func placeInitialGroups() throws(KVError) {
        guard !map.groups.isEmpty else { return try addGroups(map.initialGroupCount) }
        placer.fill(&plan.placements) { _ in .max }
        placer.balanceLeaders(&plan.placements)
    }

    /// Places the groups that have no nodes yet.
    /// - Parameter hasWaited: True if a group should rather start with fewer replicas than wait for absent nodes.
    /// - Returns: nil while one of them might not start, because a standby cannot replace such a group.
    static func initialPlan(
        of map: ClusterMap, members: [MemberID], absent: Set<MemberID>, hasWaited: Bool,
        placesDatabases: Bool = false
    )
        -> ClusterPlan?
    {
        var planner: ClusterPlanner = ClusterPlanner(map, absent: absent)
        guard map.nodes.allSatisfy({ members.contains($0.id) }),
            (try? planner.placeInitialGroups()) != nil
        else { return nil }
        if placesDatabases { planner.placeDatabases() }
        let smaller: ClusterPlan = planner.plan
        guard !absent.isEmpty else { return smaller }
        // Absent nodes may only be restarting, so they get the replicas that no other node can take.
        planner.absent = []
        planner.placer.fill(&planner.plan.placements) { _ in .max }
        return (hasWaited ? [planner.plan, smaller] : [planner.plan]).first { plan in
            plan.placements.allSatisfy {
                map.group($0.group)?.initialNodes.isEmpty == false
                    || 2 * $0.nodes.count(where: absent.contains) < $0.nodes.count
            }
        }
    }

    package mutating func remove(_ group: GroupNumber) throws(KVError) {
        let index: Int = try index(of: group)
        guard stayingGroups != [group] else {
            throw KVError("ERR group \(group) is the last group, and cannot be removed")
        }
        plan.placements[index].isRetiring = true
        balanceSlots()
    }

    package mutating func move(_ slots: SlotRange, to group: GroupNumber) throws(KVError) {
        guard !plan.placements[try index(of: group)].isRetiring else {
            throw KVError("ERR group \(group) is being removed: choose another group")
        }
        plan.goal.assign(slots, to: group)
    }

    /// Spreads the replicas and leaders over the nodes, and the slots over the groups.
    package mutating func rebalance(movesSlots: Bool = true) throws(KVError) {
        try requireNodes()
        if movesSlots { balanceSlots() }
        try fill()
        balanceReplicas(mayEvict: true)
    }

    mutating func balanceReplicas(skipping skipped: Set<MemberID> = [], mayEvict: Bool) {
        placer.balanceReplicas(&plan.placements, skipping: skipped, mayEvict: mayEvict)
        placer.balanceLeaders(&plan.placements)
    }

    package mutating func setReplicaCount(_ count: Int) throws(KVError) {
        try Self.check(replicaCount: count, nodeCount: placer.nodeCount)
        plan.replicaCount = count
    }

    package mutating func drain(_ node: MemberID, _ isDraining: Bool) throws(KVError) {
        guard map.node(node) != nil else {
            throw KVError("ERR there is no node \(node): see KV.MEMBER LIST")
        }
        plan.drainingNodes = (plan.drainingNodes.filter { $0 != node } + (isDraining ? [node] : []))
            .sorted()
        guard isDraining else {
            for (index, group) in map.groups.enumerated()
            where group.replica(on: node) != nil && !group.placement.nodes.contains(node) {
                keepReplicas(ofGroupAt: index)
            }
            // The group may also have a replica on another node that is being drained.
            return try fill()
        }
        try requireNodes()
        try fill()
        placer.balanceLeaders(&plan.placements)
    }

    /// Keeps the slots and replicas where they are, and drops every step that waits for an absent node.
    package mutating func cancel() {
        for (slots, owner, _) in map.owners.differences(from: plan.goal) {
            plan.goal.assign(slots, to: owner)
        }
        for (index, group) in map.groups.enumerated() {
            if map.owners.includes(group.id) { plan.placements[index].isRetiring = false }
            keepReplicas(ofGroupAt: index)
            if group.cannotStart(without: absent) { plan.placements[index].isRetiring = true }
            let rest: [MemberID] = plan.placements[index].nodes.filter {
                !isAwaited($0, by: group.id)
            }
            if !rest.isEmpty { plan.placements[index].nodes = rest }
        }
        plan.drainingNodes.removeAll { node in plan.placements.contains { $0.nodes.contains(node) }
        }
    }

    /// Keeps slots where they have arrived, if a cancel came too late for their move and the plan cannot be carried out.
    ///
    /// Slots never return to the directory, and a retiring group that is meant to have slots is never removed.
    mutating func acceptFinishedMoves() {
        for (slots, owner, target) in map.owners.differences(from: map.goal)
        where target == .directory {
            plan.goal.assign(slots, to: owner)
        }
        for (index, placement) in plan.placements.enumerated()
        where placement.isRetiring && plan.goal.includes(placement.group) {
            plan.placements[index].isRetiring = false
        }
    }

    /// Places a group on the nodes of its oldest replicas, if it still has enough of them.
    private mutating func keepReplicas(ofGroupAt index: Int) {
        let group: ClusterMap.Group = map.groups[index]
        let kept: [MemberID] = group.replicas.filter {
            $0.state == .created && map.node($0.node) != nil
        }
        .sorted { $0.member < $1.member }.map(\.node)
        let oldest: ArraySlice<MemberID> =
            (kept.filter { !absent.contains($0) } + kept.filter(absent.contains)).prefix(
                plan.replicaCount)
        guard oldest.count == plan.replicaCount, Set(oldest) != Set(group.placement.nodes) else {
            return
        }
        plan.placements[index].nodes =
            oldest.filter { $0 == group.leader } + oldest.filter { $0 != group.leader }
    }

    /// True if a group is planned on a node that has left, or on fewer nodes than it could be.
    var needsRepair: Bool {
        let placer: ReplicaPlacer = placer
        return !placer.nodes.isEmpty && !plan.placements.allSatisfy(placer.isFilled)
    }

    /// Replaces the replicas of nodes that have left, and adds those for which no node had room.
    /// - Returns: True if that has changed the plan.
    package mutating func repair() -> Bool {
        guard needsRepair else { return false }
        let old: [ClusterMap.Placement] = plan.placements
        placer.fill(&plan.placements) { _ in 1 }
        return plan.placements != old
    }

    /// Takes all replicas off a node that is about to be removed, even if no other node can take them.
    mutating func vacate(_ node: MemberID) {
        guard map.node(node)?.isDraining == false else { return }
        plan.drainingNodes = (plan.drainingNodes + [node]).sorted()
        _ = repair()
    }

    /// The groups that lose a replica with a node only because the other nodes have no room for it.
    func groupsWithoutRoom(vacating node: MemberID) -> [GroupNumber] {
        var (limited, unlimited): (ClusterPlanner, ClusterPlanner) = (self, self)
        unlimited.room = .unlimited
        limited.vacate(node)
        unlimited.vacate(node)
        return plan.placements.indices.filter { index in
            limited.plan.placements[index].nodes.count
                < min(
                    plan.placements[index].nodes.count, unlimited.plan.placements[index].nodes.count
                )
        }.map { plan.placements[$0].group }
    }

    /// The node that should take over a group's replica; nil if there is none.
    func replacement(for node: MemberID, in group: GroupNumber) -> MemberID? {
        (try? index(of: group)).flatMap {
            placer.replacement(for: node, in: plan.placements[$0], among: plan.placements)
        }
    }

    mutating func replace(_ old: MemberID, by new: MemberID, in group: GroupNumber) {
        guard let index = try? index(of: group), !plan.placements[index].nodes.contains(new) else {
            return
        }
        plan.placements[index].nodes = plan.placements[index].nodes.map { $0 == old ? new : $0 }
    }

    /// Plans another group in place of one that has never started.
    ///
    /// It gets slots at once, so this waits until a majority of its replicas can start. Among nodes with limits it
    /// prefers those of the old group, because the operator's plan has checked their room.
    /// - Parameters:
    ///   - group: The group to replace.
    ///   - gone: The absent nodes that are not expected back.
    mutating func recreate(_ group: GroupNumber, without gone: Set<MemberID>) {
        let expected: Int = map.nodes.count { !$0.isDraining && !gone.contains($0.id) }
        guard let index = try? index(of: group), let last = plan.placements.last?.group,
            2 * placer.nodes.count > min(plan.replicaCount, expected),
            plan.placements.count < ClusterMap.maximumGroups,
            max(last, map.lastGroup) < GroupNumber.max - 1
        else { return }
        let remaining: [MemberID] = plan.placements[index].nodes.filter { !gone.contains($0) }
        let present: [MemberID] = remaining.filter { !absent.contains($0) }
        guard remaining.isEmpty || 2 * present.count > remaining.count else { return }
        let new: GroupNumber = max(last, map.lastGroup) + 1
        let majority: Int = min(plan.replicaCount, expected) / 2 + 1
        plan.placements[index].isRetiring = true
        plan.placements.append(ClusterMap.Placement(group: new, nodes: []))
        room.transfer(from: group, to: new, on: present)
        placer.fill(&plan.placements) { $0 == new ? majority : 1 }
        for slots in plan.goal.holdings(of: group) { plan.goal.assign(slots, to: new) }
    }

    /// The nodes for the replacement of a lost group, starting with the one that has its data.
    func nodes(replacing group: GroupNumber, from first: MemberID) -> [MemberID] {
        var placements: [ClusterMap.Placement] =
            plan.placements.filter { $0.group != group } + [
                ClusterMap.Placement(group: group, nodes: [first])
            ]
        placer.fill(&placements) { _ in 1 }
        return [first] + (placements.last?.nodes ?? []).filter { $0 != first }
    }

    /// True if a group would wait for an absent node to create its replica.
    private func isAwaited(_ node: MemberID, by group: GroupNumber) -> Bool {
        absent.contains(node) && map.group(group)?.replica(on: node)?.state != .created
    }

    /// Gives every group its nodes, for an operator's plan. Replicas that were waiting for room go on waiting.
    /// - Throws: If absent nodes would cost a group a replica, or leave a new one with a minority of its replicas.
    private mutating func fill() throws(KVError) {
        let wanted: Int = min(plan.replicaCount, placer.nodeCount)
        let added: Int = max(0, plan.replicaCount - map.replicaCount)
        placer.fill(&plan.placements) { [map] id in
            map.group(id).map { $0.placement.nodes.count + added } ?? .max
        }
        for placement in plan.placements {
            for old in placement.nodes where isAwaited(old, by: placement.group) {
                if let new = replacement(for: old, in: placement.group) {
                    replace(old, by: new, in: placement.group)
                }
            }
            let least: Int = min(
                wanted, map.group(placement.group)?.placement.nodes.count ?? wanted / 2 + 1)
            guard placement.nodes.count < least else { continue }
            throw KVError(
                "ERR too few reachable nodes can take the replicas of group \(placement.group): restart the nodes that are down, or add nodes"
            )
        }
    }

    package static func check(replicaCount count: Int, nodeCount: Int) throws(KVError) {
        guard 1...7 ~= count else {
            throw KVError("ERR invalid number of replicas \(count): expected 1 to 7")
        }
        guard count <= nodeCount else {
            throw KVError(
                "ERR \(count) replicas per group need \(count) nodes, but only \(nodeCount) would take replicas: add nodes, or lower the number of replicas"
            )
        }
    }

    private func requireNodes() throws(KVError) {
        try Self.check(replicaCount: plan.replicaCount, nodeCount: placer.nodeCount)
    }

    private func index(of group: GroupNumber) throws(KVError) -> Int {
        guard let index = plan.placements.firstIndex(where: { $0.group == group }) else {
            throw KVError("ERR there is no group \(group): see KV.GROUP LIST")
        }
        return index
    }

    /// Gives the groups equal numbers of slots, unless that leaves their sizes or loads uneven.
    ///
    /// The load counts only if the nodes have room for the sizes that follow from it. Call this before replicas are placed.
    private mutating func balanceSlots() {
        let old: SlotOwners = plan.goal
        balanceSlots(by: usage)
        guard let usage else { return }
        if overfillsNode(usage) {
            plan.goal = old
            balanceSlots(by: usage.withoutLoad)
        }
        let sizes: [GroupNumber: Double] = usage.sizes(under: plan.goal)
        for group in stayingGroups { room.plan(sizes[group] ?? 0, in: group) }
    }

    private mutating func balanceSlots(by usage: SlotUsage?) {
        plan.goal = EqualSlots.assigned(from: map.owners, to: stayingGroups, in: plan.goal)
        guard let balancer = usage.flatMap({ SlotBalancer($0, among: stayingGroups) }) else {
            return
        }
        plan.goal = balancer.databases.balanced(plan.goal)
        guard balancer.imbalance(of: plan.goal) > SlotBalancer.tolerance
        else { return }
        plan.goal = balancer.balanced(map.owners, beside: plan.goal)
    }

    /// Evens out sizes and loads, or else only sizes. It moves nothing if both would overfill a node.
    mutating func balanceSlotsWithinRoom(_ usage: SlotUsage) {
        let old: SlotOwners = plan.goal
        for weights in [usage, usage.withoutLoad] {
            guard let balancer = SlotBalancer(weights, among: stayingGroups) else { break }
            plan.goal = balancer.databases.balanced(old)
            if MemoryExcess(of: plan, in: map, room, usage).holdsDatabaseTwice { plan.goal = old }
            plan.goal = balancer.balanced(map.owners, beside: plan.goal)
            if !overfillsNode(usage) { return }
        }
        plan.goal = old
    }

    private func overfillsNode(_ usage: SlotUsage) -> Bool {
        room.isOverfilled(
            from: usage.sizes(under: map.owners), to: usage.sizes(under: plan.goal),
            in: plan.placements)
    }
}
