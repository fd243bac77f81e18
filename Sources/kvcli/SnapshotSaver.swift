// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP

/// `kvcli snapshot save`: has one member write its data down, and takes the file away part by part.
struct SnapshotSaver {
    private let endpoint: String
    private let client: KVClient
    private let isFresh: Bool

    /// The most that a member gives at a time.
    private static let partBytes = 64 << 10
    /// How many parts are asked for together: so a long way takes no more time than a short one.
    private static let partsAtOnce = 64
    /// How often a member may fail to write a snapshot: where very much changes, it may give one up.
    private static let attempts = 5

    private init(_ endpoint: String, _ arguments: Arguments) throws(ClientError) {
        self.endpoint = endpoint
        isFresh = arguments.consistency == .linearizable
        var options = KVClient.Options()
        options.connections = 1
        options.isExclusive = true
        options.writeProtection = .none
        options.user = arguments.user
        options.password = arguments.password
        options.tls = arguments.tls
        options.connectTimeout = min(arguments.timeout, .seconds(2))
        options.retries.rounds = 3
        options.patience = arguments.timeout
        // Of many parts the last may be long in coming.
        options.timeout = max(arguments.timeout, .seconds(60))
        client = try KVClient(endpoints: [endpoint], options: options)
    }

    /// Saves the data of the first endpoint that can write it down; for as long as the timeout, all are asked again.
    ///
    /// What had the file's name before is replaced when all of the new one has been found whole.
    static func save(to path: String, _ arguments: Arguments) async throws(Complaint) -> BackupFile
    {
        let destination = try await SnapshotDestination(path, timeout: arguments.timeout)
        var last = ClientError.cancelled
        let start = ContinuousClock.now
        repeat {
            for endpoint in arguments.endpoints {
                let saver: SnapshotSaver
                let index: Int64?
                do throws(ClientError) {
                    saver = try SnapshotSaver(endpoint, arguments)
                    index = try await saver.isSharded() ? nil : try await saver.takeSnapshot()
                } catch {
                    // That nobody leads says more than that some are down.
                    if case .notExecuted = last { continue }
                    last = error
                    continue
                }
                if let index { return try await saver.fetch(index, to: destination) }
                let backup = try GroupDownloader.download(
                    to: destination, from: endpoint, arguments)
                try destination.commitUnverified()
                return .sharded(backup)
            }
            try? await Task.sleep(for: .milliseconds(100))
        } while ContinuousClock.now - start < arguments.timeout
        var complaint = Complaint(last, endpointCount: arguments.endpoints.count)
        if complaint.code == .noLeader, arguments.consistency == .linearizable {
            complaint.message +=
                "; to save one member's data, which may be out of date, add --consistency stale"
        }
        throw complaint
    }

    private func isSharded() async throws(ClientError) -> Bool {
        try await client.call("INFO", "raft").infoFields["raft_sharded"] == "1"
    }

    /// Has the member write down at least what was acknowledged before, or if that is not asked for, what it has.
    /// - Returns: What the snapshot stands for.
    private func takeSnapshot() async throws(ClientError) -> Int64 {
        if isFresh { _ = try await client.call("DBSIZE") }
        var raft = try await look()
        let wanted = raft.applied
        var attempts = 0
        while raft.snapshot < wanted {
            if !raft.isTakingSnapshot {
                attempts += 1
                guard attempts <= Self.attempts else {
                    throw .server(
                        message: "\(endpoint) could not write a snapshot; see its log")
                }
                _ = try await client.call("KV.SNAPSHOT")
            }
            try? await Task.sleep(for: .milliseconds(20))
            raft = try await look()
        }
        return raft.snapshot
    }

    private func look() async throws(ClientError) -> (
        applied: Int64, snapshot: Int64, isTakingSnapshot: Bool
    ) {
        let fields = try await client.call("INFO", "raft").infoFields
        guard let applied = fields["raft_applied_index"].flatMap({ Int64($0) }),
            let snapshot = fields["raft_snapshot_index"].flatMap({ Int64($0) }),
            let isTakingSnapshot = fields["raft_snapshot_in_progress"]
        else {
            throw .server(
                message: "\(endpoint) does not support backups; check that it is a kvd member")
        }
        return (applied, snapshot, isTakingSnapshot == "1")
    }

    /// Takes a snapshot away, and lets it have the file's name when it is there as a whole.
    private func fetch(
        _ first: Int64, to destination: SnapshotDestination
    ) async throws(Complaint) -> BackupFile {
        var index = first
        var attempts = 1
        while try await !copy(index, to: destination) {
            attempts += 1
            guard attempts <= Self.attempts else {
                throw Complaint(
                    "\(endpoint) replaced its snapshot \(Self.attempts) times during the download. Try "
                        + "again when there are fewer writes, and run 'kvcli check disk' to look for damage",
                    .failure)
            }
            try destination.restart()
            index = try await takeAnother()
        }
        return try destination.commit()
    }

    private func takeAnother() async throws(Complaint) -> Int64 {
        do throws(ClientError) { return try await takeSnapshot() } catch {
            throw Complaint(error, endpointCount: 1)
        }
    }

    /// - Returns: Whether the member had all of it.
    private func copy(
        _ index: Int64, to destination: SnapshotDestination
    ) async throws(Complaint) -> Bool {
        var offset = 0
        while true {
            for result in await client.call(all: requests(index, from: offset)) {
                let part: [UInt8]
                switch result {
                case .success(.bulk(let bytes)): part = bytes
                case .success:
                    throw Complaint(
                        "\(endpoint) sent an unexpected reply to KV.SNAPSHOT READ", .failure)
                case .failure(.server(let message)) where message.hasPrefix("NOSNAPSHOT"):
                    return false
                case .failure(let error): throw Complaint(error, endpointCount: 1)
                }
                try destination.append(part)
                offset += part.count
                if part.count < Self.partBytes { return true }
            }
        }
    }

    /// Asks for the next parts, some of which may lie behind the end.
    private func requests(_ index: Int64, from offset: Int) -> [[[UInt8]]] {
        (0..<Self.partsAtOnce).map { part in
            [
                "KV.SNAPSHOT", "READ", "\(index)", "\(offset + part * Self.partBytes)",
                "\(Self.partBytes)",
            ]
            .map { Array($0.utf8) }
        }
    }
}
