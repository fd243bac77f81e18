// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// The pod of a node. It meets the `restricted` pod security level.
///
/// A change to the result restarts the pods of every cluster when the operator is upgraded.
struct PodTemplate {
    let cluster: KvdCluster
    let labels: JSON
    /// True if the pod restores a backup before kvd starts.
    let restores: Bool

    private var spec: JSON { cluster.spec }

    /// With data, `--join` resumes the member. Without data, it joins under a new id.
    /// A pod with an IPv6 address listens on `[::]`, which also takes IPv4 connections.
    private static let startScript: String = """
        if grep -Eqs '^([0-9a-f]+ ){3}00 ' /proc/net/if_inet6; then
            export KVD_PEER_ADDRESS='[::]:7379' KVD_CLIENT_ADDRESS='[::]:6379'
            export KVD_HTTP_ADDRESS='[::]:8080' KVD_PROXY_ADDRESS='[::]:6380'
        fi
        id=0 number=0 initial='' others=''
        for peer in $PEERS; do
            number=$((number + 1))
            [ $number -gt "$INITIAL_NODES" ] || initial="$initial${initial:+,}$number=$peer"
            if [ "$peer" = "$KVD_ADVERTISE_PEER_ADDRESS" ]; then id=$number
            else others="$others${others:+,}$peer"; fi
        done
        if [ ! -e /data/identity ] && [ $id -ge 1 ] && [ $id -le "$INITIAL_NODES" ]; then
            exec kvd --id $id --initial-cluster "$initial"
        fi
        exec kvd --join "${others:-$KVD_ADVERTISE_PEER_ADDRESS}"
        """

    private static let restoreScript: String = """
        [ -e /data/identity ] || [ "$INITIAL_NODES" = 0 ] || exec kvcli "$@" --data-dir /data
        """

    var json: JSON {
        let spread: JSON = [
            "maxSkew": 1, "topologyKey": spec["zoneLabel"], "whenUnsatisfiable": "DoNotSchedule",
            "labelSelector": ["matchLabels": labels],
        ]
        let pod: JSON = [
            // The variables that Kubernetes sets for Services would look like settings of kvd.
            "enableServiceLinks": false, "automountServiceAccountToken": false,
            "terminationGracePeriodSeconds": 15, "securityContext": spec["podSecurityContext"],
            "imagePullSecrets": spec["imagePullSecrets"], "nodeSelector": spec["nodeSelector"],
            "tolerations": spec["tolerations"], "priorityClassName": spec["priorityClassName"],
            "affinity": affinity, "serviceAccountName": serviceAccountName,
            "topologySpreadConstraints": .when(spec["zoneLabel"].isPresent, [spread]),
            "initContainers": .when(restores, [restore]), "containers": [server],
            "volumes": .array(
                secretVolumes + (restores ? restoreVolumes : []) + spec["volumes"].elements),
        ]
        var annotations: JSON = spec["podAnnotations"]
        // A cloud's webhook reads the account's annotations only when a pod is created.
        if spec["serviceAccount"]["annotations"].isPresent {
            annotations["\(Kind.group)/service-account"] = .string(
                spec["serviceAccount"]["annotations"].normalized.text())
        }
        let metadata: JSON = [
            "labels": spec["podLabels"].merging(labels), "annotations": annotations,
        ]
        return JSON.object([("metadata", metadata), ("spec", pod)]).normalized
    }

    private var serviceAccountName: JSON {
        spec["serviceAccount"].isPresent ? "\(cluster.name)" : spec["serviceAccountName"]
    }

    /// The user's rules, and the one that keeps the pods apart.
    private var affinity: JSON {
        let mode: JSON = spec["antiAffinity"]["mode"]
        let term: JSON = [
            "topologyKey": spec["antiAffinity"]["topologyKey"],
            "labelSelector": ["matchLabels": labels],
        ]
        let rules: JSON = [
            "requiredDuringSchedulingIgnoredDuringExecution": .when(mode == "required", [term]),
            "preferredDuringSchedulingIgnoredDuringExecution": .when(
                mode == "preferred", [["weight": 100, "podAffinityTerm": term]]),
        ]
        var result: JSON = spec["affinity"]
        for rule in rules.normalized.fields {
            let given: [JSON] = result["podAntiAffinity"][rule.name].elements
            result["podAntiAffinity"][rule.name] = .array(given + rule.value.elements)
        }
        return result
    }

