// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftPlatform

/// What a download of all groups needs of the directory: the nodes' addresses, and the pause of moves.
final class BackupDirectory {
    private let arguments: Arguments
    private let tls: TLSContext?
    private let link: ClusterLink
    /// When the pause was last renewed; nil while moves are not paused.
    private var pausedAt: ContinuousClock.Instant?
    private var wasPausedBefore: Bool = false

    /// Moves continue by themselves this long after kvcli has been killed.
    private static let pauseMilliseconds: Int = 30_000

    /// - Parameter first: An endpoint that is known to answer.
    init(_ arguments: Arguments, first: String) throws(Complaint) {
        self.arguments = arguments
        tls = try arguments.tlsContext()
        let endpoints: [String] = [first] + arguments.endpoints.filter { $0 != first }
        link = ClusterLink(endpoints) { [tls] address in
            try ServerLink(arguments.server(at: address, tls: tls), timeout: arguments.timeout)
        }
    }

    /// The one in use comes first.
    var endpoints: [String] { link.addresses }

    /// A node that hangs is passed over quickly. One that works is silent while it writes a snapshot.
    func connectForSnapshots(to address: String) throws -> ServerLink {
        renewPause()
        let server: ServerLink.Server = arguments.server(at: address, tls: tls)
        let node: ServerLink = try ServerLink(
            server, timeout: arguments.timeout, silence: .seconds(600))
        node.whileWaiting = renewPause
        return node
    }

    /// The client address of each node, by its id.
    func addresses() throws -> [String: String] {
        var addresses: [String: String] = [:]
        for member in try call("KV.MEMBER", "LIST").elements ?? [] {
            guard let id = member.fields["id"], member.fields["client"] != "" else { continue }
            addresses[id] = member.fields["client"]
        }
        return addresses
    }

    /// Keeps new moves from starting, and waits for the active ones to end.
    ///
    /// A large database can take longer than anyone would wait, so its move goes on during the download.
    func pauseMoves() throws {
        wasPausedBefore = try status().number("paused") == 1
        try pause()
        let start: ContinuousClock.Instant = .now
        while case let moves = try status().list("moves"), !moves.isEmpty {
            let areDatabases: Bool = moves.allSatisfy {
                ReplyFields($0).number("database") ?? 0 != 0
            }
            if areDatabases, .now - start > .seconds(2) { return }
            guard .now - start < max(arguments.timeout, .seconds(60)) else {
                throw Complaint(
                    "a move of slots has not ended, so the groups cannot be copied. Check that all groups"
                        + " have a leader: kvcli group list", .noLeader)
            }
            ServerLink.pause()
            renewPause()
        }
    }

    /// Call it often. If it fails, the check of the finished download finds any move that has started.
    func renewPause() {
        guard let pausedAt, .now - pausedAt > .milliseconds(Self.pauseMilliseconds / 3) else {
            return
        }
        try? pause()
    }

    /// A pause that another process has started is left to run out.
    func resumeMoves() {
        if pausedAt.take() != nil, !wasPausedBefore {
            _ = try? link.connection?.call(["KV.GROUP".word, "PAUSE".word, 0.word])
        }
    }

    private func pause() throws {
        defer { pausedAt = .now }
        _ = try call("KV.GROUP", "PAUSE", "\(Self.pauseMilliseconds)")
    }

    private func status() throws -> ReplyFields { ReplyFields(try call("KV.GROUP", "STATUS")) }

    private func call(_ command: String...) throws -> Value {
        try send(command) { try $0.checked() }
    }

    /// Tries the endpoints in turn. Every command may be sent twice.
    /// - Parameter check: Throws ``ServerLink/Broken`` to try the next endpoint.
    func send(_ command: [String], check: (Value) throws -> Value = { $0 }) throws -> Value {
        do {
            return try link.retrying(for: arguments.timeout) {
                try check($0.call(command.map(\.word)))
            }
        } catch let failure as ClusterLink.Failure {
            throw Complaint(
                "cannot use the directory at \(failure.address): \(failure.reason). If it has lost its"
                    + " majority, or is a standby, add --consistency stale", .noLeader)
        }
    }
}

extension Value {
    /// Returns the reply unless it is an error.
    /// - Throws: A ``Complaint`` for missing rights, and otherwise ``ServerLink/Broken``: another node may succeed.
    func checked() throws -> Value {
        guard let text = errorText else { return self }
        guard ["NOAUTH", "NOPERM", "WRONGPASS"].contains(where: text.hasPrefix) else {
            throw ServerLink.Broken(reason: text, isRefusal: isPassingError)
        }
        throw Complaint(.server(message: text), endpointCount: 1)
    }
}
