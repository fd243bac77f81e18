// SPDX-License-Identifier: Apache-2.0

/// A collection that is stored as a tree: pages of packed elements, below nodes that count their contents.
///
/// A collection has this form while it is being changed, or if it is too large to be stored inline in its entry.
/// Elements have indexes ("places") from 0, and a lookup by index or by key takes O(log n).
///
/// Nodes are shared with snapshots, copies and readers, and are copied on write. So copying a collection takes O(1).
final class PackedTree {
    @safe @exclusivity(unchecked) private(set) var root: TreeNode
    /// For a large sorted set, a hash from member to score. For a hash, its ``ExpiringFields``, if it has any.
    @safe @exclusivity(unchecked) private(set) var secondary: PackedTree?
    /// Removed subtrees that are too large to be freed immediately.
    @safe @exclusivity(unchecked) private var removed: [TreeNode] = []
    /// The collection's size in bytes, as last recorded in its shard's memory accounting.
    private(set) var countedBytes = 0
    // In this order the properties take 39 bytes, which fit a malloc chunk of 64.
    /// The bytes of shared nodes that were copied on write since the last call of ``takeCopiedBytes()``.
    @safe @exclusivity(unchecked) private(set) var copiedBytes: UInt32 = 0
    /// True if the contents have changed since this flag was last cleared.
    @safe @exclusivity(unchecked) var isChanged = false
    /// True if a stream has gained a consumer since this flag was last cleared.
    @safe @exclusivity(unchecked) var hasNewConsumer: Bool = false
    /// Whether the fields of a hash are in insertion order, as of ``prepareForEviction()``; nil without a ``ValueCache``.
    var isUnsortedHash: Bool?
    /// True while ``TreeEdits`` has to be told of each change.
    @safe @exclusivity(unchecked) var isRecorded: Bool = false

    /// Creates an empty collection.
    init(_ type: DataType, in allocator: SlabAllocator) { root = TreeNode(type, in: allocator) }

    /// Takes over finished trees.
    init(root: TreeNode, secondary: PackedTree?) {
        self.root = root
        self.secondary = secondary
    }

    /// Creates a one-page tree from a small collection that is stored inline in its entry.
    init(_ type: DataType, page: ByteView, digest: ValueDigest, in allocator: SlabAllocator) {
        root = TreeNode(
            type, page: page, Extent(page: page, type, digest: digest), room: 128, in: allocator)
    }

    /// Creates another collection with the same elements.
    /// - Complexity: O(1).
    init(sharing other: PackedTree) {
        root = other.root
        secondary = other.secondary.map(PackedTree.init(sharing:))
        countedBytes = other.countedBytes
        isUnsortedHash = other.isUnsortedHash
    }

    var type: DataType { root.type }
    var allocator: SlabAllocator { root.allocator }
    var count: Int { root.extent.count }
    var isEmpty: Bool { count == 0 && !hasExpiringFields }
    var hasExpiringFields: Bool { secondary != nil && type.layout == .fields }

    /// Bytes of all elements, including those of the secondary tree.
    var byteCount: Int { root.extent.bytes + (secondary?.root.extent.bytes ?? 0) }

    var digest: ValueDigest {
        (hasExpiringFields ? root.extent + (secondary?.root.extent ?? Extent()) : root.extent)
            .digest(type)
    }

    /// True if the collection should be stored inline in its entry, as one page. This depends only on its contents.
    var isSmall: Bool { root.extent.bytes <= TreeNode.lonePageBytes && !hasExpiringFields }

    /// True if the root or one of its children is shared, for example with a snapshot or a copy.
    var isShared: Bool {
        if count == 0, let secondary { return secondary.isShared }
        return !isKnownUniquelyReferenced(&root) || root.hasSharedBranches
    }

    /// A read-only view of the current elements.
    var elements: Elements { Elements(root, secondary: secondary?.root) }
}

// MARK: - Changes

extension PackedTree {
    /// Inserts an element at index `place`, which may be `count`.
    /// - Parameter element: The encoded element. It must not point into this collection.
    /// - Complexity: O(log n).
    func insert(_ element: ByteView, at place: Int) {
        precondition(place >= 0 && place <= count, "an element at place \(place) of \(count)")
        if isRecorded { allocator.treeEdits.willInsert(at: place, in: self) }
        insert(element, Extent(element, type), at: place)
    }

