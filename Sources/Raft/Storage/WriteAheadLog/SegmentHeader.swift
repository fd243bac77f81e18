// SPDX-License-Identifier: Apache-2.0

/// The first block of a segment: its owner, its number and salt, and the end of the previous segment.
///
/// The header and the file's name are durable before any batch is appended. So a header that fails its checksum is
/// always damage, never a torn write. Little endian:
///
/// | offset | bytes | |
/// | --- | --- | --- |
/// | 0 | 8 | `RaftSegm` |
/// | 8 | 4 | CRC32C of the rest of the block |
/// | 12 | 4 | format version, 2 |
/// | 16 | 32 | cluster 16, group 8, member 8 |
/// | 48 | 8 | number of the segment |
/// | 56 | 8 | salt, unique to this use of the file |
/// | 64 | 8 | size of the file in bytes, zero-filled and durable before its first batch |
/// | 72 | 8 | number of the previous segment; 0 for none |
/// | 80 | 8 | where the previous segment's batches end |
/// | 88 | 4 | checksum of the last of them, see ``LogMark`` |
/// | 92 | 4 | checksum of the last batch that was synced before the file got its final name |
/// | 96 | 8 | where that batch ends |
/// | 104 | 48 | the state of the log before the segment, see ``LogState`` |
/// | 152 | 360 | zero |
///
/// Format 1, which ``Migration`` converts, has cluster 16, member 8, incarnation 8 at offset 16.
struct SegmentHeader: Hashable, Sendable {
    /// The size of the segment header, and the alignment of every batch. A torn sector of one batch can then never
    /// damage another.
    static let blockLength = 512
    static let version: UInt32 = 2
    private static let legacyVersion: UInt32 = 1
    private static let magic: UInt64 = 0x6D67_6553_7466_6152

    let identity: Identity
    let life: SegmentLife
    /// The size of the file in bytes.
    let capacity: Int
    /// The end of the previous segment's batches. Any bytes after it in that segment are ignored.
    let previous: LogMark
    /// The end of the initial batches, which were written and synced before the file got its final name, and so cannot
    /// be torn.
    let sealed: LogMark
    /// The state of the log before this segment.
    let base: LogState

    init(
        identity: Identity, life: SegmentLife, capacity: Int, previous: LogMark, sealed: LogMark,
        base: LogState
    ) {
        self.identity = identity
        self.life = life
        self.capacity = capacity
        self.previous = previous
        self.sealed = sealed
        self.base = base
    }

    /// The encoded header.
    var block: [UInt8] {
        var writer = ByteWriter(capacity: Self.blockLength)
        writer.write(Self.magic)
        writer.write(UInt32(0))
        writer.write(Self.version)
        identity.write(to: &writer)
        writer.write(life.number)
        writer.write(life.salt)
        writer.write(UInt64(capacity))
        writer.write(previous.position.segment)
        writer.write(UInt64(previous.position.offset))
        writer.write(previous.checksum)
        writer.write(sealed.checksum)
        writer.write(UInt64(sealed.position.offset))
        base.write(to: &writer)
        writer.write(raw: [UInt8](repeating: 0, count: Self.blockLength - writer.bytes.count))
        let checksum = CRC32C.checksum(writer.bytes, in: 12..<Self.blockLength)
        writer.overwrite(checksum, at: 8)
        return writer.bytes
    }

