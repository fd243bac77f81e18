// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Replaces the pods that were created from an older template.
struct RestartRules {
    let seen: Observation
    /// Whether to restart a pod that a group of one or two voters can never spare.
    var acceptsUnavoidableOutage: Bool = false

    /// Deleting a pod would release its deleted claim, so only ``VolumeRules`` may do that.
    private var outdated: [Pod] {
        seen.outdatedPods.filter {
            !$0.object.isBeingDeleted && $0.ordinal < seen.podCount
                && seen.claim($0.ordinal)?.object.isBeingDeleted != true
        }
    }

    /// True while a pod of the current template has yet to start, or fails to.
    private var isTemplateInDoubt: Bool {
        // If no old pod runs, a new one may only lack a majority.
        let hasRunningOldPod: Bool = seen.outdatedPods.contains(where: \.isRunning)
        return (0..<seen.podCount).contains { ordinal in
            guard let pod = seen.pod(ordinal), !pod.object.isBeingDeleted else { return true }
            let isCurrent: Bool = !seen.outdatedPods.contains { $0.ordinal == ordinal }
            return isCurrent && !pod.isReady
                && (!pod.isRunning || pod.hasRestarted || hasRunningOldPod)
        }
    }

    /// A pod that does not run helps no group. Replacing it at once lets a corrected spec end a failed rollout.
    func replaceStoppedPods() -> [Progress] {
        let hasNeverServed: Bool =
            !seen.hasFormed && seen.survey.answers.isEmpty && !seen.pods.contains(where: \.isReady)
        if hasNeverServed { return outdated.map(recreation) }
        // A pod that has crashed must be able to return with its old template, which is known to work.
        let stopped: [Pod] = outdated.filter {
            !$0.isRunning && !$0.hasJustExited && seen.survey.report(of: $0.ordinal) == nil
        }
        if !stopped.isEmpty, !isTemplateInDoubt { return stopped.map(recreation) }
        guard let pod = outdated.last, !seen.pods.contains(where: \.isReady) else { return [] }
        return [
            .stalled(
                .restarting,
                "no pod is ready, so no restart is known to be safe: if the new spec is the remedy, run kubectl delete pod \(pod.name)"
            )
        ]
    }

    func next(_ members: Membership) -> [Progress] {
        guard seen.isRevisionKnown else {
            return [.waiting(.configuring, "the StatefulSet's controller has not seen its change")]
        }
        // A pod that is not ready comes first, because it blocks all others. The leader comes last.
        guard
            let pod = outdated.last(where: { !$0.isReady })
                ?? outdated.last(where: { $0.ordinal != members.leader.ordinal }) ?? outdated.last
        else {
            return seen.outdatedPods.map { .waiting(.restarting, "\($0.name) is being replaced") }
        }
        if let obstacle = obstacle(toStopping: pod, members) { return [obstacle] }
        switch StopCheck(seen: seen, members: members).verdict(on: pod.ordinal) {
        case .allowed:
            guard !pod.isReady else { return [restart(of: pod)] }
            // It may stop in any state, and a crash loop changes its version faster than a survey ends.
            var anyVersion: Pod = pod
            anyVersion.object["metadata"]["resourceVersion"] = .null
            return [recreation(of: anyVersion)]
        case .notYet(let reason):
            // kvd names members by id, so the message also names a pod that is the likely cause.
            let cause: String? = members.nodes.compactMap(\.problem).first
            let details: [String] = [reason] + (cause.map { $0 == reason ? [] : [$0] } ?? [])
            return [
                .waiting(
                    .restarting,
                    "\(pod.name) cannot stop now: \(details.joined(separator: "; "))")
            ]
        case .never(let reason):
            guard !acceptsUnavoidableOutage else {
                let message: String = "restarting \(pod.name), although \(reason)"
                return [.step(.restarting, message, .delete(.pod, object: pod.object))]
            }
            return [
                .stalled(
                    .restarting,
                    "there is no majority without \(pod.name) (\(reason)): use at least 3 nodes and replicas, or accept an outage with kubectl delete pod \(pod.name)"
                )
            ]
        }
    }

    /// A rollout stops one pod at a time, even if the cluster could spare more.
    private func obstacle(toStopping pod: Pod, _ members: Membership) -> Progress? {
        // A pod that is not a member must not keep a broken member from being replaced.
        if let other = seen.unreadyOrdinals.first(where: {
            $0 != pod.ordinal && (pod.isReady || members.node(at: $0) != nil)
        }) {
            return .waiting(
                .restarting,
                seen.problem(ofPod: other) ?? "\(seen.cluster.pod(other)) is not ready")
        }
        if pod.isReady {
            guard members.isUnanimous, members.map?.isSettled != false else {
                let problem: String? = members.nodes.compactMap(\.problem).first
                return .waiting(.restarting, problem ?? "members or replicas are changing")
            }
        } else if members.node(at: pod.ordinal)?.report?.replica(of: 0)?.isServing == true,
            pod.readinessChangedAt.map({ seen.now - $0 < Self.catchUpSeconds }) != false
        {
            // It follows a leader, so it will become ready. A restart would only repeat its work.
            return .waiting(.restarting, "\(pod.name) is catching up")
        }
        return nil
    }

    /// After this time, the new template may be what a pod needs to become ready.
    private static let catchUpSeconds: Int = 1800

    private func restart(of pod: Pod) -> Progress {
        let rules: BudgetRules = BudgetRules(seen)
        // The budget stays closed for another pod's sake, but this pod may stop.
        if rules.objection != nil, !rules.isTemporary {
            return .step(.restarting, "restarting \(pod.name)", .delete(.pod, object: pod.object))
        }
        let budget: JSON = seen.budget
        // The API server would refuse the eviction, and ask for a pause of ten seconds.
        guard budget["status"]["observedGeneration"] == budget["metadata"]["generation"],
            budget["status"]["disruptionsAllowed"] != 0
        else {
            let reason: String = rules.objection ?? "it has not been updated yet"
            return .waiting(.restarting, "the disruption budget allows no eviction: \(reason)")
        }
        return .step(.restarting, "restarting \(pod.name)", .evict(pod: pod.object))
    }

    private func recreation(of pod: Pod) -> Progress {
        .step(
            .restarting, "recreating \(pod.name), which does not serve",
            .delete(.pod, object: pod.object))
    }
}
