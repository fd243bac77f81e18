// SPDX-License-Identifier: Apache-2.0

/// Frees large values in slices, between commands and between the slices of a command, and returns memory to the system.
struct Reclaimer {
    private var pace: FreeingPace = FreeingPace()
    /// The compaction pass in progress.
    private var compaction: Compaction?

    var isCompacting: Bool { compaction != nil }

    /// Whether there is memory to free or to return to the system, or an abandoned snapshot to clear.
    func hasWork(in databases: borrowing Databases, _ snapshot: IncrementalSnapshot?)
        -> Bool
    {
        let allocator: SlabAllocator = databases.first.allocator
        return snapshot?.isGivenUp == true || databases.flushed.contains { !$0.isNeeded }
            || databases.sum { $0.shards.removedNodes.isEmpty ? 0 : 1 } > 0
            || allocator.hasSurplusSlabs || wantsCompaction(allocator) && snapshot == nil
    }

    /// The approximate size of the deferred frees in bytes.
    static func backlog(in databases: borrowing Databases) -> Int {
        var sum: Int = databases.sum { $0.shards.removedNodes.byteCount }
        for removed in databases.flushed where !removed.isNeeded {
            sum += removed.byteCount
        }
        return sum
    }

    /// Does one slice of the work.
    /// - Parameter isIdle: False while a command is paused. Such a command may hold pointers into entries and pages.
    /// - Returns: Whether commands may go on; false while freeing has to catch up with them.
    mutating func proceed(
        _ steps: Int, in databases: inout Databases, _ snapshot: inout IncrementalSnapshot?,
        isIdle: Bool
    ) -> Bool {
        guard hasWork(in: databases, snapshot) else { return pace.hasFreed(from: 0, to: 0) }
        if snapshot?.isGivenUp == true, snapshot?.clear(steps, in: &databases) == true {
            snapshot = nil
        }
        let before: Int = Self.backlog(in: databases)
        Self.free(steps, in: &databases)
        databases.first.allocator.discardSurplusSlabs(steps)
        let after: Int = Self.backlog(in: databases)
        // The nodes that a snapshot shares cannot move. Deferred frees may empty the slabs by themselves.
        if isIdle, snapshot == nil, after == 0 { compact(steps, in: &databases) }
        return pace.hasFreed(from: before, to: after)
    }

    private static func free(_ steps: Int, in databases: inout Databases) {
        var left: Int = steps
        for position in databases.positions where databases.exists(position) {
            guard databases.read(position, { $0.shards.removedNodes.free(&left) }) else { return }
        }
        guard let last = databases.flushed.lastIndex(where: { !$0.isNeeded }) else {
            return
        }
        if databases.flushed[last].free(steps) { databases.flushed.remove(at: last) }
    }

    private func wantsCompaction(_ allocator: SlabAllocator) -> Bool {
        compaction != nil || allocator.mayBeFragmented
    }

    private mutating func compact(_ steps: Int, in databases: inout Databases) {
        let allocator: SlabAllocator = databases.first.allocator
        guard wantsCompaction(allocator),
            var pass = compaction.take() ?? (allocator.planCompaction() ? Compaction() : nil)
        else { return }
        var left: Int = steps
        while pass.database < databases.positions.count {
            let position: UInt8 = UInt8(pass.database)
            let isDone: Bool =
                !databases.exists(position)
                || databases.change(position) { $0.withStorage { pass.proceed(in: &$0, &left) } }
            guard isDone else { return compaction = pass }
            pass.goToNextDatabase()
        }
    }
}

/// Decides when commands have to wait for deferred frees, so that these cannot pile up.
///
/// One large removal is freed in the background. A command that removes more while a backlog exists waits until the backlog is
/// no larger than it was before, or than what the command removed. So the backlog stays below the largest single removal.
/// Only pauses depend on this, so it may differ between members.
struct FreeingPace {
    /// The backlog in bytes after the last round of freeing.
    private var backlog = 0
    /// The backlog at which commands may go on.
    private var allowance = 0

    /// Notes one round of freeing.
    /// - Returns: Whether commands may go on.
    mutating func hasFreed(from before: Int, to after: Int) -> Bool {
        allowance = max(min(allowance, backlog), before - backlog)
        backlog = after
        return after <= allowance
    }
}
