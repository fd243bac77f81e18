// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// One condition in the status of a `KvdCluster`.
struct Condition {
    let type: String
    /// nil if it is unknown.
    let holds: Bool?
    let reason: String
    let message: String

    init(_ type: String, _ holds: Bool?, _ reason: String, _ message: String? = nil) {
        (self.type, self.holds, self.reason, self.message) = (type, holds, reason, message ?? "")
    }

    /// - Parameter time: The current time in RFC 3339 format.
    func json(for cluster: KvdCluster, at time: String) -> JSON {
        let old: JSON = cluster.status["conditions"].element(where: "type", is: type)
        let value: JSON = holds.map { $0 ? "True" : "False" } ?? "Unknown"
        return [
            "type": "\(type)", "status": value, "reason": "\(reason)",
            "message": "\(message.prefix(1000))",
            "observedGeneration": cluster.object["metadata"]["generation"],
            "lastTransitionTime": old["status"] == value ? old["lastTransitionTime"] : "\(time)",
        ]
    }
}
