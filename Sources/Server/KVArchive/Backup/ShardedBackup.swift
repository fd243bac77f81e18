// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// A verified backup file of a sharded cluster: the snapshots of the directory and of data groups.
///
/// Numbers are little-endian, and checksums are CRC-32C.
///
/// | bytes | |
/// | --- | --- |
/// | 8 | `KVShards` |
/// | 4 | format version, 1 |
/// | … | the unchanged snapshot files, the directory's first |
/// | 52 each | for each: cluster id 16, term 8, index 8, time 8, length 8, checksum 4 |
/// | 4 | the number of snapshots |
/// | 4 | the checksum of the two items before |
package struct ShardedBackup: Sendable {
    /// Sorted by group, so the directory's is the first.
    package let snapshots: [GroupSnapshot]
    package let cluster: ClusterID
    package let map: ClusterMap
    package let byteCount: Int
    /// The checksum at the end of the file, which depends on all of it.
    package let checksum: UInt32

    private static let magic: [UInt8] = ShardedBackupFrame.magic
    private static let version: UInt32 = ShardedBackupFrame.version
    private static let headerBytes: Int = 12
    private static let rowBytes: Int = 52

    /// Reads a whole file in parts, and verifies it. It may still be incomplete: see ``problem``.
    /// - Returns: nil if the file is of another kind.
    package init?(file path: String) throws(RaftError) {
        let file: OpenFile = try OpenFile(path)
        guard file.size >= Self.headerBytes, try file.read(0..<8) == Self.magic else { return nil }
        var header: ByteReader = ByteReader(try file.read(8..<Self.headerBytes))
        if let version = try? header.read(UInt32.self), version != Self.version {
            throw RaftError(
                .invalidConfiguration,
                "\(path) is a sharded backup in format \(version), but this release reads format"
                    + " \(Self.version). Use the release that wrote it, or a newer one")
        }
        let table: (rows: [Row], checksum: UInt32) = try Self.table(of: file)
        var snapshots: [GroupSnapshot] = []
        for row in table.rows {
            guard try file.read(row.range, into: { _ in }) == row.checksum,
                let snapshot = try GroupSnapshot(row.entry, in: file, at: row.range),
                snapshots.last.map({ $0.group < snapshot.group }) ?? true
            else { throw Self.damage(in: file, "the snapshot at byte \(row.range.lowerBound)") }
            snapshots.append(snapshot)
        }
        guard let directory = snapshots.first, let map = directory.outline.map else {
            throw Self.damage(in: file, "the directory's snapshot")
        }
        (self.snapshots, self.map, cluster) = (snapshots, map, directory.entry.cluster)
        (byteCount, checksum) = (file.size, table.checksum)
    }

    /// Why the snapshots do not hold every slot exactly once; nil if they do.
    package var problem: String? {
        func list(_ groups: [GroupNumber]) -> String {
            (groups.count == 1 ? "group " : "groups ")
                + groups.map { "\($0)" }.joined(separator: ", ")
        }
        let coverage: SlotCoverage = SlotCoverage(of: snapshots.map(\.outline.slots), by: map)
        let (missing, conflicting) = (coverage.missingGroups, coverage.conflictingGroups)
        if !missing.isEmpty { return "there is no snapshot of \(list(missing))" }
        guard !conflicting.isEmpty else { return nil }
        return "slots of \(list(conflicting)) have moved between the snapshots"
    }

    /// What a group will serve after a restore. That includes slots that were released to it, but not yet taken over.
    package func contents(of snapshot: GroupSnapshot) -> (slotCount: Int, keyCount: UInt64) {
        let outline: SnapshotOutline = snapshot.outline
        let slotCount: Int = outline.slots.owners.count(of: snapshot.group)
        guard let slots = arrivingSlots(of: snapshot) else { return (slotCount, outline.keyCount) }
        let arriving: Int = slots.database == 0 ? slots.count : 0
        return (slotCount + arriving, outline.keyCount + outline.stagedKeyCount)
    }

    /// The slots that were released to a group, and whose keys are only among its staged keys.
    package func arrivingSlots(of snapshot: GroupSnapshot) -> SlotRange? {
        guard let move = map.move(involving: snapshot.group), move.target == snapshot.group,
            let outgoing = snapshots.first(where: { $0.group == move.source })?.outline.slots
                .outgoing,
            outgoing.id == move.id, case .released = outgoing.stage,
            snapshot.outline.slots.incoming?.stage == .ready
        else { return nil }
        return outgoing.slots
    }

    /// True if one of the databases 1 to 15 has no keys in the snapshot that owns it.
    package func isEmpty(database: UInt8) -> Bool {
        snapshots.contains {
            $0.outline.slots.owners.databases(of: $0.group).contains(database)
                && !$0.outline.usedDatabases.contains(database)
        }
    }

    private struct Row {
        let entry: GroupSnapshot.Entry
        let range: Range<Int>
        let checksum: UInt32
    }

    private static func table(of file: OpenFile) throws(RaftError) -> (
        rows: [Row], checksum: UInt32
    ) {
        let damaged: RaftError = damage(in: file, "the table at its end")
        var trailer: ByteReader = ByteReader(try file.read(file.size - 8..<file.size))
        guard let count = try? trailer.read(UInt32.self), count <= ClusterMap.maximumGroups + 1,
            let checksum = try? trailer.read(UInt32.self)
        else { throw damaged }
        let start: Int = file.size - 8 - Int(count) * rowBytes
        guard start >= headerBytes else { throw damaged }
        let bytes: [UInt8] = try file.read(start..<file.size - 4)
        guard CRC32C.checksum(bytes, in: bytes.indices) == checksum,
            let rows = try? rows(in: bytes, covering: headerBytes..<start)
        else { throw damaged }
        return (rows, checksum)
    }

    private static func rows(in table: [UInt8], covering range: Range<Int>) throws(DecodingFailure)
        -> [Row]
    {
        var (reader, rows, rest): (ByteReader, [Row], Range<Int>) = (ByteReader(table), [], range)
        while reader.remaining >= rowBytes {
            let entry: GroupSnapshot.Entry = GroupSnapshot.Entry(
                cluster: ClusterID(high: try reader.read(), low: try reader.read()),
                term: Term(try reader.read()), index: LogIndex(try reader.read()),
                time: ClusterTime(milliseconds: try reader.read()))
            let length: Int = Int(clamping: try reader.read(UInt64.self))
            guard length <= rest.count else {
                throw DecodingFailure("a length", at: reader.position)
            }
            rows.append(Row(entry: entry, range: rest.prefix(length), checksum: try reader.read()))
            rest = rest.dropFirst(length)
        }
        guard rest.isEmpty else { throw DecodingFailure("another row", at: reader.position) }
        return rows
    }

    private static func damage(in file: OpenFile, _ part: String) -> RaftError {
        RaftError(
            .logDamaged,
            "\(file.path) is damaged: cannot read \(part). Use another copy of it, or an earlier backup"
        )
    }
}
