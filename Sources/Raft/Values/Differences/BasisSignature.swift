// SPDX-License-Identifier: Apache-2.0

/// The block checksums of the snapshot that a receiver already has (its basis), as known to the sender of a newer one.
/// If a page of checksums is lost, only its blocks stay unknown.
package struct BasisSignature: Sendable {
    let seed: UInt64
    let blockBytes: Int
    /// True once the sender of a snapshot has begun to compare its parts with these block checksums. Checksums that
    /// arrive later are ignored, because the reader thread then shares the tables, and changing them would copy them.
    var isSealed: Bool = false
    // The rolling checksum and the hash of each block of the receiver's snapshot, by block number.
    private var checksums: [UInt32]
    private var hashes: [UInt64]
    /// A hash table from checksums to block numbers plus one. It has only the first block with each checksum.
    private var slots: [UInt32]

    private static var maximumProbes: Int { 16 }

    /// Creates empty checksum tables, sized for the receiver's snapshot that `page` describes.
    init(like page: SignaturePage) {
        (seed, blockBytes) = (page.seed, page.blockBytes)
        checksums = Array(repeating: 0, count: page.blockCount)
        hashes = Array(repeating: 0, count: page.blockCount)
        slots = Array(repeating: 0, count: page.blockCount / 2 * 3 + Self.maximumProbes)
    }

    mutating func add(_ page: SignaturePage) {
        guard !isSealed, (page.blockBytes, page.blockCount) == (blockBytes, hashes.count) else {
            return
        }
        for (number, block) in zip(page.first..., page.blocks) {
            (checksums[number], hashes[number]) = (block.checksum, block.hash)
            guard let slot = slot(for: block.checksum), slots[slot] == 0 else { continue }
            slots[slot] = UInt32(number + 1)
        }
    }

    /// The number of a block of the receiver's snapshot that has this checksum; nil if none is known.
    /// - Parameter expected: The block that is chosen if it has the checksum, so that equal blocks are copied in order.
    @inline(__always)
    func block(with checksum: UInt32, preferring expected: Int) -> Int? {
        if expected < checksums.count, checksums[expected] == checksum { return expected }
        guard let slot = slot(for: checksum), slots[slot] != 0 else { return nil }
        return Int(slots[slot]) - 1
    }

    /// Whether the bytes at `start`, whose rolling checksum matches a block, also have that block's hash.
    func confirms(_ block: Int, in bytes: [UInt8], at start: Int) -> Bool {
        hashes[block] == BlockSignature.hash(of: bytes, in: start..<start + blockBytes, seed: seed)
    }

    /// The hash table slot that holds a checksum, or else the free slot for it.
    @inline(__always)
    private func slot(for checksum: UInt32) -> Int? {
        let first: Int = (Int(checksum) * (slots.count - Self.maximumProbes)) >> 32
        for slot in first..<first + Self.maximumProbes
        where slots[slot] == 0 || checksums[Int(slots[slot]) - 1] == checksum {
            return slot
        }
        return nil
    }
}
