// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON
internal import SwiftRaftPlatform
internal import SwiftRaftSupport

/// Reads and checks the Secrets that a `KvdCluster` names, and generates the one for a new cluster.
struct SecretReader {
    let writer: APIWriter
    let seen: Observation

    private var cluster: KvdCluster { seen.cluster }

    /// - Throws: A ``Progress`` if a Secret is missing or incomplete, or a ``RequestFailure``.
    func credentials() throws -> Credentials {
        try generateIfNew()
        let auth: JSON = try data(of: cluster.authSecret, keys: ["password", "cluster-secret"])
        // A pod that is restarted without one of these would not come back.
        if let name = cluster.spec["archive"]["secret"].asString {
            _ = try data(of: name, keys: ["credentials"])
        }
        if let name = cluster.spec["standby"]["secret"].asString {
            _ = try data(of: name, keys: ["password", "ca.crt"])
        }
        let tls: JSON? = try cluster.tlsSecret.map {
            try data(of: $0, keys: ["tls.crt", "tls.key", "ca.crt"])
        }
        return Credentials(authorities: tls.flatMap { Self.bytes($0["ca.crt"]) }) {
            Self.bytes(auth[$0])
        }
    }

    /// The Secret has no owner, because the volumes outlive the resource and clients need the same password.
    private func generateIfNew() throws(RequestFailure) {
        guard !cluster.spec["authSecret"].isPresent, cluster.clusterID == nil,
            !seen.statefulSet.isPresent, cluster.spec["paused"] != true,
            try !writer.api.get(Kind.secret.path(in: cluster.namespace, cluster.name)).isPresent
        else { return }
        let labels: JSON = [
            "app.kubernetes.io/name": "kvd", "app.kubernetes.io/instance": "\(cluster.name)",
        ]
        let data: JSON = [
            "password": .string(SystemRandom.hexadecimal(byteCount: 16)),
            "cluster-secret": .string(SystemRandom.hexadecimal(byteCount: 32)),
        ]
        try writer.create(
            .secret,
            ["metadata": ["name": "\(cluster.name)", "labels": labels], "stringData": data])
    }

    private func data(of name: String, keys: [String]) throws -> JSON {
        let secret: JSON = try writer.api.get(Kind.secret.path(in: cluster.namespace, name))
        let missing: [String] = keys.filter { Self.bytes(secret["data"][$0])?.isEmpty != false }
        guard missing.isEmpty else {
            let problem: String = secret.isPresent ? "lacks" : "does not exist: create it with"
            throw Progress.stalled(
                .invalidSecret, "Secret \(name) \(problem) \(missing.joined(separator: ", "))")
        }
        return secret["data"]
    }

    private static func bytes(_ value: JSON) -> [UInt8]? {
        value.asString.flatMap { Base64.decode(Array($0.utf8)[...]) }
    }
}
