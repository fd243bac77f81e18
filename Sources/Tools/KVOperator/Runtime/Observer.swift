// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Reads the Kubernetes objects of a cluster. It uses no cache, because an outdated pod list could allow two restarts at once.
struct Observer {
    static let selector: String = "app.kubernetes.io/name=kvd,app.kubernetes.io/component=member"

    let api: APIClient

    func observe(_ cluster: KvdCluster) throws(RequestFailure) -> Observation {
        let namespace: String = cluster.namespace
        var seen: Observation = Observation(cluster: cluster)
        seen.statefulSet = try api.get(Kind.statefulSet.path(in: namespace, cluster.name))
        seen.configMap = try api.get(
            Kind.configMap.path(in: namespace, Manifests.configMapName(of: cluster)))
        try addPodsAndBudget(to: &seen)
        // A StatefulSet creates a claim before its pod, and finds it by name, whatever its labels.
        try api.list(Kind.claim.path(in: namespace), selector: "") { seen.add(claim: $0) }
        seen.claims.sort { $0.ordinal < $1.ordinal }
        return seen
    }

    /// Observes a StatefulSet that no `KvdCluster` owns, without its claims.
    func observe(statefulSet: JSON) throws(RequestFailure) -> Observation {
        var seen: Observation = Observation(cluster: KvdCluster(statefulSet: statefulSet))
        seen.statefulSet = statefulSet
        try addPodsAndBudget(to: &seen)
        return seen
    }

    private func addPodsAndBudget(to seen: inout Observation) throws(RequestFailure) {
        let cluster: KvdCluster = seen.cluster
        let labels: [String] = seen.statefulSet["spec"]["selector"]["matchLabels"].fields.map {
            "\($0.name)=\($0.value.plainText)"
        }
        let selector: String = labels.isEmpty ? Self.selector : labels.joined(separator: ",")
        try api.list(Kind.pod.path(in: cluster.namespace), selector: selector) { object in
            guard let ordinal = cluster.ordinal(ofPod: object.name) else { return }
            seen.pods.append(Pod(ordinal: ordinal, object: object))
        }
        seen.pods.sort { $0.ordinal < $1.ordinal }
        seen.budget = try api.get(Kind.disruptionBudget.path(in: cluster.namespace, cluster.name))
        seen.now = Clock.unixSeconds
    }
}
