// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Changes objects in one namespace while this process is the leader.
///
/// Every change carries the version of the object that the decision was based on.
struct APIWriter {
    let api: APIClient
    let leadership: Leadership
    let namespace: String

    @discardableResult
    func create(_ kind: Kind, _ object: JSON) throws(RequestFailure) -> JSON {
        try send("POST", kind.path(in: namespace) + Self.strict, kind.object(object))
    }

    @discardableResult
    func update(_ kind: Kind, _ object: JSON, subresource: String = "") throws(RequestFailure)
        -> JSON
    {
        try send("PUT", kind.path(in: namespace, object.name) + subresource + Self.strict, object)
    }

    func patch(_ kind: Kind, _ object: JSON, with changes: JSON) throws(RequestFailure) {
        var patch: JSON = changes
        patch["metadata"]["resourceVersion"] = object.resourceVersion
        _ = try send("PATCH", kind.path(in: namespace, object.name), patch)
    }

    func delete(_ kind: Kind, _ object: JSON) throws(RequestFailure) {
        _ = try send("DELETE", kind.path(in: namespace, object.name), Self.deletion(of: object))
    }

    func evict(_ pod: JSON) throws(RequestFailure) {
        let eviction: JSON = [
            "apiVersion": "policy/v1", "kind": "Eviction", "metadata": ["name": "\(pod.name)"],
            // An eviction changes the pod's status first, so it cannot require a version.
            "deleteOptions": ["preconditions": ["uid": pod.uid]],
        ]
        do {
            _ = try send("POST", Kind.pod.path(in: namespace, pod.name) + "/eviction", eviction)
        } catch {
            // An eviction answers 500 if several disruption budgets select the pod.
            guard error.description.contains("more than one PodDisruptionBudget") else {
                throw error
            }
            throw RequestFailure(cause: .refused, description: error.description)
        }
    }

    /// Logs an event and records it on the resource. Losing the record does no harm.
    func record(_ progress: Progress, on cluster: KvdCluster) {
        record(
            reason: progress.reason.rawValue, progress.message,
            isWarning: progress.response == .stall, on: cluster)
    }

    func record(reason: String, _ message: String, isWarning: Bool, on cluster: KvdCluster) {
        (isWarning ? Log.warning : Log.info)(
            isWarning ? "cluster needs attention" : "cluster changed",
            [
                "cluster": "\(namespace)/\(cluster.name)", "reason": reason, "detail": message,
            ])
        let event: JSON = [
            "metadata": ["generateName": "\(cluster.name)-"],
            "involvedObject": cluster.reference.merging(["namespace": "\(namespace)"]),
            "type": isWarning ? "Warning" : "Normal", "reason": "\(reason)",
            "message": "\(message.prefix(1000))", "source": ["component": "kvd-operator"],
            "firstTimestamp": "\(Clock.time)", "lastTimestamp": "\(Clock.time)", "count": 1,
        ]
        _ = try? create(.event, event)
    }

    /// Makes a misspelled field that the spec passes through an error.
    private static let strict: String = "?fieldValidation=Strict"

    private static func deletion(of object: JSON) -> JSON {
        ["preconditions": ["uid": object.uid, "resourceVersion": object.resourceVersion]]
    }

    private func send(_ method: String, _ target: String, _ body: JSON) throws(RequestFailure)
        -> JSON
    {
        try leadership.write { () throws(RequestFailure) in try api.send(method, target, body) }
    }
}
