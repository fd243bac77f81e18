// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Decides which values of a store stay in memory. It is not part of the state.
///
/// Commands do not know about it: they read ``Entry/value`` and ``Elements``, which call ``load(_:)`` for what is cold. To keep
/// that from blocking, each command is first *probed*: see ``LoadPlan``.
///
/// Eviction uses CLOCK with a counter of uses (GCLOCK). It invalidates pointers into values, so it runs only between commands,
/// and between their slices: see ``PinnedValues``.
@safe final class ValueCache {
    /// The outcome of one call of `evict`.
    enum Pressure {
        /// The values fit, or none can be evicted.
        case relieved
        case more
        /// The next values have to be written first, and the disk is behind.
        case backedUp
    }

    let files: ValueFiles
    /// The allocator owns the cache.
    @safe unowned(unsafe) let allocator: SlabAllocator
    let leases: LeaseTable
    /// The length of the shortest evictable value. Shorter ones stay in their entries, where they take hardly more than
    /// a cell.
    let smallestValue: Int
    /// The size above which a run is split.
    let runBytes: Int
    @safe @exclusivity(unchecked) var cachedBytes: Int = 0
    @safe @exclusivity(unchecked) var coldBytes: Int = 0
    /// The memory of the store's hash tables and heaps, as last reported.
    var indexBytes: Int = 0
    /// How many commands found their values in memory, and how many needed the disk.
    @safe @exclusivity(unchecked) var outcomes: (hits: UInt64, misses: UInt64) = (0, 0)
    /// True if the current command is the first to use a loaded item. That is a miss even if it did not have to wait.
    @safe @exclusivity(unchecked) var hasUsedLoadedItem: Bool = false
    /// The number of loads that compaction waits for.
    var moveCount: Int = 0
    @safe @exclusivity(unchecked) var probe: ValueProbe = ValueProbe()
    @safe @exclusivity(unchecked) var gate: ApplyGate = ApplyGate()
    @safe @exclusivity(unchecked) var workingSet: WorkingSet = WorkingSet()
    /// The most memory for a collection that a log entry changes in random order: see ``WorkingSet``.
    var workingSetLimit: Int = 0
    /// Set while a part of a command is probed or run whose changes this batch takes.
    var scoreBatch: ScoreBatch?
    var compaction: ValueCompaction?
    /// The ``Entry/address`` of a string that a move is sending or staging, or 0. Each part would load it again.
    var movingAddress: UInt = 0
    /// The store's revision at the latest command.
    @safe @exclusivity(unchecked) var revision: UInt32 = 0
    /// The names of the large collections in which damage has been found. Never iterated.
    var damagedCollections: Set<[UInt8]> = []
    /// See ``FirstKey``.
    var shortensFirstKeys: Bool
    /// See ``emptyPage(of:)``. A strong reference would keep the allocator alive.
    private weak var emptyHash: TreeNode?
    /// All runs, cold or not.
    private var runs: [Unmanaged<StoredRun>] = unsafe []
    /// The items that are in memory.
    @safe @exclusivity(unchecked) private var ring: [Evictable] = []
    @safe @exclusivity(unchecked) private var hand: Int = 0
    /// How many unevictable items in a row the hand has passed.
    @safe @exclusivity(unchecked) private var heldCount: Int = 0
    /// The memory of the allocator at the last report during a restore.
    private var reportedBytes: Int = 0

    /// The number of runs evicted so far. It tells ``FrozenKeys`` whether pointers into large collections are still
    /// valid.
    var evictedRunCount: Int = 0
    /// How far values may exceed the allowance, for reads that an eviction would restart.
    @safe @exclusivity(unchecked) var graceBytes: Int = 0

    /// The most memory for values while a snapshot is restored.
    var restoreBytes: Int = .max

    /// The memory that loads for commands may take, besides the allowance.
    let loadBytes: Int
    /// The most that is loaded in advance for a command that can load the rest slice by slice.
    let commandBytes: Int
    /// The bytes that evictions have written.
    @safe @exclusivity(unchecked) private(set) var spilledBytes: Int = 0

