// SPDX-License-Identifier: Apache-2.0

/// A set of document ids, with one bit for each.
struct DocumentSet {
    private(set) var count: Int = 0
    private var words: [UInt64]

    /// - Parameter bound: The ids that need no further memory.
    init(below bound: Int = 0) { words = Array(repeating: 0, count: (bound + 63) / 64) }

    /// All ids are lower.
    var bound: Int { 64 * words.count }

    @inline(__always)
    func contains(_ id: Int) -> Bool { id >> 6 < words.count && words[id >> 6] &>> id & 1 == 1 }

    @inline(__always)
    mutating func insert(_ id: Int) { insert(1 &<< id, inWord: id >> 6) }

    /// Inserts the ids of a mask for 64 consecutive ids.
    @inline(__always)
    mutating func insert(_ mask: UInt64, inWord index: Int) {
        if index >= words.count { words += repeatElement(0, count: index + 1 - words.count) }
        count &+= (mask & ~words[index]).nonzeroBitCount
        words[index] |= mask
    }

    @inline(__always)
    func word(_ index: Int) -> UInt64 { index < words.count ? words[index] : 0 }

    @inline(__always)
    mutating func remove(_ id: Int) {
        guard contains(id) else { return }
        words[id >> 6] ^= 1 &<< id
        count &-= 1
    }

    /// Keeps only the ids of the masks, of which there is one for each word.
    @inline(__always)
    mutating func keep(_ mask: (_ word: Int) -> UInt64) {
        for index in words.indices where words[index] != 0 {
            count &-= (words[index] & ~mask(index)).nonzeroBitCount
            words[index] &= mask(index)
        }
    }

    /// The lowest id that is not below `start`.
    @inline(__always)
    func first(from start: Int) -> Int? {
        var (index, mask): (Int, UInt64) = (start >> 6, word(start >> 6) & (.max &<< start))
        while mask == 0 {
            index &+= 1
            guard index < words.count else { return nil }
            mask = words[index]
        }
        return index << 6 | mask.trailingZeroBitCount
    }

    func ids(from start: Int, atMost limit: Int) -> [Int] {
        var ids: [Int] = []
        while ids.count < limit, let id = first(from: ids.last.map { $0 + 1 } ?? start) {
            ids.append(id)
        }
        return ids
    }
}
