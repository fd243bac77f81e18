// SPDX-License-Identifier: Apache-2.0

/// An incremental hash of a value. Updating it after an append takes time proportional to the appended bytes.
///
/// The hash is a wrapping sum over blocks of 16 bytes. The two halves of a block are each masked with a constant and
/// the block's offset, and their 128-bit product is folded. This combines wyhash's multiplication with the summation of
/// UMAC's NH.
///
/// It is not cryptographic: it hides nothing, and does not resist chosen input. It only serves to compare members that
/// ran the same commands.
struct ValueDigest: Equatable {
    private(set) var rawValue: UInt64 = 0

    static let blockBytes = 16

    /// The digest of the empty value.
    init() {}

    init(rawValue: UInt64) { self.rawValue = rawValue }

    /// - Complexity: O(n), about 10 GB/s.
    init(_ value: ByteView) { add(value, from: 0) }

    /// Subtracts the value's last block if it is partial. Call this before appending to the value.
    mutating func reopen(_ value: ByteView) {
        let full = value.count & ~(Self.blockBytes - 1)
        if full < value.count { rawValue &-= Self.block(of: value, at: full) }
    }

    /// Subtracts the blocks that overlap `bytes`. Call this before those bytes change.
    mutating func remove(_ value: ByteView, _ bytes: Range<Int>) {
        var removed = ValueDigest()
        removed.add(value, from: bytes.lowerBound, to: bytes.upperBound)
        rawValue &-= removed.rawValue
    }

    /// Adds the blocks of `value` from the one that contains `offset` to the last one that starts before `end`.
    mutating func add(_ value: ByteView, from offset: Int, to end: Int = .max) {
        assert(WorkProbe.note(bytes: max(0, min(end, value.count) - offset)))
        var sum = rawValue
        var at = offset & ~(Self.blockBytes - 1)
        let limit: Int = min(value.count - Self.blockBytes + 1, end)
        precondition(at >= 0, "a digest from offset \(offset)")
        if at < limit, let base = unsafe value.buffer.baseAddress {
            repeat {
                let (low, high): (UInt64, UInt64) = unsafe base.loadUnaligned(
                    fromByteOffset: at, as: (UInt64, UInt64).self)
                sum &+= Self.mix(UInt64(littleEndian: low), UInt64(littleEndian: high), at)
                at &+= Self.blockBytes
            } while at < limit
        }
        if at < min(end, value.count) { sum &+= Self.block(of: value, at: at) }
        rawValue = sum
    }

    private static func block(of value: ByteView, at offset: Int) -> UInt64 {
        mix(value.paddedWord(at: offset), value.paddedWord(at: offset + 8), offset)
    }

    @inline(__always)
    private static func mix(_ low: UInt64, _ high: UInt64, _ offset: Int) -> UInt64 {
        // Both constants are odd, so that no two blocks are masked alike.
        let place = UInt64(truncatingIfNeeded: offset) &+ 1
        return folded(
            low ^ (place &* 0xA076_1D64_78BD_642F), high ^ (place &* 0xE703_7ED1_A0B4_28DB))
    }

    /// The XOR of the high and low halves of the 128-bit product.
    @inline(__always)
    static func folded(_ a: UInt64, _ b: UInt64) -> UInt64 {
        let product = a.multipliedFullWidth(by: b)
        return product.high ^ product.low
    }
}
