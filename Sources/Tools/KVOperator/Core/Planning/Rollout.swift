// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Follows the replacement of outdated pods, to tell when it has stalled.
struct Rollout {
    let seen: Observation

    private static let defaultDeadlineSeconds: Int = 300

    /// The status's `rollout`: the last progress. It is null while there is no rollout.
    var record: JSON {
        let old: JSON = seen.cluster.status["rollout"]
        guard seen.cluster.spec["paused"] != true else { return .null }
        guard seen.isRevisionKnown else { return old }
        // The last pod has yet to become ready after no outdated one is left.
        guard !seen.outdatedPods.isEmpty || old.isPresent && !seen.unreadyOrdinals.isEmpty else {
            return .null
        }
        let revision: JSON = seen.statefulSet["status"]["updateRevision"]
        let updated: Int = updatedPods.count(where: \.isReady)
        if old["revision"] == revision, updated <= old["updatedNodes"].asCount ?? 0 { return old }
        return [
            "revision": revision, "updatedNodes": .integer(updated),
            "progressedAt": .integer(seen.now),
        ]
    }

    /// - Parameter differences: The rest of the plan, which says what the rollout waits for.
    func stall(among differences: [Progress]) -> [Progress] {
        guard seen.isRevisionKnown, let since = record["progressedAt"].asCount else { return [] }
        if let pod = updatedPods.first(where: \.failsToStart), let problem = pod.problem {
            return [.stalled(.rolloutStalled, "the rollout has stopped: \(pod.name) \(problem)")]
        }
        let deadline: Int =
            seen.cluster.spec["progressDeadlineSeconds"].asCount ?? Self.defaultDeadlineSeconds
        guard seen.now - since > deadline,
            !differences.contains(where: { $0.reason == .restarting && $0.response != .wait })
        else { return [] }
        let cause: String? = differences.first { $0.response == .wait }?.message
        return [
            .stalled(
                .rolloutStalled,
                "the rollout has made no progress for \(deadline) seconds"
                    + (cause.map { ": \($0)" } ?? ""))
        ]
    }

    private var updatedPods: [Pod] {
        seen.pods.filter { $0.revision == seen.statefulSet["status"]["updateRevision"] }
    }
}