    /// Decodes a segment header, and verifies its checksum, segment number and owner.
    /// - Parameters:
    ///   - block: The first bytes of the file; fewer than a block if the file is shorter.
    ///   - number: The segment number in the file's name.
    ///   - identity: The member that must own the segment.
    ///   - acceptsLegacy: Whether it may have format 1.
    init(
        _ block: [UInt8], number: UInt64, identity: Identity,
        acceptingLegacy acceptsLegacy: Bool = false
    ) throws(RaftError) {
        let path = Storage.segmentPath(number)
        var version = Self.version
        do throws(DecodingFailure) {
            guard block.count == Self.blockLength else {
                throw DecodingFailure("a segment header of 512 bytes", at: block.count)
            }
            var reader = ByteReader(block)
            guard try reader.read(UInt64.self) == Self.magic else {
                throw DecodingFailure("the magic number of a log segment", at: 0)
            }
            let checksum = try reader.read(UInt32.self)
            guard CRC32C.checksum(block, in: 12..<Self.blockLength) == checksum else {
                throw DecodingFailure("a segment header with checksum \(checksum)", at: 8)
            }
            version = try reader.read()
            let isLegacy = acceptsLegacy && version == Self.legacyVersion
            if version == Self.version || isLegacy {
                try self.init(afterVersion: &reader, isLegacy: isLegacy)
                guard life.number == number else {
                    throw DecodingFailure("segment \(number), not \(life.number)", at: 48)
                }
            } else {
                // The fields of an unknown version cannot be decoded. Use placeholders, and throw below.
                self.init(
                    identity: identity, life: SegmentLife(identity: identity, number: 0, salt: 0),
                    capacity: 0, previous: .none, sealed: .none, base: LogState())
            }
        } catch {
            throw .damage(path, at: error.offset, "expected \(error.expected)")
        }
        guard version == Self.version || life.isLegacy else {
            throw .unknownFormat(path, version, known: Self.version)
        }
        try requireOwner(identity, path: path)
    }

    private init(afterVersion reader: inout ByteReader, isLegacy: Bool) throws(DecodingFailure) {
        identity = isLegacy ? try Identity(legacy: &reader) : try Identity(from: &reader)
        life = SegmentLife(
            owner: reader.bytes[16..<48], number: try reader.read(), salt: try reader.read(),
            isLegacy: isLegacy)
        capacity = Int(truncatingIfNeeded: try reader.read(UInt64.self))
        let previousSegment = try reader.read(UInt64.self)
        let previousEnd = Int(truncatingIfNeeded: try reader.read(UInt64.self))
        previous = LogMark(
            LogPosition(segment: previousSegment, offset: previousEnd),
            checksum: try reader.read())
        let sealedChecksum = try reader.read(UInt32.self)
        let sealedEnd = Int(truncatingIfNeeded: try reader.read(UInt64.self))
        sealed = LogMark(
            LogPosition(segment: life.number, offset: sealedEnd), checksum: sealedChecksum)
        base = try LogState(from: &reader)
    }

    private func requireOwner(_ owner: Identity, path: String) throws(RaftError) {
        guard identity != owner else { return }
        throw RaftError(
            .foreignCluster,
            "\(path) belongs to \(identity), not to \(owner): the data directory mixes the files of two "
                + "members. Put this member's own file back")
    }
}

/// Identifies one use of one segment file, and provides the seed of its checksums.
///
/// Bytes that remain in a file or disk block from an earlier use have checksums with another seed, so they are never
/// mistaken for data of this segment.
struct SegmentLife: Hashable, Sendable {
    let number: UInt64
    let salt: UInt64
    /// The initial value of every batch checksum in the segment.
    let seed: UInt32
    /// True for a segment of format 1, which is only ever read.
    let isLegacy: Bool

    init(identity: Identity, number: UInt64, salt: UInt64) {
        var owner = ByteWriter(capacity: 32)
        identity.write(to: &owner)
        self.init(owner: owner.bytes[...], number: number, salt: salt, isLegacy: false)
    }

    /// Computes the checksum seed of a segment from its owner, number and salt.
    /// - Parameter owner: The 32 bytes that name the member in the segment's header.
    fileprivate init(owner: ArraySlice<UInt8>, number: UInt64, salt: UInt64, isLegacy: Bool) {
        self.number = number
        self.salt = salt
        self.isLegacy = isLegacy
        var writer = ByteWriter(capacity: 48)
        writer.write(raw: owner)
        writer.write(number)
        writer.write(salt)
        seed = CRC32C.checksum(writer.bytes, in: 0..<writer.bytes.count)
    }

    /// The position of the segment's first batch, with the seed that starts the chain of batch checksums.
    var start: LogMark {
        LogMark(
            LogPosition(segment: number, offset: SegmentHeader.blockLength), checksum: seed)
    }
}
