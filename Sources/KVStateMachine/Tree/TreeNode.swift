// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A node of a ``PackedTree``: either a page of elements, or an inner node with children.
///
/// A snapshot, a copy of the key or a reader may share the node. A shared node must not change, so a writer first
/// replaces it with a ``copy()``.
@safe final class TreeNode {
    /// The size limit of a page that holds a whole collection. See ``ElementLayout/pageBytes`` for other pages.
    static let lonePageBytes = 2048
    /// The maximum number of a node's children. A run may have more: see ``StoredRun/isTooLarge``.
    static let fanout = 32

    /// The heap memory of a node, with the branch that leads to it.
    static let overheadBytes = 112 + MemoryLayout<Branch>.stride

    // In this order the properties take 94 bytes, which fit a malloc chunk of 112.
    let allocator: SlabAllocator
    /// In a store with a ``ValueCache``, set for each node directly above pages. Call ``use()`` before you look below it.
    @safe @exclusivity(unchecked) private(set) var run: StoredRun?
    // No code that could read these properties runs while one of them is being changed. Exclusivity checks are off
    // because they would take longer than the change itself.
    @safe @exclusivity(unchecked) private(set) var extent = Extent()
    /// Empty if the node is a page, or a run that is cold.
    @safe @exclusivity(unchecked) private(set) var branches: [Branch] = []
    @safe @exclusivity(unchecked) private var buffer = PageBuffer()
    /// The index and offset of an element shortly before the last change.
    ///
    /// A page cannot be read backwards, so this saves scanning it from the start for the next change nearby.
    @safe @exclusivity(unchecked) private var bookmark: (place: UInt16, offset: UInt16) = (0, 0)
    let type: DataType

    /// Creates an empty page.
    init(_ type: DataType, capacity: Int = 0, in allocator: SlabAllocator) {
        self.type = type
        self.allocator = allocator
        allocator.nodeBytes &+= Self.overheadBytes
        if capacity > 0 { buffer.fit(spare: capacity, in: allocator) }
    }

    /// Creates a page with a copy of the given elements.
    /// - Parameters:
    ///   - extent: The extent of those elements.
    ///   - room: The spare capacity in bytes.
    convenience init(
        _ type: DataType, page: ByteView, _ extent: Extent, room: Int = 0,
        in allocator: SlabAllocator
    ) {
        self.init(type, capacity: page.count + room, in: allocator)
        splice(0..<0, page)
        self.extent = extent
    }

    /// Creates an inner node with the given children.
    convenience init(
        _ type: DataType, above branches: ArraySlice<Branch>, in allocator: SlabAllocator
    ) {
        self.init(type, in: allocator)
        self.branches = Branch.joined(branches)
        sumUp()
        if let cache = allocator.cache, branches.first?.node.isPage == true {
            run = StoredRun(of: self, in: cache)
        }
    }

    /// Creates a run that is cold. It takes over one reference to the address.
    convenience init(
        _ type: DataType, _ extent: Extent, at address: ValueAddress, firstKey: [UInt8],
        in cache: ValueCache
    ) {
        self.init(type, in: cache.allocator)
        self.extent = extent
        run = StoredRun(of: self, at: address, firstKey: firstKey, in: cache)
    }

    deinit {
        run?.free()
        buffer.free(in: allocator)
        allocator.nodeBytes &-= Self.overheadBytes
    }

    var isPage: Bool { branches.isEmpty && run == nil }

    /// Loads the pages of a cold run: see ``ValueCache/load(_:)``.
    /// - Returns: False if the node is still cold, which happens only during a probe.
    @inline(__always) @discardableResult
    func use() -> Bool { run?.use() ?? true }

    /// Drops the pages of a run, or gives it pages with the same elements again.
    func setPages(_ pages: [Branch]) { branches = pages }

    var page: ByteView { buffer.bytes }

    private var used: Int { buffer.count }

    /// Calls `body` with this node without retaining it. The caller must keep the node alive.
    ///
    /// A retain and release would take as long as most changes.
    @inline(__always)
    func withoutCounting<Result>(_ body: (TreeNode) -> Result) -> Result {
        unsafe Unmanaged.passUnretained(self)._withUnsafeGuaranteedRef(body)
    }