    /// Inserts an element whose key is known to be new. That usually takes one descent instead of two.
    /// - Parameter key: Like the element, it must not point into this collection.
    func insert(new element: ByteView, _ key: ElementKey) {
        // An undo record needs the index. With cold values, only the path of a search has been loaded.
        guard !isRecorded, !allocator.isTiered else {
            return insert(element, at: elements.search(key).place)
        }
        var copied: Int = 0
        let its: Extent = Extent(element, type)
        let more: [TreeNode] = changeRoot {
            $0.insert(new: element, its, key, most: TreeNode.lonePageBytes, &copied)
        }
        if !more.isEmpty { addLevel(beside: more) }
        finishChange(copied)
    }

    /// Appends elements to a collection that no key has yet.
    /// - Parameter page: Elements that fit one page. They must not point into this collection.
    func append(page: ByteView) { insert(page, Extent(page: page, type), at: count) }

    @inline(__always)
    private func insert(_ element: ByteView, _ its: Extent, at place: Int) {
        var copied = 0
        let more = changeRoot { node in
            node.isPage
                ? node.insert(element, its, at: place, most: TreeNode.lonePageBytes)
                : Self.insert(element, its, at: place, in: node, &copied)
        }
        if !more.isEmpty { addLevel(beside: more) }
        finishChange(copied)
    }

    /// Puts a new root above the old one and its new siblings.
    private func addLevel(beside more: [TreeNode]) {
        root = TreeNode(type, above: ([root] + more).map(TreeNode.Branch.init)[...], in: allocator)
        guard root.run != nil, let runs = root.changing(root.splitAroundLongPages) else { return }
        addLevel(beside: runs)
    }

    /// - Returns: The new siblings that follow `node` if it had to be split; otherwise none.
    private static func insert(
        _ element: ByteView, _ its: Extent, at place: Int, in node: TreeNode, _ copied: inout Int
    ) -> [TreeNode] {
        // An element at the boundary of two children is appended to the first child.
        let (index, start, _) = node.branch(holding: place - 1)
        let more = node.change(index, &copied) { below, copied in
            below.isPage
                ? below.insert(element, its, at: place - start, most: below.type.layout.pageBytes)
                : insert(element, its, at: place - start, in: below, &copied)
        }
        guard more.isEmpty else { return node.insert(more, behind: index) }
        node.sumUp(to: node.extent.adding(its, at: place))
        return more
    }

    /// Replaces an element by one of the same size; not in a list.
    @inline(__always)
    func overwrite(_ element: ByteView, at place: Int) {
        var copied = 0
        let noted: Int? = isRecorded && allocator.treeEdits.admit(self) ? place : nil
        _ = changeRoot { overwrite(element, at: place, in: $0, noting: noted, &copied) }
        finishChange(copied)
    }

    /// - Parameter noted: The element's index in the whole tree, if ``TreeEdits`` needs its old bytes.
    /// - Returns: What the change has added to the digest.
    private func overwrite(
        _ element: ByteView, at place: Int, in node: TreeNode, noting noted: Int?,
        _ copied: inout Int
    ) -> UInt64 {
        if node.isPage {
            return node.overwrite(element, at: place) { old in
                if let noted { allocator.treeEdits.willOverwrite(old, at: noted, in: self) }
            }
        }
        let (index, start, _) = node.branch(holding: place)
        let difference: UInt64 = node.change(index, &copied) {
            overwrite(element, at: place - start, in: $0, noting: noted, &$1)
        }
        node.sumUp(to: node.extent.addingToDigest(difference, node.type))
        return difference
    }

