// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// What the operator needs to connect to the nodes of one cluster.
struct Credentials: Sendable {
    struct Login: Sendable {
        let user: String
        let password: [UInt8]
    }

    /// In the order in which to try them.
    private(set) var logins: [Login]
    /// The CA certificates in PEM format; nil without TLS.
    let authorities: [UInt8]?

    /// - Parameter value: Returns the value of a key in the cluster's Secret.
    init(authorities: [UInt8]?, value: (String) -> [UInt8]?) {
        func secret(_ key: String) -> [UInt8]? {
            value(key).map { SecretFile(contents: $0).literal }
        }
        self.authorities = authorities
        logins = ["password", "previous-password"].compactMap(secret).map {
            Login(user: "default", password: $0)
        }
        if let user = secret("operator-user"), let password = secret("operator-password") {
            let name: String = String(decoding: user, as: UTF8.self)
            logins.insert(Login(user: name, password: password), at: 0)
        }
    }

    /// Reads the Secrets that the pod has mounted at `/secrets` and `/tls`.
    static func mounted() -> Credentials {
        func read(_ path: String) -> [UInt8]? { try? Files.readAll(path, limit: 1 << 20) }
        return Credentials(authorities: read("/tls/ca.crt")) { read("/secrets/\($0)") }
    }
}