    private var secretVolumes: [JSON] {
        let secrets: JSON = [
            "secrets": "\(cluster.authSecret)", "tls": .string(cluster.tlsSecret),
            "archive": spec["archive"]["secret"], "standby": spec["standby"]["secret"],
        ]
        return secrets.normalized.fields.map { Self.volume($0.name, secret: $0.value) }
    }

    private static func volume(_ name: String, secret: JSON) -> JSON {
        ["name": "\(name)", "secret": ["secretName": secret, "defaultMode": 0o440]]
    }

    private func container(_ name: String, mounting volumes: [JSON]) -> JSON {
        let mounts: [JSON] = volumes.map {
            ["name": $0["name"], "mountPath": "/\($0["name"].plainText)", "readOnly": true]
        }
        let data: JSON = ["name": "data", "mountPath": "/data"]
        let members: JSON = ["configMapRef": ["name": "\(Manifests.configMapName(of: cluster))"]]
        return [
            "name": "\(name)", "image": spec["image"], "imagePullPolicy": spec["imagePullPolicy"],
            "resources": spec["resources"],
            "securityContext": [
                "allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true,
                "capabilities": ["drop": ["ALL"]],
            ],
            // The last source wins.
            "envFrom": .array(spec["envFrom"].elements + [members]),
            "volumeMounts": .array([data] + mounts + spec["volumeMounts"].elements),
        ]
    }

    private var server: JSON {
        let ports: JSON = [
            "peers": 7379, "redis": 6379, "sentinel": 26379, "http": 8080, "proxy": 6380,
        ]
        return container("kvd", mounting: secretVolumes).merging([
            "command": ["sh", "-euc", .string(Self.startScript)],
            "env": ServerEnvironment(cluster: cluster).json,
            "ports": .array(
                ports.fields.map { ["name": "\($0.name)", "containerPort": $0.value] }),
            // Allows ten minutes to join or to load the data before liveness checks begin.
            "startupProbe": probe("/livez", ["periodSeconds": 2, "failureThreshold": 300]),
            "readinessProbe": probe("/readyz", ["periodSeconds": 2]),
            "livenessProbe": probe("/livez", ["timeoutSeconds": 5, "failureThreshold": 6]),
        ])
    }

    private func probe(_ path: JSON, _ timing: JSON) -> JSON {
        let scheme: JSON = cluster.tlsSecret == nil ? "HTTP" : "HTTPS"
        return timing.merging(["httpGet": ["path": path, "port": "http", "scheme": scheme]])
    }

    private var restoreVolumes: [JSON] {
        let claim: JSON = spec["restore"]["backup"]["claim"]
        guard claim.isPresent else {
            let secret: JSON = spec["restore"]["archive"]["secret"]
            return secret.isPresent ? [Self.volume("restore", secret: secret)] : []
        }
        return [
            ["name": "restore", "persistentVolumeClaim": ["claimName": claim, "readOnly": true]]
        ]
    }

    private var restore: JSON {
        let backup: JSON = spec["restore"]["backup"]
        let archive: JSON = spec["restore"]["archive"]
        var arguments: [JSON] = [
            "snapshot", "restore", "/restore/\(backup["file"].asString ?? "")",
        ]
        if archive.isPresent {
            let options: JSON = [
                "archive-credentials-file": .when(
                    archive["secret"].isPresent, "/restore/credentials"),
                "archive-proxy": spec["settings"]["archive-proxy"],
                "resident-memory": .integer(MemorySettings(spec).forRestore),
                "archive-region": archive["region"], "archive-endpoint": archive["endpoint"],
                "archive-ca-cert-file": .when(archive["privateCA"] == true, "/restore/ca.crt"),
                "to-time": archive["toTime"], "before": archive["before"],
                "cluster": archive["clusterId"], "epoch": archive["epoch"],
            ]
            arguments = ["archive", "restore", archive["url"]]
            for option in options.normalized.fields {
                arguments += ["--\(option.name)", .string(option.value.plainText)]
            }
        }
        return container("restore", mounting: restoreVolumes).merging([
            "command": ["sh", "-euc", .string(Self.restoreScript), "restore"],
            "args": .array(arguments), "env": spec["env"],
        ])
    }
}
