// SPDX-License-Identifier: Apache-2.0

import KVArchive
import KVStateMachine
import RESP
import Raft
import SwiftRaftPlatform

/// Downloads the snapshots of all groups of a sharded cluster, one after another, into one backup file.
struct GroupDownloader {
    private let arguments: Arguments
    private let directory: BackupDirectory
    private let destination: SnapshotDestination

    /// The ending of the temporary file for one group's snapshot, after the backup's name.
    static let temporaryEnding: String = ".group"
    /// The most that a node gives at a time.
    private static let partBytes: Int = 64 << 10
    private static let partsAtOnce: Int = 64
    /// How often the download may lose a node, or find that slots have moved meanwhile.
    private static let attempts: Int = 3

    /// Fills the partial file of `destination`, and verifies that it holds every slot once. It does not commit the file.
    /// - Parameter endpoint: An endpoint that is known to answer.
    static func download(
        to destination: SnapshotDestination, from endpoint: String, _ arguments: Arguments
    )
        throws(Complaint) -> ShardedBackup
    {
        let directory: BackupDirectory = try BackupDirectory(arguments, first: endpoint)
        defer { directory.resumeMoves() }
        do {
            if arguments.consistency != .stale { try directory.pauseMoves() }
            return try GroupDownloader(
                arguments: arguments, directory: directory, destination: destination
            ).downloadUntilComplete()
        } catch {
            throw Complaint.known(error)
                ?? Complaint("cannot download the groups: \(error)", .failure)
        }
    }

    private func downloadUntilComplete() throws -> ShardedBackup {
        var attempts: Int = 0
        while true {
            let problem: String
            do {
                let backup: ShardedBackup = try downloadAtOneTime() ?? downloadAll()
                guard let found = backup.problem else { return backup }
                problem = "\(found). Try again when no slots are moving"
            } catch let error as ServerLink.Broken {
                problem = error.reason
            }
            attempts += 1
            guard attempts < Self.attempts else {
                throw Complaint(
                    "cannot copy all groups: \(problem)",
                    .failure)
            }
        }
    }

    /// - Returns: nil if the groups have to be copied each at its own moment.
    private func downloadAtOneTime() throws -> ShardedBackup? {
        guard arguments.consistency != .stale else { return nil }
        guard let sources = try PointInTime(directory, arguments).begin() else {
            Console.complain(
                "not all nodes are upgraded, so each group is copied at its own moment")
            return nil
        }
        var writer: ShardedBackupWriter = try destination.beginShardedBackup()
        for source in sources {
            _ = try source.link.call(["KV.GROUP".word, "SELECT".word, source.group.word]).checked()
            _ = try source.link.call(["KV.SNAPSHOT".word, "WAIT".word, source.index.word]).checked()
            try writer.add(try download(source.group, at: source.index, from: source.link))
        }
        return try writer.finish()
    }

    private func downloadAll() throws -> ShardedBackup {
        var writer: ShardedBackupWriter = try destination.beginShardedBackup()
        let addresses: [String: String] = try directory.addresses()
        let first: GroupSnapshot = try download(.directory, from: directory.endpoints)
        try writer.add(first)
        for group in first.outline.map?.groupsWithData ?? [] {
            let nodes: [MemberID] = group.replicas.filter { $0.state == .created }.map(\.node)
            let known: [String] =
                (nodes.filter { $0 == group.leader } + nodes.filter { $0 != group.leader })
                .compactMap { addresses["\($0)"] }
            // The advertised addresses may not be reachable from here.
            try writer.add(
                try download(
                    group.id, from: known + directory.endpoints.filter { !known.contains($0) }))
        }
        return try writer.finish()
    }

    /// Tries the nodes in turn, each at least twice, for as long as the timeout.
    private func download(_ group: GroupNumber, from addresses: [String]) throws -> GroupSnapshot {
        let nodes: ClusterLink = ClusterLink(addresses, connect: directory.connectForSnapshots)
        do {
            return try nodes.retrying(for: arguments.timeout, rounds: 2) {
                try download(group, from: $0)
            }
        } catch let failure as ClusterLink.Failure {
            let advice: String =
                arguments.consistency == .stale
                ? "If the group has lost its majority for good, use kvd recover"
                : "To copy one replica's data, which may be out of date, add --consistency stale"
            throw Complaint(
                "cannot get a snapshot of group \(group) (\(failure.address): \(failure.reason)). \(advice)",
                .noLeader)
        }
    }

    private func download(_ group: GroupNumber, from link: ServerLink) throws -> GroupSnapshot {
        if arguments.consistency == .stale { _ = try link.call(["READONLY".word]).checked() }
        _ = try link.call(["KV.GROUP".word, "SELECT".word, group.word]).checked()
        let index: Int64 = try link.call(["KV.SNAPSHOT".word, "SAVE".word]).checked().integer ?? 0
        return try download(group, at: index, from: link)
    }

    private func download(_ group: GroupNumber, at index: Int64, from link: ServerLink) throws
        -> GroupSnapshot
    {
        let path: String = destination.path + Self.temporaryEnding
        // The writer removes its partial file. The snapshot keeps it open.
        let file: BackupWriter = try BackupWriter(file: path)
        defer { withExtendedLifetime(file) {} }
        try SnapshotDownload.copy(partBytes: Self.partBytes, partsAtOnce: Self.partsAtOnce) {
            try read(index, at: $0, from: link)
        } to: {
            try file.append($0)
        }
        guard let snapshot = try GroupSnapshot(file: path + ".part"), snapshot.group == group else {
            throw ServerLink.Broken(
                reason: "the replica has not caught up, or kvcli is too old to read its snapshot")
        }
        return snapshot
    }

    private func read(_ index: Int64, at offsets: [Int], from link: ServerLink) throws -> [[UInt8]]
    {
        try link.send(
            offsets.flatMap {
                ["KV.SNAPSHOT".word, "READ".word, index.word, $0.word, Self.partBytes.word].request
            })
        var parts: [[UInt8]] = []
        for reply in try link.replies(offsets.count)
        where parts.last?.count ?? .max >= Self.partBytes {
            guard case .bulk(let part) = try reply.checked() else {
                throw ServerLink.Broken(reason: "unexpected reply to KV.SNAPSHOT READ")
            }
            parts.append(part)
        }
        return parts
    }
}
