// SPDX-License-Identifier: Apache-2.0

public import Raft
internal import SwiftRaftPlatform

/// A shared secret with which a ``RaftClient`` and a ``ClientService`` authenticate each other.
///
/// The secret is never sent. Without it, an attacker cannot alter, replay or forge requests and
/// responses, but can still read them unless you also use TLS. It must differ from the members'
/// ``ClusterSecret``.
public struct ClientSecret: Sendable {
    /// The key with which a client authenticates, followed by the other keys that a service accepts.
    private(set) var keys: [HMAC]
    /// For each key, the name that identifies its clients in ``ClientIdentity/secretName``.
    private(set) var names: [String?] = [nil]

    /// The key of connections without a secret, whose HMACs detect only accidental corruption.
    static let absent = HMAC(key: [])

    /// Creates a secret.
    /// - Parameter bytes: At least 16 bytes, preferably random.
    /// - Throws: `.invalidConfiguration` if the secret is too short.
    public init(_ bytes: [UInt8]) throws(RaftError) {
        guard bytes.count >= ClusterSecret.minimumLength else {
            throw RaftError(
                .invalidConfiguration,
                "a client secret must have at least \(ClusterSecret.minimumLength) bytes, not \(bytes.count)"
            )
        }
        keys = [HMAC(key: bytes)]
    }

    /// Reads a secret from a file or a pipe. Blocks.
    ///
    /// To create the file, run `head -c 32 /dev/urandom | base64 > client.secret`.
    /// - Parameter path: A file of at most 64 KiB. White space and quotes around its text are not
    ///   part of the secret.
    /// - Throws: `.invalidConfiguration` if the file cannot be read or the secret is too short.
    public init(file path: String) throws(RaftError) {
        do {
            try self.init(SecretFile(contents: TextFile.bytes(at: path, limit: 64 << 10)).cleaned)
        } catch {
            throw RaftError(
                .invalidConfiguration, "cannot use \(path) as the client secret: \(error)")
        }
    }

    /// Returns a secret with which a service also accepts clients that have `other`.
    ///
    /// To rotate a secret, make all services accept both, switch the clients, and then drop the old one.
    public func accepting(_ other: ClientSecret) -> ClientSecret {
        var both = self
        both.keys += other.keys
        both.names += other.names
        return both
    }

    /// Returns a secret whose clients have a ``ClientIdentity/secretName``.
    ///
    /// Only the service needs the name: `web.named("web").accepting(admin.named("admin"))`.
    /// - Parameter name: The name for this secret, and for those that it accepts and that have none yet.
    public func named(_ name: String) -> ClientSecret {
        var secret: ClientSecret = self
        secret.names = names.map { $0 ?? name }
        return secret
    }

    /// Whether the same key was added under two different names, so that some of its clients would get the wrong
    /// ``ClientIdentity/secretName``.
    var isAmbiguous: Bool {
        let codes: [HMAC.Code] = keys.map { $0.code(of: []) }
        return codes.indices.contains { names[codes.firstIndex(of: codes[$0]) ?? $0] != names[$0] }
    }

    /// Whether any of this client secret's keys is also a cluster secret key, so that a client could act as a member.
    func overlaps(_ secret: ClusterSecret) -> Bool {
        let codes: [HMAC.Code] = secret.keys.map { $0.code(of: []) }
        return keys.contains { codes.contains($0.code(of: [])) }
    }
}
