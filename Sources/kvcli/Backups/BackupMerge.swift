// SPDX-License-Identifier: Apache-2.0

import KVArchive
import KVStateMachine
import Raft

/// `kvcli snapshot merge`: makes one backup of a sharded cluster from the newest snapshot of each group in several files.
enum BackupMerge {
    static func run(_ inputs: [String], into path: String, timeout: Duration)
        async throws(Complaint)
        -> BackupFile
    {
        let destination: SnapshotDestination = try await SnapshotDestination(path, timeout: timeout)
        let backup: ShardedBackup
        do throws(RaftError) {
            var writer: ShardedBackupWriter = try destination.beginShardedBackup()
            for snapshot in try select(from: inputs) { try writer.add(snapshot) }
            backup = try writer.finish()
        } catch {
            throw Complaint(error)
        }
        if let problem = backup.problem {
            throw Complaint(
                "the files do not make a complete backup: \(problem). Nothing was written. Add the files of"
                    + " other nodes or an earlier backup, or restore an earlier backup",
                .invalidInput)
        }
        try destination.commitUnverified()
        return .sharded(backup)
    }

    private static func select(from inputs: [String]) throws(RaftError) -> [GroupSnapshot] {
        var (snapshots, cluster): ([GroupSnapshot], ClusterID?) = ([], nil)
        for path in inputs {
            guard let backup = try ShardedBackup(file: path) else {
                throw RaftError(
                    .invalidConfiguration,
                    "\(path) is not a backup of a sharded cluster, or a file that kvd recover has named"
                )
            }
            if let cluster, cluster != backup.cluster {
                throw RaftError(
                    .invalidConfiguration,
                    "\(path) is of cluster \(backup.cluster), but \(inputs[0]) is of cluster \(cluster)."
                        + " Merge only files of one cluster")
            }
            cluster = backup.cluster
            snapshots += backup.snapshots
        }
        snapshots = snapshots.newestOfEachGroup
        let needed: [GroupNumber] = snapshots.first?.outline.map?.groupsWithData.map(\.id) ?? []
        return snapshots.filter { $0.group == .directory || needed.contains($0.group) }
    }
}