    /// A collection of up to this size stays in memory while a command goes back and forth in it.
    var wholeCollectionBytes: Int { max(commandBytes, 128 << 10) }

    /// The steps of one slice of a read, if each step may need another run.
    var scatteredSteps: Int { min(1024, max(32, 2 * commandBytes / runBytes)) }

    init(_ files: ValueFiles, _ allocator: SlabAllocator) {
        self.files = files
        self.allocator = allocator
        // With next to no cache, tests reach every path with small data.
        let isTiny: Bool = files.budget.cacheBytes < 4096
        (smallestValue, runBytes) = isTiny ? (1, 4 << 10) : (33, 64 << 10)
        loadBytes = isTiny ? 16 << 10 : min(16 << 20, max(1 << 20, files.budget.bytes / 64))
        commandBytes = isTiny ? loadBytes : 4 * loadBytes
        leases = LeaseTable(limit: loadBytes)
        shortensFirstKeys = files.restoredVersion >= StoreFeature.selfHealing.version
    }

    /// The memory for sorting the members of a sorted set during a restore.
    var sortBytes: Int { max(2 * runBytes, min(files.budget.cacheBytes, files.budget.bytes / 8)) }

    /// Tells the budget how much memory the store takes, which updates the allowance.
    /// - Parameter unusableBytes: Free memory that can neither be reused nor returned to the system yet.
    func report(unusableBytes: Int = 0) {
        var usage: ValueUsage = ValueUsage()
        // An estimate: the real capacities depend on malloc, and would make simulations unrepeatable.
        let ringBytes: Int =
            unsafe 2 * (ring.count * MemoryLayout<Evictable>.stride + runs.count * 8)
        usage.fixedBytes = max(0, allocator.usedBytes - cachedBytes) + indexBytes + ringBytes
        usage.fixedBytes += unusableBytes
        (usage.cachedBytes, usage.coldBytes) = (cachedBytes, coldBytes)
        (usage.hits, usage.misses) = outcomes
        files.report(usage)
    }

    // MARK: Items

    func add(_ item: Evictable, bytes: Int) {
        item.slot.index = UInt32(ring.count)
        ring.append(item)
        cachedBytes += bytes
    }

    func remove(_ item: Evictable, bytes: Int) {
        let index: UInt32 = item.slot.index
        let last: Evictable = ring.removeLast()
        cachedBytes -= bytes
        guard index < ring.count else { return }
        last.slot.index = index
        ring[Int(index)] = last
    }

    func noteMove(of item: Evictable) { ring[Int(item.slot.index)] = item }

    func register(_ run: StoredRun) {
        run.position = unsafe UInt32(runs.count)
        unsafe runs.append(.passUnretained(run))
    }

    func unregister(_ run: StoredRun) {
        let last: Unmanaged<StoredRun> = unsafe runs.removeLast()
        guard run.position < runCount else { return }
        unsafe last.takeUnretainedValue().position = run.position
        unsafe runs[Int(run.position)] = last
    }

    /// Returns the empty root that is shared by the hashes in which every field has a TTL.
    ///
    /// The cached page is checked first, because a sole owner may have changed it in place.
    func emptyPage(of type: DataType) -> TreeNode {
        if let emptyHash, emptyHash.type == type, emptyHash.extent.count == 0, emptyHash.isPage {
            return emptyHash
        }
        let page: TreeNode = TreeNode(type, in: allocator)
        emptyHash = page
        return page
    }

    var runCount: Int { unsafe runs.count }

    func run(at position: Int) -> Evictable { unsafe .run(runs[position]) }

    // MARK: Loading

    /// Loads a cold item that a command accesses.
    ///
    /// During a probe the item is only noted. Otherwise the thread waits for the disk.
    /// - Returns: Whether the item is in memory now.
    @inline(never)
    func load(_ item: Evictable) -> Bool {
        guard let address = item.address else {
            preconditionFailure("a cold item without an address")
        }
        guard !probe.isActive else {
            probe.want(item, at: address)
            return false
        }
        let pending: PendingLoad? = item.pendingLoad
        if let pending {
            pending.item = nil
            item.pendingLoad = nil
        }
        item.install(files.read(address) { item.verifier($0) })
        guard !item.isCold else { return false }
        // Keep the item under the waiting lease. Otherwise it could be evicted each time before the waiting command
        // runs.
        item.slot.lease = pending?.leaseID ?? 0
        return true
    }

