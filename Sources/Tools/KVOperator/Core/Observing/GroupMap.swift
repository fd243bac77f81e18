// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// A sharded cluster's answer to `GET /v1/groups`.
struct GroupMap {
    struct Group {
        let id: Int
        /// The members that hold a replica, or are about to.
        var nodes: [Int]
    }

    struct Node {
        let id: Int
        var zone: String = ""
        var isDraining: Bool = false
    }

    /// The data groups.
    var groups: [Group]
    var nodes: [Node]
    var replicasPerGroup: Int
    /// True if all slots and replicas are where the plan wants them.
    var isSettled: Bool = true

    func isDraining(_ node: Int) -> Bool { nodes.contains { $0.id == node && $0.isDraining } }
    func replicaCount(on node: Int) -> Int { groups.count { $0.nodes.contains(node) } }

    /// The zone and number of replicas of each node. A rebalance is due when this changes.
    var layout: String {
        nodes.map { ($0.zone.isEmpty ? "" : "\($0.zone):") + "\(replicaCount(on: $0.id))" }
            .sorted().joined(separator: ",")
    }
}

extension GroupMap {
    /// Returns nil for an unsharded cluster.
    init?(_ json: JSON) {
        guard json["sharded"] == true else { return nil }
        groups = json["groups"].elements.filter { $0["id"] != 0 }.map { group in
            Group(
                id: group["id"].asCount ?? 0,
                nodes: group["replicas"].elements.compactMap { $0["node"].asCount })
        }
        nodes = json["nodes"].elements.map {
            Node(
                id: $0["id"].asCount ?? 0, zone: $0["zone"].asString ?? "",
                isDraining: $0["draining"] == true)
        }
        replicasPerGroup = json["replicas"].asCount ?? 0
        isSettled = json["settled"] == true
    }
}
