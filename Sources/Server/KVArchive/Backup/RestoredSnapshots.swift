// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft
internal import SwiftRaftPlatform

/// The files `restore/GROUP` in a data directory, from which a node creates its replicas after a restore.
///
/// Every node gets all of them, because the new cluster places its groups only when it runs.
package struct RestoredSnapshots: Sendable {
    private let dataDirectory: String
    private var root: String { dataDirectory + "/restore" }

    package init(in dataDirectory: String) { self.dataDirectory = dataDirectory }

    package var exist: Bool { Files.isDirectory(root) }

    package func path(of group: GroupNumber) -> String { "\(root)/\(group)" }

    /// Prepares a new data directory. The directory's snapshot becomes its backup last, which completes the restore.
    ///
    /// You can repeat it with the same backup until the node first starts.
    package func restore(_ backup: ShardedBackup) throws(RaftError) {
        let files: POSIXFileSystem = POSIXFileSystem(directory: dataDirectory)
        try StoredMember.checkAccess(to: files)
        try requireUnused(for: backup)
        try reportingFileError { () throws(SystemError) in try Files.makeDurableDirectory(root) }
        for snapshot in backup.snapshots {
            let writer: BackupWriter = try BackupWriter(file: path(of: snapshot.group))
            try snapshot.copy(to: writer)
            _ = try writer.commit()
        }
        try Backup.restore(file: path(of: .directory), into: files)
    }

    package func delete() throws(RaftError) {
        try reportingFileError { () throws(SystemError) in
            for name in try Files.list(root) { try Files.unlinkGradually("\(root)/\(name)") }
            try Files.removeDirectory(root)
        }
    }

    private func requireUnused(for backup: ShardedBackup) throws(RaftError) {
        func refusal(_ what: String) -> RaftError {
            RaftError(
                .directoryUnusable,
                "\(dataDirectory) already holds \(what). Nothing was changed. Restore into a new or empty directory"
            )
        }
        for name in ["identity", "wal", "snapshots", "groups"]
        where Files.exists("\(dataDirectory)/\(name)") {
            throw refusal("a member's data (\(name))")
        }
        guard Files.exists(dataDirectory + "/backup") else { return }
        let earlier: Backup? = try? Backup(file: dataDirectory + "/backup")
        guard earlier?.cluster == backup.cluster,
            earlier?.index == backup.snapshots.first?.entry.index
        else { throw refusal("a different backup") }
    }
}
