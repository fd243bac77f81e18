// SPDX-License-Identifier: Apache-2.0

/// The 20 bytes before the key of an ``Entry``.
struct EntryHeader: BitwiseCopyable {
    /// Two halves, so that the header needs an alignment of only 4 bytes.
    private var digestHalves: (low: UInt32, high: UInt32) = (0, 0)
    /// The value's length in 26 bits, unless it ``Entry/isLong``, and flags in the top bits.
    ///
    /// From bit 31 down: the value is lent; the store has released the lent entry; the epoch; the type in three bits.
    var valueLength: UInt32
    var revision: UInt32
    let keyLength: UInt16
    /// The block's size as a mantissa in bits 8 to 15 and an exponent in bits 0 to 3, and the flags between them.
    private var layout: UInt16

    struct Flags: OptionSet {
        let rawValue: UInt16

        /// The block has space for a deadline.
        static var canExpire: Flags { Flags(rawValue: 1 << 4) }
        static var hasDeadline: Flags { Flags(rawValue: 1 << 5) }
        /// The block ends with a ``ValueCell`` in place of the value.
        static var isEvictable: Flags { Flags(rawValue: 1 << 6) }
        /// The value is a hash whose fields are not sorted. Valid only while the cell has an address.
        static var isUnsorted: Flags { Flags(rawValue: 1 << 7) }
    }

    /// - Parameter blockBytes: A result of ``SlabAllocator/blockBytes(for:)``.
    @inline(__always)
    init(keyLength: Int, valueLength: Int, revision: UInt32, blockBytes: Int, _ flags: Flags) {
        let shift: Int = max(3, Int.bitWidth &- blockBytes.leadingZeroBitCount &- 8)
        self.keyLength = UInt16(keyLength)
        self.valueLength = UInt32(valueLength)
        self.revision = revision
        layout = UInt16((blockBytes &>> shift) << 8 | (shift &- 3)) | flags.rawValue
    }

    @inline(__always)
    var blockBytes: Int { Int(layout >> 8) &<< (Int(layout) & 15 &+ 3) }

    @inline(__always)
    subscript(flag: Flags) -> Bool {
        get { layout & flag.rawValue != 0 }
        set { layout = newValue ? layout | flag.rawValue : layout & ~flag.rawValue }
    }

    @inline(__always)
    var digest: ValueDigest {
        get { ValueDigest(rawValue: UInt64(digestHalves.high) << 32 | UInt64(digestHalves.low)) }
        set {
            digestHalves.low = UInt32(truncatingIfNeeded: newValue.rawValue)
            digestHalves.high = UInt32(truncatingIfNeeded: newValue.rawValue >> 32)
        }
    }
}