    /// Starts to load what the last probe has missed.
    /// - Parameter lease: Waits for the items and keeps them; nil if they are only likely to be needed.
    func loadWanted(for lease: ValueLease?) {
        defer { probe.clear() }
        let isAdmitted: Bool = lease.map(leases.admits) ?? hasRoomForPreloads
        guard isAdmitted else { return }
        for item in probe.wanted {
            let isInProgress: Bool = item.pendingLoad != nil
            let load: PendingLoad = PendingLoad.of(item, in: self)
            load.isWanted = true
            guard let lease, load.add(lease) else { continue }
            if lease.isUrgent, isInProgress { load.hurry() }
            leases.charge(lease, bytes: Int(item.address?.length ?? 0))
        }
    }

    var hasRoomForPreloads: Bool {
        max(0, cachedBytes - files.allowance) + files.loadingBytes < loadBytes
    }

    // MARK: Evicting

    var isOverAllowance: Bool {
        cachedBytes &- graceBytes > min(max(files.allowance, workingSet.minimumBytes), restoreBytes)
    }

    /// Evicts items until the rest fits. No pointer into a value may be in use, except into `pages`.
    /// - Parameter steps: The number of items to look at.
    func evict(steps: Int, keeping pages: Set<UInt> = []) -> Pressure {
        // A placeholder must never be stored.
        guard !files.hasFailed else { return .relieved }
        var (left, skipped): (Int, Int) = (steps, 0)
        while isOverAllowance, heldCount < ring.count {
            guard left > 0 else { return .more }
            left -= 1
            hand = hand + 1 < ring.count ? hand + 1 : 0
            prefetchAhead()
            let item: Evictable = ring[hand]
            let slot: CacheSlot = item.slot
            let isPinned: Bool =
                item.isLent || !pages.isEmpty && item.isAmong(pages)
                || movingAddress != 0 && item.entryAddress == movingAddress
            if isPinned || slot.lease != 0 && leases.isActive(slot.lease) {
                heldCount += 1
                continue
            }
            heldCount = 0
            if slot.heat > 0 || slot.awaitsFirstUse {
                item.slot = CacheSlot(index: slot.index, heat: max(1, slot.heat) - 1)
            } else if item.address != nil || !files.isBackedUp {
                if item.address == nil { spilledBytes += Int(item.store().length) }
                item.evict()
            } else {
                skipped += 1
                if skipped == 16 { return .backedUp }
            }
        }
        heldCount = 0
        return .relieved
    }

    /// Prefetches into the CPU cache the entries that the hand will reach soon, and the blocks of the nearer ones.
    @inline(__always)
    private func prefetchAhead() {
        guard hand + 8 < ring.count else { return }
        if case .value(let cell) = ring[hand + 8] { cell.entry.prefetch() }
        if case .value(let cell) = ring[hand + 4] { cell.prefetch(bytes: 0) }
    }

    /// Keeps a restore within the allowance. It does nothing at other times.
    @inline(__always)
    func evictWhileRestoring() {
        guard files.isRestoring else { return }
        if abs(allocator.usedBytes - cachedBytes - reportedBytes) > 64 << 10 {
            reportedBytes = allocator.usedBytes - cachedBytes
            report()
        }
        if isOverAllowance { _ = evict(steps: .max) }
    }

    /// Stops the process if the ring or the list of runs does not match its items.
    func checkInvariants() {
        for (index, item) in ring.enumerated() {
            precondition(!item.isCold && item.slot.index == index, "item \(index) of the ring")
        }
        let all: [Evictable] = (0..<runCount).map(run)
        precondition(all.allSatisfy { !$0.isCold || $0.address != nil }, "a run is lost")
        precondition(
            cachedBytes >= 0 && (cachedBytes == 0 || !ring.isEmpty), "\(cachedBytes) cached bytes")
    }
}
