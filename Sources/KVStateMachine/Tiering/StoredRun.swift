// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The cache and disk state of a *run*, which is a node of a large collection that is directly above pages.
///
/// The pages of a run are evicted together.
///
/// A cold run keeps its extent and the key of its first element, which is all that the nodes above it need. Evicting and
/// loading change no element, so they may happen while the node is shared.
@safe final class StoredRun {
    // In this order, and without optional addresses, the properties take 88 bytes, which fit a malloc chunk of 112.
    /// These references are safe: the node owns this object, and keeps the cache alive through its allocator.
    private unowned(unsafe) let node: TreeNode
    private unowned(unsafe) let cache: ValueCache
    var pendingLoad: PendingLoad?
    /// Valid while there is an address. It is empty if the run ``isRoot``.
    private(set) var firstKey: FirstKey = FirstKey()
    @safe @exclusivity(unchecked) var slot: CacheSlot = CacheSlot()
    @safe @exclusivity(unchecked) private(set) var isCold: Bool = false
    /// True if the run is the root of its tree. It can get a parent only through a change of the run.
    @safe @exclusivity(unchecked) private var isRoot: Bool = false
    /// The run's position in ``ValueCache/runs``.
    var position: UInt32 = 0
    /// The memory that the cache has counted for the pages.
    @safe @exclusivity(unchecked) private var countedBytes: UInt32 = 0
    @safe @exclusivity(unchecked) private var stored: ValueAddress = .absent
    private var formerAddress: ValueAddress = .absent
    /// 0 if the run has no former copy.
    private var formerRevision: UInt32 = 0

    var address: ValueAddress? {
        get { stored.file == 0 ? nil : stored }
        set { stored = newValue ?? .absent }
    }

    /// The stored copy from before the run's recent changes. A lagging member may need a part of it for a repair.
    private(set) var former: FormerRun? {
        get {
            guard formerRevision != 0 else { return nil }
            return FormerRun(
                address: formerAddress.file == 0 ? nil : formerAddress, revision: formerRevision)
        }
        set {
            (formerAddress, formerRevision) = (
                newValue?.address ?? .absent, newValue?.revision ?? 0
            )
        }
    }

    /// The memory of this object and its key. For a root, it includes the ``PackedTree``.
    private var overheadBytes: Int {
        112 + (isRoot ? 64 : 0) + (firstKey.bytes.isEmpty ? 0 : 48 + firstKey.bytes.count)
    }

    init(of node: TreeNode, in cache: ValueCache) {
        unsafe (self.node, self.cache) = (node, cache)
        register()
        cache.add(Evictable(self), bytes: 0)
        recount()
    }

    init(of node: TreeNode, at address: ValueAddress, firstKey: [UInt8], in cache: ValueCache) {
        unsafe (self.node, self.cache) = (node, cache)
        (self.address, isCold) = (address, true)
        register()
        keep(FirstKey(stored: firstKey, node.type, isShortened: cache.shortensFirstKeys))
        cache.coldBytes += node.extent.bytes
    }

    private func register() {
        unsafe cache.register(self)
        unsafe cache.allocator.nodeBytes += overheadBytes
    }

    /// Call this when the node is destroyed.
    func free() {
        let cache: ValueCache = unsafe cache
        pendingLoad?.item = nil
        if isCold {
            cache.coldBytes -= Int(address?.length ?? 0)
        } else {
            cache.remove(Evictable(self), bytes: Int(countedBytes))
        }
        if let address { cache.files.release(address) }
        cache.unregister(self)
        cache.allocator.nodeBytes -= overheadBytes
    }

    private func keep(_ key: FirstKey, asRoot: Bool = false) {
        let before: Int = overheadBytes
        (firstKey, isRoot) = (key, asRoot)
        unsafe cache.allocator.nodeBytes += overheadBytes - before
    }

    /// Drops the first key of a run that has no parent. That saves memory, because many collections have just one run.
    func markAsRoot() {
        if !isRoot, unsafe cache.shortensFirstKeys { keep(FirstKey(), asRoot: true) }
    }

    // MARK: Reading and changing

    /// See ``TreeNode/use()``.
    @inline(never)
    func use() -> Bool {
        guard !isCold || (unsafe cache.load(Evictable(self))) else { return false }
        unsafe slot.noteUse(in: .passUnretained(cache))
        return true
    }

    /// Loads the pages, and drops their stored copy.
    @inline(never)
    func beginChange() {
        _ = use()
        if isRoot { keep(FirstKey()) }
        guard let old = address else { return }
        (former, address) = (formerAfterChange, nil)
        unsafe cache.files.release(old)
    }

    private var formerAfterChange: FormerRun? {
        let now: UInt32 = unsafe cache.revision
        guard let address, former?.isRecent(at: now) != true else { return former }
        return FormerRun(address: address, revision: now)
    }

    /// Inherits the former copy of a run that this one replaces, or from whose end it was split off.
    func follow(_ other: StoredRun, isSplitOff: Bool) {
        former = other.formerAfterChange
        if isSplitOff { former?.address = nil }
    }

