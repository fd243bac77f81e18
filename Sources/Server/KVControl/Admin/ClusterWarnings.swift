// SPDX-License-Identifier: Apache-2.0

internal import KVRouting
internal import KVStateMachine
internal import Raft

/// The failures that an operator should know about, and what they block, in sentences. It owns nothing.
struct ClusterWarnings {
    let map: ClusterMap
    let downNodes: [MemberID]
    /// Those that have been down for `replaceAfter`.
    var deadNodes: [MemberID] = []
    var replaceAfter: Interval?
    var voters: [MemberID] = []
    var knowsDirectoryLeader: Bool = true
    /// The machine version that this node supports, if the cluster has not switched to it yet.
    var awaitedVersion: MachineVersion?

    var all: [String] {
        directoryWarnings + downNodes.flatMap(warnings(aboutNode:))
            + map.groups.flatMap(warnings(about:))
            + zoneWarnings
    }

    private var directoryWarnings: [String] {
        let running: Int = voters.count { !downNodes.contains($0) }
        let effect: String =
            "healing, moves, new sessions, PUBLISH and changes of users have stopped"
        if !voters.isEmpty, 2 * running <= voters.count {
            return [
                "the directory has no majority: \(running) of \(voters.count) voters are reachable, so \(effect)"
            ]
        }
        return knowsDirectoryLeader ? [] : ["the directory has no leader, so \(effect)"]
    }

    private func warnings(aboutNode node: MemberID) -> [String] {
        var warnings: [String] = ["node \(node) is unreachable"]
        let held: [ClusterMap.Group] = map.groups.filter { $0.placement.nodes.contains(node) }
        let (lost, intact): ([ClusterMap.Group], [ClusterMap.Group]) = (
            held.filter { !$0.hasMajority(without: Set(downNodes)) },
            held.filter { $0.hasMajority(without: Set(downNodes)) }
        )
        let removal: String =
            lost.isEmpty
            ? "restart it, or run kvcli member remove \(node)"
            : "restart it, or repair its groups and remove it"
        let planner: ClusterPlanner = ClusterPlanner(map, absent: Set(downNodes))
        if !lost.isEmpty {
            let ids: String = lost.map { "\($0.id)" }.joined(separator: ", ")
            warnings.append(
                "the replicas of node \(node) cannot be rebuilt in groups without a majority: \(ids)"
            )
        }
        if intact.contains(where: { planner.replacement(for: node, in: $0.id) == nil }) {
            warnings.append(
                "no other node can take the replicas of node \(node): restart it, or add a node")
        } else if !intact.isEmpty, !deadNodes.contains(node) {
            warnings.append(
                replaceAfter.map {
                    "the replicas of node \(node) are rebuilt once it has been down for \($0.nanoseconds / 1_000_000_000) s"
                } ?? "--replace-after is off, so node \(node) keeps its replicas: \(removal)")
        } else if !intact.isEmpty {
            warnings.append(
                "the replicas of node \(node) wait for other rebuilds, or for a node with room below its --max-memory"
            )
        }
        if let awaitedVersion {
            warnings.append("node \(node) blocks machine version \(awaitedVersion): \(removal)")
        } else if deadNodes.contains(node) {
            let vote: String =
                voters.contains(node) ? "still counts as a voter of the directory, and " : ""
            warnings.append("node \(node) \(vote)will block the next machine version: \(removal)")
        }
        return warnings
    }

    private func warnings(about group: ClusterMap.Group) -> [String] {
        if group.repair != nil,
            let source = group.replicas.first(where: { $0.addedAt == 0 && $0.state == .lost })
        {
            return [
                "the repair has failed for group \(group.id): its data on node \(source.node) is damaged or missing. Run kvcli group repair \(group.id) to try the next survivor, with --from-backup, or with --force to accept the damage"
            ]
        }
        var warnings: [String] = group.replicas.filter { $0.state == .lost }.map {
            "the replica of group \(group.id) on node \($0.node) is missing or cannot start: see that node's log"
        }
        guard group.leader != nil else { return warnings }
        let removed: [MemberID] = group.replicas.map(\.node).filter { map.node($0) == nil }
        let (running, all): (Int, Int) = group.replicaCounts(without: Set(downNodes + removed))
        if 2 * running <= all {
            warnings.append(
                "group \(group.id) has no majority: \(running) of \(all) replicas are reachable")
            warnings.append(
                "if the other replicas of group \(group.id) are lost for good, run kvcli group repair \(group.id)"
            )
        } else if group.placement.nodes.count < map.replicaCount {
            warnings.append(
                "group \(group.id) has nodes for only \(group.placement.nodes.count) of \(map.replicaCount) replicas: add a node, or raise --max-memory if the nodes are full"
            )
        }
        return warnings
    }

    /// With fewer than three zones, no layout survives the loss of each.
    private var zoneWarnings: [String] {
        let usable: [ClusterMap.Node] = map.nodes.filter {
            !$0.zone.isEmpty && !$0.isDraining && !downNodes.contains($0.id)
        }
        let zones: [String] = Set(usable.map(\.zone)).sorted()
        guard zones.count >= 3 else { return [] }
        return zones.flatMap { zone -> [String] in
            func dependsOnZone(_ nodes: [MemberID]) -> Bool {
                nodes.count >= 3 && nodes.count != 4
                    && 2 * nodes.count { map.node($0)?.zone == zone } >= nodes.count
            }
            let count: Int = map.groups.count { dependsOnZone($0.placement.nodes) }
            return
                (count > 0
                ? [
                    "\(count) of the groups would not survive the loss of zone \(zone): run kvcli rebalance"
                ] : [])
                + (dependsOnZone(voters)
                    ? [
                        "the directory would not survive the loss of zone \(zone): demote voters there with kvcli member demote"
                    ] : [])
        }
    }
}
