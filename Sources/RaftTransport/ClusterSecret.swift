// SPDX-License-Identifier: Apache-2.0

public import Raft
import SwiftRaftPlatform

/// A shared secret with which the members of a cluster authenticate each other.
///
/// The secret is an HMAC-SHA-256 key (RFC 2104) and is never sent. Both ends of a connection prove
/// that they know it. Without the secret, an attacker cannot alter, replay or forge messages, but
/// can still read them unless you also use TLS.
public struct ClusterSecret: Sendable {
    /// The minimum length of a secret in bytes. A shorter one could be guessed.
    public static let minimumLength = 16

    let key: HMAC
    /// Further keys, such as those of a secret that is being rotated. When this member dials a peer, the peer may
    /// authenticate with any of them.
    private(set) var others: [HMAC] = []

    /// The key that earlier releases derived from the same secret file, if it differs from ``key``.
    private var formerKey: HMAC?

    /// All accepted keys, with this member's own first.
    var keys: [HMAC] { [key] + (formerKey.map { [$0] } ?? []) + others }

    /// Selects the key with which to answer a peer that has dialed this member. The peer's challenge shows whether it
    /// runs an earlier release, which knows only the key that such releases derive from the secret file.
    func key(for challenge: Challenge?) -> HMAC {
        challenge?.isMarked == true ? key : formerKey ?? key
    }

    /// Creates a secret. All members must use the same one.
    /// - Parameter bytes: At least ``minimumLength`` bytes, preferably random.
    /// - Throws: `invalidConfiguration` if the secret is too short.
    public init(_ bytes: [UInt8]) throws(RaftError) {
        guard bytes.count >= Self.minimumLength else {
            throw RaftError(
                .invalidConfiguration,
                "a cluster secret must have at least \(Self.minimumLength) bytes, not \(bytes.count)"
            )
        }
        key = HMAC(key: bytes)
    }

    /// Reads a secret from a file or a pipe. Blocks.
    ///
    /// To create the file, run `head -c 32 /dev/urandom | base64 > cluster.secret`.
    /// - Parameter path: A file of at most 64 KiB, which is read as by ``init(fileContents:)``.
    /// - Throws: `invalidConfiguration` if the file cannot be read or the secret is too short.
    public init(file path: String) throws(RaftError) {
        do {
            try self.init(fileContents: TextFile.bytes(at: path, limit: 64 << 10))
        } catch {
            throw RaftError(
                .invalidConfiguration, "cannot use \(path) as the cluster secret: \(error)")
        }
    }

    /// Creates a secret from the contents of a file.
    ///
    /// Line breaks at the end are not part of the secret. If the text has a byte-order mark, or
    /// quotes or white space around it, the secret is accepted both with and without them.
    /// - Parameter fileContents: The bytes of the file.
    /// - Throws: `invalidConfiguration` if the secret is too short.
    public init(fileContents: [UInt8]) throws(RaftError) {
        let file = SecretFile(contents: fileContents)
        try self.init(file.cleaned, formerly: file.literal)
    }

    /// Creates a secret whose file earlier releases read as `former`, for example because it has a byte-order mark.
    ///
    /// The member can then authenticate with members that have either form of the secret, whichever release they run.
    package init(_ bytes: [UInt8], formerly former: [UInt8]) throws(RaftError) {
        guard bytes != former, bytes.count >= Self.minimumLength else {
            try self.init(former)
            return
        }
        try self.init(bytes)
        formerKey = HMAC(key: former)
    }

    /// Returns a secret that also accepts peers that authenticate with `other`.
    ///
    /// To rotate a secret without downtime, first make all members accept the new secret. Then
    /// switch all members to it. Finally, stop accepting the old secret.
    public func accepting(_ other: ClusterSecret) -> ClusterSecret {
        var both = self
        both.others += [other.key] + (other.formerKey.map { [$0] } ?? [])
        return both
    }
}

extension ClusterSecret: Equatable {
    /// Returns whether two secrets are equal.
    public static func == (a: ClusterSecret, b: ClusterSecret) -> Bool {
        a.keys.map { $0.code(of: []) } == b.keys.map { $0.code(of: []) }
    }
}
