// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Sets the disruption budget's `maxUnavailable` to 1 while every pod may stop, and otherwise to 0.
///
/// The budget closes as soon as a pod is down. So when that pod is ready again, the next eviction
/// still has to wait for kvd's answer.
struct BudgetRules {
    private let seen: Observation
    /// Why no pod may be evicted now; nil if one may.
    let objection: String?
    /// True if the objection ends without a change of the spec.
    let isTemporary: Bool

    /// After this many seconds, a pod that is not ready no longer counts as starting.
    private static let startSeconds: Int = 600

    init(_ seen: Observation) {
        self.seen = seen
        let verdict: StopVerdict = Self.verdict(seen)
        objection = verdict.objection
        isTemporary = if case .notYet = verdict { true } else { false }
    }

    /// The step that makes the budget agree with kvd.
    var update: [Progress] {
        let wanted: JSON = objection == nil ? 1 : 0
        guard seen.budget.isPresent, seen.budget["spec"]["maxUnavailable"] != wanted else {
            return []
        }
        return [
            .step(
                .configuring, objection.map { "blocking evictions: \($0)" } ?? "allowing evictions",
                .patch(.disruptionBudget, object: seen.budget, ["spec": ["maxUnavailable": wanted]])
            )
        ]
    }

    private static func verdict(_ seen: Observation) -> StopVerdict {
        // A single node is never redundant, and must not keep its Kubernetes node from being drained.
        guard seen.podCount > 1 else { return .allowed }
        let check: StopCheck = StopCheck(seen: seen, members: try? Membership(seen))
        if let ordinal = seen.unreadyOrdinals.first {
            // A broken pod uses up the budget, so an open budget lets only that pod be evicted.
            if let pod = seen.pod(ordinal), isBroken(pod, seen),
                check.verdict(on: ordinal) == .allowed
            {
                return .allowed
            }
            return .notYet(reason: "\(seen.cluster.pod(ordinal)) is not ready")
        }
        var result: StopVerdict = .allowed
        for ordinal in 0..<seen.podCount {
            let subject: String = "\(seen.cluster.pod(ordinal)) cannot stop"
            switch check.verdict(on: ordinal) {
            case .allowed: continue
            case .notYet(let reason): return .notYet(reason: "\(subject) now: \(reason)")
            case .never(let reason): result = .never(reason: "\(subject): \(reason)")
            }
        }
        return result
    }

    /// Kubernetes evicts a pending pod whatever the budget says, so such a pod need not count.
    private static func isBroken(_ pod: Pod, _ seen: Observation) -> Bool {
        guard pod.hasStarted, !pod.object.isBeingDeleted else { return false }
        // This holds throughout a crash loop, so that the budget does not change with each attempt.
        if pod.hasRestarted, seen.survey.report(of: pod.ordinal) == nil { return true }
        return pod.readinessChangedAt.map { seen.now - $0 > startSeconds } == true
    }
}
