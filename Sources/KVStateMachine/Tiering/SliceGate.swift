// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The values that paused work points into, and that must not be evicted between its slices.
package enum PinnedValues {
    /// The pages of these small collections. ``Elements`` of large collections point into no value.
    case pages(Set<UInt>)
    case all

    package static var nothing: PinnedValues { .pages([]) }

    init(_ collections: some Sequence<Elements>) {
        self = .pages(Set(collections.lazy.compactMap(\.pageAddress)))
    }

    package init(_ answer: KVAnswer) {
        self =
            switch answer {
            case .reply: .nothing
            case .elements(let answer): PinnedValues([answer.elements])
            case .streams(let streams): PinnedValues(streams.lazy.map(\.entries.elements))
            case .array(let answers): PinnedValues(answers: answers)
            case .value, .later: .all
            }
    }

    package init(answers: some Sequence<KVAnswer>) {
        var pages: Set<UInt> = []
        for answer in answers {
            guard case .pages(let more) = PinnedValues(answer) else {
                self = .all
                return
            }
            pages.formUnion(more)
        }
        self = .pages(pages)
    }
}

/// The cold-value state of a long command between its slices. The cache holds the gate of the running command.
struct SliceGate {
    /// True for a read of ``FrozenKeys``, which neither evicts nor keeps entries from being applied.
    var isDetached: Bool = false
    /// True if runs were evicted during a detached read, until the read declares that it points into no run.
    var hasLostRuns: Bool = false
    /// Set while the values of the slice are being loaded. Nothing is evicted meanwhile, so each attempt gets further.
    fileprivate(set) var lease: ValueLease?
    /// The bytes that evictions have written since the command began.
    fileprivate var spilledBytes: Int = 0
    /// True while the work is nested in other work that points into values, so nothing may be evicted.
    fileprivate var isAllPinned: Bool = false
    /// The length to which the command's slices have been shortened, because longer ones need too many cold bytes.
    fileprivate var maximumSteps: Int = .max
    /// The length of the slice that is about to be prepared, if it may be shortened; otherwise 0.
    fileprivate var variableSteps: Int = 0
    /// The lowest value of ``SlabAllocator/largeBytes`` before any of the command's slices.
    fileprivate var leastLargeBytes: Int = .max

    /// The most bytes that one command's evictions may write.
    ///
    /// Each random change to a collection that is larger than the cache writes a whole run, and files are not compacted
    /// during a command. Beyond this limit, the command exceeds the memory allowance instead of filling the disk.
    fileprivate static var maximumSpilledBytes: Int { 2 * KVStore.maximumProcessedBytes }

    mutating func reset() {
        if lease != nil { lease = nil }
        (spilledBytes, maximumSteps, variableSteps, leastLargeBytes) = (0, .max, 0, .max)
    }
}

extension Keyspace {
    /// Whether some values may be on disk only.
    @inline(__always)
    var isTiered: Bool { allocator.isTiered }

    /// Chooses the values to pin for work that builds a collection.
    ///
    /// All values are pinned if the collection is small, or if evictions have cost more than they save.
    ///
    /// Elements that come in random order would otherwise cost a read and a write of a whole run each.
    func pinned(whileBuilding result: PackedTree?, otherwise pinned: PinnedValues) -> PinnedValues {
        guard let cache = allocator.cache, let result else { return pinned }
        guard result.byteCount > cache.wholeCollectionBytes else { return .all }
        return isThrashing(building: result) ? .all : pinned
    }

    /// Whether the command's evictions have written the collection that it builds several times over.
    /// - Parameter passes: How often the command goes through the collection.
    func isThrashing(building result: PackedTree, passes: Int = 1) -> Bool {
        guard let cache = allocator.cache else { return false }
        let cacheBytes: Int = min(cache.files.budget.bytes, cache.files.budget.cacheBytes)
        return cache.gate.slice.spilledBytes > (2 + passes) * result.byteCount + cacheBytes
    }

    /// Evicts what earlier slices have used, and starts to load the values of the next slice.
    ///
    /// Call it only between slices: a pause within one would change the steps that a script is charged.
    /// - Parameter probe: Accesses the values that the slice will use. A value that it misses costs a blocking load.
    /// - Returns: False if the caller has to pause, and ask again.
    func prepareSlice(keeping pinned: PinnedValues, _ probe: () -> Void) -> Bool {
        guard let cache = allocator.cache, cache.gate.mayWait else { return true }
        guard !cache.files.hasFailed else { return false }
        let isDetached: Bool = cache.gate.slice.isDetached
        if cache.gate.slice.hasLostRuns {
            guard case .pages = pinned, !cache.gate.slice.isAllPinned else { return false }
            cache.gate.slice.hasLostRuns = false
        }
        let steps: Int = exchange(&cache.gate.slice.variableSteps, with: 0)
        var lease: ValueLease? = cache.gate.slice.lease.take()
        if lease == nil, !isDetached, case .pages(let pages) = pinned,
            !cache.makeRoomForSlice(keeping: pages)
        {
            return false
        }
        cache.probe.isPartial = false
        guard cache.coldBytes > 0 else { return true }
        let counters: Lookups.Counters = lookups.counters
        cache.probe.isForSlice = true
        defer { (lookups.counters, cache.probe.isForSlice) = (counters, false) }
        let hasLoadedEnough: Bool =
            lease.map { !$0.isWaiting && $0.byteCount >= cache.commandBytes } ?? false
        if hasLoadedEnough, steps > 1 {
            if cache.probing(probe) { return true }
            cache.probe.clear()
            (cache.gate.slice.lease, cache.gate.slice.maximumSteps) = (lease, steps / 2)
            return false
        }
        if cache.isReady(&lease, isUrgent: !isDetached, probe) {
            if steps == cache.gate.slice.maximumSteps,
                lease?.byteCount ?? 0 < cache.commandBytes / 4
            {
                cache.gate.slice.maximumSteps = 2 * min(steps, 1 << 20)
            }
            return true
        }
        cache.gate.slice.lease = lease
        if !isDetached {
            cache.workingSet.notePause()
            cache.files.suspendApplying()
        }
        return false
    }

