// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A part of a ``PackedTree``: a page of elements, or the nodes below.
///
/// A capture, a copy of the key or somebody who reads may have the same node: then it must not change, and who would
/// change it takes a ``copy()``.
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
    // Nobody is called while one of these changes who could look at it: to check that takes longer than the change.
    @safe @exclusivity(unchecked) private(set) var extent = Extent()
    /// Empty if the node is a page, or a run that is cold.
    @safe @exclusivity(unchecked) private(set) var branches: [Branch] = []
    @safe @exclusivity(unchecked) private var buffer = PageBuffer()
    /// An element a little before the one that was changed last, and where it begins: from its end a page can't be read.
    @safe @exclusivity(unchecked) private var bookmark: (place: UInt16, offset: UInt16) = (0, 0)
    let type: DataType

    /// Creates an empty page.
    init(_ type: DataType, capacity: Int = 0, in allocator: SlabAllocator) {
        self.type = type
        self.allocator = allocator
        allocator.nodeBytes &+= Self.overheadBytes
        if capacity > 0 { buffer.fit(spare: capacity, in: allocator) }
    }

    /// Creates a page.
    /// - Parameters:
    ///   - extent: What its elements amount to.
    ///   - room: How many bytes more it takes without moving.
    convenience init(
        _ type: DataType, page: ByteView, _ extent: Extent, room: Int = 0,
        in allocator: SlabAllocator
    ) {
        self.init(type, capacity: page.count + room, in: allocator)
        splice(0..<0, page)
        self.extent = extent
    }

    /// Creates a node above others.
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

    /// Brings the pages of a cold run back: see ``ValueCache/load(_:)``.
    /// - Returns: False if the node is still cold, which happens only during a probe.
    @inline(__always) @discardableResult
    func use() -> Bool { run?.use() ?? true }

    /// Drops the pages of a run, or gives it pages with the same elements again.
    func setPages(_ pages: [Branch]) { branches = pages }

    var page: ByteView { buffer.bytes }

    private var used: Int { buffer.count }

    /// Calls `body` with a node that stays where it is meanwhile: to count the reference takes as long as most changes.
    @inline(__always)
    func withoutCounting<Result>(_ body: (TreeNode) -> Result) -> Result {
        unsafe Unmanaged.passUnretained(self)._withUnsafeGuaranteedRef(body)
    }

    /// The same for somebody who changes it.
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

    /// Bytes of memory, about.
    var memoryBytes: Int { buffer.capacity + branches.count * MemoryLayout<Branch>.stride + 128 }

    /// Adds up what is below.
    /// - Parameter known: What that amounts to, if it is known already.
    @inline(__always)
    func sumUp(to known: Extent?) {
        if let known { extent = known } else { sumUp() }
    }

    /// Adds up what is below.
    func sumUp() {
        // Here and below by index, in a local array: anything else counts a reference for each branch.
        let branches = branches
        var sum = Extent()
        for index in branches.indices { sum = sum + branches[index].extent }
        extent = sum
    }
}

// MARK: - Nodes with nodes below

extension TreeNode {
    /// Has `body` change a node below, which nobody else has then, and learns what has become of it.
    /// - Parameters:
    ///   - copied: Grows by the bytes that had to be copied for that.
    ///   - keepsElements: Whether `body` only moves memory.
    ///   - body: Gets the node and `copied`; must not look at this node.
    @inline(__always)
    func change<Result>(
        _ index: Int, _ copied: inout Int, keepsElements: Bool = false,
        _ body: (TreeNode, inout Int) -> Result
    ) -> Result {
        unsafe branches.withUnsafeMutableBufferPointer { branches in
            guard let first = branches.baseAddress, index >= 0, index < branches.count else {
                preconditionFailure("node \(index) of \(branches.count)")
            }
            // Not by a subscript, which would copy the branch.
            let branch = unsafe first + index
            if unsafe !isKnownUniquelyReferenced(&branch.pointee.node) {
                unsafe branch.pointee.node = branch.pointee.node.copy()
                unsafe copied += branch.pointee.node.memoryBytes
            }
            defer { unsafe branch.pointee.refresh() }
            return unsafe branch.pointee.node.withoutCounting { node in
                keepsElements ? body(node, &copied) : node.changing { body(node, &copied) }
            }
        }
    }

    /// Calls `body` to change the elements below this node, which nobody else has.
    @inline(__always)
    func changing<Result>(_ body: () -> Result) -> Result {
        run?.beginChange()
        defer { run?.recount() }
        return body()
    }

    /// Whether somebody else has nodes that are below this one.
    var hasSharedBranches: Bool {
        branches.indices.contains { !isKnownUniquelyReferenced(&branches[$0].node) }
    }

