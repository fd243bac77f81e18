// SPDX-License-Identifier: Apache-2.0

import KVArchive
import KVControl
import KVRouting
import KVStateMachine
import Raft

/// Creates the first data directory of a group that replaces a lost one. Confined to the thread for files.
final class RepairFiles: @unchecked Sendable {
    private let directories: ReplicaDirectories<GroupsFolder>
    /// The folder `repair`, in which each upload is named by its token.
    private let uploads: GroupsFolder
    private let budget: MemoryBudget?
    /// The upload in progress. The next one deletes its partial file.
    private var current: (token: UInt64, writer: BackupWriter, length: Int)?

    init(in dataDirectory: String, budget: MemoryBudget?) {
        directories = ReplicaDirectories(in: dataDirectory)
        uploads = GroupsFolder(root: dataDirectory + "/repair")
        self.budget = budget
    }

    func upload(_ token: UInt64, at offset: Int, _ bytes: [UInt8]) throws(RaftError) {
        let path: String = "\(uploads.root)/\(token)"
        if offset == 0 {
            current = nil
            try uploads.create()
            current = (token, try BackupWriter(file: path), 0)
        }
        guard current?.token == token, current?.length == offset,
            let writer = current.take()?.writer
        else {
            throw RaftError(
                .invalidConfiguration,
                "the upload was interrupted, or another one has begun: start it again")
        }
        guard bytes.isEmpty else {
            try writer.append(bytes)
            return current = (token, writer, offset + bytes.count)
        }
        guard try GroupSnapshot(file: path + ".part")?.group ?? .directory != .directory else {
            throw RaftError(.invalidConfiguration, "the upload is not the snapshot of a data group")
        }
        try writer.commitUnverified()
    }

    func restore(_ name: ReplicaName, fromUpload token: UInt64) throws(RaftError) {
        try directories.create(name, restoring: "\(uploads.root)/\(token)")
        try? uploads.remove("\(token)")
    }

    /// Applies the survivor's whole log, because its last entries may have been acknowledged.
    func recover(_ name: ReplicaName, from survivor: ReplicaName, mayBeDamaged: Bool)
        throws(RaftError)
    {
        let path: String = directories.path(of: survivor)
        let files: POSIXFileSystem = POSIXFileSystem(directory: path)
        if try DisasterRecovery<KVStore>.resume(in: files) == nil {
            var recovery = try DisasterRecovery<KVStore>(
                in: files, environment: (), memoryBudget: budget)
            if recovery.loss != nil || !recovery.lostValues.isEmpty
                || !recovery.skippedCommands.isEmpty
            {
                guard mayBeDamaged else {
                    throw RaftError(
                        .logDamaged,
                        "\(path) is damaged: it is readable up to index \(recovery.index), without \(recovery.lostValues.count) keys and \(recovery.skippedCommands.count) commands"
                    )
                }
                Log.shared.write(
                    .warning,
                    "the surviving replica is damaged, so the repaired group lacks some of its data",
                    [
                        "path": path, "last_index": recovery.index,
                        "lost_keys": recovery.lostValues.count,
                        "skipped_commands": recovery.skippedCommands.count,
                    ])
            }
            try recovery.commit()
        }
        try directories.create(name, restoring: path + "/backup")
    }
}
