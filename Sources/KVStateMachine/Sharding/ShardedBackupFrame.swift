// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Makes the bytes before and after the snapshots in the backup of a sharded cluster. `ShardedBackup` describes the format.
package struct ShardedBackupFrame {
    private var table: ByteWriter = ByteWriter()
    private var count: UInt32 = 0

    package static var magic: [UInt8] { Array("KVShards".utf8) }
    package static var version: UInt32 { 1 }

    package static var header: [UInt8] {
        var writer: ByteWriter = ByteWriter(magic)
        writer.write(version)
        return writer.bytes
    }

    package init() {}

    /// Records the next snapshot of the file.
    package mutating func add(
        cluster: ClusterID, term: Term, index: LogIndex, time: ClusterTime, byteCount: Int,
        checksum: UInt32
    ) {
        table.write(cluster.high)
        table.write(cluster.low)
        table.write(term.rawValue)
        table.write(index.rawValue)
        table.write(time.milliseconds)
        table.write(UInt64(byteCount))
        table.write(checksum)
        count += 1
    }

    package var trailer: [UInt8] {
        var writer: ByteWriter = ByteWriter(table.bytes)
        writer.write(count)
        writer.write(CRC32C.checksum(writer.bytes, in: writer.bytes.indices))
        return writer.bytes
    }
}
