// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// The objects that a `KvdCluster` owns. They have the names of the Helm chart, so that its releases can be adopted.
struct Manifests {
    let podCount: Int
    let bootstrap: Bootstrap?
    private let cluster: KvdCluster
    private let existing: JSON

    init(_ seen: Observation, podCount: Int, bootstrap: Bootstrap?) {
        (cluster, existing) = (seen.cluster, seen.statefulSet["spec"])
        (self.podCount, self.bootstrap) = (podCount, bootstrap)
    }

    static func configMapName(of cluster: KvdCluster) -> String { "\(cluster.name)-members" }

    /// The StatefulSet is last, because its pods need the others.
    var all: [Manifest] {
        let ports: [JSON] = [
            ["name": "redis", "port": 6379], ["name": "sentinel", "port": 26379],
            ["name": "http", "port": 8080],
        ]
        let peers: JSON = [
            // Members must resolve each other's names before any of them is ready.
            "clusterIP": "None", "publishNotReadyAddresses": true, "selector": selector,
            "ports": .array([["name": "peers", "port": 7379]] + ports),
        ]
        let proxy: JSON = [
            "selector": selector,
            "ports": [["name": "redis", "port": 6379, "targetPort": "proxy"]],
        ]
        let name: String = cluster.name
        var account: Manifest = manifest(.serviceAccount, name, .null)
        account.extras = ["annotations": cluster.spec["serviceAccount"]["annotations"]]
        let clients: JSON = ["selector": selector, "ports": .array(ports)]
        return (cluster.spec["serviceAccount"].isPresent ? [account] : []) + [
            manifest(.configMap, Self.configMapName(of: cluster), variables),
            manifest(.service, name, peers),
            service("\(name)-clients", clients, settings: cluster.spec["service"]),
            service("\(name)-proxy", proxy, settings: cluster.spec["proxyService"]),
            // `BudgetRules` sets `maxUnavailable`. Until then, the budget allows no eviction.
            manifest(.disruptionBudget, name, ["selector": ["matchLabels": selector]]),
            manifest(.statefulSet, name, statefulSet),
        ]
    }

    /// nil unless the spec enables it.
    var podMonitor: Manifest? {
        let settings: JSON = cluster.spec["podMonitor"]
        guard settings["enabled"] == true else { return nil }
        var endpoint: JSON = [
            "port": "http", "path": "/metrics", "interval": settings["interval"],
            "authorization": [
                "type": "Bearer",
                "credentials": ["name": "\(cluster.authSecret)", "key": "password"],
            ],
            "relabelings": [
                [
                    "action": "replace", "targetLabel": "kvd_cluster",
                    "replacement": "\(cluster.name)",
                ]
            ],
        ]
        if let secret = cluster.tlsSecret {
            endpoint["scheme"] = "https"
            // Prometheus dials addresses. Every certificate covers the pods' names with a wildcard.
            endpoint["tlsConfig"] = [
                "serverName": "\(cluster.host(0))",
                "ca": ["secret": ["name": "\(secret)", "key": "ca.crt"]],
            ]
        }
        var monitor: Manifest = manifest(
            .podMonitor, cluster.name,
            ["selector": ["matchLabels": selector], "podMetricsEndpoints": [endpoint]])
        monitor.extras = ["labels": settings["labels"]]
        return monitor
    }

    private func service(_ name: String, _ content: JSON, settings: JSON) -> Manifest {
        var service: Manifest = manifest(.service, name, content)
        var fields: JSON = settings
        (fields["annotations"], fields["labels"]) = (.null, .null)
        service.extras = [
            "annotations": settings["annotations"], "labels": settings["labels"], "spec": fields,
        ]
        return service
    }

    /// An adopted StatefulSet keeps its selector, which cannot change.
    private var selector: JSON {
        guard !existing.isPresent else { return existing["selector"]["matchLabels"] }
        return [
            "app.kubernetes.io/name": "kvd", "app.kubernetes.io/instance": "\(cluster.name)",
            "app.kubernetes.io/component": "member",
        ]
    }

    /// These are not in the pod template, so that changing them restarts no pod.
    private var variables: JSON {
        let peers: [String] = (0..<podCount).map(cluster.peerAddress)
        let isSharded: Bool = bootstrap != nil && cluster.groups ?? 1 > 1
        let isNew: Bool = !cluster.spec["restore"].isPresent
        return [
            "PEERS": "\(peers.joined(separator: " "))", "INITIAL_NODES": "\(bootstrap?.nodes ?? 0)",
            "KVD_GROUPS": .when(isSharded && isNew, .string(cluster.groups?.description)),
            "KVD_REPLICAS": .when(
                isSharded && isNew, .string(cluster.replicasPerGroup?.description)),
        ]
    }

    private var statefulSet: JSON {
        var template: JSON = PodTemplate(
            cluster: cluster, labels: selector,
            restores: bootstrap != nil && cluster.spec["restore"].isPresent
        ).json
        // `kubectl rollout restart` sets this annotation.
        let restart: String = "kubectl.kubernetes.io/restartedAt"
        template["metadata"]["annotations"][restart] = existing["template"].annotations[restart]
        let mutable: JSON = [
            "replicas": .integer(podCount), "template": template,
            "updateStrategy": ["type": "OnDelete"],
            "persistentVolumeClaimRetentionPolicy": [
                "whenDeleted": "Retain", "whenScaled": "Retain",
            ],
        ]
        guard !existing.isPresent else { return mutable }
        let claim: JSON = [
            "accessModes": ["ReadWriteOnce"],
            "resources": ["requests": ["storage": cluster.spec["storage"]["size"]]],
            "storageClassName": cluster.spec["storage"]["className"],
        ]
        return mutable.merging([
            "serviceName": "\(cluster.name)", "selector": ["matchLabels": selector],
            // Bootstrap needs all initial members, so the pods must start together.
            "podManagementPolicy": "Parallel",
            "volumeClaimTemplates": [["metadata": ["name": "data"], "spec": claim]],
        ])
    }

    private func manifest(_ kind: Kind, _ name: String, _ content: JSON) -> Manifest {
        var labels: JSON = selector.merging(["app.kubernetes.io/managed-by": "kvd-operator"])
        // A ServiceMonitor selects the headless Service by this label.
        if name != cluster.name { labels["app.kubernetes.io/component"] = .null }
        return Manifest(
            kind: kind, name: name, labels: labels,
            owner: cluster.reference.merging(["controller": true]), content: content)
    }
}
