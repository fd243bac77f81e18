// SPDX-License-Identifier: Apache-2.0

// How a search descends through the nodes of a tree.
extension TreeNode {
    /// Descends from this node to a page.
    /// - Parameters:
    ///   - prefetches: False if the caller reads only the start of each node and page.
    ///   - choose: Returns the index of the branch to follow in each inner node.
    /// - Returns: The page; an empty one if a probe has reached a cold run.
    @inline(__always)
    func findPage(prefetches: Bool = true, _ choose: (TreeNode) -> Int) -> ByteView {
        var next = unsafe Unmanaged.passUnretained(self)
        while unsafe !next._withUnsafeGuaranteedRef({ $0.isPage }) {
            assert(WorkProbe.note(bytes: 8))
            guard unsafe next._withUnsafeGuaranteedRef({ $0.use() }) else { return .empty }
            unsafe next = next._withUnsafeGuaranteedRef { node in
                let index = choose(node)
                if prefetches { node.branches[index].contents.prefetch() }
                return unsafe .passUnretained(node.branches[index].node)
            }
        }
        return unsafe next._withUnsafeGuaranteedRef { $0.page }
    }

    /// Inserts an element whose key is new. This node must not be shared.
    /// - Parameter most: The size limit in bytes if this node is a page.
    /// - Returns: The new siblings that follow this node if it had to be split; otherwise none.
    func insert(
        new element: ByteView, _ its: Extent, _ key: ElementKey, most: Int, _ copied: inout Int
    ) -> [TreeNode] {
        assert(WorkProbe.note(bytes: 8))
        guard !isPage else {
            let (place, offset): (Int, Int) = page.search(key, type)
            return insert(element, its, at: place, offset: offset, most: most)
        }
        let index: Int = branch(before: key).index
        branches[index].contents.prefetch()
        let more: [TreeNode] = change(index, &copied) { below, copied in
            below.insert(new: element, its, key, most: below.type.layout.pageBytes, &copied)
        }
        guard more.isEmpty else { return insert(more, behind: index) }
        sumUp(to: extent + its)
        return more
    }

    /// Removes an element that exists, unless it is the first of its page. This node must not be shared.
    /// - Returns: The extent of the removed element.
    func removeInner(_ key: ElementKey, _ copied: inout Int) -> Extent? {
        guard !isPage else {
            let (place, offset): (Int, Int) = page.search(key, type)
            guard place > 0, offset < page.count else { return nil }
            return remove(at: place, offset: offset) { _ in }
        }
        let index: Int = branch(before: key).index
        branches[index].contents.prefetch()
        let (removed, isSparse): (Extent?, Bool) = change(index, &copied) { below, copied in
            (below.removeInner(key, &copied), below.isSparse)
        }
        guard let removed else { return nil }
        if isSparse { joinNodes(around: index + 1, &copied) }
        sumUp(to: extent.removing(removed, at: 0))
        return removed
    }

    /// Finds the child that holds the element at index `place`, which must exist.
    /// - Returns: The child's index, and the number of elements and of bytes before that child.
    @inline(__always)
    func branch(holding place: Int) -> (index: Int, start: Int, bytes: Int) {
        let branches = branches
        // Start at the nearer end. That is also where lists grow and shrink.
        guard place < extent.count &>> 1 else {
            var (index, start, bytes): (Int, Int, Int) = (
                branches.count, extent.count, extent.bytes
            )
            repeat {
                index &-= 1
                start &-= branches[index].extent.count
                bytes &-= branches[index].extent.bytes
            } while place < start
            return (index, start, bytes)
        }
        var (index, start, bytes): (Int, Int, Int) = (0, 0, 0)
        while place >= start &+ branches[index].extent.count {
            start &+= branches[index].extent.count
            bytes &+= branches[index].extent.bytes
            index &+= 1
        }
        return (index, start, bytes)
    }

    /// Finds the last child whose ``Branch/word`` is at most `word`, or the first child if there is none.
    @inline(__always)
    func lastBranch(upTo word: UInt64) -> Int {
        let branches = branches
        var (index, count): (Int, Int) = (0, branches.count)
        while count > 1 {
            let half: Int = count &>> 1
            index &+= branches[index &+ half].word <= word ? half : 0
            count &-= half
        }
        return index
    }

    /// Finds the last child whose first element sorts before `key`, or the first child if there is none.
    /// - Returns: The child's index, and the number of elements before that child.
    @inline(__always)
    func branch(before key: ElementKey) -> (index: Int, start: Int) {
        let branches = branches
        var (index, start) = (0, 0)
        while index &+ 1 < branches.count, branches[index &+ 1].word < key.word {
            start &+= branches[index].extent.count
            index &+= 1
        }
        guard index + 1 < branches.count, branches[index + 1].word == key.word else {
            return (index, start)
        }
        return branch(before: key, from: index, start)
    }

    /// Continues the search among children that begin with the same word as `key`, by comparing their full first keys.
    @inline(never)
    private func branch(
        before key: ElementKey, from index: Int, _ start: Int
    ) -> (index: Int, start: Int) {
        let branches = branches
        var (lower, upper) = (index + 1, branches.count)
        while lower < upper, branches[lower].word == key.word {
            let middle = (lower + upper) / 2
            var isBefore = branches[middle].word == key.word
            if isBefore {
                if allocator.isTiered { branches[middle].node.loadFirstKey(toCompareWith: key) }
                let first =
                    type.layout == .orderedPairs && !allocator.isTiered
                    ? branches[middle].contents : branches[middle].node.firstKey
                isBefore = first.hasElement(at: 0, type, before: key)
            }
            if isBefore { lower = middle + 1 } else { upper = middle }
        }
        var start = start
        for passed in index..<lower - 1 { start += branches[passed].extent.count }
        return (lower - 1, start)
    }
}
