// SPDX-License-Identifier: Apache-2.0

/// The checksums of some consecutive blocks of the snapshot that a receiver already has, its ``SnapshotBasis``.
package struct SignaturePage: Sendable, Equatable {
    package var term: Term
    /// The snapshot that is being sent.
    var snapshot: Snapshot
    /// Identifies the receiver's own snapshot in this transfer, and is the key of its block hashes.
    var seed: UInt64
    var blockBytes: Int = 0
    /// The total number of blocks in the receiver's own snapshot; 0 asks the sender to stop sending deltas against it.
    var blockCount: Int = 0
    /// The number, within the receiver's own snapshot, of the block whose checksums come first in `blocks`.
    var first: Int = 0
    package var blocks: [BlockSignature] = []
}

/// A part of a snapshot, in which bytes that the receiver already has are replaced by their position in its own
/// snapshot.
package struct SnapshotDelta: Sendable, Equatable {
    enum Piece: Sendable, Equatable {
        case copy(Range<Int>)
        case literal([UInt8])

        var byteCount: Int {
            switch self {
            case .copy(let range): range.count
            case .literal(let bytes): bytes.count
            }
        }
    }

    package var term: Term
    var snapshot: Snapshot
    /// Identifies the receiver's own snapshot, which the delta copies from. See ``SignaturePage/seed``.
    var seed: UInt64
    package var offset: Int
    /// The CRC32C of the snapshot part that the pieces decode to.
    var checksum: UInt32
    var pieces: [Piece]

    /// The size of the snapshot part that the pieces decode to.
    package var byteCount: Int { pieces.reduce(0) { $0 + $1.byteCount } }

    package var copiesFromBasis: Bool {
        pieces.contains { if case .copy = $0 { true } else { false } }
    }
}

/// What members exchange to send a snapshot as differences from one that the receiver has. Little endian:
///
/// | Message | Bytes |
/// | --- | --- |
/// | both | the term in 8, the snapshot as in a ``SnapshotPart``, and the seed in 8 |
/// | signature | then 0; the block size, the block count and the first block in 4 each; and 12 for each block |
/// | delta | then 1, the offset in 8, and the CRC32C; for each piece its length in 4, then 0 and an offset in 8, or 1 and the bytes |
package enum DifferenceMessage: Sendable, Equatable {
    case signature(SignaturePage)
    case delta(SnapshotDelta)
}

extension DifferenceMessage: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let failure: DecodingFailure = DecodingFailure(
            "a signature or a delta of a snapshot", at: reader.position)
        let term: Term = try Term(from: &reader)
        let snapshot: Snapshot = try Snapshot(from: &reader)
        let seed: UInt64 = try reader.read()
        switch try reader.read(UInt8.self) {
        case 0:
            var page: SignaturePage = SignaturePage(term: term, snapshot: snapshot, seed: seed)
            try page.readBlocks(from: &reader)
            guard page.isValid else { throw failure }
            self = .signature(page)
        case 1:
            var delta: SnapshotDelta = SnapshotDelta(
                term: term, snapshot: snapshot, seed: seed,
                offset: try Snapshot.length(from: &reader), checksum: try reader.read(), pieces: [])
            while reader.remaining > 0 { try delta.readPiece(from: &reader) }
            guard 1...LogEntry.maximumLength ~= delta.byteCount,
                delta.offset + delta.byteCount <= snapshot.byteCount, snapshot.last.term <= term
            else { throw failure }
            self = .delta(delta)
        case _: throw failure
        }
    }

    package func write(to writer: inout ByteWriter) {
        switch self {
        case .signature(let page):
            writer.write(page.term.rawValue)
            page.snapshot.write(to: &writer)
            writer.write(page.seed)
            writer.write(UInt8(0))
            page.writeBlocks(to: &writer)
        case .delta(let delta):
            writer.write(delta.term.rawValue)
            delta.snapshot.write(to: &writer)
            writer.write(delta.seed)
            writer.write(UInt8(1))
            writer.write(UInt64(delta.offset))
            writer.write(delta.checksum)
            delta.writePieces(to: &writer)
        }
    }
}

extension SignaturePage {
    fileprivate var isValid: Bool {
        guard first + blocks.count <= blockCount else { return false }
        return blockCount == 0
            || blockCount <= SnapshotBasis.maximumBlockCount
                && SnapshotBasis.blockSizes.contains(blockBytes) && blockBytes.isMultiple(of: 16)
                && blockCount * blockBytes <= SnapshotBasis.maximumRatio * snapshot.byteCount
    }

    fileprivate mutating func readBlocks(from reader: inout ByteReader) throws(DecodingFailure) {
        blockBytes = Int(try reader.read(UInt32.self))
        blockCount = Int(try reader.read(UInt32.self))
        first = Int(try reader.read(UInt32.self))
        while reader.remaining > 0 {
            blocks.append(BlockSignature(hash: try reader.read(), checksum: try reader.read()))
        }
    }

    fileprivate func writeBlocks(to writer: inout ByteWriter) {
        for number in [blockBytes, blockCount, first] { writer.write(UInt32(number)) }
        for block in blocks {
            writer.write(block.hash)
            writer.write(block.checksum)
        }
    }
}

extension SnapshotDelta {
    fileprivate mutating func readPiece(from reader: inout ByteReader) throws(DecodingFailure) {
        let count: Int = Int(try reader.read(UInt32.self))
        if try Bool(from: &reader) {
            pieces.append(.literal(try reader.read(count: count)))
        } else {
            let start: Int = try Snapshot.length(from: &reader)
            pieces.append(.copy(start..<start + count))
        }
    }

    fileprivate func writePieces(to writer: inout ByteWriter) {
        for piece in pieces {
            writer.write(UInt32(piece.byteCount))
            switch piece {
            case .copy(let range):
                writer.write(UInt8(0))
                writer.write(UInt64(range.lowerBound))
            case .literal(let bytes):
                writer.write(UInt8(1))
                writer.write(raw: bytes)
            }
        }
    }
}
