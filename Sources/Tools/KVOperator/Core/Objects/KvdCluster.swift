// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// A `KvdCluster` resource. The API server has validated it and filled in the defaults.
struct KvdCluster {
    static let finalizer: String = "\(Kind.group)/delete-volumes"
    static let maximumNodes: Int = 64
    static let maximumUnshardedNodes: Int = 9

    var object: JSON
    /// The kind of the object that events are recorded on.
    var kind: Kind = .cluster

    var name: String { object.name }
    var namespace: String { object["metadata"]["namespace"].asString ?? "" }
    var spec: JSON { object["spec"] }
    var status: JSON { object["status"] }

    var nodes: Int { min(max(spec["nodes"].asCount ?? 3, 1), Self.maximumNodes) }
    /// nil leaves the groups as they are.
    var groups: Int? { spec["groups"].asCount }
    /// nil leaves the number of replicas as it is.
    var replicasPerGroup: Int? { spec["replicasPerGroup"].asCount }
    var authSecret: String { spec["authSecret"].asString ?? name }
    var tlsSecret: String? { spec["tlsSecret"].asString }
    var deletesVolumes: Bool { spec["deletionPolicy"] == "Delete" }
    var finalizers: [JSON] { object["metadata"]["finalizers"].elements }

    /// The id of the Raft cluster, once it has formed.
    var clusterID: String? { status["clusterId"].asString }
    /// The ``GroupMap/layout`` at the last rebalance.
    var balancedLayout: String? { status["balancedLayout"].asString }

    /// The DNS domain of the pods.
    var domain: String { "\(name).\(namespace).svc" }

    func pod(_ ordinal: Int) -> String { "\(name)-\(ordinal)" }
    func host(_ ordinal: Int) -> String { "\(pod(ordinal)).\(domain)" }
    func peerAddress(_ ordinal: Int) -> String { "\(host(ordinal)):7379" }

    func ordinal(ofPod name: String) -> Int? {
        (0..<Self.maximumNodes).first { pod($0) == name }
    }

    func ordinal(ofClaim name: String) -> Int? {
        name.hasPrefix("data-") ? ordinal(ofPod: String(name.dropFirst(5))) : nil
    }

    func ordinal(ofPeer address: String) -> Int? {
        // The plain manifest has the short form.
        (0..<Self.maximumNodes).first {
            peerAddress($0) == address || "\(pod($0)).\(name):7379" == address
        }
    }

    /// Identifies the resource in an owner reference or an event.
    var reference: JSON { kind.object(["name": "\(name)", "uid": object.uid]) }
}

extension KvdCluster {
    /// Stands in for the resource of a StatefulSet that has none. It knows only the names.
    init(statefulSet: JSON) {
        let volume: JSON = statefulSet["spec"]["template"]["spec"]["volumes"]
            .element(where: "name", is: "secrets")
        let spec: JSON = ["authSecret": volume["secret"]["secretName"]]
        self.init(object: ["metadata": statefulSet["metadata"], "spec": spec], kind: .statefulSet)
    }
}
