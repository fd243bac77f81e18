// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Builds the index from name to score of a sorted set that is being restored and does not fit in memory.
///
/// It reads the set once, and spills copies of the members to the value files, divided by ranges of their hashes. It then reads
/// each range back and sorts it in memory.
struct ScoreIndex {
    private let cache: ValueCache
    private let sortBytes: Int
    /// For each range of hashes, the addresses of its spilled members.
    private var spilled: [[ValueAddress]]
    /// Elements of the index, in any order.
    private var copies: [UInt8] = []
    private var order: [(word: UInt64, offset: Int)] = []

    /// The memory that sorting takes for each member, besides the member's bytes.
    private static var bytesPerMember: Int { 24 }

    /// - Returns: The root, or nil if a name occurs twice or the disk has failed.
    static func build(of root: TreeNode) -> TreeNode? {
        guard let cache = root.allocator.cache else { return nil }
        let (count, bytes): (Int, Int) = (root.extent.count, root.extent.bytes)
        let total: Int = bytes + bytesPerMember * count
        // The number of spilled pieces is about the square of the number of ranges, so a small cache must not decide it.
        let sortBytes: Int = max(cache.sortBytes, min(total / 64, cache.files.budget.bytes / 8))
        let rangeCount: Int = total / sortBytes + 1
        var index: ScoreIndex = ScoreIndex(
            cache: cache, sortBytes: sortBytes, spilled: Array(repeating: [], count: rangeCount))
        index.spill(Elements(root, secondary: nil), count: count)
        defer { for address in index.spilled.joined() { cache.files.release(address) } }
        var builder: TreeBuilder = TreeBuilder(
            .nameIndex, byteCount: bytes + count * Element.hashBytes, in: root.allocator)
        for range in 0..<rangeCount {
            guard index.load(range), index.append(to: &builder) else { return nil }
        }
        return builder.finish()
    }

    private mutating func spill(_ members: Elements, count: Int) {
        var next: Int = 0
        while next < count {
            let end: Int = members.end(ofBytes: cache.runBytes, from: next)
            members.visit(next..<end) { element in
                ElementKey(element.name).withElement(.nameIndex, element.value) {
                    unsafe copies.append(contentsOf: $0.buffer)
                }
                return true
            }
            next = end
            cache.evictWhileRestoring()
            // The other half of the memory budget is for `order`.
            if copies.count >= sortBytes / 2 || next == count { spillCopies() }
        }
    }

    private mutating func spillCopies() {
        sortCopies()
        let (copies, order, rangeCount): ([UInt8], [(word: UInt64, offset: Int)], UInt64) = (
            copies, order, UInt64(spilled.count)
        )
        func range(at position: Int) -> Int {
            Int(order[position].word.multipliedFullWidth(by: rangeCount).high)
        }
        var next: Int = 0
        while next < order.count {
            let (first, current): (Int, Int) = (next, range(at: next))
            let address: ValueAddress = cache.files.append { writer in
                let limit: Int = writer.bytes.count + cache.runBytes
                unsafe copies.withUnsafeBytes { bytes in
                    let elements: ByteView = unsafe ByteView(bytes)
                    while next < order.count, range(at: next) == current,
                        next == first || writer.bytes.count < limit
                    {
                        unsafe writer.bytes.append(
                            contentsOf: elements.element(at: order[next].offset, .nameIndex).bytes
                                .buffer
                        )
                        next += 1
                    }
                }
            }
            spilled[current].append(address)
        }
        self.copies = []
    }

    /// Replaces the copies by the members of a range.
    private mutating func load(_ range: Int) -> Bool {
        copies.removeAll(keepingCapacity: true)
        copies.reserveCapacity(spilled[range].reduce(0) { $0 + Int($1.length) })
        for address in spilled[range] {
            guard let bytes = cache.files.read(address) else { return false }
            copies += bytes
        }
        sortCopies()
        return true
    }

    private mutating func sortCopies() {
        var order: [(word: UInt64, offset: Int)] = exchange(&self.order, with: [])
        order.removeAll(keepingCapacity: true)
        unsafe copies.withUnsafeBytes { bytes in
            let elements: ByteView = unsafe ByteView(bytes)
            func name(_ offset: Int) -> ByteView { elements.element(at: offset, .nameIndex).name }
            var offset: Int = 0
            while offset < elements.count {
                order.append((elements[elements.run(at: offset)].leadingWord, offset))
                offset = elements.endOfElement(at: offset, .nameIndex)
            }
            order.sort {
                $0.word != $1.word ? $0.word < $1.word : name($0.offset) < name($1.offset)
            }
        }
        self.order = order
    }

    /// - Returns: False if a name occurs twice.
    private func append(to builder: inout TreeBuilder) -> Bool {
        unsafe copies.withUnsafeBytes { bytes in
            let elements: ByteView = unsafe ByteView(bytes)
            var last: ByteView?
            for (_, offset) in order {
                let element: Element = elements.element(at: offset, .nameIndex)
                if let last, last == element.name { return false }
                last = element.name
                builder.append(element.bytes)
                cache.evictWhileRestoring()
            }
            return true
        }
    }
}
