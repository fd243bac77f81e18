// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// The pod of one node.
struct Pod {
    let ordinal: Int
    var object: JSON

    var name: String { object.name }
    var revision: JSON { object.labels["controller-revision-hash"] }
    var isScheduled: Bool { object["spec"]["nodeName"].isPresent }
    var isRunning: Bool { container["state"]["running"].isPresent }
    /// True between a crash and the kubelet's restart, unless the kubelet is backing off.
    var hasJustExited: Bool { container["state"]["terminated"].isPresent }
    var hasRestarted: Bool { container["lastState"]["terminated"].isPresent }
    var isReady: Bool { condition("Ready")["status"] == "True" && !object.isBeingDeleted }
    /// False while the pod is pending.
    var hasStarted: Bool { object["status"]["phase"] == "Running" }
    /// In seconds since 1970.
    var readinessChangedAt: Int? {
        UnixTime.seconds(condition("Ready")["lastTransitionTime"].asString)
    }

    /// True if the pod serves HTTP without TLS, as an old pod does while a rollout adds TLS.
    var isPlaintext: Bool {
        let kvd: JSON = object["spec"]["containers"].element(where: "name", is: "kvd")
        return kvd["readinessProbe"]["httpGet"]["scheme"] == "HTTP"
    }

    /// True if the kubelet has tried to start a container, and has failed.
    var failsToStart: Bool {
        let reasons: [JSON] = [
            "CrashLoopBackOff", "ImagePullBackOff", "InvalidImageName", "ErrImageNeverPull",
            "CreateContainerConfigError",
        ]
        return ([container] + object["status"]["initContainerStatuses"].elements).contains {
            reasons.contains($0["state"]["waiting"]["reason"])
        }
    }

    /// Why kvd does not run, as far as Kubernetes knows.
    var problem: String? {
        if object.isBeingDeleted { return "is stopping" }
        guard !isRunning else { return nil }
        guard isScheduled else {
            let reason: String? = condition("PodScheduled")["message"].asString
            return "is not scheduled" + (reason.map { ": \($0)" } ?? "")
        }
        for status in [container] + object["status"]["initContainerStatuses"].elements {
            let exits: [JSON] = [status["state"]["terminated"], status["lastState"]["terminated"]]
            if let code = exits.compactMap({ $0["exitCode"].asCount }).first, code != 0 {
                return "has exited with code \(code): see kubectl logs \(name) -c "
                    + status["name"].plainText
            }
        }
        return "is not running (\(container["state"]["waiting"]["reason"].asString ?? "Pending"))"
    }

    private var container: JSON {
        object["status"]["containerStatuses"].element(where: "name", is: "kvd")
    }

    private func condition(_ type: String) -> JSON {
        object["status"]["conditions"].element(where: "type", is: type)
    }
}