    /// Takes more nodes behind one that is below.
    /// - Returns: What follows this one, if it has become too much.
    func insert(_ more: [TreeNode], behind index: Int) -> [TreeNode] {
        branches = Branch.joined(
            branches[...index], more.map(Branch.init)[...], branches[(index + 1)...])
        defer { sumUp() }
        guard run?.isTooLarge ?? (branches.count > Self.fanout) else { return [] }
        let half = run?.splitIndex(afterInsertingAt: index, more.count) ?? branches.count / 2
        let next = TreeNode(type, above: branches[half...], in: allocator)
        if let run { next.run?.follow(run, isSplitOff: true) }
        branches = Branch.joined(branches[..<half])
        return [next]
    }

    func removeBranch(_ index: Int) -> TreeNode { branches.remove(at: index).node }

    /// Whether it has no more than the smaller of two nodes that are put together.
    var isSparse: Bool {
        isPage ? used <= type.layout.pageBytes * 3 / 8 : branches.count <= Self.fanout * 3 / 8
    }

    /// Has what has become small on either side of an index join its neighbours.
    func joinNodes(around index: Int, _ copied: inout Int) {
        guard branches.count > 1 else { return }
        let arePages = branches[0].node.withoutCounting { $0.isPage }
        for first in stride(from: index - 1, through: max(0, index - 3), by: -1) {
            join(first, arePages: arePages, &copied)
        }
    }

    /// Puts two nodes below together that follow each other, if they leave room for more.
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

    /// Takes over what another node has, behind what this one has.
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
    /// Adds an element to the page.
    /// - Parameters:
    ///   - its: What the element amounts to.
    ///   - most: The most bytes that the page may have, unless it has one element only.
    /// - Returns: What follows this page from now on, if there was no room.
    func insert(_ element: ByteView, _ its: Extent, at place: Int, most: Int) -> [TreeNode] {
        if used + element.count > most, extent.count > 0 {
            guard place < extent.count else {
                fit()
                return [TreeNode(type, page: element, its, in: allocator)]
            }
            // An element that is long has a page of its own sooner or later.
            let isLong = element.count > type.layout.pageBytes / 4
            // A stream appends to several runs of elements. Cutting at the end of a run lets it fill its pages.
            let half = type.layout == .orderedPairs ? max(middle, place) : middle
            let next = cut(at: isLong || place == 0 ? place : half)
            let most = type.layout.pageBytes
            if place <= extent.count { return insert(element, its, at: place, most: most) + [next] }
            return [next] + next.insert(element, its, at: place - extent.count, most: most)
        }
        let offset = place == extent.count ? used : offset(ofElement: place)
        splice(offset..<offset, element)
        extent = extent.adding(its, at: place) ?? Extent(page: page, type)
        return []
    }

    /// Adds elements to the end of the page, whatever its size.
    func append(_ elements: ByteView, _ its: Extent) {
        splice(used..<used, elements)
        extent = extent + its
    }

    /// Gives up the page's free space.
    func fit() { buffer.fit(in: allocator) }

    /// Gives the element at a place other bytes, as many; not in a list.
    /// - Parameter look: Sees the old bytes first.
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

    /// Takes an element out of the page, after `look` has seen it.
    /// - Returns: What it amounted to.
    @inline(__always)
    func remove(at place: Int, _ look: (Element) -> Void) -> Extent {
        let start = offset(ofElement: place)
        let element = page.element(at: start, type)
        look(element)
        let its = Extent(element.bytes, type)
        splice(start..<start + its.bytes, .empty)
        extent = extent.removing(its, at: place) ?? Extent(page: page, type)
        return its
    }

    /// Takes elements out of the page.
    func remove(_ places: Range<Int>) {
        splice(
            offset(ofElement: places.lowerBound)..<page.offset(ofElement: places.upperBound, type),
            .empty)
        extent = Extent(page: page, type)
    }

    /// Where the element at a place begins, for somebody who changes the page.
    /// - Complexity: O(1) amortised near the place before, else O(n).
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

    /// Leaves the elements from a place on to another page.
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

    /// Leaves all elements to another page without copying them: one element may have 32 MiB.
    private func moveAll() -> TreeNode {
        let next = TreeNode(type, in: allocator)
        (next.buffer, next.extent) = (buffer, extent)
        (buffer, extent, bookmark) = (PageBuffer(), Extent(), (0, 0))
        return next
    }

    /// The place, but for the first, at which the page's second half begins.
    private var middle: Int {
        var (place, offset) = (1, page.endOfElement(at: 0, type))
        while place < extent.count - 1, offset < used / 2 {
            offset = page.endOfElement(at: offset, type)
            place += 1
        }
        return place
    }

    /// Puts other bytes in the place of some.
    /// - Parameter bytes: None of the page's own.
    private func splice(_ range: Range<Int>, _ bytes: ByteView) {
        assert(WorkProbe.note(bytes: bytes.count))
        if range.lowerBound < bookmark.offset { bookmark = (0, 0) }
        buffer.replace(range, with: bytes, limit: type.layout.pageBytes, in: allocator)
    }
}
