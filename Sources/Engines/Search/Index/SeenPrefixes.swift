// SPDX-License-Identifier: Apache-2.0

/// Remembers how the recent long texts of a field begin, to decide how much of each a record keeps for `SORTBY`.
///
/// A start that many texts share does not help to sort them. The decisions differ between members, so only the speed of queries may depend on them.
struct SeenPrefixes {
    /// A direct-mapped table of hashes.
    private var tags: [UInt16] = []
    private let hash: KeyedHash

    /// The bytes that a record keeps at least, and that the memory estimate counts.
    static var shortest: Int { 4 }
    /// The length of the longest start. If that is not new either, the record keeps the whole text.
    static var longest: Int { 16 }
    private static var slotCount: Int { 1024 }

    init(_ hash: KeyedHash) { self.hash = hash }

    /// Returns the shortest start that has not been seen recently, and remembers it.
    /// - Parameter text: It is longer than ``longest``.
    mutating func distinctStart(of text: [UInt8]) -> [UInt8] {
        if tags.isEmpty { tags = Array(repeating: 0, count: Self.slotCount) }
        for length in stride(from: Self.shortest, through: Self.longest, by: Self.shortest) {
            let bits: UInt64 = text.withRaw { hash($0[0..<length]) }
            let (slot, tag): (Int, UInt16) = (
                Int(bits % UInt64(Self.slotCount)), UInt16(bits >> 48)
            )
            if exchange(&tags[slot], with: tag) != tag { return Array(text.prefix(length)) }
        }
        return text
    }
}
