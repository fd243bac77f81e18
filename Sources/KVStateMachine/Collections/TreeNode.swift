// SPDX-License-Identifier: Apache-2.0

/// A part of a ``PackedTree``: a page of elements, or the nodes below.
///
/// A capture, a copy of the key or somebody who reads may have the same node: then it must not change, and who would
/// change it takes a ``copy()``.
@safe final class TreeNode {
    /// A node below, and what the one above knows of it.
    struct Branch {
        var node: TreeNode
        /// That of the first key below: see ``ElementKey/word``.
        private(set) var word: UInt64
        private(set) var extent: Extent

        init(_ node: TreeNode) {
            self.node = node
            word = node.firstWord
            extent = node.extent
        }

        /// Learns what has become of the node.
        mutating func refresh() {
            word = node.firstWord
            extent = node.extent
        }
    }

    /// The most bytes of a page below a node, unless it has one element only: finding something there takes half of that.
    static let pageBytes = 1024
    /// The same for one that is all of a collection.
    static let lonePageBytes = 2048
    /// The most nodes below one.
    static let fanout = 32

    let type: KVType
    // Nobody is called while one of these changes who could look at it: to check that takes longer than the change.
    @safe @exclusivity(unchecked) private(set) var extent = Extent()
    /// Empty if the node is a page.
    @safe @exclusivity(unchecked) private(set) var branches: [Branch] = []
    @exclusivity(unchecked) private var memory: UnsafeMutableRawPointer
    @safe @exclusivity(unchecked) private var capacity: Int
    @safe @exclusivity(unchecked) private var used = 0

    /// Creates an empty page.
    init(_ type: KVType, capacity: Int = 0) {
        self.type = type
        self.capacity = capacity
        unsafe memory = .allocate(byteCount: capacity, alignment: 8)
    }

    /// Creates a page.
    /// - Parameters:
    ///   - extent: What its elements amount to.
    ///   - room: How many bytes more it takes without moving.
    convenience init(_ type: KVType, page: ByteView, _ extent: Extent, room: Int = 0) {
        self.init(type, capacity: page.count + room)
        splice(0..<0, page)
        self.extent = extent
    }

    /// Creates a node above others.
    convenience init(_ type: KVType, above branches: [Branch]) {
        self.init(type)
        self.branches = branches
        sumUp()
    }

    deinit { unsafe memory.deallocate() }

    var isPage: Bool { branches.isEmpty }

    var page: ByteView { unsafe ByteView(UnsafeRawPointer(memory), count: used) }

    private var firstWord: UInt64 {
        if let first = branches.first { return first.word }
        guard type != .list, used > 0 else { return 0 }
        let first = page[page.run(at: 0)]
        return first.leadingWord
    }

    /// The same for somebody who changes it.
    func copy() -> TreeNode {
        guard isPage else { return TreeNode(type, above: branches) }
        return TreeNode(type, page: page, extent)
    }

    /// Bytes of memory, about.
    var memoryBytes: Int { capacity + branches.count * MemoryLayout<Branch>.stride + 128 }

    /// Adds up what is below.
    /// - Parameter known: What that amounts to, if it is known already.
    func sumUp(to known: Extent? = nil) {
        if let known {
            extent = known
            return
        }
        // Here and below by index, in a local array: anything else counts a reference for each branch.
        let branches = branches
        var sum = Extent()
        for index in branches.indices { sum = sum + branches[index].extent }
        extent = sum
    }
}

// MARK: - Nodes with nodes below

extension TreeNode {
    /// The node below that has the element at a place; there is one.
    /// - Returns: With how many elements and bytes come before that node.
    func branch(holding place: Int) -> (index: Int, start: Int, bytes: Int) {
        let branches = branches
        // Lists grow and shrink at their ends.
        let last = branches[branches.count - 1].extent
        if place >= extent.count - last.count {
            return (branches.count - 1, extent.count - last.count, extent.bytes - last.bytes)
        }
        var (index, start, bytes) = (0, 0, 0)
        while place >= start + branches[index].extent.count {
            start += branches[index].extent.count
            bytes += branches[index].extent.bytes
            index += 1
        }
        return (index, start, bytes)
    }

    /// The last node below whose first element comes before a key; the first if none does.
    /// - Returns: With how many elements come before that node.
    func branch(before key: ElementKey) -> (index: Int, start: Int) {
        let branches = branches
        var (index, start) = (0, 0)
        while index + 1 < branches.count, branches[index + 1].word < key.word {
            start += branches[index].extent.count
            index += 1
        }
        // Many may begin with the same word, and to tell them apart takes a way down.
        var (lower, upper) = (index + 1, branches.count)
        while lower < upper, branches[lower].word == key.word {
            let middle = (lower + upper) / 2
            let isBefore =
                branches[middle].word == key.word && branches[middle].node.isFirst(before: key)
            if isBefore { lower = middle + 1 } else { upper = middle }
        }
        for passed in index..<lower - 1 { start += branches[passed].extent.count }
        return (lower - 1, start)
    }

    private func isFirst(before key: ElementKey) -> Bool {
        var node = self
        while let first = node.branches.first { node = first.node }
        return node.page.hasElement(at: 0, type, before: key)
    }

    /// Gives a node below, to be changed: nobody else has it.
    /// - Parameter copied: Grows by the bytes that had to be copied for that.
    func changeable(_ index: Int, _ copied: inout Int) -> TreeNode {
        if !isKnownUniquelyReferenced(&branches[index].node) {
            branches[index].node = branches[index].node.copy()
            copied += branches[index].node.memoryBytes
        }
        return branches[index].node
    }

