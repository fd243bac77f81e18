// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Decides whether the operator may take over a StatefulSet or claims that it did not create.
struct AdoptionRules {
    let seen: Observation

    /// nil if the operator may go on.
    var obstacle: Progress? {
        let (set, cluster): (JSON, KvdCluster) = (seen.statefulSet, seen.cluster)
        // The claims of a deleted predecessor would look like those of a cluster that has formed.
        if !set.isPresent, cluster.clusterID == nil,
            let claim = seen.claims.first(where: \.object.isBeingDeleted)
        {
            return .waiting(.creating, "claim \(claim.name) is being deleted")
        }
        guard set.isPresent, !seen.ownsStatefulSet else { return nil }
        guard !set.controller.isPresent, set.labels["app.kubernetes.io/name"] == "kvd" else {
            return .stalled(.nameInUse, "StatefulSet \(set.name) belongs to something else")
        }
        guard cluster.spec["adopt"] == true else {
            return .stalled(
                .nameInUse, "StatefulSet \(set.name) exists: set spec.adopt to take it over")
        }
        let current: JSON = Self.essentials(of: set["spec"]["template"]["spec"])
        let template: PodTemplate = PodTemplate(cluster: cluster, labels: [:], restores: false)
        let wanted: JSON = Self.essentials(of: template.json["spec"])
        var changes: [String] = current.fields.filter { wanted[$0.name] != $0.value }.map {
            "\($0.name) is \($0.value.plainText)"
        }
        if seen.podCount != cluster.nodes { changes.append("it has \(seen.podCount) nodes") }
        guard changes.isEmpty else {
            return .stalled(
                .adopting,
                "make the spec match the running StatefulSet: " + changes.joined(separator: "; "))
        }
        do {
            let problems: [String] = try Membership(seen).nodes.compactMap(\.problem)
            return problems.first.map { .waiting(.adopting, $0) }
        } catch {
            return Progress(reason: .adopting, message: error.message, response: error.response)
        }
    }

    /// The parts of a pod's spec that an adoption must not change by an oversight.
    private static func essentials(of pod: JSON) -> JSON {
        let container: JSON = pod["containers"].element(where: "name", is: "kvd")
        let memory: Double = Quantity.bytes(container["resources"]["limits"]["memory"])
        var parts: JSON = [
            "the image": container["image"], "the user": pod["securityContext"]["runAsUser"],
            "the memory limit in bytes": .integer(Int(exactly: memory)),
            "nodeSelector": pod["nodeSelector"], "tolerations": pod["tolerations"],
            "imagePullSecrets": pod["imagePullSecrets"],
            "the service account": .when(
                pod["serviceAccountName"] != "default", pod["serviceAccountName"]),
        ]
        for variable in container["env"].elements {
            let name: String = variable["name"].plainText
            guard !["MEMBERS", "KVD_GROUPS", "KVD_REPLICAS"].contains(name) else { continue }
            let field: JSON = variable["valueFrom"]["fieldRef"]["fieldPath"]
            parts[name] = field.isPresent ? field : variable["value"]
        }
        for volume in pod["volumes"].elements {
            parts["the Secret at /\(volume["name"].plainText)"] = volume["secret"]["secretName"]
        }
        return parts.normalized
    }
}
