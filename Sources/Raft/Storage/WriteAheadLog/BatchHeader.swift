// SPDX-License-Identifier: Apache-2.0

/// The header that precedes the records of a batch.
///
/// A batch holds what one log job made durable. The records of its entries follow this header, and are padded to a
/// multiple of 512 bytes, where the next batch starts. Fields are little endian, and checksums are salted with
/// ``SegmentLife/seed``:
///
/// | offset | bytes | |
/// | --- | --- | --- |
/// | 0 | 8 | `RaftBtch` |
/// | 8 | 4 | CRC32C of the rest of the header |
/// | 12 | 4 | CRC32C of the records |
/// | 16 | 8 | salt of the segment |
/// | 24 | 8 | where in the segment the batch starts |
/// | 32 | 48 | the state of the log after the batch, see ``LogState`` |
/// | 80 | 8 | index from which the log is truncated before the records are appended; 0 for none |
/// | 88 | 8 | sync watermark (the last completed sync): segment number |
/// | 96 | 8 | sync watermark: offset at which the synced data ended |
/// | 104 | 4 | sync watermark: checksum of the last synced batch, see ``LogMark`` |
/// | 108 | 4 | checksum of the batch before this one; the seed for a segment's first |
/// | 112 | 8 | length of the records in bytes |
/// | 120 | 4 | number of records |
/// | 124 | 4 | zero |
struct BatchHeader: Sendable {
    static let length = 128
    private static let magic: UInt64 = 0x6863_7442_7466_6152
    /// The magic number of a batch in segments of format 1: `RaftGrup`. The header's layout is unchanged.
    private static let legacyMagic: UInt64 = 0x7075_7247_7466_6152

    /// The state of the log after this batch.
    var state: LogState
    /// The index from which existing entries are discarded before this batch's records are appended.
    var truncateFrom: LogIndex?
    /// The sync watermark: the end of the last sync that had completed when this batch was written.
    var mark: LogMark
    /// The header checksum of the previous batch.
    var previousChecksum: UInt32
    /// How many bytes of entry records follow the batch header.
    var payloadLength: Int
    /// How many entry records follow the batch header.
    var recordCount: Int
    /// The checksum of the batch's entry records.
    var payloadChecksum: UInt32
    /// The checksum of this header, which the next batch repeats to form a chain. Reading and writing both set it.
    private(set) var checksum: UInt32 = 0

    init(
        state: LogState, truncateFrom: LogIndex?, mark: LogMark, previousChecksum: UInt32,
        payloadLength: Int, recordCount: Int, payloadChecksum: UInt32
    ) {
        self.state = state
        self.truncateFrom = truncateFrom
        self.mark = mark
        self.previousChecksum = previousChecksum
        self.payloadLength = payloadLength
        self.recordCount = recordCount
        self.payloadChecksum = payloadChecksum
    }

    /// How many bytes of a segment a batch takes.
    static func batchLength(payload: Int) -> Int {
        let block = SegmentHeader.blockLength
        return (length + payload + block - 1) / block * block
    }

    /// Appends zeros after a batch's records, up to where the next batch starts.
    static func pad(_ writer: inout ByteWriter, payload: Int) {
        writer.write(raw: zeros[..<(batchLength(payload: payload) - length - payload)])
    }

    private static let zeros = [UInt8](repeating: 0, count: SegmentHeader.blockLength)

    /// Appends the header of a batch that starts at `offset` in the segment.
    mutating func write(to writer: inout ByteWriter, offset: Int, life: SegmentLife) {
        let start = writer.bytes.count
        writer.write(fields: Self.length) { fields in
            fields.write(Self.magic)
            fields.write(UInt32(0))
            fields.write(payloadChecksum)
            fields.write(life.salt)
            fields.write(UInt64(offset))
            state.write(to: &fields)
            fields.write(truncateFrom?.rawValue ?? 0)
            fields.write(mark.position.segment)
            fields.write(UInt64(mark.position.offset))
            fields.write(mark.checksum)
            fields.write(previousChecksum)
            fields.write(UInt64(payloadLength))
            fields.write(UInt32(recordCount))
            fields.write(UInt32(0))
        }
        checksum = CRC32C.checksum(
            writer.bytes, in: start + 12..<start + Self.length, continuing: life.seed)
        writer.overwrite(checksum, at: start + 8)
    }

    /// Decodes a header; nil unless it is intact and was written at `offset` of the segment that `life` identifies.
    /// - Parameter range: Where the header's bytes are in `bytes`.
    init?(_ bytes: [UInt8], in range: Range<Int>, offset: Int, life: SegmentLife) {
        do throws(DecodingFailure) {
            var reader = ByteReader(bytes, in: range)
            let magic = life.isLegacy ? Self.legacyMagic : Self.magic
            guard try reader.read(UInt64.self) == magic else { return nil }
            checksum = try reader.read()
            payloadChecksum = try reader.read()
            guard try reader.read(UInt64.self) == life.salt,
                try reader.read(UInt64.self) == UInt64(offset),
                CRC32C.checksum(
                    bytes, in: range.lowerBound + 12..<range.upperBound, continuing: life.seed)
                    == checksum
            else { return nil }
            state = try LogState(from: &reader)
            let truncation = try reader.read(UInt64.self)
            truncateFrom = truncation == 0 ? nil : LogIndex(truncation)
            let markSegment = try reader.read(UInt64.self)
            let markOffset = Int(truncatingIfNeeded: try reader.read(UInt64.self))
            mark = LogMark(
                LogPosition(segment: markSegment, offset: markOffset),
                checksum: try reader.read())
            previousChecksum = try reader.read()
            payloadLength = Int(truncatingIfNeeded: try reader.read(UInt64.self))
            recordCount = Int(try reader.read(UInt32.self))
        } catch {
            return nil
        }
    }
}
