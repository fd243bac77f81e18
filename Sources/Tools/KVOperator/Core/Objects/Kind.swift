// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// The kinds of Kubernetes objects that the operator uses.
enum Kind: String {
    case cluster = "KvdCluster"
    case statefulSet = "StatefulSet"
    case deployment = "Deployment"
    case serviceAccount = "ServiceAccount"
    case podMonitor = "PodMonitor"
    case service = "Service"
    case configMap = "ConfigMap"
    case disruptionBudget = "PodDisruptionBudget"
    case secret = "Secret"
    case pod = "Pod"
    case claim = "PersistentVolumeClaim"
    case event = "Event"
    case lease = "Lease"

    /// The API group of `KvdCluster`, and the prefix of the operator's annotations.
    static let group: String = "kvd.swift-raft"

    var apiVersion: String {
        switch self {
        case .cluster: "\(Self.group)/v1"
        case .statefulSet, .deployment: "apps/v1"
        case .podMonitor: "monitoring.coreos.com/v1"
        case .disruptionBudget: "policy/v1"
        case .lease: "coordination.k8s.io/v1"
        case .service, .serviceAccount, .configMap, .secret, .pod, .claim, .event: "v1"
        }
    }

    /// The path of an object, or of the collection. A nil namespace means all of them.
    func path(in namespace: String?, _ name: String? = nil) -> String {
        let parts: [String?] = [
            apiVersion == "v1" ? "/api" : "/apis", apiVersion, namespace.map { "namespaces/\($0)" },
            rawValue.lowercased() + "s", name,
        ]
        return parts.compactMap { $0 }.joined(separator: "/")
    }

    /// Adds `apiVersion` and `kind` to the fields.
    func object(_ fields: JSON) -> JSON {
        fields.merging(["apiVersion": "\(apiVersion)", "kind": "\(rawValue)"]).normalized
    }
}
