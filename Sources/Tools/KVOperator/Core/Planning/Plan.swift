// SPDX-License-Identifier: Apache-2.0

/// Decides what one reconciliation does.
///
/// The operator first applies the manifests. If they were up to date, it takes the first step in
/// ``differences`` that is not refused, and observes again. So each step must be safe by itself.
struct Plan {
    /// nil if the operator must not create or change these objects.
    private(set) var manifests: Manifests?
    /// In order of priority. It is empty if the cluster is as specified, and healthy.
    private(set) var differences: [Progress] = []

    init(_ seen: Observation) {
        let cluster: KvdCluster = seen.cluster
        guard !cluster.object.isBeingDeleted else {
            differences = DeletionRules(seen: seen).cleanUp()
            return
        }
        let budget: BudgetRules = BudgetRules(seen)
        guard cluster.spec["paused"] != true else {
            // A budget that stayed as it is would allow unsafe evictions, or block all of them.
            differences = seen.ownsStatefulSet ? budget.update : []
            differences.append(.waiting(.paused, "spec.paused is true"))
            return
        }
        if let obstacle = AdoptionRules(seen: seen).obstacle ?? Bootstrap.obstacle(seen) {
            differences = [obstacle]
            return
        }
        differences = budget.update + DeletionRules(seen: seen).updateFinalizer()
        let restarts: RestartRules = RestartRules(seen: seen)
        let volumes: VolumeRules = VolumeRules(seen: seen)
        // A full disk can be what the other steps wait for.
        differences += volumes.resize().filter { $0.action != nil }
        do {
            let members: Membership = try Membership(seen)
            let scaling: ScalingRules = ScalingRules(seen: seen, members: members)
            manifests = Manifests(seen, podCount: scaling.podCount, bootstrap: nil)
            differences += volumes.recordMembers(members) + restarts.replaceStoppedPods()
            differences += volumes.discard(members) + scaling.next + restarts.next(members)
            differences += members.nodes.compactMap(\.problem).map { .waiting(.degraded, $0) }
        } catch {
            // Without a member list, every volume may be needed.
            let bootstrap: Bootstrap? = Bootstrap(seen)
            let count: Int = max(
                bootstrap?.nodes ?? 1, seen.podCount, seen.claimedPodCount,
                min(cluster.status["nodes"].asCount ?? 0, KvdCluster.maximumNodes))
            manifests = Manifests(seen, podCount: count, bootstrap: bootstrap)
            differences += restarts.replaceStoppedPods() + [error]
        }
        differences +=
            volumes.recreateMissingClaims() + volumes.resize().filter { $0.action == nil }
        if budget.isTemporary, let objection = budget.objection {
            differences.append(.waiting(.degraded, objection))
        }
        differences += Rollout(seen: seen).stall(among: differences)
    }
}
