// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Replaces the pods that were created from an older template.
struct RestartRules {
    let seen: Observation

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
        guard pod.isReady else { return [recreation(of: pod)] }
        return [.step(.restarting, "restarting \(pod.name)", .evict(pod: pod.object))]
    }

    private func obstacle(toStopping pod: Pod, _ members: Membership) -> Progress? {
        let others: [Membership.Node] = members.nodes.filter { $0.ordinal != pod.ordinal }
        if let problem = others.compactMap(\.problem).first {
            return .waiting(.restarting, problem)
        }
        if pod.isReady {
            if let other = (0..<seen.podCount).first(where: { seen.pod($0)?.isReady != true }) {
                return .waiting(.restarting, "\(seen.cluster.pod(other)) is not ready")
            }
            guard members.isUnanimous, members.map?.isSettled != false else {
                return .waiting(.restarting, "members or replicas are changing")
            }
        } else if members.node(at: pod.ordinal)?.report?.replica(of: 0)?.isServing == true {
            // It follows a leader, so it will become ready. A restart would only repeat its work.
            return .waiting(.restarting, "\(pod.name) is catching up")
        }
        guard let group = members.group(needing: pod.ordinal) else { return nil }
        if let learner = others.first(where: { !$0.isVoter }), members.nodes.count <= 7 {
            return .waiting(.restarting, "\(seen.cluster.pod(learner.ordinal)) is not a voter yet")
        }
        return .stalled(
            .restarting,
            "\(group) has no majority without \(pod.name): use at least 3 nodes and replicas, or accept an outage with kubectl delete pod \(pod.name)"
        )
    }

    private func recreation(of pod: Pod) -> Progress {
        .step(
            .restarting, "recreating \(pod.name), which does not serve",
            .delete(.pod, object: pod.object))
    }
}
