// SPDX-License-Identifier: Apache-2.0

/// Assigns small ids to items, and finds them by their hashes. The caller keeps the items.
///
/// It uses linear hashing: each insertion splits at most two buckets, so the table never rehashes all items at once.
package struct IDTable {
    private(set) var count: Int = 0
    private var buckets: [UInt32] = []
    /// By id. The unused ids form a chain too.
    private var links: [(hash: UInt32, next: UInt32)] = []
    private var firstUnused: UInt32 = IDTable.end

    private static var end: UInt32 { .max }
    static var bytesPerItem: Int { 16 }

    package init() {}

    @inline(__always)
    package func find(_ hash: UInt64, where isItem: (Int) -> Bool) -> Int? {
        guard count > 0 else { return nil }
        let short: UInt32 = Self.shortened(hash)
        var id: UInt32 = buckets[bucket(of: short)]
        while id != Self.end {
            if links[Int(id)].hash == short, isItem(Int(id)) { return Int(id) }
            id = links[Int(id)].next
        }
        return nil
    }

    /// - Returns: An id that was removed, or else the lowest that has never been used.
    package mutating func add(_ hash: UInt64) -> Int {
        count += 1
        // With two buckets for each item, most lookups follow no link.
        while 2 * count > buckets.count { split() }
        let id: Int = firstUnused == Self.end ? links.count : Int(firstUnused)
        if id == links.count { links.append((0, Self.end)) }
        (firstUnused, links[id].hash) = (links[id].next, Self.shortened(hash))
        link(id)
        return id
    }

    mutating func remove(_ id: Int) {
        relink(bucket(of: links[id].hash), without: id)
        (links[id].next, firstUnused, count) = (firstUnused, UInt32(id), count - 1)
    }

    private static func shortened(_ hash: UInt64) -> UInt32 {
        UInt32(truncatingIfNeeded: (hash &* 0x9E37_79B9_7F4A_7C15) >> 32)
    }

    @inline(__always)
    private func bucket(of hash: UInt32) -> Int {
        let mask: Int = Int(truncatingIfNeeded: UInt.max &>> buckets.count.leadingZeroBitCount)
        return Int(hash) & mask < buckets.count ? Int(hash) & mask : Int(hash) & (mask >> 1)
    }

    private mutating func link(_ id: Int) {
        let index: Int = bucket(of: links[id].hash)
        (links[id].next, buckets[index]) = (buckets[index], UInt32(id))
    }

    private mutating func split() {
        let old: Int? = buckets.isEmpty ? nil : bucket(of: UInt32(buckets.count))
        buckets.append(Self.end)
        if let old { relink(old, without: nil) }
    }

    private mutating func relink(_ bucket: Int, without removed: Int?) {
        var next: UInt32 = exchange(&buckets[bucket], with: Self.end)
        while next != Self.end {
            let id: Int = Int(next)
            next = links[id].next
            if id != removed { link(id) }
        }
    }
}
