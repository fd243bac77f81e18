// SPDX-License-Identifier: Apache-2.0

import KVArchive
import KVStateMachine
import SwiftRaftPlatform
import SwiftRaftTransfer

/// `kvcli export` for a sharded cluster: takes a temporary backup, and converts it into one RDB file.
struct ShardedExport {
    private let snapshots: [GroupSnapshot]

    /// - Parameter endpoint: An endpoint that is known to answer.
    init(from endpoint: String, _ arguments: Arguments) async throws(Complaint) {
        let folder: String = Process.environment["TMPDIR"] ?? "/var/tmp"
        let temporary: SnapshotDestination = try await SnapshotDestination(
            "\(folder)/kvcli-\(SystemRandom.hexadecimal(byteCount: 8)).kvd",
            timeout: arguments.timeout)
        let backup: ShardedBackup = try GroupDownloader.download(
            to: temporary, from: endpoint, arguments)
        // The keys of a released slot may be only among the staged keys, which are not exported.
        guard backup.snapshots.allSatisfy({ backup.arrivingSlots(of: $0) == nil }) else {
            throw Complaint(
                "cannot export while slots are moving. Try again, without --consistency stale",
                .failure)
        }
        snapshots = backup.snapshots
    }

    func parts(in format: RDBExport.Format) -> ExportSource.Parts {
        ExportSource.convert(snapshotCount: snapshots.count, to: format) {
            try snapshots[$0].read($1)
        }
    }
}
