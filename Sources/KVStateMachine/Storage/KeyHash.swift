// SPDX-License-Identifier: Apache-2.0

/// The hash that selects a key's shard and represents the key in the state hash.
///
/// It is 64-bit FNV-1a with a final mix. In FNV-1a, each byte enters at the bottom, and multiplication carries only
/// upwards. So the low four bits depend only on the low four bits of each byte, and would put sequential keys into a
/// few of the sixteen shards. The final mix therefore folds the high half into the low half and multiplies, and the
/// shard comes from the top bits. Both steps are invertible, so they add no collisions.
///
/// The hash is not keyed, so anybody can construct colliding keys. That is why the position within a shard comes from a
/// separate hash (``KeyPlace``).
struct KeyHash: Equatable {
    let rawValue: UInt64

    /// The number of top bits that select the shard.
    static let shardBits = 4

    init(rawValue: UInt64) { self.rawValue = rawValue }

    /// - Complexity: O(n), 1.3 ns a byte.
    init(_ key: ByteView) {
        assert(WorkProbe.note(bytes: WorkProbe.elementBytes + key.count))
        var hash: UInt64 = 0xCBF2_9CE4_8422_2325
        let bytes = unsafe key.buffer
        for index in 0..<bytes.count {
            hash = unsafe (hash ^ UInt64(bytes[index])) &* 0x100_0000_01B3
        }
        rawValue = (hash ^ hash >> 32) &* 0x9E37_79B9_7F4A_7C15
    }

    /// 0 ..< 16.
    var shard: Int { Int(truncatingIfNeeded: rawValue &>> UInt64(64 - Self.shardBits)) }
}

/// A key as it arrives with a command, and its hash, computed once.
struct Key {
    let bytes: ByteView
    let hash: KeyHash
}

extension Key {
    @inline(__always)
    init(_ bytes: ByteView) { self.init(bytes: bytes, hash: KeyHash(bytes)) }
}
