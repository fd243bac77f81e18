// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The most recently executed commands of a node, shared by all consumers. Thread-safe.
///
/// The event loop appends entries and never waits for a consumer. Each consumer keeps only its own
/// position, so the memory does not grow with the number of consumers or with their delay.
final class CommandHistory: Sendable {
    /// The next recorded log entry for a consumer of applied commands, or nil if the node has stopped and has no more.
    typealias Lookup = Result<RecordedEntry?, AppliedCommandsError>

    private struct State: Sendable {
        /// Every command executed after this position is in `entries`. Nil until recording starts.
        var floor: CommandPosition?
        /// Why the commands up to `floor`, the start of the recorded history, are missing.
        var reason = AppliedCommandsError.Reason.notRecorded
        /// Entries with at least one executed command, in log order.
        var entries = Queue<RecordedEntry>()
        var byteCount = 0
        var isFinished = false
        var waiters: [UInt64: CheckedContinuation<Void, Never>] = [:]
        var lastWaiter: UInt64 = 0

        /// Finds the first recorded entry with a command after `position`. Returns nil if the
        /// consumer has to wait for one.
        func lookUp(after position: CommandPosition) -> Lookup? {
            if let floor, position < floor {
                return .failure(.init(reason: reason, position: position, availableAfter: floor))
            }
            let low: Int = partitionPoint(count: entries.count) {
                entries[$0].lastPosition <= position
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

    /// Drops all recorded entries. The next appended entry is the first with commands after `index`.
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

    /// Appends an applied entry to the command history, and evicts the oldest entries while it exceeds its byte limit.
    func append(_ entry: RecordedEntry) {
        guard !entry.records.isEmpty else { return }
        update { state in
            state.entries.append(entry)
            state.byteCount += entry.byteCount
            while state.byteCount > byteLimit, state.entries.count > 1 {
                state.floor = state.entries[0].lastPosition
                state.reason = .evicted
                state.byteCount -= state.entries[0].byteCount
                // Free the entry's bytes now, because the queue releases removed elements only later.
                state.entries[0].release()
                state.entries.removeFirst(1)
            }
        }
    }

    /// Records that the node has stopped, so that each consumer's sequence ends after the last recorded entry.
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

    /// Changes the command history under its lock, and wakes all waiting consumers.
    private func update(_ change: (inout State) -> Void) {
        let waiters = state.withLock { state in
            change(&state)
            defer { state.waiters = [:] }
            return state.waiters
        }
        // Resume the consumers outside the lock, to avoid a deadlock: a task that is being
        // cancelled holds its own lock and waits for the history's.
        for waiter in waiters.values { waiter.resume() }
    }
}
