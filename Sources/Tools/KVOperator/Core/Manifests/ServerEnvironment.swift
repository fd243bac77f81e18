// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// The environment variables that configure kvd in a pod.
struct ServerEnvironment {
    let cluster: KvdCluster

    private var spec: JSON { cluster.spec }

    var json: JSON {
        var variables: [JSON] = [Self.variable("POD", from: "metadata.name")]
        if let label = spec["zoneLabel"].asString {
            variables.append(Self.variable("KVD_ZONE", from: "metadata.labels['\(label)']"))
        }
        for setting in spec["settings"].merging(managedSettings.normalized).normalized.fields {
            let name: String = String(setting.name.uppercased().map { $0 == "-" ? "_" : $0 })
            variables.append(["name": "KVD_\(name)", "value": .string(setting.value.plainText)])
        }
        return .array(variables + spec["env"].elements)
    }

    private var managedSettings: JSON {
        let host: String = "$(POD).\(cluster.domain)"
        let (archive, standby): (JSON, JSON) = (spec["archive"], spec["standby"])
        let primary: [String] = standby["of"].elements.map(\.plainText)
        let hasTLS: Bool = cluster.tlsSecret != nil
        return [
            "advertise-peer-address": "\(host):7379", "advertise-client-address": "\(host):6379",
            "advertise-sentinel-address": "\(host):26379", "proxy-address": "0.0.0.0:6380",
            "http-names": .string(httpNames.joined(separator: ",")),
            "cluster-secret-file": "/secrets/cluster-secret", "password-file": "/secrets/password",
            "tls-cert-file": .when(hasTLS, "/tls/tls.crt"),
            "tls-key-file": .when(hasTLS, "/tls/tls.key"),
            "tls-ca-cert-file": .when(hasTLS, "/tls/ca.crt"),
            "archive": archive["url"], "archive-region": archive["region"],
            "archive-endpoint": archive["endpoint"],
            "archive-credentials-file": .when(archive["secret"].isPresent, "/archive/credentials"),
            "archive-ca-cert-file": .when(archive["privateCA"] == true, "/archive/ca.crt"),
            "standby-of": .when(!primary.isEmpty, .string(primary.joined(separator: ","))),
            "standby-user": standby["user"],
            "standby-password-file": .when(standby.isPresent, "/standby/password"),
            "standby-ca-cert-file": .when(standby.isPresent, "/standby/ca.crt"),
        ]
    }

    private var httpNames: [String] {
        let namespace: String = ".\(cluster.namespace)"
        let suffixes: [String] = [
            "", namespace, "\(namespace).svc",
            "\(namespace).svc.\(spec["clusterDomain"].plainText)",
        ]
        let hosts: [String] = ["\(cluster.name)-clients", "$(POD).\(cluster.name)"]
        let extra: [String] = spec["settings"]["http-names"].asString.map { [$0] } ?? []
        return hosts.flatMap { host in suffixes.map { host + $0 } } + extra
    }

    private static func variable(_ name: JSON, from path: JSON) -> JSON {
        ["name": name, "valueFrom": ["fieldRef": ["fieldPath": path]]]
    }
}
