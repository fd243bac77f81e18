// SPDX-License-Identifier: Apache-2.0

/// A member's own snapshot, from which it copies the blocks that an incoming snapshot has too.
package struct SnapshotBasis: Sendable, Equatable {
    let snapshot: Snapshot
    /// The key of the block hashes, so that a client cannot craft data whose hashes collide.
    let seed: UInt64
    let blockBytes: Int

    /// The limit on the number of blocks, because the sender needs 18 bytes of memory for each.
    static var maximumBlockCount: Int { 1 << 22 }
    static var blockSizes: ClosedRange<Int> { 16...4 << 20 }
    /// Reading a basis that is this many times larger than the incoming snapshot costs more than it can save.
    static var maximumRatio: Int { 4 }

    /// - Returns: nil if the incoming snapshot is better sent whole.
    init?(_ own: Snapshot, for incoming: Snapshot, partBytes: Int, seed: UInt64) {
        let size: Int = max(16, partBytes / 32, own.byteCount / Self.maximumBlockCount + 1)
        (snapshot, self.seed, blockBytes) = (own, seed, (size + 15) / 16 * 16)
        guard own.manifestBytes != nil, incoming.byteCount > 8 * partBytes,
            own.byteCount <= Self.maximumRatio * incoming.byteCount,
            own.byteCount >= incoming.byteCount / 8, Self.blockSizes.contains(blockBytes)
        else { return nil }
    }

    /// The number of whole blocks. The bytes after the last one are not used.
    var blockCount: Int { snapshot.byteCount / blockBytes }

    /// The blocks of the ``SignaturePage`` that begins with a block.
    func page(from first: Int) -> Range<Int> {
        first..<min(blockCount, first + max(1, min(128, (1 << 20) / blockBytes)))
    }
}

/// What identifies a block: a checksum that can be rolled over a snapshot, and a hash that confirms a match.
package struct BlockSignature: Sendable, Equatable {
    let hash: UInt64
    /// The CRC32C.
    let checksum: UInt32
}

extension BlockSignature {
    init(of bytes: [UInt8], in range: Range<Int>, seed: UInt64) {
        self.init(
            hash: Self.hash(of: bytes, in: range, seed: seed),
            checksum: CRC32C.checksum(bytes, in: range))
    }

    /// - Parameter range: Its length is a multiple of 16.
    static func hash(of bytes: [UInt8], in range: Range<Int>, seed: UInt64) -> UInt64 {
        var random: SplitMix64 = SplitMix64(seed: seed)
        let key: UInt64 = random.next()
        var hash: UInt64 = random.next()
        unsafe bytes.withUnsafeBytes { bytes in
            let block: UnsafeRawBufferPointer = unsafe UnsafeRawBufferPointer(
                rebasing: bytes[range])
            for offset in stride(from: 0, through: block.count - 16, by: 16) {
                let (a, b): (UInt64, UInt64) = unsafe block.loadUnaligned(
                    fromByteOffset: offset, as: (UInt64, UInt64).self)
                let product: (high: UInt64, low: UInt64) = (a.littleEndian ^ key)
                    .multipliedFullWidth(by: b.littleEndian ^ hash)
                hash = product.high ^ product.low
            }
        }
        return hash
    }
}