    /// Returns an unshared copy that a writer may change. The children stay shared.
    func copy() -> TreeNode {
        use()
        guard !isPage else { return TreeNode(type, page: page, extent, in: allocator) }
        let copy: TreeNode = TreeNode(type, above: branches[...], in: allocator)
        if let run {
            copy.run?.slot.lease = run.slot.lease
            copy.run?.follow(run, isSplitOff: false)
        }
        return copy
    }

    /// The approximate memory of this node in bytes, excluding its children.
    var memoryBytes: Int { buffer.capacity + branches.count * MemoryLayout<Branch>.stride + 128 }

    /// Updates the extent after a change.
    /// - Parameter known: The new extent, if the caller knows it. Otherwise it is recomputed from the children.
    @inline(__always)
    func sumUp(to known: Extent?) {
        if let known { extent = known } else { sumUp() }
    }

    /// Recomputes the extent from the children.
    func sumUp() {
        // This loop and similar ones index into a local array. Any other form retains and releases each branch.
        let branches = branches
        var sum = Extent()
        for index in branches.indices { sum = sum + branches[index].extent }
        extent = sum
    }
}

// MARK: - Inner nodes

extension TreeNode {
    /// Calls `body` to change a child, and then refreshes the child's branch. A shared child is copied first.
    /// - Parameters:
    ///   - copied: Increased by the bytes that had to be copied.
    ///   - keepsElements: Whether `body` only moves memory.
    ///   - body: Receives the child and `copied`. It must not access this node.
    @inline(__always)
    func change<Result>(
        _ index: Int, _ copied: inout Int, keepsElements: Bool = false,
        _ body: (TreeNode, inout Int) -> Result
    ) -> Result {
        unsafe branches.withUnsafeMutableBufferPointer { branches in
            guard let first = branches.baseAddress, index >= 0, index < branches.count else {
                preconditionFailure("node \(index) of \(branches.count)")
            }
            // A subscript would copy the branch, so use a pointer.
            let branch = unsafe first + index
            if unsafe !isKnownUniquelyReferenced(&branch.pointee.node) {
                unsafe branch.pointee.node = branch.pointee.node.copy()
                unsafe copied += branch.pointee.node.memoryBytes
            }
            defer { unsafe branch.pointee.refresh() }
            // A method of the node would retain it for the whole change.
            let child: Unmanaged<TreeNode> = unsafe .passUnretained(branch.pointee.node)
            return unsafe child._withUnsafeGuaranteedRef { node in
                keepsElements ? body(node, &copied) : node.changing { body(node, &copied) }
            }
        }
    }

    /// Calls `body` to change the elements below this node, which must not be shared.
    @inline(__always)
    func changing<Result>(_ body: () -> Result) -> Result {
        run?.beginChange()
        defer { run?.recount() }
        return body()
    }

    /// True if at least one child is shared.
    var hasSharedBranches: Bool {
        branches.indices.contains { !isKnownUniquelyReferenced(&branches[$0].node) }
    }

    /// Inserts new children after the child at `index`.
    /// - Returns: The new sibling that follows this node if it had to be split; otherwise none.
    func insert(_ more: [TreeNode], behind index: Int) -> [TreeNode] {
        branches = Branch.joined(
            branches[...index], more.map(Branch.init)[...], branches[(index + 1)...])
        defer { sumUp() }
        if run != nil, let rest = splitAroundLongPages() { return rest }
        guard run?.isTooLarge ?? (branches.count > Self.fanout) else { return [] }
        let half = run?.splitIndex(afterInsertingAt: index, more.count) ?? branches.count / 2
        let next = TreeNode(type, above: branches[half...], in: allocator)
        if let run { next.run?.follow(run, isSplitOff: true) }
        branches = Branch.joined(branches[..<half])
        return [next]
    }

