// SPDX-License-Identifier: Apache-2.0

/// Looks up members in one set or in a sorted set's index. It continues from the previous lookup if they come in the order of their hashes.
///
/// It points into the set's memory, and is valid until the store changes or evicts values.
struct MemberCursor {
    /// The page of the previous lookup, from that member's position on.
    private var rest: ByteView = .empty
    /// The keys whose ``ElementKey/word`` is strictly between these two can only be in ``rest``.
    private var (previousWord, endWord): (UInt64, UInt64) = (0, 0)

    mutating func find(_ name: ByteView, in set: Elements) -> Element? {
        assert(WorkProbe.note())
        let key: ElementKey = ElementKey(name)
        if key.word <= previousWord || key.word >= endWord {
            endWord = .max
            rest = set.findPage { node in
                let index: Int = node.branch(before: key).index
                if index + 1 < node.branches.count { endWord = node.branches[index + 1].word }
                return index
            }
            // The member may be the first one of the next page.
            guard key.word < endWord else {
                endWord = 0
                return set.search(key).found
            }
        }
        let offset: Int = rest.search(key, set.type).offset
        (rest, previousWord) = (rest[offset..<rest.count], key.word)
        guard rest.count > 0 else { return nil }
        let element: Element = rest.element(at: 0, set.type)
        return element.name == name ? element : nil
    }
}