    /// Removes the element at an index.
    /// - Parameter look: Called with the element before it is removed. It must not access the collection.
    /// - Complexity: O(log n).
    func remove(at place: Int, _ look: (Element) -> Void = { _ in }) {
        precondition(place >= 0 && place < count, "the element at place \(place) of \(count)")
        guard count > 1 else {
            look(elements.element(at: 0))
            return removeAll()
        }
        var copied = 0
        let isNoted: Bool = isRecorded && allocator.treeEdits.admit(self)
        _ = changeRoot { root in
            remove(at: place, from: root, &copied) { element in
                if isNoted { allocator.treeEdits.willRemove(element.bytes, at: place, from: self) }
                look(element)
            }
        }
        finishChange(copied)
    }

    /// - Parameter node: Must have more than one element.
    /// - Returns: The extent of the removed element.
    private func remove(
        at place: Int, from node: TreeNode, _ copied: inout Int, _ look: (Element) -> Void
    ) -> Extent {
        if node.isPage { return node.remove(at: place, look) }
        let (index, start, _) = node.branch(holding: place)
        var its = node.branches[index].extent
        if its.count == 1 {
            let last = node.removeBranch(index)
            look(Elements(last, secondary: nil).element(at: 0))
            drop(last)
            node.joinNodes(around: index, &copied)
        } else {
            let isSparse = node.change(index, &copied) { below, copied in
                its = remove(at: place - start, from: below, &copied, look)
                return below.isSparse
            }
            if isSparse { node.joinNodes(around: index + 1, &copied) }
        }
        node.sumUp(to: node.extent.removing(its, at: place))
        return its
    }

    /// Removes a name that is known to exist. That usually takes one descent instead of two.
    func remove(existing key: ElementKey) {
        var copied: Int = 0
        // Cold runs that a search only passes must not count as changed.
        let isDone: Bool =
            !isRecorded && !allocator.isTiered
            && changeRoot { $0.removeInner(key, &copied) } != nil
        finishChange(copied)
        if !isDone { remove(key.name) }
    }

    /// Removes the elements in a range of indexes.
    /// - Complexity: O(log n), whatever their number.
    func remove(_ places: Range<Int>) {
        precondition(
            places.lowerBound >= 0 && places.upperBound <= count,
            "elements at \(places) of \(count)")
        guard places.count > 1 else { return places.isEmpty ? () : remove(at: places.lowerBound) }
        guard places.count < count else { return removeAll() }
        if isRecorded { allocator.treeEdits.willRemove(places, from: self) }
        var copied = 0
        changeRoot { remove(places, from: $0, &copied) }
        finishChange(copied)
    }

    /// - Parameter places: Some of the node's elements, not all.
    private func remove(_ places: Range<Int>, from node: TreeNode, _ copied: inout Int) {
        if node.isPage { return node.remove(places) }
        let branch = node.branch(holding: places.lowerBound)
        var index = branch.index
        var first = places.lowerBound - branch.start
        var left = places.count
        node.prefetchForRemoval(index..<node.branch(holding: places.upperBound - 1).index)
        while left > 0 {
            let count = node.branches[index].extent.count
            let taken = min(left, count - first)
            if taken == count {
                drop(node.removeBranch(index))
            } else {
                node.change(index, &copied) { remove(first..<first + taken, from: $0, &$1) }
                index += 1
            }
            left -= taken
            first = 0
        }
        node.joinNodes(around: index, &copied)
        node.sumUp()
    }

    private func removeAll() { replaceRoot(with: TreeNode(type, in: allocator)) }

    /// Replaces all elements, except those of the secondary tree.
    func replaceRoot(with new: TreeNode) {
        if isRecorded { allocator.treeEdits.keepRoot(of: self) }
        drop(root)
        root = new
        isChanged = true
    }

    /// Replaces or removes the secondary tree, such as the score index of a sorted set.
    func replaceSecondary(with new: PackedTree?) {
        if isRecorded { allocator.treeEdits.keepSecondary(of: self) }
        if let secondary { drop(secondary.root) }
        secondary = new
    }

    /// Changes the tree of a hash's ``ExpiringFields``, which exists only while it has elements.
    func changeSecondary(_ body: (PackedTree) -> Void) {
        if isRecorded { allocator.treeEdits.keepSecondary(of: self) }
        let tree: PackedTree = secondary ?? PackedTree(.orderedIndex, in: allocator)
        body(tree)
        if tree.isEmpty { removed += tree.takeRemoved() }
        secondary = tree.isEmpty ? nil : tree
        isChanged = true
    }

