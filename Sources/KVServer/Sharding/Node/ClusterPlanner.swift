// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft
internal import SwiftRaftSlots

/// Changes a cluster's plan, moving as little as it can.
package struct ClusterPlanner {
    package private(set) var plan: ClusterPlan
    private let map: ClusterMap

    package init(_ map: ClusterMap) {
        self.map = map
        plan = ClusterPlan(of: map)
    }

    private var placer: ReplicaPlacer {
        ReplicaPlacer(
            map.nodes.filter { !plan.drainingNodes.contains($0.id) },
            replicaCount: plan.replicaCount)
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
        placer.fill(&plan.placements)
        placer.balanceLeaders(&plan.placements)
        balanceSlots()
    }

    /// Makes the first plan. The groups of a restored cluster exist already, and keep their slots.
    package mutating func placeInitialGroups() throws(KVError) {
        guard !map.groups.isEmpty else { return try addGroups(map.initialGroupCount) }
        placer.fill(&plan.placements)
        placer.balanceLeaders(&plan.placements)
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
    package mutating func rebalance() throws(KVError) {
        try requireNodes()
        placer.fill(&plan.placements)
        placer.balanceReplicas(&plan.placements)
        placer.balanceLeaders(&plan.placements)
        balanceSlots()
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
            placer.fill(&plan.placements)
            return
        }
        try requireNodes()
        placer.fill(&plan.placements)
        placer.balanceLeaders(&plan.placements)
    }

    /// Keeps the slots and replicas where they are.
    package mutating func cancel() {
        for run in map.owners.runs { plan.goal.assign(run.slots, to: run.group) }
        for (index, group) in map.groups.enumerated() {
            if map.owners.count(of: group.id) > 0 { plan.placements[index].isRetiring = false }
            keepReplicas(ofGroupAt: index)
        }
        plan.drainingNodes.removeAll { node in plan.placements.contains { $0.nodes.contains(node) }
        }
    }

    /// Places a group on the nodes of its oldest replicas, if it still has enough of them.
    private mutating func keepReplicas(ofGroupAt index: Int) {
        let group: ClusterMap.Group = map.groups[index]
        let oldest: [MemberID] = group.replicas.filter { $0.state == .created }
            .sorted { $0.member < $1.member }.prefix(plan.replicaCount).map(\.node)
        guard oldest.count == plan.replicaCount, Set(oldest) != Set(group.placement.nodes) else {
            return
        }
        plan.placements[index].nodes =
            oldest.filter { $0 == group.leader } + oldest.filter { $0 != group.leader }
    }

    /// Replaces the replicas of nodes that have left, and adds those for which there were too few nodes.
    /// - Returns: True if that has changed the plan.
    package mutating func repair() -> Bool {
        let placer: ReplicaPlacer = placer
        guard placer.nodeCount > 0, !plan.placements.allSatisfy(placer.isFilled) else {
            return false
        }
        placer.fill(&plan.placements)
        return true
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

    /// Each group keeps its first slots up to its share, and the rest go to the groups that have too few.
    private mutating func balanceSlots() {
        let counts: [(group: GroupNumber, count: Int)] = stayingGroups.map {
            ($0, map.owners.count(of: $0))
        }
        var lacking: [GroupNumber: Int] = [:]
        // The groups with the most slots get the remainder.
        for (rank, entry) in counts.sorted(by: { ($1.count, $0.group) < ($0.count, $1.group) })
            .enumerated()
        {
            lacking[entry.group] =
                KeySlot.count / counts.count + (rank < KeySlot.count % counts.count ? 1 : 0)
        }
        func give(_ slots: inout Slice<SlotRange>, to group: GroupNumber) {
            let count: Int = min(slots.count, lacking[group] ?? 0)
            guard let first = slots.first, count > 0 else { return }
            plan.goal.assign(first...first + UInt16(count - 1), to: group)
            lacking[group]? -= count
            slots = slots.dropFirst(count)
        }
        let surplus: [Slice<SlotRange>] = map.owners.runs.map { run in
            var slots: Slice<SlotRange> = run.slots[...]
            give(&slots, to: run.group)
            return slots
        }
        for var slots in surplus where !slots.isEmpty {
            for entry in counts { give(&slots, to: entry.group) }
        }
    }
}

extension ClusterPlan {
    /// What is left to do to carry the plan out, in sentences.
    package func steps(from map: ClusterMap) -> [String] {
        func list(_ nodes: [MemberID]) -> String {
            nodes.sorted().map { "\($0)" }.joined(separator: ", ")
        }
        var steps: [String] = []
        for placement in placements where !placement.isRetiring {
            let name: String = "group \(placement.group)"
            guard let group = map.group(placement.group), let leader = group.leader else {
                steps.append("create \(name) on nodes \(list(placement.nodes))")
                continue
            }
            for node in placement.nodes.sorted() where group.replica(on: node)?.state != .created {
                steps.append("add a replica of \(name) on node \(node)")
            }
            for replica in group.replicas where !placement.nodes.contains(replica.node) {
                steps.append("remove the replica of \(name) on node \(replica.node)")
            }
            if let preferred = placement.nodes.first, preferred != leader {
                steps.append("transfer the leadership of \(name) to node \(preferred)")
            }
        }
        for (slots, source, target) in map.owners.differences(from: goal) {
            steps.append("move slots \(slots.text) from group \(source) to group \(target)")
        }
        return steps + placements.filter(\.isRetiring).map { "remove group \($0.group)" }
    }
}
