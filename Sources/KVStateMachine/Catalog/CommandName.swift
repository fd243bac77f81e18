// SPDX-License-Identifier: Apache-2.0

/// A case-insensitive command name, packed into two 64-bit words so that comparison and lookup do not allocate.
@usableFromInline
package struct CommandName: Hashable, Sendable {
    @usableFromInline let first: UInt64
    /// Bytes 9 to 16 of the name. For a shorter name the top byte holds the length, which is less than any letter's
    /// code.
    @usableFromInline let second: UInt64

    @inlinable @inline(__always)
    package static func == (a: CommandName, b: CommandName) -> Bool {
        a.first == b.first && a.second == b.second
    }

    /// The maximum length of a name in bytes.
    @inlinable package static var maximumLength: Int { 16 }

    /// Packs a name in lowercase. Returns nil if the name is empty or longer than ``maximumLength``, or if its 16th
    /// byte is below 0x20 and could be mistaken for a length.
    @inlinable @inline(__always)
    package init?(_ bytes: UnsafeRawBufferPointer) {
        let count = bytes.count
        guard count > 0, count <= Self.maximumLength else { return nil }
        unsafe first = Self.folded(Self.word(bytes, from: 0))
        let rest = count > 8 ? unsafe Self.folded(Self.word(bytes, from: 8)) : 0
        guard count < 16 || rest >> 56 >= 0x20 else { return nil }
        second = count < 16 ? rest | UInt64(count) << 56 : rest
    }

    /// Packs a name that is known to fit. Traps if it does not.
    package init(_ name: StaticString) {
        let bytes = unsafe UnsafeRawBufferPointer(
            start: name.utf8Start, count: name.utf8CodeUnitCount)
        guard let folded = unsafe CommandName(bytes) else {
            preconditionFailure("\"\(name)\" does not fit a command's name")
        }
        self = folded
    }

    /// Returns the name's slot in a hash table: the top `bits` bits of a multiplicative hash.
    @inlinable @inline(__always)
    package func slot(bits: Int) -> Int {
        let mixed = (first ^ second &* 0x9E37_79B9_7F4A_7C15) &* 0xBF58_476D_1CE4_E5B9
        return Int(truncatingIfNeeded: mixed >> UInt64(64 - bits))
    }

    @inlinable @inline(__always)
    static func word(_ bytes: UnsafeRawBufferPointer, from start: Int) -> UInt64 {
        let count = bytes.count - start
        if count >= 8 {
            return unsafe UInt64(
                littleEndian: bytes.loadUnaligned(fromByteOffset: start, as: UInt64.self))
        }
        var word: UInt64 = 0
        for offset in 0..<count {
            word |= unsafe UInt64(bytes[start + offset]) << UInt64(8 * offset)
        }
        return word
    }

    /// Converts the ASCII uppercase letters in eight bytes to lowercase in parallel. Other bytes are unchanged.
    @inlinable @inline(__always)
    static func folded(_ word: UInt64) -> UInt64 {
        let ones: UInt64 = 0x0101_0101_0101_0101
        let sevenBits = word & (ones &* 0x7F)
        // Bit 7 of each byte holds the result of a test: above Z, at least A, and (in `~word`) ASCII.
        let isAboveZ = sevenBits &+ ones &* UInt64(0x7F - UInt8(ascii: "Z"))
        let isFromA = sevenBits &+ ones &* UInt64(0x80 - UInt8(ascii: "A"))
        let isCapital = (isFromA ^ isAboveZ) & ~word & (ones &* 0x80)
        return word | isCapital >> 2
    }
}
