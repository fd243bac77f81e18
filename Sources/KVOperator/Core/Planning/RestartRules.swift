// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Replaces the pods that were created from an older template.
struct RestartRules {
    let seen: Observation

    private var outdated: [Pod] {
        seen.outdatedPods.filter { !$0.object.isBeingDeleted && $0.ordinal < seen.podCount }
    }

    /// A pod that does not run helps no group. Replacing it at once lets a corrected spec end a failed rollout.
    func replaceStoppedPods() -> [Progress] {
        let hasNeverServed: Bool =
            !seen.hasFormed && seen.survey.answers.isEmpty && !seen.pods.contains(where: \.isReady)
        return outdated.filter {
            hasNeverServed || !$0.isRunning && seen.survey.report(of: $0.ordinal) == nil
        }.map(recreation)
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
            return seen.outdatedPods.map { .waiting(.restarting, "\($0.name) is stopping") }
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
