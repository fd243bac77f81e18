// SPDX-License-Identifier: Apache-2.0

import KVShipping
import KVStateMachine
import Raft

/// Tells apart the entries that two copies of a cluster have at one index.
struct Fingerprint: Codable, Equatable, Sendable {
    let term: UInt64
    let time: Int64
    let checksum: UInt32

    init(_ entry: LogEntry) {
        (term, time, checksum) = (entry.term.rawValue, entry.time.milliseconds, entry.checksum)
    }
}

/// An entry with its order time.
struct TimedEntry {
    var shipped: ShippedEntry
    let time: Int64

    var index: LogIndex { shipped.entry.index }

    /// - Parameter time: The order time of the entry before. It becomes that of this entry.
    init(_ shipped: ShippedEntry, advancing time: inout Int64) {
        time = EntryOrder(shipped, after: time).time
        (self.shipped, self.time) = (shipped, time)
    }
}

/// The header of one object in a group's chain. Integers are little-endian:
///
/// | bytes | |
/// | --- | --- |
/// | 8 | `KVArchiv` |
/// | 4 | format version, 1 |
/// | 4 | the length of the header |
/// | … | this value in CBOR |
/// | 4 | the CRC-32C of the items above |
/// | … | a stream of `ShippedEntry` |
struct Segment: Codable, Equatable, Sendable {
    let history: History
    let group: GroupNumber
    /// Where the log began, or began again after the latest gap.
    let run: LogPoint
    /// The entry before the first one, and the last entry. Both have this segment's number.
    var start: LogPoint
    var end: LogPoint
    /// That of the entry at ``end``.
    var fingerprint: Fingerprint?
    /// The ``checksum`` of the segment before; nil at the start of a run.
    var previous: UInt32?
    var catalog: Catalog
    /// The checksums of some client addresses of the cluster.
    var writers: [UInt32] = []
    /// True if the group's next entry made it a standby.
    var endsHistory: Bool = false
    var bodyBytes: Int = 0
    var bodyChecksum: UInt32 = 0
    /// The checksum after the header, once the segment is encoded or decoded.
    var checksum: UInt32?

    private static let magic: [UInt8] = Array("KVArchiv".utf8)
    private static let version: UInt32 = 1
    static var maximumHeaderBytes: Int { 4 << 20 }
    static var maximumBytes: Int { 128 << 20 }

    var sequence: Int { end.sequence }
    /// Earlier segments have expired.
    var firstSequence: Int {
        min(sequence, catalog.snapshots.first?.start.sequence ?? run.sequence)
    }
    /// True if the cluster has had no other group up to here.
    var isOnlyGroup: Bool { group == .directory && catalog.lastGroup == 0 }

    var summary: ArchiveProgress.Tail {
        ArchiveProgress.Tail(sequence: sequence, checksum: checksum, time: end.time)
    }

    /// The times since the latest gap to which the group can be restored.
    var currentCuts: ClosedRange<Int64>? {
        let times: Range<Int64>? = catalog.snapshots.first { $0.end == nil }.map(cuts)?.clamped(
            to: 0..<end.time + 2)
        return times.flatMap { $0.isEmpty ? nil : ClosedRange($0) }
    }

    /// The next segment, without entries.
    var successor: Segment {
        var next: Segment = self
        next.end.sequence += 1
        (next.start, next.previous, next.checksum) = (next.end, checksum, nil)
        return next
    }

    func follows(_ other: Segment) -> Bool {
        sequence == run.sequence || previous == other.checksum && start.index == other.end.index
    }

    /// The cuts that a snapshot and the log after it can restore.
    func cuts(from snapshot: ArchivedSnapshot) -> Range<Int64> {
        // Only a later entry proves that a millisecond is complete, which matters if there are other groups.
        let last: Int64 = (snapshot.end ?? end).time + (isOnlyGroup ? 1 : 0)
        let limit: Int64 = endsHistory && snapshot.end == nil ? .max : last + 1
        let isEmptyBefore: Bool = group != .directory && snapshot.start.index == .zero
        return min(isEmptyBefore ? 0 : snapshot.start.time + 1, limit)..<limit
    }

    mutating func add(_ entry: TimedEntry, to body: inout ByteWriter) {
        entry.shipped.write(to: &body)
        (end.index, end.time, fingerprint) = (
            entry.index, entry.time, Fingerprint(entry.shipped.entry)
        )
        if let command = entry.shipped.skipDecision {
            catalog.skips.append(Catalog.Skip(command: command, decidedAt: entry.index))
        }
    }

    mutating func encode(body: [UInt8]) -> [UInt8] {
        (bodyBytes, bodyChecksum) = (body.count, CRC32C.checksum(body, in: body.indices))
        var writer: ByteWriter = ByteWriter(Self.magic)
        writer.write(Self.version)
        writer.write(counted: [UInt8].encoding(self))
        let sum: UInt32 = CRC32C.checksum(writer.bytes, in: writer.bytes.indices)
        writer.write(sum)
        checksum = sum
        return writer.bytes + body
    }

    /// - Returns: nil if the bytes do not begin with an intact header.
    static func decode(_ bytes: [UInt8], key: String) throws -> (segment: Segment, length: Int)? {
        var reader: ByteReader = ByteReader(bytes)
        guard (try? reader.read(count: 8)) == magic, let format = try? reader.read(UInt32.self),
            let header = try? reader.readCounted(), let sum = try? reader.read(UInt32.self),
            sum == CRC32C.checksum(bytes, in: 0..<reader.position - 4)
        else { return nil }
        guard format == version else {
            throw ArchiveError.refused(
                "\(key) has archive format \(format), but this release reads format \(version): use a newer release"
            )
        }
        guard var segment = try? header.decoded() as Segment, segment.catalog.isValid,
            [segment.run, segment.start, segment.end].allSatisfy(\.isValid)
        else { return nil }
        segment.checksum = sum
        return (segment, reader.position)
    }

    func entries(in body: [UInt8], key: String) throws -> [TimedEntry] {
        guard body.count >= bodyBytes else {
            throw ArchiveError.damaged(key: key, reason: "is truncated")
        }
        var decoder: ShipmentDecoder = ShipmentDecoder(after: start.index)
        var time: Int64 = start.time
        guard CRC32C.checksum(body, in: body.indices) == bodyChecksum,
            let entries = try? decoder.decode(body), decoder.index == end.index, decoder.offset == 0
        else { throw ArchiveError.damaged(key: key, reason: "is damaged") }
        return entries.map { TimedEntry($0, advancing: &time) }
    }
}

/// Verifies a snapshot file in parts, by the checksum at its end.
struct SnapshotDigest {
    private(set) var byteCount: Int = 0
    private(set) var checksum: [UInt8] = []
    private var sum: UInt32 = 0

    /// This is the CRC-32C of any bytes that end with their own CRC-32C.
    var isIntact: Bool { sum == 0x4867_4BC7 }

    mutating func add(_ part: [UInt8]) {
        byteCount += part.count
        sum = CRC32C.checksum(part, in: part.indices, continuing: sum)
        checksum = Array((checksum + part.suffix(4)).suffix(4))
    }
}
