// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
package import Raft

/// Writes the format of a ``ShardedBackup`` into the partial file of a `BackupWriter`. The caller commits that file.
package struct ShardedBackupWriter {
    private let writer: BackupWriter
    private let path: String
    private var frame: ShardedBackupFrame = ShardedBackupFrame()

    /// Discards what the writer has written.
    /// - Parameter path: The path that the writer was created with.
    package init(_ writer: BackupWriter, file path: String) throws(RaftError) {
        self.writer = writer
        self.path = path
        try writer.restart()
        try writer.append(ShardedBackupFrame.header)
    }

    /// Copies a snapshot into the file. Add them in the order of their groups.
    package mutating func add(_ snapshot: GroupSnapshot) throws(RaftError) {
        let checksum: UInt32 = try snapshot.copy(to: writer)
        let entry: GroupSnapshot.Entry = snapshot.entry
        frame.add(
            cluster: entry.cluster, term: entry.term, index: entry.index, time: entry.time,
            byteCount: snapshot.byteCount, checksum: checksum)
    }

    /// Ends the file, and verifies it by reading it back.
    package mutating func finish() throws(RaftError) -> ShardedBackup {
        try writer.append(frame.trailer)
        guard let backup = try ShardedBackup(file: path + ".part") else {
            throw RaftError(.inputOutput, "\(path).part has changed while it was written")
        }
        return backup
    }
}
