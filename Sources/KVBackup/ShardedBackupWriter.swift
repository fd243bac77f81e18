// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Writes the format of a ``ShardedBackup`` into the partial file of a `BackupWriter`. The caller commits that file.
package struct ShardedBackupWriter {
    private let writer: BackupWriter
    private let path: String
    private var table: ByteWriter = ByteWriter()
    private var count: UInt32 = 0

    /// Discards what the writer has written.
    /// - Parameter path: The path that the writer was created with.
    package init(_ writer: BackupWriter, file path: String) throws(RaftError) {
        self.writer = writer
        self.path = path
        var header: ByteWriter = ByteWriter(ShardedBackup.magic)
        header.write(ShardedBackup.version)
        try writer.restart()
        try writer.append(header.bytes)
    }

    /// Copies a snapshot into the file. Add them in the order of their groups.
    package mutating func add(_ snapshot: GroupSnapshot) throws(RaftError) {
        let checksum: UInt32 = try snapshot.copy(to: writer)
        let entry: GroupSnapshot.Entry = snapshot.entry
        table.write(entry.cluster.high)
        table.write(entry.cluster.low)
        table.write(entry.term.rawValue)
        table.write(entry.index.rawValue)
        table.write(entry.time.milliseconds)
        table.write(UInt64(snapshot.byteCount))
        table.write(checksum)
        count += 1
    }

    /// Ends the file, and verifies it by reading it back.
    package mutating func finish() throws(RaftError) -> ShardedBackup {
        table.write(count)
        table.write(CRC32C.checksum(table.bytes, in: table.bytes.indices))
        try writer.append(table.bytes)
        guard let backup = try ShardedBackup(file: path + ".part") else {
            throw RaftError(.inputOutput, "\(path).part has changed while it was written")
        }
        return backup
    }
}
