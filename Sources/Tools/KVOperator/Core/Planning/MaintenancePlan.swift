// SPDX-License-Identifier: Apache-2.0

/// Decides the next step for a StatefulSet of the Helm chart or the plain manifest.
///
/// It only keeps the disruption budget up to date, and replaces outdated pods.
struct MaintenancePlan {
    /// In order of priority.
    private(set) var differences: [Progress]
    /// True if all pods are ready, and have the current template.
    let isRolledOut: Bool

    init(_ seen: Observation) {
        isRolledOut =
            seen.isRevisionKnown && seen.outdatedPods.isEmpty && seen.unreadyOrdinals.isEmpty
        let budget: BudgetRules = BudgetRules(seen)
        // Such a release cannot add replicas by itself, and its upgrades must still end.
        let restarts: RestartRules = RestartRules(seen: seen, acceptsUnavoidableOutage: true)
        differences = budget.update + restarts.replaceStoppedPods()
        do { differences += restarts.next(try Membership(seen)) } catch {
            differences.append(error)
        }
        if let objection = budget.objection {
            differences.append(.waiting(.degraded, "evictions are blocked: \(objection)"))
        }
    }
}