    /// Gives each long page a run of its own, which goes to disk and comes back without being copied.
    /// - Returns: The new runs that follow this one; nil if it has no long page.
    func splitAroundLongPages() -> [TreeNode]? {
        func isLong(_ branch: Branch) -> Bool { branch.extent.bytes > LongValues.threshold }
        guard branches.contains(where: isLong) else { return nil }
        let ends: [Int] = (1...branches.count).filter {
            $0 == branches.count || isLong(branches[$0 - 1]) || isLong(branches[$0])
        }
        let rest: [TreeNode] = zip(ends, ends.dropFirst()).map {
            TreeNode(type, above: branches[$0..<$1], in: allocator)
        }
        if let run { for next in rest { next.run?.follow(run, isSplitOff: true) } }
        branches = Branch.joined(branches[..<ends[0]])
        sumUp()
        return rest
    }

    func removeBranch(_ index: Int) -> TreeNode { branches.remove(at: index).node }

    /// True if the node is at most 3/8 full, which is half of the limit up to which two nodes are merged.
    var isSparse: Bool {
        isPage ? used <= type.layout.pageBytes * 3 / 8 : branches.count <= Self.fanout * 3 / 8
    }

    /// Merges the children on either side of `index` with their neighbours, where they have become small enough.
    func joinNodes(around index: Int, _ copied: inout Int) {
        guard branches.count > 1 else { return }
        let arePages = branches[0].node.withoutCounting { $0.isPage }
        for first in stride(from: index - 1, through: max(0, index - 3), by: -1) {
            join(first, arePages: arePages, &copied)
        }
    }

    /// Merges the children at `index` and `index + 1` if the result is at most 3/4 full.
    private func join(_ index: Int, arePages: Bool, _ copied: inout Int) {
        guard index + 1 < branches.count else { return }
        let size =
            arePages
            ? branches[index].extent.bytes + branches[index + 1].extent.bytes
            : branches[index].node.branches.count + branches[index + 1].node.branches.count
        guard size <= (arePages ? type.layout.pageBytes : Self.fanout) * 3 / 4 else { return }
        if !arePages, branches[index].node.run?.canJoin(branches[index + 1].node) == false {
            return
        }
        let next = branches.remove(at: index + 1).node
        change(index, &copied) { node, _ in node.append(next) }
    }

    /// Appends the elements or children of another node to this one.
    func append(_ next: TreeNode) {
        if !isPage { branches = Branch.joined(branches[...], next.branches[...]) }
        append(next.page, next.extent)
    }

    /// Continues the current compaction pass in the pages below this node, except in shared nodes.
    /// - Parameter start: The number of elements that are done.
    /// - Returns: The number of elements that are done afterwards.
    func compact(from start: Int, _ steps: inout Int) -> Int {
        steps -= 1 + buffer.compact(in: allocator) / Semantics.bytesPerStep
        var (end, copied) = (0, 0)
        for index in branches.indices {
            let first = end
            end += branches[index].extent.count
            guard end > start, isKnownUniquelyReferenced(&branches[index].node) else { continue }
            let done =
                first
                + change(index, &copied, keepsElements: true) { node, _ in
                    node.compact(from: max(0, start - first), &steps)
                }
            if steps <= 0 { return done }
        }
        return extent.count
    }
}

// MARK: - Pages

extension TreeNode {
    /// Inserts an element into the page, and splits the page if necessary.
    /// - Parameters:
    ///   - its: The element's extent.
    ///   - known: The byte offset of `place`, if a search has found it.
    ///   - most: The size limit of the page in bytes. A page with a single element may exceed it.
    /// - Returns: The new pages that follow this one if it had to be split; otherwise none.
    func insert(
        _ element: ByteView, _ its: Extent, at place: Int, offset known: Int? = nil, most: Int
    ) -> [TreeNode] {
        if used + element.count > most, extent.count > 0 {
            guard place < extent.count else {
                fit()
                return [TreeNode(type, page: element, its, in: allocator)]
            }
            // A long element will end up on a page of its own anyway, so split at its index.
            let isLong = element.count > type.layout.pageBytes / 4
            // A stream appends at several points of its tree, one for each kind of element. Splitting at the insertion
            // point leaves the earlier pages full.
            let half = type.layout == .orderedPairs ? max(middle, place) : middle
            let next = cut(at: isLong || place == 0 ? place : half)
            let most = type.layout.pageBytes
            if place <= extent.count { return insert(element, its, at: place, most: most) + [next] }
            return [next] + next.insert(element, its, at: place - extent.count, most: most)
        }
        let offset = known ?? (place == extent.count ? used : offset(ofElement: place))
        splice(offset..<offset, element)
        extent = extent.adding(its, at: place) ?? Extent(page: page, type)
        return []
    }