    /// The same as ``prepareSlice(keeping:_:)`` for work that holds the elements of one collection.
    func prepareSlice(reading elements: Elements, _ probe: () -> Void) -> Bool {
        elements.root == nil || prepareSlice(keeping: .nothing, probe)
    }

    /// Prepares a slice of work that looks its collection up again in each slice, and points into no value.
    /// - Parameter probe: Called only for a large collection.
    func prepareSlice(changing key: [UInt8], _ probe: (Elements) -> Void) -> Bool {
        prepareSlice(keeping: .nothing) { probeChange(of: key, probe) }
    }

    /// Prepares a slice of work that reads the strings of some keys in order, and retains none of them.
    /// - Parameter cost: The steps for a key that exists, from its name and the length of its value.
    func prepareSlice(
        forStrings keys: ArraySlice<[UInt8]>, steps: Int, cost: ([UInt8], Int) -> Int
    ) -> Bool {
        prepareSlice(keeping: .nothing) {
            guard let cache = allocator.cache else { return }
            var (left, aheadBytes): (Int, Int) = (steps, cache.loadBytes)
            for key in keys.prefix(steps + 1024) {
                // A slice may need only one string. If it has to wait, the next ones are loaded with it.
                guard left > 0 || cache.probe.missCount > 0 && aheadBytes > 0 else { return }
                let entry: Entry? = key.withView { peek(Key($0)) }
                if entry?.isString == true { entry?.requireAll() }
                aheadBytes -= entry?.valueLength ?? 0
                left -= entry.map { cost(key, $0.valueLength) } ?? 1
            }
        }
    }

    /// Probes the runs that every change of a collection uses, and calls `probe` for the others.
    func probeChange(of key: [UInt8], _ probe: (Elements) -> Void) {
        let entry: Entry? = unsafe key.withUnsafeBytes { unsafe peek(Key(ByteView($0))) }
        guard let elements = entry?.tree?.elements else { return entry?.requireAll() ?? () }
        elements.probeChange()
        probe(elements)
    }

    /// Calls `body`, during which ``prepareSlice(keeping:_:)`` evicts nothing.
    func pinningAllValues(_ body: () -> Bool) -> Bool {
        allocator.cache?.gate.slice.isAllPinned = true
        defer { allocator.cache?.gate.slice.isAllPinned = false }
        return body()
    }
}

extension ValueCache {
    fileprivate func makeRoomForSlice(keeping pages: Set<UInt>) -> Bool {
        guard !gate.slice.isAllPinned, gate.slice.spilledBytes < SliceGate.maximumSpilledBytes
        else { return true }
        gate.lease = nil
        // Evicting small values leaves holes in slabs, which are not compacted during a command. New large
        // blocks cannot fill the holes, so the holes count as used, up to the size of those blocks.
        gate.slice.leastLargeBytes = min(gate.slice.leastLargeBytes, allocator.largeBytes)
        let addedLargeBytes: Int = allocator.largeBytes - gate.slice.leastLargeBytes
        report(unusableBytes: min(addedLargeBytes, allocator.freeSlabBytes))
        let before: Int = spilledBytes
        defer {
            gate.slice.spilledBytes += spilledBytes - before
            // The next values may be too long for the slabs that have become empty.
            allocator.discardSurplusSlabs(1024)
        }
        return makeRoom(keeping: pages)
    }
}

extension KVStore {
    /// The length of the next slice of work that is not part of a script. Call it before each attempt to prepare the slice.
    @inline(__always)
    package func sliceLength(atMost steps: Int) -> Int {
        guard isTiered, let cache = allocator.cache, cache.gate.mayWait else { return steps }
        cache.gate.slice.variableSteps = min(steps, cache.gate.slice.maximumSteps)
        return cache.gate.slice.variableSteps
    }

    /// Whether the next slice of a read needs a value that could not be loaded. The read must then end.
    package var hasSliceFailed: Bool { allocator.cache?.gate.slice.lease?.hasFailed == true }

    /// Releases what was held for the slices of a read, whether it has finished or not.
    package func endSlices() { allocator.cache?.gate.slice.reset() }

    /// See ``Keyspace/prepareSlice(keeping:_:)``.
    package func prepareSlice(keeping pinned: PinnedValues, _ probe: () -> Void) -> Bool {
        databases.first.prepareSlice(keeping: pinned, probe)
    }
}
