// SPDX-License-Identifier: Apache-2.0

extension KV {
    /// How `bitop` combines bitmaps.
    public enum BitOperation: String, Sendable {
        /// The bits that are set in all bitmaps.
        case and = "AND"
        /// The bits that are set in any bitmap.
        case or = "OR"
        /// The bits that are set in an odd number of bitmaps.
        case xor = "XOR"
        /// The inverse of one bitmap.
        case not = "NOT"
    }

    /// One step of `bitfield`. A type is `i1` to `i64` or `u1` to `u63`, and an offset counts bits.
    public enum BitfieldOperation: Sendable, Equatable {
        /// Returns a field.
        case get(type: String, offset: Int)
        /// Sets a field, and returns its previous value.
        case set(type: String, offset: Int, value: Int)
        /// Adds to a field, and returns its new value.
        case increment(type: String, offset: Int, by: Int)
        /// Chooses how the following steps handle overflow.
        case overflow(BitfieldOverflow)

        fileprivate var words: [String] {
            switch self {
            case .get(let type, let offset): ["GET", type, "\(offset)"]
            case .set(let type, let offset, let value): ["SET", type, "\(offset)", "\(value)"]
            case .increment(let type, let offset, let step):
                ["INCRBY", type, "\(offset)", "\(step)"]
            case .overflow(let mode): ["OVERFLOW", mode.rawValue]
            }
        }
    }

    /// What `bitfield` does if a value does not fit its field.
    public enum BitfieldOverflow: String, Sendable {
        /// The value wraps around. This is the default.
        case wrap = "WRAP"
        /// The field gets its smallest or largest value.
        case saturate = "SAT"
        /// The field stays unchanged.
        case fail = "FAIL"
    }
}

extension KV {
    /// Sets a bit, and returns its previous value.
    public static func setbit(_ key: some StoredBytes, offset: Int, to bit: Bool) -> Command<Bool> {
        CommandBuilder("SETBIT", key).integers(offset, bit ? 1 : 0).returningBool
    }

    /// Returns a bit. Bits beyond the end of the value are false.
    public static func getbit(_ key: some StoredBytes, offset: Int) -> Command<Bool> {
        CommandBuilder("GETBIT", key).integers(offset).returningBool
    }

    /// Counts the set bits, in the whole value or in a range of bit offsets.
    public static func bitcount(_ key: some StoredBytes, bits: ClosedRange<Int>? = nil) -> Command<
        Int
    > {
        CommandBuilder("BITCOUNT", key).bitRange(bits).returningInt
    }

    /// Returns the offset of the first bit with a value, or nil if there is none.
    ///
    /// Without a range of bit offsets, the bits beyond the end of the value count as false.
    public static func bitpos(_ key: some StoredBytes, of bit: Bool, bits: ClosedRange<Int>? = nil)
        -> Command<Int?>
    {
        CommandBuilder("BITPOS", key).integers(bit ? 1 : 0).bitRange(bits).returningInt.map {
            $0 < 0 ? nil : $0
        }
    }

    /// Combines bitmaps into `destination`, and returns its length in bytes.
    public static func bitop(
        _ operation: BitOperation, keys: [any StoredBytes], into destination: some StoredBytes
    ) -> Command<Int> {
        CommandBuilder("BITOP").add(operation.rawValue).keys([destination] + keys).returningInt
    }

    /// Reads and changes integer fields of a bitmap.
    ///
    /// It returns one result for each operation other than `overflow`: nil if an overflow failed it.
    public static func bitfield(_ key: some StoredBytes, operations: [BitfieldOperation])
        -> Command<[Int?]>
    {
        CommandBuilder("BITFIELD", key).add(all: operations.flatMap(\.words)).returningEach {
            try $0.nonNull?.asInt()
        }
    }
}

extension CommandBuilder {
    fileprivate func bitRange(_ bits: ClosedRange<Int>?) -> Self {
        bits.map { integers($0.lowerBound, $0.upperBound).add("BIT") } ?? self
    }
}
