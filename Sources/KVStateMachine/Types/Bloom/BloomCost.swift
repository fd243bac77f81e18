// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

/// Bounds the time and the memory that one command with many items can take, before it changes anything.
enum BloomCost {
    static var maximumLookups: Int { 1 << 25 }
    static var maximumAddedBytes: Int { 128 << 20 }

    static func checkLookup(of count: Int, in header: BloomHeader) throws(KVError) {
        let hashes: Int = header.layers.reduce(0) { $0 + Int($1.hashCount) }
        if count > maximumLookups / max(1, hashes) { throw refusal(maximumLookups / hashes) }
    }

    /// Assumes that every item is new, and that each of its bits needs a new block.
    /// - Parameter steps: Grows by the work of the check.
    /// - Returns: The header with all layers that the items may need.
    static func checkAddition(of count: Int, to header: BloomHeader, steps: inout Int)
        throws(KVError) -> BloomHeader
    {
        var (header, rest, bytes): (BloomHeader, Int, Int) = (header, count, 0)
        while let layer = header.layers.last {
            steps += header.layers.count
            try checkLookup(of: count, in: header)
            let taken: Int = min(rest, max(0, Int(layer.capacity) - Int(layer.itemCount)))
            bytes += min(layer.byteCount, taken * Int(layer.hashCount) * BloomBlock.byteCount)
            rest -= taken
            guard rest > 0, (try? header.grow(itemCount: 0)) != nil else { break }
        }
        if bytes > maximumAddedBytes { throw refusal(count / (bytes / maximumAddedBytes + 1)) }
        return header
    }

    private static func refusal(_ count: Int) -> KVError {
        KVError(
            "TOOLARGE too many items for one command on this filter; send about \(max(1, count)) or fewer at a time"
        )
    }
}