    /// Adds elements to the end of the page, whatever its size.
    func append(_ elements: ByteView, _ its: Extent) {
        splice(used..<used, elements)
        extent = extent + its
    }

    /// Shrinks the page's buffer to fit its contents.
    func fit() { buffer.fit(in: allocator) }

    /// Replaces the element at an index with one of the same size. Not for lists.
    /// - Parameter look: Called with the old bytes before they are replaced.
    /// - Returns: What the change has added to the digest.
    @inline(__always)
    func overwrite(_ element: ByteView, at place: Int, _ look: (ByteView) -> Void) -> UInt64 {
        let offset = offset(ofElement: place)
        let old = offset..<page.endOfElement(at: offset, type)
        precondition(old.count == element.count, "\(element.count) bytes for \(old.count)")
        look(page[old])
        let difference: UInt64 = Extent(element, type).digest &- Extent(page[old], type).digest
        splice(old, element)
        extent = extent.addingToDigest(difference, type) ?? Extent(page: page, type)
        return difference
    }

    /// Calls `look` with the element at an index, and then removes that element from the page.
    /// - Returns: The extent of the removed element.
    @inline(__always)
    func remove(at place: Int, offset known: Int? = nil, _ look: (Element) -> Void) -> Extent {
        let start = known ?? offset(ofElement: place)
        let element = page.element(at: start, type)
        look(element)
        let its = Extent(element.bytes, type)
        splice(start..<start + its.bytes, .empty)
        extent = extent.removing(its, at: place) ?? Extent(page: page, type)
        return its
    }

    /// Removes the elements in a range of indexes from the page.
    func remove(_ places: Range<Int>) {
        splice(
            offset(ofElement: places.lowerBound)..<page.offset(ofElement: places.upperBound, type),
            .empty)
        extent = Extent(page: page, type)
    }

    /// Returns the byte offset of the element at an index. It updates the bookmark, so only writers may call it.
    /// - Complexity: O(1) amortised near the index of the previous call, otherwise O(n).
    private func offset(ofElement place: Int) -> Int {
        func offset(of place: Int) -> Int {
            let start = Int(bookmark.offset)
            return start + page[start..<used].offset(ofElement: place - Int(bookmark.place), type)
        }
        let near = place & ~15
        if near < bookmark.place { bookmark = (0, 0) }
        if near > bookmark.place { bookmark = (UInt16(near), UInt16(offset(of: near))) }
        return offset(of: place)
    }

    /// Moves the elements from index `place` onwards to a new page, and returns that page.
    private func cut(at place: Int) -> TreeNode {
        guard place > 0 else { return moveAll() }
        let offset = page.offset(ofElement: place, type)
        let rest = page[offset..<used]
        let next = TreeNode(type, page: rest, Extent(page: rest, type), in: allocator)
        splice(offset..<used, .empty)
        fit()
        extent = Extent(page: page, type)
        return next
    }

    /// Moves all elements to a new page without copying them, because a single element may be long.
    private func moveAll() -> TreeNode {
        let next = TreeNode(type, in: allocator)
        (next.buffer, next.extent) = (buffer, extent)
        (buffer, extent, bookmark) = (PageBuffer(), Extent(), (0, 0))
        return next
    }

    /// The index at which the second half of the page's bytes begins. It is at least 1.
    private var middle: Int {
        var (place, offset) = (1, page.endOfElement(at: 0, type))
        while place < extent.count - 1, offset < used / 2 {
            offset = page.endOfElement(at: offset, type)
            place += 1
        }
        return place
    }

    /// Replaces a range of the page's bytes.
    /// - Parameter bytes: The new bytes, which must not point into this page.
    private func splice(_ range: Range<Int>, _ bytes: ByteView) {
        assert(WorkProbe.note(bytes: bytes.count))
        if range.lowerBound < bookmark.offset { bookmark = (0, 0) }
        buffer.replace(range, with: bytes, limit: type.layout.pageBytes, in: allocator)
    }
}
