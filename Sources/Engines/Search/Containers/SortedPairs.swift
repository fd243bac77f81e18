// SPDX-License-Identifier: Apache-2.0

/// A sorted sequence of keys with ids, in chunks. Unlike a hash table, it never has to move all entries at once.
struct SortedPairs {
    /// It takes 12 bytes.
    struct Pair {
        private let (high, low): (UInt32, UInt32)
        let id: UInt32

        init(_ key: UInt64, _ id: UInt32) {
            (high, low, self.id) = (UInt32(key >> 32), UInt32(truncatingIfNeeded: key), id)
        }

        var key: UInt64 { UInt64(high) << 32 | UInt64(low) }
    }

    /// It is valid until the sequence changes.
    struct Position: Equatable {
        fileprivate var chunk: Int = 0
        fileprivate var offset: Int = 0
    }

    private(set) var count: Int = 0
    /// None is empty.
    private var chunks: [[Pair]] = []
    /// The last pair and the count of each chunk, so that a search touches only one chunk.
    private var summaries: [(last: Pair, count: UInt32)] = []

    private static var chunkLimit: Int { 256 }

    /// The memory for one pair, in chunks that are two thirds full.
    static var bytesPerPair: Int { 18 }

    /// The first position whose pair is not before some point in the order.
    @inline(__always)
    func position(after isBefore: (Pair) -> Bool) -> Position {
        let chunk: Int = partition(summaries.count) { isBefore(summaries[$0].last) }
        guard chunk < chunks.count else { return Position(chunk: chunk) }
        let pairs: [Pair] = chunks[chunk]
        return Position(chunk: chunk, offset: partition(pairs.count) { isBefore(pairs[$0]) })
    }

    /// Returns the pair at a position, and moves past it; nil at the end.
    @inline(__always)
    func next(_ position: inout Position) -> Pair? {
        guard position.chunk < chunks.count else { return nil }
        let pair: Pair = chunks[position.chunk][position.offset]
        position.offset += 1
        if position.offset == summaries[position.chunk].count {
            position = Position(chunk: position.chunk + 1)
        }
        return pair
    }

    /// Moves a position back, and returns the pair there; nil at the start.
    func previous(_ position: inout Position) -> Pair? {
        if position.offset == 0 {
            guard position.chunk > 0 else { return nil }
            position = Position(chunk: position.chunk - 1, offset: chunks[position.chunk - 1].count)
        }
        position.offset -= 1
        return chunks[position.chunk][position.offset]
    }

    mutating func insert(_ pair: Pair, at position: Position) {
        count += 1
        var (chunk, offset): (Int, Int) = (position.chunk, position.offset)
        // The end of the previous chunk is the same place. Ascending pairs fill chunks there.
        if offset == 0, chunk > 0, summaries[chunk - 1].count < Self.chunkLimit {
            (chunk, offset) = (chunk - 1, Int(summaries[chunk - 1].count))
        } else if chunk == chunks.count {
            return insertChunk([pair], at: chunk)
        } else if summaries[chunk].count == Self.chunkLimit {
            let half: Int = Self.chunkLimit / 2
            insertChunk(chunks[chunk][half...], at: chunk + 1)
            chunks[chunk].removeLast(half)
            summarize(chunk)
            if offset > half { (chunk, offset) = (chunk + 1, offset - half) }
        }
        chunks[chunk].insert(pair, at: offset)
        summarize(chunk)
    }

    mutating func remove(at position: Position) {
        count -= 1
        let chunk: Int = position.chunk
        chunks[chunk].remove(at: position.offset)
        guard !chunks[chunk].isEmpty else { return removeChunk(at: chunk) }
        summarize(chunk)
        for left in [chunk, chunk - 1]
        where left >= 0 && left + 1 < chunks.count
            && summaries[left].count + summaries[left + 1].count <= Self.chunkLimit * 3 / 4
        {
            let right: [Pair] = chunks[left + 1]
            chunks[left] += right
            summarize(left)
            return removeChunk(at: left + 1)
        }
    }

    /// Frees some chunks.
    /// - Returns: Whether none is left.
    mutating func dismantle(_ steps: inout Int) -> Bool {
        let count: Int = min(max(0, steps), chunks.count)
        chunks.removeLast(count)
        summaries.removeLast(count)
        steps -= count
        return chunks.isEmpty
    }

    private mutating func insertChunk(_ pairs: ArraySlice<Pair>, at index: Int) {
        var chunk: [Pair] = []
        if !chunks.isEmpty { chunk.reserveCapacity(Self.chunkLimit) }
        chunk += pairs
        summaries.insert((chunk[chunk.count - 1], UInt32(chunk.count)), at: index)
        chunks.insert(chunk, at: index)
    }

    private mutating func removeChunk(at index: Int) {
        chunks.remove(at: index)
        summaries.remove(at: index)
    }

    private mutating func summarize(_ chunk: Int) {
        let count: Int = chunks[chunk].count
        summaries[chunk] = (chunks[chunk][count - 1], UInt32(count))
    }
}

// For a sequence that is sorted by key and then by id.
extension SortedPairs {
    func position(of key: UInt64, _ id: UInt32 = 0) -> Position {
        position { $0.key < key || $0.key == key && $0.id < id }
    }

    /// It does nothing if the pair exists.
    mutating func insert(_ key: UInt64, _ id: UInt32) {
        let position: Position = position(of: key, id)
        if !has(key, id, at: position) { insert(Pair(key, id), at: position) }
    }

    /// It does nothing unless the pair exists.
    mutating func remove(_ key: UInt64, _ id: UInt32) {
        let position: Position = position(of: key, id)
        if has(key, id, at: position) { remove(at: position) }
    }

    private func has(_ key: UInt64, _ id: UInt32, at start: Position) -> Bool {
        var position: Position = start
        return next(&position).map { $0.key == key && $0.id == id } ?? false
    }

    /// - Complexity: O(log n + k / 128) for k pairs in the range.
    func count(in keys: ClosedRange<UInt64>) -> Int {
        let (start, end): (Position, Position) = (
            position(of: keys.lowerBound), position { $0.key <= keys.upperBound }
        )
        return summaries[start.chunk..<end.chunk].reduce(end.offset - start.offset) {
            $0 &+ Int($1.count)
        }
    }

    /// The first id with a key for which a test holds.
    func firstID(of key: UInt64, where test: (UInt32) -> Bool) -> UInt32? {
        var position: Position = position(of: key)
        while let pair = next(&position), pair.key == key {
            if test(pair.id) { return pair.id }
        }
        return nil
    }
}

/// The first of the numbers below `count` for which `isBefore` is false.
@inline(__always)
func partition(_ count: Int, _ isBefore: (Int) -> Bool) -> Int {
    var (low, high): (Int, Int) = (0, count)
    while low < high {
        let middle: Int = (low &+ high) >> 1
        if isBefore(middle) { low = middle &+ 1 } else { high = middle }
    }
    return low
}

extension Double {
    /// An integer with the same order as the numbers. Both zeros have the same one.
    var orderKey: UInt64 {
        let bits: UInt64 = self == 0 ? 0 : bitPattern
        return bits >> 63 == 0 ? bits | 1 << 63 : ~bits
    }
}
