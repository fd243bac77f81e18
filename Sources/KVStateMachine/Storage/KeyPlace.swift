// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The position of a key in hash order. The top bits are its shard, and the others its position within the shard.
///
/// Every enumeration of keys follows this order.
struct KeyPlace: Equatable, Comparable {
    let rawValue: UInt64

    init(rawValue: UInt64) { self.rawValue = rawValue }

    /// Creates the lowest place of a shard.
    init(firstOfShard shard: Int) {
        rawValue = UInt64(shard) << UInt64(64 - KeyHash.shardBits)
    }

    /// 0 ..< 16.
    var shard: Int { Int(truncatingIfNeeded: rawValue &>> UInt64(64 - KeyHash.shardBits)) }

    /// The home slot in a table with `count` home slots.
    ///
    /// It is the bits below the shard's, scaled to `0..<count`. So a greater place never has a lower home slot.
    @inline(__always)
    func home(among count: Int) -> Int {
        let fraction = rawValue &<< UInt64(KeyHash.shardBits)
        return Int(
            truncatingIfNeeded: fraction.multipliedFullWidth(by: UInt64(truncatingIfNeeded: count))
                .high)
    }

    static func < (a: KeyPlace, b: KeyPlace) -> Bool { a.rawValue < b.rawValue }
}

/// The secret key of the hash that positions keys in the tables. It prevents hash flooding.
///
/// It is chosen at random when the cluster is bootstrapped (``StateMachine/take(secret:in:)``). It is replicated state,
/// so all members order their keys alike. A cluster that was bootstrapped before this feature has no secret, and uses
/// the unkeyed `KeyHash` as the place.
struct PlaceSecret: Equatable {
    /// 0 if there is none.
    let rawValue: UInt64
    private let first: UInt64
    private let second: UInt64

    static let none = PlaceSecret(0)

    init(_ rawValue: UInt64) {
        self.rawValue = rawValue
        var random = SplitMix64(seed: rawValue)
        first = random.next()
        second = random.next()
    }

    /// Computes the place of a key.
    ///
    /// Two words at a time are masked with the secret and multiplied, and the halves of the product are folded. This is
    /// wyhash, which Go's maps use against the same attack. It resists an attacker that only chooses keys. It does not
    /// resist a client that sees places through `SCAN`, but such a client could just as well delete all keys.
    /// - Complexity: O(n), with one multiplication for every 16 bytes.
    @inline(__always)
    func place(of key: Key) -> KeyPlace {
        guard rawValue != 0 else { return KeyPlace(rawValue: key.hash.rawValue) }
        let shardBits: UInt64 = ~0 << UInt64(64 - KeyHash.shardBits)
        return KeyPlace(rawValue: key.hash.rawValue & shardBits | mix(key.bytes) & ~shardBits)
    }

    @inline(__always)
    private func mix(_ bytes: ByteView) -> UInt64 {
        let count = bytes.count
        guard count >= 8 else { return mix(bytes.paddedWord(at: 0), 0, second, count) }
        var (sum, offset) = (second, 0)
        while offset < count - 16 {
            sum = ValueDigest.folded(
                bytes.load(UInt64.self, at: offset) ^ first,
                bytes.load(UInt64.self, at: offset + 8) ^ sum)
            offset += 16
        }
        // The two words may overlap each other, or bytes that were already mixed in.
        return mix(
            bytes.load(UInt64.self, at: max(0, count - 16)),
            bytes.load(UInt64.self, at: count - 8), sum, count)
    }

    /// Mixes in the last two words and then the length, so that no choice of key bytes can cancel out the length.
    @inline(__always)
    private func mix(_ word: UInt64, _ last: UInt64, _ sum: UInt64, _ count: Int) -> UInt64 {
        let mixed = ValueDigest.folded(word ^ first, last ^ sum)
        return ValueDigest.folded(
            mixed ^ second ^ UInt64(truncatingIfNeeded: count), 0x9FB2_1C65_1E98_DF25)
    }

    /// The secret's contribution to the state hash; 0 if there is no secret. The secret cannot be recovered from it.
    var digest: UInt64 {
        guard rawValue != 0 else { return 0 }
        return ValueDigest.folded(first, second) >> 32 | 1
    }
}
