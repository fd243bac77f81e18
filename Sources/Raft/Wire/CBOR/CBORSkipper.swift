// SPDX-License-Identifier: Apache-2.0

/// Skips CBOR items, and remembers where large ones end.
///
/// A decoder skips an item once or more for each container around it. Without the cache, a deep and wide value would
/// cost its size times its depth.
struct CBORSkipper {
    /// The end of each container that was expensive to skip, by its offset.
    private var ends: [Int: Int] = [:]

    /// The end offset of an array or a map is cached if skipping it again would visit at least this many items.
    private static let cachedCost: Int = 64

    /// Moves the reader past one CBOR item and its contents.
    /// - Returns: The cost of skipping the same item again, as a number of items to visit. It is 1 if its end is
    ///   cached.
    @discardableResult
    mutating func skip(_ reader: inout ByteReader, depth: Int = 0) throws(DecodingFailure) -> Int {
        if let cost = reader.scan({ $0.skip(1, atMost: Self.cachedCost - 1) }) { return cost }
        let offset: Int = reader.position
        let head: CBOR.Head = try reader.readHead()
        let fits: Bool = head.argument <= UInt64(reader.remaining)
        switch head.major {
        case .unsigned, .negative, .simple: return 1
        case .bytes where fits, .text where fits:
            _ = try reader.skip(Int(head.argument))
            return 1
        case .array where fits && depth < CBOR.deepest, .map where fits && depth < CBOR.deepest:
            break
        case .bytes, .text, .array, .map, .tag:
            // Leave all other cases, including malformed and too deeply nested items, to `skipItems`. It does not
            // recurse, so it handles any depth, and it reports what is malformed.
            reader.seek(to: offset)
            try reader.skipItems()
            return reader.position - offset
        }
        if let end = ends[offset] {
            reader.seek(to: end)
            return 1
        }
        var cost: Int = 1
        for _ in 0..<Int(head.argument) * (head.major == .map ? 2 : 1) {
            cost += try skip(&reader, depth: depth + 1)
        }
        guard cost >= Self.cachedCost else { return cost }
        ends[offset] = reader.position
        return 1
    }
}
