// SPDX-License-Identifier: Apache-2.0

/// Builds the index from name to score of a sorted set that is being restored and does not fit in memory.
enum ScoreIndex {
    /// Reads the set once for each range of hashes, and sorts copies of the members in that range.
    /// - Returns: The root, or nil if a name occurs twice.
    static func build(of root: TreeNode) -> TreeNode? {
        guard let cache = root.allocator.cache else { return nil }
        let (count, bytes): (Int, Int) = (root.extent.count, root.extent.bytes)
        let members: Elements = Elements(root, secondary: nil)
        let ranges: UInt64 = UInt64((bytes + 24 * count) / cache.sortBytes + 1)
        var builder: TreeBuilder = TreeBuilder(
            .hash, byteCount: bytes + count * Element.hashBytes, in: root.allocator)
        var copies: [UInt8] = []
        var order: [(word: UInt64, offset: Int)] = []
        for range in 0..<ranges {
            copies.removeAll(keepingCapacity: true)
            order.removeAll(keepingCapacity: true)
            var next: Int = 0
            while next < count {
                let end: Int = members.end(ofBytes: cache.runBytes, from: next)
                members.visit(next..<end) { element in
                    let key: ElementKey = ElementKey(element.name)
                    guard key.word.multipliedFullWidth(by: ranges).high == range else {
                        return true
                    }
                    order.append((key.word, copies.count))
                    key.withElement(.hash, element.value) {
                        unsafe copies.append(contentsOf: $0.buffer)
                    }
                    return true
                }
                next = end
                cache.evictWhileRestoring()
            }
            let areDistinct: Bool = unsafe copies.withUnsafeBytes {
                append(unsafe ByteView($0), &order, to: &builder, cache)
            }
            guard areDistinct else { return nil }
        }
        return builder.finish()
    }

    private static func append(
        _ copies: ByteView, _ order: inout [(word: UInt64, offset: Int)],
        to builder: inout TreeBuilder, _ cache: ValueCache
    ) -> Bool {
        func name(_ offset: Int) -> ByteView { copies.element(at: offset, .hash).name }
        order.sort { $0.word != $1.word ? $0.word < $1.word : name($0.offset) < name($1.offset) }
        for index in order.indices {
            let element: Element = copies.element(at: order[index].offset, .hash)
            if index > 0, order[index - 1].word == order[index].word,
                name(order[index - 1].offset) == element.name
            {
                return false
            }
            builder.append(element.bytes)
            cache.evictWhileRestoring()
        }
        return true
    }
}
