// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The most recently executed commands of a node, shared by all consumers. Thread-safe.
///
/// The event loop appends entries and never waits for a consumer. Each consumer keeps only its own
/// position, so the memory does not grow with the number of consumers or with their delay.
final class CommandHistory: Sendable {
    /// The next entry for a consumer, or nil if there will be none.
    typealias Lookup = Result<RecordedEntry?, AppliedCommandsError>

    private struct State: Sendable {
        /// Every command executed after this position is in `entries`. Nil until recording starts.
        var floor: CommandPosition?
        /// Why the commands up to `floor` are missing.
        var reason = AppliedCommandsError.Reason.notRecorded
        /// Entries with at least one executed command, in log order.
        var entries = Queue<RecordedEntry>()
        var byteCount = 0
        var isFinished = false
        var waiters: [UInt64: CheckedContinuation<Void, Never>] = [:]
        var lastWaiter: UInt64 = 0

        /// Returns nil if the consumer has to wait.
        func lookUp(after position: CommandPosition) -> Lookup? {
            if let floor, position < floor {
                return .failure(.init(reason: reason, position: position, availableAfter: floor))
            }
            var (low, high) = (0, entries.count)
            while low < high {
                let middle = (low + high) / 2
                if entries[middle].lastPosition > position {
                    high = middle
                } else {
                    low = middle + 1
                }
            }
            if low < entries.count { return .success(entries[low]) }
            return isFinished ? .some(.success(nil)) : nil
        }
    }

    private let byteLimit: Int
    private let state = Locked(State())

    init(byteLimit: Int) { self.byteLimit = byteLimit }

    /// The position after which the history has every command. Nil until recording starts.
    var floor: CommandPosition? { state.withLock { $0.floor } }

    /// Drops all entries. The next appended entry is the first with commands after `index`.
    ///
    /// The index may be lower than before, if the member rebuilds its state. Consumers then skip
    /// the replayed commands by their positions.
    func restart(after index: LogIndex, because reason: AppliedCommandsError.Reason) {
        update { state in
            state.floor = CommandPosition(endOf: index)
            state.reason = reason
            state.entries.removeAll()
            state.byteCount = 0
        }
    }

    /// Appends an entry, and evicts the oldest ones that exceed the limit.
    func append(_ entry: RecordedEntry) {
        guard !entry.records.isEmpty else { return }
        update { state in
            state.entries.append(entry)
            state.byteCount += entry.byteCount
            while state.byteCount > byteLimit, state.entries.count > 1 {
                state.floor = state.entries[0].lastPosition
                state.reason = .evicted
                state.byteCount -= state.entries[0].byteCount
                // The queue itself releases removed elements only later.
                state.entries[0].release()
                state.entries.removeFirst(1)
            }
        }
    }

    /// Lets consumers end after the last entry.
    func finish() { update { $0.isFinished = true } }

    /// Waits for the first entry that has a command after `position`.
    /// - Returns: Nil if the task is cancelled, or if the node has stopped and there is none.
    func entry(after position: CommandPosition) async throws(AppliedCommandsError) -> RecordedEntry?
    {
        while !Task.isCancelled {
            if let found = state.withLock({ $0.lookUp(after: position) }) { return try found.get() }
            await waitForChange(after: position)
        }
        return nil
    }

    private func waitForChange(after position: CommandPosition) async {
        let waiter = state.withLock { state in
            state.lastWaiter += 1
            return state.lastWaiter
        }
        await withTaskCancellationHandler {
            await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
                let waits = state.withLock { state in
                    guard !Task.isCancelled, state.lookUp(after: position) == nil else {
                        return false
                    }
                    state.waiters[waiter] = continuation
                    return true
                }
                if !waits { continuation.resume() }
            }
        } onCancel: {
            state.withLock { $0.waiters.removeValue(forKey: waiter) }?.resume()
        }
    }

    /// Changes the state and wakes all waiting consumers.
    private func update(_ change: (inout State) -> Void) {
        let waiters = state.withLock { state in
            change(&state)
            defer { state.waiters = [:] }
            return state.waiters
        }
        // Resume outside the lock. A task that is being cancelled holds its own lock and waits for
        // this one.
        for waiter in waiters.values { waiter.resume() }
    }
}
