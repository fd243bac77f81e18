// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Changes the numbers of nodes, groups and replicas.
struct ScalingRules {
    let seen: Observation
    let members: Membership

    private var cluster: KvdCluster { seen.cluster }

    /// The number of nodes that the spec asks for, as far as it is possible.
    private var target: Int {
        let isTooLarge: Bool =
            members.map == nil && cluster.nodes > KvdCluster.maximumUnshardedNodes
        return isTooLarge ? members.podCount : cluster.nodes
    }

    private var leaving: [Membership.Node] { members.nodes.filter { $0.ordinal >= target } }

    /// The number of pods that the StatefulSet should have.
    var podCount: Int {
        // A pod stays until all members agree that it is not one of them.
        let needed: Int = max(members.podCount, members.isUnanimous ? 0 : seen.podCount)
        // A new pod must not start on the volume of a removed member.
        let leftover: Claim? = seen.claims.first { $0.ordinal >= max(seen.podCount, needed) }
        return max(needed, min(target, leftover?.ordinal ?? target))
    }

    /// True while the groups have fewer than the usual replicas only because nodes were missing.
    ///
    /// The status records it, because a grown cluster looks like one whose number the user has chosen.
    var replicasFollowNodes: Bool {
        guard let count = members.map?.replicasPerGroup, count < Self.usualReplicas,
            cluster.replicasPerGroup == nil
        else { return false }
        return count >= members.nodes.count || cluster.status["replicasFollowNodes"] == true
    }

    private static let usualReplicas: Int = 3

    /// The next step, after the parts of the spec that are impossible.
    var next: [Progress] {
        // A new standby learns only from its copy whether it is sharded.
        let copying: Progress? =
            members.leader.report.role == "copying"
            ? .waiting(.creating, "the standby is copying its primary: see kvcli region status")
            : nil
        return [copying ?? impossibility, step].compactMap { $0 }
    }

    private var impossibility: Progress? {
        if let map = members.map {
            guard members.leader.report.role != "primary", let groups = cluster.groups,
                groups != map.groups.count
            else { return nil }
            return .stalled(
                .invalidSpec, "a standby has the groups of its primary: remove spec.groups")
        }
        if cluster.groups ?? 1 > 1 || cluster.replicasPerGroup != nil || target != cluster.nodes {
            return .stalled(
                .invalidSpec,
                "groups, replicasPerGroup and more than \(KvdCluster.maximumUnshardedNodes) nodes need a sharded cluster."
                    + " Sharding cannot be undone, so start it yourself with kvcli group add")
        }
        return nil
    }

    private var step: Progress? {
        if let node = members.nodes.first(where: {
            $0.ordinal < target && members.map?.isDraining($0.id) == true
        }) {
            return command(.growing, "keeping \(name(node))", "KV.GROUP UNDRAIN \(node.id)")
        }
        if let missing = (0..<target).first(where: { members.node(at: $0) == nil }) {
            return .waiting(
                .growing, seen.problem(ofPod: missing) ?? "\(cluster.pod(missing)) is joining")
        }
        let staying: [Membership.Node] = members.nodes.filter { $0.ordinal < target }
        if let problem = staying.compactMap({ seen.problem(ofPod: $0.ordinal) }).first {
            return leaving.isEmpty ? nil : .waiting(.shrinking, problem)
        }
        guard let map = members.map else {
            guard let learner = staying.first(where: { !$0.isVoter }) else { return removal }
            return .waiting(.growing, "\(name(learner)) is not a voter yet")
        }
        let grown: Int = max(map.replicasPerGroup, min(target, Self.usualReplicas))
        if let count = replicasFollowNodes ? grown : cluster.replicasPerGroup,
            count != map.replicasPerGroup
        {
            return command(
                .rebalancing, "changing to \(count) replicas per group",
                "KV.GROUP REBALANCE REPLICAS \(count)")
        }
        return leaving.isEmpty ? arrange(map) : drain(map) ?? removal
    }

    /// Drains all leaving nodes together, so that no replica has to move twice.
    private func drain(_ map: GroupMap) -> Progress? {
        guard map.replicasPerGroup <= target else {
            return .stalled(
                .invalidSpec,
                "\(map.replicasPerGroup) replicas per group need as many nodes: raise spec.nodes, or lower spec.replicasPerGroup"
            )
        }
        // A member that never started has no entry in the map.
        if let node = leaving.last(where: { node in
            map.nodes.contains { $0.id == node.id && !$0.isDraining }
        }) {
            return command(.shrinking, "draining \(name(node))", "KV.GROUP DRAIN \(node.id)")
        }
        let isDrained: Bool =
            map.isSettled && leaving.allSatisfy { map.replicaCount(on: $0.id) == 0 }
        return isDrained ? nil : .waiting(.shrinking, Self.moving)
    }

    private var removal: Progress? {
        // Removing a healthy member first could leave the others without a majority.
        guard let node = leaving.last(where: { $0.problem != nil }) ?? leaving.last else {
            return nil
        }
        if let problem = members.nodes.filter({ $0.ordinal < target }).compactMap(\.problem).first {
            return .waiting(.shrinking, problem)
        }
        // The annotation is what keeps the volume from being used again.
        if let claim = seen.claim(node.ordinal), claim.clusterID == nil {
            return .waiting(.shrinking, "claim \(claim.name) is not annotated yet")
        }
        return command(.shrinking, "removing \(name(node))", "KV.MEMBER REMOVE \(node.id)")
    }

    private func arrange(_ map: GroupMap) -> Progress? {
        guard map.isSettled, map.nodes.count == members.nodes.count else {
            return .waiting(.rebalancing, Self.moving)
        }
        guard members.nodes.allSatisfy({ $0.problem == nil }) else { return nil }
        if let count = cluster.groups, impossibility == nil {
            if count > map.groups.count {
                return command(
                    .rebalancing, "growing to \(count) groups",
                    "KV.GROUP ADD \(count - map.groups.count)")
            }
            if count < map.groups.count, let last = map.groups.last {
                return command(
                    .rebalancing, "removing group \(last.id)", "KV.GROUP REMOVE \(last.id)")
            }
        }
        guard map.layout != cluster.balancedLayout else { return nil }
        return .step(
            .rebalancing, "rebalancing over \(map.nodes.count) nodes",
            .rebalance(layout: map.layout, on: recipient))
    }

    private static let moving: String = "replicas or slots are moving: see kvcli group status"

    /// A pod that stays in the cluster. The leader is best, because the next survey reads its map.
    private var recipient: Int { members.leader.ordinal < target ? members.leader.ordinal : 0 }

    private func name(_ node: Membership.Node) -> String {
        "\(cluster.pod(node.ordinal)) (member \(node.id))"
    }

    private func command(_ reason: Reason, _ message: String, _ text: String) -> Progress {
        .step(reason, message, .command(text.split(separator: " ").map(String.init), to: recipient))
    }
}
