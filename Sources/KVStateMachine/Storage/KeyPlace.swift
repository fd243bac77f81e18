// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Where a key stands: the topmost bits are its shard, the others its place there.
///
/// The order of the places is the order of everything that is enumerated.
struct KeyPlace: Equatable, Comparable {
    let rawValue: UInt64

    init(rawValue: UInt64) { self.rawValue = rawValue }

    /// The least place of a shard.
    init(firstOfShard shard: Int) {
        rawValue = UInt64(shard) << UInt64(64 - KeyHash.shardBits)
    }

    /// 0 ..< 16.
    var shard: Int { Int(truncatingIfNeeded: rawValue &>> UInt64(64 - KeyHash.shardBits)) }

    /// The bits below the shard's, scaled to `0..<count`. Greater places never have smaller homes.
    @inline(__always)
    func home(among count: Int) -> Int {
        let fraction = rawValue &<< UInt64(KeyHash.shardBits)
        return Int(
            truncatingIfNeeded: fraction.multipliedFullWidth(by: UInt64(truncatingIfNeeded: count))
                .high)
    }

    static func < (a: KeyPlace, b: KeyPlace) -> Bool { a.rawValue < b.rawValue }
}

/// What nobody outside of the cluster knows and every place depends on, so that nobody can make keys that crowd together.
///
/// Drawn when the cluster is founded (``StateMachine/take(secret:in:)``), a part of the state ever after: members have the
/// same order of keys. Clusters that were founded before there were secrets have none. In theirs the hash is the place.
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

    /// Where a key stands.
    ///
    /// Two words at a time are masked by secrets and multiplied, and the halves of the product folded: wyhash, which Go's
    /// maps use against the same attack. It withstands those who choose keys, not those who see places, as `SCAN` shows them
    /// to clients: they could as well remove all keys.
    /// - Complexity: O(n), 16 bytes in the time of a multiplication.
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
        // Both words may overlap, each other or what was mixed already.
        return mix(
            bytes.load(UInt64.self, at: max(0, count - 16)),
            bytes.load(UInt64.self, at: count - 8), sum, count)
    }

    /// The length comes last, where no bytes of a key can make up for it.
    @inline(__always)
    private func mix(_ word: UInt64, _ last: UInt64, _ sum: UInt64, _ count: Int) -> UInt64 {
        let mixed = ValueDigest.folded(word ^ first, last ^ sum)
        return ValueDigest.folded(
            mixed ^ second ^ UInt64(truncatingIfNeeded: count), 0x9FB2_1C65_1E98_DF25)
    }

    /// What tells the secret from others in the state's hash, from which it cannot be worked out; 0 if there is none.
    var digest: UInt64 {
        guard rawValue != 0 else { return 0 }
        return ValueDigest.folded(first, second) >> 32 | 1
    }
}