    var summary: (type: DataType, extent: Extent) { unsafe (node.type, node.extent) }

    /// Updates the cache's count after the pages have changed.
    @inline(never)
    func recount() {
        let bytes: Int =
            unsafe node.extent.bytes / 8 * 9 + node.branches.count * TreeNode.overheadBytes
        unsafe cache.cachedBytes += bytes - Int(countedBytes)
        countedBytes = UInt32(bytes)
    }

    /// Whether the run should be split.
    ///
    /// ``KeyCost`` assumes that a cold run takes a 64th of its size in memory. So a run may exceed the fanout if its pages
    /// are half empty, or if it has to keep a long first key.
    var isTooLarge: Bool {
        let node: TreeNode = unsafe node
        let (count, limit): (Int, Int) = (node.branches.count, unsafe cache.runBytes)
        let bytes: Int = node.branches.reduce(0) { $0 + $1.extent.bytes }
        guard count > TreeNode.fanout else { return count > 1 && bytes > limit }
        let hasLongKey: Bool = FirstKey.isLong(ofPage: node.firstKey, node.type)
        return bytes > (hasLongKey ? limit : limit / 2) || count > 4 * TreeNode.fanout
    }

    /// Where to split a run that has just got `count` pages after the one at an index.
    ///
    /// Lists and streams grow at their ends. Splitting there leaves full runs behind, which take less memory when cold.
    /// Sorted sets often do too, but they need space for later inserts.
    func splitIndex(afterInsertingAt index: Int, _ count: Int) -> Int {
        let (type, total): (DataType, Int) = unsafe (node.type, node.branches.count)
        if type.layout == .scores, total > TreeNode.fanout {
            return total * (index + count == total - 1 ? 3 : index == 0 ? 1 : 2) / 4
        }
        guard type.layout == .sequence || type.layout == .orderedPairs else { return total / 2 }
        return index + count == total - 1
            ? total - 1 : index == 0 && type.layout == .sequence ? 1 : total / 2
    }

    /// True if the next run can be merged into this one. Both must be in memory, because a merge is not worth a load.
    func canJoin(_ next: TreeNode) -> Bool {
        unsafe !isCold && next.run?.isCold == false
            && node.extent.bytes + next.extent.bytes <= cache.runBytes / 4 * 3
    }

    // MARK: Moving

    func store() -> ValueAddress {
        if let address { return address }
        let node: TreeNode = unsafe node
        let isShortened: Bool = unsafe cache.shortensFirstKeys
        if !isRoot { keep(FirstKey(ofPage: node.firstKey, node.type, isShortened: isShortened)) }
        if node.branches.count == 1, case let page = node.branches[0].node.page, page.isLong {
            stored = unsafe cache.files.append(node.allocator.longValues.array(of: page).bytes)
            return stored
        }
        stored = unsafe cache.files.append { writer in
            for branch in node.branches {
                unsafe writer.bytes.append(contentsOf: branch.node.page.buffer)
            }
        }
        return stored
    }

    func evict() {
        unsafe cache.evictedRunCount += 1
        unsafe cache.remove(Evictable(self), bytes: Int(countedBytes))
        unsafe cache.coldBytes += node.extent.bytes
        unsafe node.setPages([])
        (isCold, countedBytes) = (true, 0)
    }

    /// Pages that could not be read are replaced by placeholders of the same count and size.
    func install(_ bytes: [UInt8]?) {
        let node: TreeNode = unsafe node
        let elements: [UInt8] = bytes ?? Placeholder.elements(of: node.type, node.extent)
        if node.extent.count == 1, elements.count > LongValues.threshold {
            let page: TreeNode = node.allocator.longValues.offering(elements) {
                TreeNode(node.type, page: $0, node.extent, in: node.allocator)
            }
            node.setPages([TreeNode.Branch(page)])
        } else {
            elements.withView { node.setPages(Self.pages(of: $0, like: node)) }
        }
        (isCold, slot) = (false, CacheSlot())
        unsafe cache.coldBytes -= node.extent.bytes
        unsafe cache.workingSet.noteLoad(ofRun: node.extent.bytes)
        unsafe cache.add(Evictable(self), bytes: 0)
        recount()
    }

    private static func pages(of elements: ByteView, like node: TreeNode) -> [TreeNode.Branch] {
        let type: DataType = node.type
        var pages: [TreeNode.Branch] = []
        pages.reserveCapacity(min(node.extent.count, TreeNode.fanout))
        var (start, offset): (Int, Int) = (0, 0)
        while start < elements.count {
            let end: Int = offset < elements.count ? elements.endOfElement(at: offset, type) : .max
            if offset > start, end - start > type.layout.pageBytes {
                let page: ByteView = elements[start..<offset]
                pages.append(
                    TreeNode.Branch(
                        TreeNode(type, page: page, Extent(page: page, type), in: node.allocator)))
                start = offset
            }
            offset = end
        }
        return pages
    }
}

extension ValueAddress {
    fileprivate static var absent: ValueAddress {
        ValueAddress(file: 0, offset: 0, length: 0, checksum: 0)
    }
}
