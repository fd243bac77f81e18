// SPDX-License-Identifier: Apache-2.0

import KVArchive
import Raft
import SwiftRaftJSON
import SwiftRaftPlatform

/// A verified backup of either kind, which holds all data of its cluster.
enum BackupFile {
    case unsharded(Backup)
    case sharded(ShardedBackup)

    /// Reads and verifies a file.
    init(_ path: String) throws(RaftError) {
        guard let backup = try ShardedBackup(file: path) else {
            let backup: Backup = try Backup(file: path)
            if let part = try GroupSnapshot(backup, at: path) {
                throw RaftError(
                    .invalidConfiguration,
                    "\(path) is not a backup: it holds only group \(part.group) of a sharded cluster."
                        + " Use a file from kvcli snapshot save, or the file that kvd recover has named"
                )
            }
            self = .unsharded(backup)
            return
        }
        if let problem = backup.problem {
            throw RaftError(
                .invalidConfiguration,
                "\(path) is not a complete backup: \(problem). Complete it with kvcli snapshot merge"
            )
        }
        self = .sharded(backup)
    }

    /// Verifies a file, and prepares the data directory of a new member from it.
    static func restore(_ path: String, into directory: String) throws(RaftError) -> BackupFile {
        let file: BackupFile = try BackupFile(path)
        switch file {
        case .unsharded: try Backup.restore(file: path, into: POSIXFileSystem(directory: directory))
        case .sharded(let backup): try RestoredSnapshots(in: directory).restore(backup)
        }
        return file
    }

    func render(_ format: Arguments.Format) -> String {
        switch self {
        case .unsharded(let backup): backup.render(format)
        case .sharded(let backup): backup.render(format)
        }
    }
}

extension ShardedBackup {
    fileprivate func render(_ format: Arguments.Format) -> String {
        let hash: String = Backup.hexadecimal(checksum)
        let keyCount: UInt64 = snapshots.reduce(0) { $0 + contents(of: $1).keyCount }
        func time(of snapshot: GroupSnapshot) -> String {
            snapshot.entry.time.milliseconds.timeText
        }
        guard format != .json else {
            let groups: [JSON] = snapshots.map {
                .object([
                    ("id", .integer($0.group)), ("slots", .integer(contents(of: $0).slotCount)),
                    ("keys", .integer(contents(of: $0).keyCount)),
                    ("term", .integer($0.entry.term.rawValue)),
                    ("index", .integer($0.entry.index.rawValue)), ("time", .string(time(of: $0))),
                    ("bytes", .integer($0.byteCount)),
                ])
            }
            return JSON.object([
                ("clusterId", .string("\(cluster)")), ("keys", .integer(keyCount)),
                ("bytes", .integer(byteCount)), ("hash", .string(hash)), ("groups", .array(groups)),
            ]).outputLine
        }
        let totals: Table = Table(
            header: ["cluster", "\(cluster)"],
            rows: [["keys", "\(keyCount)"], ["bytes", "\(byteCount)"], ["hash", hash]])
        let groups: Table = Table(
            header: ["GROUP", "SLOTS", "KEYS", "TERM", "INDEX", "TIME", "BYTES"],
            rows: snapshots.map {
                [
                    "\($0.group)", "\(contents(of: $0).slotCount)", "\(contents(of: $0).keyCount)",
                    "\($0.entry.term)", "\($0.entry.index)", time(of: $0), "\($0.byteCount)",
                ]
            })
        return totals.text(isBoxed: format == .table) + "\n"
            + groups.text(isBoxed: format == .table)
    }
}
