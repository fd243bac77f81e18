// SPDX-License-Identifier: Apache-2.0

/// A member's own snapshot, from which it copies the blocks that an incoming snapshot has too.
package struct SnapshotBasis: Sendable, Equatable {
    let snapshot: Snapshot
    /// The key of the block hashes, so that a client cannot craft data whose hashes collide.
    let seed: UInt64
    let blockBytes: Int

    /// The limit on the number of blocks that a snapshot is divided into, because the sender needs 18 bytes of memory
    /// for each.
    static var maximumBlockCount: Int { 1 << 22 }
    static var blockSizes: ClosedRange<Int> { 16...4 << 20 }
    /// If the member's own snapshot is more than this many times as large as the incoming one, reading it costs more
    /// than a delta transfer can save.
    static var maximumRatio: Int { 4 }

    /// Chooses the block size for receiving `incoming` as differences from the member's own snapshot.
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

    /// The numbers of the blocks whose checksums are sent in one ``SignaturePage``, starting at block `first`.
    func page(from first: Int) -> Range<Int> {
        first..<min(blockCount, first + max(1, min(128, (1 << 20) / blockBytes)))
    }
}

/// Identifies a block of a snapshot, by a rolling checksum that finds candidates and a hash that confirms a match.
package struct BlockSignature: Sendable, Equatable {
    let hash: UInt64
    /// The CRC32C of the block, which serves as the rolling checksum.
    let checksum: UInt32
}

extension BlockSignature {
    init(of bytes: [UInt8], in range: Range<Int>, seed: UInt64) {
        self.init(
            hash: Self.hash(of: bytes, in: range, seed: seed),
            checksum: CRC32C.checksum(bytes, in: range))
    }

    /// Computes the keyed hash that confirms a match of a block's rolling checksum.
    /// - Parameter range: The block's position in `bytes`. Its length is a multiple of 16.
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
