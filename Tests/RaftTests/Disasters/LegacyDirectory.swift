// SPDX-License-Identifier: Apache-2.0

import RaftSimulation

@testable import Raft

/// Writes a data directory in identity format 2 and log segment format 1, without the code that reads them.
///
/// `Tests/Process/operations/stored_data.py` opens directories that the release itself wrote.
struct LegacyDirectory {
    let disk = StorageDisk()
    private var owner = ByteWriter()
    private var state = LogState()
    private var end = LogMark.none
    private var seed: UInt32 = 0
    private var file = FileHandle(rawValue: 0)
    private static let capacity = 4096
    private static let salt: UInt64 = 99

    init() throws {
        let identity = StoredCounter.identity
        for field in [identity.cluster.high, identity.cluster.low, 1, 12345] { owner.write(field) }
        var writer = Self.begin("RaftIden")
        writer.write(UInt32(2))
        writer.write(raw: owner.bytes)
        writer.write(UInt8(1))
        writer.write(UInt32(1))
        writer.write(UInt32(StoredCounter.peers.count))
        for peer in StoredCounter.peers {
            writer.write(UInt64(peer.id.rawValue))
            writer.write(counted: Array(peer.address.utf8))
        }
        try disk.write(disk.open(Founding.path, .create), at: 0, Self.seal(writer).bytes)
        try disk.createDirectory("wal")
        try beginSegment()
    }

    mutating func beginSegment() throws {
        let number = end.position.segment + 1
        var life = owner
        for field in [number, Self.salt] { life.write(field) }
        seed = CRC32C.checksum(life.bytes, in: 0..<48)
        var writer = Self.begin("RaftSegm")
        writer.write(UInt32(1))
        writer.write(raw: life.bytes)
        writer.write(UInt64(Self.capacity))
        Self.write(end, to: &writer)
        writer.write(seed)
        writer.write(UInt64(512))
        state.write(to: &writer)
        writer.write(raw: repeatElement(0, count: 512 - writer.bytes.count))
        file = try disk.open(Storage.segmentPath(number), .create)
        try disk.write(file, at: 0, Self.seal(writer).bytes)
        try disk.truncate(file, to: Self.capacity)
        end = LogMark(LogPosition(segment: number, offset: 512), checksum: seed)
    }

    /// Writes a batch of one entry, which replaces those from its index on.
    /// - Parameter isTorn: Whether only its first bytes reach the file.
    mutating func write(_ entry: LogEntry, isTorn: Bool = false) throws {
        var after = state
        after.sequence += 1
        after.hardState = HardState(term: entry.term, vote: StoredCounter.peers[1].id)
        (after.lastIndex, after.lastTerm, after.commit) = (entry.index, entry.term, LogIndex(1))
        var writer = Self.begin("RaftGrup")
        writer.write(CRC32C.checksum(entry.bytes, in: 0..<entry.bytes.count, continuing: seed))
        writer.write(Self.salt)
        writer.write(UInt64(end.position.offset))
        after.write(to: &writer)
        writer.write(entry.index <= state.lastIndex ? entry.index.rawValue : 0)
        Self.write(end, to: &writer)
        writer.write(end.checksum)
        writer.write(UInt64(entry.bytes.count))
        writer.write(UInt64(1))
        let (header, checksum) = Self.seal(writer, seed: seed)
        try disk.write(
            file, at: end.position.offset, header + entry.bytes.dropLast(isTorn ? 30 : 0))
        guard !isTorn else { return }
        let offset = end.position.offset + (header.count + entry.bytes.count + 511) / 512 * 512
        end = LogMark(
            LogPosition(segment: end.position.segment, offset: offset), checksum: checksum)
        state = after
    }

    /// Ends the process that wrote it, with everything on disk.
    func stop() {
        var random = SplitMix64(seed: 1)
        disk.crash(CrashPolicy(.everything), random: &random)
    }

    private static func begin(_ magic: String) -> ByteWriter {
        ByteWriter(Array(magic.utf8) + [0, 0, 0, 0])
    }

    private static func seal(
        _ writer: ByteWriter, seed: UInt32 = 0
    ) -> (bytes: [UInt8], checksum: UInt32) {
        var writer = writer
        let checksum = CRC32C.checksum(writer.bytes, in: 12..<writer.bytes.count, continuing: seed)
        writer.overwrite(checksum, at: 8)
        return (writer.bytes, checksum)
    }

    private static func write(_ mark: LogMark, to writer: inout ByteWriter) {
        writer.write(mark.position.segment)
        writer.write(UInt64(mark.position.offset))
        writer.write(mark.checksum)
    }
}
