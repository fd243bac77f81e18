// SPDX-License-Identifier: Apache-2.0

/// Finds the blocks that a receiver already has in a part of a snapshot, with rsync's algorithm and a rolling CRC32C.
struct DeltaEncoder {
    private let signature: BasisSignature
    /// For each byte value, its effect on the rolling checksum when it enters the window, and when it leaves.
    private let entering: [UInt32]
    private let leaving: [UInt32]
    /// The checksum of a block of zeros. XORing it out makes the CRC linear, which rolling requires.
    private let zeros: UInt32

    /// The limit on false checksum matches per search. Otherwise data with many collisions could cost a hash per byte.
    private static var maximumFalseMatches: Int { 4 }

    /// The delta for one snapshot part copies from at most this many regions of the snapshot that the receiver already
    /// has. A region has `regionBlocks` blocks. Reading more scattered blocks would be slower than sending their bytes.
    private static var maximumRegions: Int { 4 }
    private static var regionBlocks: Int { 256 }

    init(_ signature: BasisSignature) {
        let count: Int = signature.blockBytes
        let zero: UInt32 = CRC32C.checksum([0], in: 0..<1)
        let entering: [UInt32] = (0...UInt8.max).map { CRC32C.checksum([$0], in: 0..<1) ^ zero }
        self.signature = signature
        self.entering = entering
        leaving = entering.map { CRC32C.checksum($0, followedBy: 0, count: count) }
        zeros = CRC32C.checksum(.max, followedBy: .max, count: count)
    }

    /// Encodes a part of a snapshot as ranges to copy from the receiver's own snapshot, and literal bytes.
    /// - Parameter bytes: The part with up to a block on each side, so that blocks which cross its ends are found too.
    func pieces(of part: Range<Int>, in bytes: [UInt8]) -> [SnapshotDelta.Piece] {
        let size: Int = signature.blockBytes
        var pieces: [SnapshotDelta.Piece] = []
        var (covered, position, expected, misses): (Int, Int, Int, Int) = (part.lowerBound, 0, 0, 0)
        var regions: [Int] = []
        while position < part.upperBound, position + size <= bytes.count {
            guard let (start, block) = search(bytes, from: position, preferring: expected) else {
                // No block matches here. Rolling the checksum is slow, so skip further after each miss, because this
                // region has probably changed entirely.
                misses += 1
                (position, expected) = (
                    position + size * (1 + misses / 4), expected + 1 + misses / 4
                )
                continue
            }
            (position, expected, misses) = (start + size, block + 1, 0)
            let found: Range<Int> = (start..<start + size).clamped(to: part)
            guard !found.isEmpty else { continue }
            if !regions.contains(block / Self.regionBlocks) {
                guard regions.count < Self.maximumRegions else { continue }
                regions.append(block / Self.regionBlocks)
            }
            if covered < found.lowerBound {
                pieces.append(.literal(Array(bytes[covered..<found.lowerBound])))
            }
            let source: Int = block * size + found.lowerBound - start
            if case .copy(let last) = pieces.last, last.upperBound == source {
                pieces[pieces.count - 1] = .copy(last.lowerBound..<source + found.count)
            } else {
                pieces.append(.copy(source..<source + found.count))
            }
            covered = found.upperBound
        }
        guard covered < part.upperBound else { return pieces }
        return pieces + [.literal(Array(bytes[covered..<part.upperBound]))]
    }

    /// Finds the first match with a block of the receiver's snapshot that starts within a block's length of `first`.
    private func search(_ bytes: [UInt8], from first: Int, preferring expected: Int) -> (
        start: Int, block: Int
    )? {
        let size: Int = signature.blockBytes
        var state: UInt32 = CRC32C.checksum(bytes, in: first..<first + size) ^ zeros
        var falseMatches: Int = 0
        for start in first..<first + size {
            if let block = signature.block(with: state ^ zeros, preferring: expected) {
                if signature.confirms(block, in: bytes, at: start) { return (start, block) }
                falseMatches += 1
            }
            guard start + size < bytes.count, falseMatches < Self.maximumFalseMatches else { break }
            let low: UInt8 = UInt8(truncatingIfNeeded: state) ^ bytes[start + size]
            state = entering[Int(low)] ^ (state >> 8) ^ leaving[Int(bytes[start])]
        }
        return nil
    }
}