    /// Whether somebody else has nodes that are below this one.
    var hasSharedBranches: Bool {
        branches.indices.contains { !isKnownUniquelyReferenced(&branches[$0].node) }
    }

    /// Learns that a node below has changed, and that others follow it from now on.
    /// - Parameter sum: What all amount to now, if that is known.
    /// - Returns: What follows this one, if it has become too much.
    func update(_ index: Int, followedBy more: [TreeNode], sum: Extent?) -> [TreeNode] {
        branches[index].refresh()
        if !more.isEmpty { branches.insert(contentsOf: more.map(Branch.init), at: index + 1) }
        guard branches.count > Self.fanout else {
            sumUp(to: sum)
            return []
        }
        let half = branches.count / 2
        let next = TreeNode(type, above: Array(branches[half...]))
        branches.removeSubrange(half...)
        sumUp()
        return [next]
    }

    /// Learns that a node below has changed.
    func update(_ index: Int) { branches[index].refresh() }

    func removeBranch(_ index: Int) -> TreeNode { branches.remove(at: index).node }

    /// Whether it has no more than the smaller of two nodes that are put together.
    var isSparse: Bool {
        isPage ? used <= Self.pageBytes * 3 / 8 : branches.count <= Self.fanout * 3 / 8
    }

    /// Puts two nodes below together that follow each other, if they leave room for more.
    func join(_ index: Int, arePages: Bool, _ copied: inout Int) {
        guard index >= 0, index + 1 < branches.count else { return }
        let size =
            arePages
            ? branches[index].extent.bytes + branches[index + 1].extent.bytes
            : branches[index].node.branches.count + branches[index + 1].node.branches.count
        guard size <= (arePages ? Self.pageBytes : Self.fanout) * 3 / 4 else { return }
        let next = branches.remove(at: index + 1).node
        changeable(index, &copied).append(next)
        branches[index].refresh()
    }

    /// Takes over what another node has, behind what this one has.
    func append(_ next: TreeNode) {
        branches += next.branches
        splice(used..<used, next.page)
        extent = extent + next.extent
    }
}

// MARK: - Pages

extension TreeNode {
    /// Adds an element to the page.
    /// - Parameters:
    ///   - its: What the element amounts to.
    ///   - most: The most bytes that the page may have, unless it has one element only.
    /// - Returns: What follows this page from now on, if there was no room.
    func insert(
        _ element: ByteView, _ its: Extent, at place: Int, most: Int = pageBytes
    ) -> [TreeNode] {
        if used + element.count > most, extent.count > 0 {
            guard place < extent.count else { return [TreeNode(type, page: element, its)] }
            // An element that is long has a page of its own sooner or later.
            let isLong = element.count > Self.pageBytes / 4
            let next = cut(at: isLong || place == 0 ? place : middle)
            if place <= extent.count { return insert(element, its, at: place) + [next] }
            return [next] + next.insert(element, its, at: place - extent.count)
        }
        let offset = place == extent.count ? used : page.offset(ofElement: place, type)
        splice(offset..<offset, element)
        extent = extent.adding(its, at: place) ?? Extent(page: page, type)
        return []
    }

    /// Gives the element at a place other bytes, as many; not in a list.
    func overwrite(_ element: ByteView, at place: Int) {
        let offset = page.offset(ofElement: place, type)
        let old = offset..<page.endOfElement(at: offset, type)
        precondition(old.count == element.count, "\(element.count) bytes for \(old.count)")
        let rest = extent.removing(Extent(page[old], type), at: place)
        splice(old, element)
        extent = rest?.adding(Extent(element, type), at: place) ?? Extent(page: page, type)
    }

    /// Takes elements out of the page.
    /// - Returns: What the element amounted to, if it was one.
    func remove(_ places: Range<Int>) -> Extent? {
        let start = page.offset(ofElement: places.lowerBound, type)
        var end = start
        var rest: Extent? = extent
        var its = Extent()
        for _ in places {
            let next = page.endOfElement(at: end, type)
            its = Extent(page[end..<next], type)
            rest = rest?.removing(its, at: places.lowerBound)
            end = next
        }
        splice(start..<end, .empty)
        extent = rest ?? Extent(page: page, type)
        return places.count == 1 ? its : nil
    }

    /// Leaves the elements from a place on to another page.
    private func cut(at place: Int) -> TreeNode {
        let offset = page.offset(ofElement: place, type)
        let rest = page[offset..<used]
        let next = TreeNode(type, page: rest, Extent(page: rest, type))
        splice(offset..<used, .empty)
        extent = Extent(page: page, type)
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
        let count = used - range.count + bytes.count
        let tail = used - range.upperBound
        let end = range.lowerBound + bytes.count
        if count > capacity || capacity > 2 * Self.pageBytes && count < capacity / 2 {
            // Pages grow, long elements hardly.
            capacity = count > Self.pageBytes ? count : min(Self.pageBytes, max(count * 5 / 4, 64))
            let larger = UnsafeMutableRawPointer.allocate(byteCount: capacity, alignment: 8)
            unsafe larger.copyMemory(from: memory, byteCount: range.lowerBound)
            unsafe (larger + end).copyMemory(from: memory + range.upperBound, byteCount: tail)
            unsafe memory.deallocate()
            unsafe memory = larger
        } else if end != range.upperBound {
            unsafe (memory + end).copyMemory(from: memory + range.upperBound, byteCount: tail)
        }
        if let source = unsafe bytes.buffer.baseAddress {
            unsafe (memory + range.lowerBound).copyMemory(from: source, byteCount: bytes.count)
        }
        used = count
    }
}
