// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// The permission for pods without data to form a new cluster.
///
/// It ends when the cluster has formed. After that, a pod without data can only join, so lost
/// volumes never turn into an empty cluster that answers clients.
struct Bootstrap {
    /// The number of initial members. kvd bootstraps only if all of them are empty.
    let nodes: Int

    /// Why the operator should not start to create this cluster.
    static func obstacle(_ seen: Observation) -> Progress? {
        let cluster: KvdCluster = seen.cluster
        guard !seen.hasFormed, !seen.statefulSet.isPresent, seen.claims.isEmpty else { return nil }
        if cluster.spec["adopt"] == true {
            return .stalled(
                .invalidSpec,
                "there is no StatefulSet \(cluster.name) to adopt: see kubectl get statefulsets")
        }
        if cluster.spec["restore"].isPresent,
            let claim = seen.preparedClaims.first(where: { $0.ordinal > 0 })
        {
            return .stalled(
                .invalidSpec,
                "claim \(claim.name) may hold data: delete it, or create the resource without spec.restore"
            )
        }
        let inheritsGroups: Bool =
            cluster.spec["restore"].isPresent || cluster.spec["standby"]["of"].isPresent
        guard !inheritsGroups, cluster.groups ?? 1 == 1,
            cluster.replicasPerGroup != nil || cluster.nodes > KvdCluster.maximumUnshardedNodes
        else { return nil }
        return .stalled(
            .invalidSpec,
            "replicasPerGroup and more than \(KvdCluster.maximumUnshardedNodes) nodes need a sharded cluster: set spec.groups to 2 or more"
        )
    }

    init?(_ seen: Observation) {
        guard !seen.hasFormed else { return nil }
        if seen.configMap.isPresent {
            // Running pods have read this number, so it cannot change.
            guard let text = seen.configMap["data"]["INITIAL_NODES"].asString,
                let count = Int(text), 1...KvdCluster.maximumUnshardedNodes ~= count
            else { return nil }
            nodes = count
        } else if seen.cluster.spec["restore"].isPresent {
            // One member restores, because a backup volume may attach to only one Kubernetes node.
            guard seen.claimedPodCount <= 1 else { return nil }
            nodes = 1
        } else {
            let count: Int = max(seen.cluster.nodes, seen.claimedPodCount)
            nodes = count > KvdCluster.maximumUnshardedNodes ? 7 : count
        }
    }
}