    /// Calls `body` to change the root, after copying the root if it is shared. `body` must not replace the root.
    @inline(__always)
    private func changeRoot<Result>(_ body: (TreeNode) -> Result) -> Result {
        if !isKnownUniquelyReferenced(&root) {
            root = root.copy()
            copiedBytes = UInt32(clamping: Int(copiedBytes) + root.memoryBytes)
        }
        let unretained: Unmanaged<TreeNode> = unsafe .passUnretained(root)
        return unsafe unretained._withUnsafeGuaranteedRef { node in node.changing { body(node) } }
    }

    /// - Parameter copied: Bytes of nodes that had to be copied.
    private func finishChange(_ copied: Int) {
        while root.withoutCounting({ $0.branches.count == 1 && $0.run == nil }) {
            root = root.branches[0].node
        }
        if copied > 0 { copiedBytes = UInt32(clamping: Int(copiedBytes) + copied) }
        isChanged = true
    }

    private func drop(_ node: TreeNode) {
        if node.extent.bytes > RemovedNodes.bytesFreedAtOnce { return removed.append(node) }
        node.prefetchForRemoval(node.branches.indices)
    }

    /// Merges all elements into one page if the collection is small.
    func flatten() {
        guard isSmall else { return }
        secondary = nil
        guard !root.isPage else { return }
        let page = TreeNode(type, capacity: root.extent.bytes, in: allocator)
        elements.visitPages { page.append($0, Extent(page: $0, type)) }
        root = page
    }
}

// MARK: - Memory accounting, eviction and compaction

extension PackedTree {
    /// Records the current size as ``countedBytes``.
    func countBytes() { countedBytes = byteCount }

    /// Frees the spare space of a tree that is one page. A small hash with field TTLs stays such a tree.
    func fitLonePage() {
        if isKnownUniquelyReferenced(&root), root.isPage { root.fit() }
    }

    /// Puts a root that is a page into a run, and notes what a snapshot has to know without the pages.
    func prepareForEviction() {
        guard !isSmall else { return }
        allocator.cache?.workingSet.noteChange(ofCollection: byteCount)
        if type.layout == .fields { isUnsortedHash = !elements.isSortedByHash }
        prepareRoot()
        secondary?.prepareRoot()
    }

    private func prepareRoot() {
        if count == 0, type.layout == .fields, let cache = allocator.cache {
            return root = cache.emptyPage(of: type)
        }
        if root.isPage, count > 0 {
            root = TreeNode(type, above: [TreeNode.Branch(root)], in: allocator)
        }
        // A shared run may be below a node of another tree.
        if isKnownUniquelyReferenced(&root) { root.run?.markAsRoot() }
    }

    /// Returns the number of bytes that were copied since the last call.
    func takeCopiedBytes() -> Int {
        defer { copiedBytes = 0 }
        return Int(copiedBytes) + (secondary?.takeCopiedBytes() ?? 0)
    }

    /// Whether there is something for ``takeRemoved()``.
    var hasRemoved: Bool { !removed.isEmpty || secondary?.hasRemoved ?? false }

    /// Returns the nodes that were removed since the last call.
    func takeRemoved() -> [TreeNode] {
        defer { removed = [] }
        return removed + (secondary?.takeRemoved() ?? [])
    }

    /// Continues the current compaction pass in this collection.
    /// - Parameter done: The number of elements that are done, followed by those of the secondary tree.
    /// - Returns: Whether all are done.
    func compact(from done: inout Int, _ steps: inout Int) -> Bool {
        if done < count {
            done = isKnownUniquelyReferenced(&root) ? root.compact(from: done, &steps) : count
        }
        guard done >= count, let secondary else { return done >= count }
        var doneInScores = done - count
        defer { done = count + doneInScores }
        return secondary.compact(from: &doneInScores, &steps)
    }

    /// Returns all subtrees so that the caller can free them. The collection must not be used afterwards.
    func takeAll() -> [TreeNode] { [root] + takeRemoved() + (secondary.map { [$0.root] } ?? []) }
}
