// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A private copy of the keys of one long read, as they were when the read began.
///
/// The read runs on this copy, so the store may change between its slices.
package final class FrozenKeys {
    /// Holds copies of the values that the patterns of `SORT_RO` find in the live store.
    let arena: ScratchArena?
    private let copies: KeyCopies
    private let isObserving: Bool
    private let hook: WriteHook
    private let removedNodes: RemovedNodes
    private let cache: ValueCache?
    private var gate: SliceGate = SliceGate()
    private var evictedRunCount: Int
    private var graceBytes: Int = 0

    private static var maximumKeys: Int { 16 << 10 }

    /// - Parameters:
    ///   - arguments: The command's arguments in their log format. The store has already validated them.
    ///   - isInParts: True for a read by ``KVStore/answerPart(_:_:from:steps:at:)``.
    /// - Returns: nil if the read cannot run on a copy, and needs the live store.
    package init?(
        for command: CommandID, _ arguments: [UInt8], isInParts: Bool, in store: borrowing KVStore
    ) {
        let found: ReadScope? = arguments.withView {
            ReadScope(of: CommandCall(command, $0, now: 0), isInParts: isInParts)
        }
        guard let scope = found, scope.keys.count <= Self.maximumKeys else { return nil }
        let copies: KeyCopies = KeyCopies(
            of: store, observing: scope.prefixes, in: command.database)
        for key in scope.keys where !copies.add(key, of: store) { return nil }
        (self.copies, isObserving) = (copies, !scope.prefixes.isEmpty)
        (hook, cache) = (store.databases.first.hook, store.allocator.cache)
        removedNodes = store.databases.first.shards.removedNodes
        evictedRunCount = store.allocator.cache?.evictedRunCount ?? 0
        let allocator: SlabAllocator = store.allocator
        arena =
            scope.prefixes.isEmpty
            ? nil
            : ScratchArena(in: allocator)
                ?? ScratchArena(in: allocator, room: 4 * KVStore.maximumReplyBytes)
        gate.isDetached = true
        let lookups: Lookups = copies.store.lookups
        (lookups.recency, lookups.recordsReads) = (
            store.lookups.recency, store.lookups.recordsReads
        )
        (lookups.frozen, lookups.stepsAtOnce) = (self, 1)
        if isObserving { hook.add(copies) }
    }

    deinit {
        if isObserving { hook.remove(copies) }
        cache?.graceBytes -= graceBytes
        copies.removeAll(into: removedNodes)
    }

    /// The bytes of memory that this copy keeps alive if all of its keys change in the live store.
    package var heldBytes: Int { copies.copiedBytes + copies.sharedBytes }

    /// The lease on the cold values that the next slice waits for.
    package var lease: ValueLease? { gate.lease }

    /// True if an eviction may have invalidated the read's pointers into large collections, so it must not continue.
    ///
    /// Check it within ``read(beside:_:)``, after preparing a slice.
    package var hasLostRuns: Bool { cache?.gate.slice.hasLostRuns == true }

    /// Restarts the read on the frozen keys. Call it before the live store changes.
    package func answer(
        _ command: CommandID, _ arguments: [UInt8], at now: Int64, beside store: borrowing KVStore
    ) -> KVAnswer? {
        cache?.probe.defersFirstSlice = true
        defer { cache?.probe.defersFirstSlice = false }
        let answer: KVAnswer? = read(beside: store) { frozen in
            unsafe arguments.withUnsafeBytes { unsafe frozen.answer(command, $0, at: now) }
        }
        if case .later(let rest) = answer, !rest.preparesSlices { delayEvictions() }
        return answer
    }

    /// Calls `body` with a store that has the frozen keys.
    /// - Returns: nil if their state is no longer available, so the read has to start again.
    package func read<Result>(
        beside store: borrowing KVStore, _ body: (borrowing KVStore) -> Result
    )
        -> Result?
    {
        guard isIntact, store.databases.first.hook === hook else { return nil }
        if let cache {
            let hasEvicted: Bool = evictedRunCount != cache.evictedRunCount
            if hasEvicted, copies.sharedBytes > 0 { gate.hasLostRuns = true }
            evictedRunCount = cache.evictedRunCount
            swap(&gate, &cache.gate.slice)
        }
        defer { if let cache { swap(&gate, &cache.gate.slice) } }
        // The accesses of the read belong in the live store's table.
        let (own, live): (Lookups, Lookups) = (copies.store.lookups, store.lookups)
        swap(&own.accessTimes, &live.accessTimes)
        defer { swap(&own.accessTimes, &live.accessTimes) }
        guard isObserving else { return body(copies.store) }
        let result: Result = read(finding: { copies.unchangedEntry(of: $0, in: store) }, body)
        return isIntact ? result : nil
    }

    private var isIntact: Bool { copies.isComplete && arena?.isFull != true }

    private func read<Result>(finding find: (Key) -> Entry?, _ body: (borrowing KVStore) -> Result)
        -> Result
    {
        withoutActuallyEscaping(find) { find in
            copies.store.lookups.unchangedEntry = find
            defer { copies.store.lookups.unchangedEntry = nil }
            return body(copies.store)
        }
    }

    /// Raises the cache's allowance, so that the values that this read has loaded are not evicted at once.
    ///
    /// Eviction resumes when other commands have added as many bytes as one command may load in advance.
    private func delayEvictions() {
        guard let cache, copies.sharedBytes > 0 else { return }
        let excess: Int = max(
            0, max(0, cache.cachedBytes - cache.graceBytes) - cache.files.allowance)
        graceBytes =
            min(excess, 2 * copies.sharedBytes) + (cache.graceBytes == 0 ? cache.commandBytes : 0)
        cache.graceBytes += graceBytes
    }
}
