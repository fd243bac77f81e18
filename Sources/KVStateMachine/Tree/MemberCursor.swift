// SPDX-License-Identifier: Apache-2.0

/// Looks up members in one set or in a sorted set's index. It continues from the previous lookup if they come in the order of their hashes.
///
/// It points into the set's memory, and is valid until the store changes or evicts values.
struct MemberCursor {
    /// The page of the previous lookup, after that member's position.
    private var rest: ByteView = .empty
    private var type: DataType = .set
    /// The keys whose ``ElementKey/word`` is strictly between these two can only be in ``rest``.
    private var (previousWord, endWord): (UInt64, UInt64) = (0, 0)

    /// - Parameter set: Always the same. It is needed only to find another page.
    @inline(__always)
    mutating func find(_ key: ElementKey, in set: @autoclosure () -> Elements) -> Element? {
        assert(WorkProbe.note())
        if key.word <= previousWord || key.word >= endWord, !move(to: key, in: set()) {
            return set().search(key).found
        }
        return findInRest(key)
    }

    /// - Returns: False if the member may be the first one of the next page.
    private mutating func move(to key: ElementKey, in set: Elements) -> Bool {
        (type, endWord) = (set.type, .max)
        rest = set.findPage { node in
            let index: Int = node.branch(before: key).index
            if index + 1 < node.branches.count { endWord = node.branches[index + 1].word }
            return index
        }
        guard key.word >= endWord else { return true }
        endWord = 0
        return false
    }

    private mutating func findInRest(_ key: ElementKey) -> Element? {
        var offset: Int = rest.skip(from: 0, type, before: key.word).offset
        defer { (rest, previousWord) = (rest[offset..<rest.count], key.word) }
        while offset < rest.count {
            let word: UInt64 = rest[rest.run(at: offset)].leadingWord
            guard word <= key.word else { return nil }
            let element: Element = rest.element(at: offset, type)
            offset &+= element.bytes.count
            if word == key.word, element.name == key.name { return element }
        }
        return nil
    }
}
