// SPDX-License-Identifier: Apache-2.0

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

// Large values are removed at once and freed in slices: between commands, and between the slices of a command.
extension KVStore {
    /// Whether there is memory to free or to return to the system, or an abandoned snapshot to clear.
    public var hasLeftovers: Bool {
        !canBeginCapture || remains.contains { !$0.shards.isCaptured }
            || !shards.removedNodes.isEmpty || hasMemoryToReturn
            || databases.contains { !($0?.store.shards.removedNodes.isEmpty ?? true) }
    }

    /// True unless a capture that was given up is still being cleared. Deferred frees never delay a capture.
    public var canBeginCapture: Bool { !(captureInParts?.isGivenUp ?? false) }

    /// About how many bytes were removed and can be freed, but are not yet.
    package var deferredBytes: Int {
        var sum = shards.removedNodes.byteCount
        for other in databases { sum += other?.store.shards.removedNodes.byteCount ?? 0 }
        for removed in remains where !removed.shards.isCaptured { sum += removed.byteCount }
        return sum
    }

    /// Does one slice of what is left over.
    /// - Returns: Whether commands may go on; false while freeing has to catch up with them.
    mutating func freeSome(_ steps: Int) -> Bool {
        guard hasLeftovers else { return freeingPace.hasFreed(from: 0, to: 0) }
        if !canBeginCapture { clearCapture(steps) }
        let before = deferredBytes
        free(steps)
        returnMemory(steps)
        return freeingPace.hasFreed(from: before, to: deferredBytes)
    }

    private mutating func free(_ steps: Int) {
        var left = steps
        guard shards.removedNodes.free(&left) else { return }
        for other in databases {
            guard other?.store.shards.removedNodes.free(&left) ?? true else { return }
        }
        guard let place = remains.lastIndex(where: { !$0.shards.isCaptured }) else { return }
        if remains[place].free(steps) { remains.remove(at: place) }
    }
}
