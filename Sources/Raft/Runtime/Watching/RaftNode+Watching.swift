// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

// Watches of the state that can end before the node does.
extension RaftNode where Machine: ~Copyable {
    /// Observes this member's state as ``watch(_:)`` does, until you cancel the returned handle.
    /// - Parameter body: Called on the event loop, now and after every applied entry. It must
    ///   return quickly.
    public func startWatching(_ body: @escaping ReadBody) -> WatchHandle {
        startWatching(body, onStop: {})
    }

    /// Waits until this member's state yields a value, such as the next item of a queue.
    ///
    /// The state contains only committed commands, but it may lag behind other members, as for a
    /// ``ReadConsistency/stale`` read. It includes every command whose output this node has returned.
    /// - Parameter body: Returns the value, or `nil` to keep waiting. It runs on the event loop,
    ///   now and after every applied entry, so it must return quickly and have no side effects.
    /// - Returns: The first value that is not `nil`.
    /// - Throws: ``ReadError/cancelled`` if the task is cancelled, or ``ReadError/stopped`` if the
    ///   node stops.
    public func waitFor<Value: Sendable>(
        _ body: @escaping @Sendable (borrowing Machine) -> Value?
    ) async throws(ReadError) -> Value {
        let (values, found) = AsyncStream.makeStream(
            of: Value.self, bufferingPolicy: .bufferingOldest(1))
        let watch = startWatching { [lane] machine, _ in
            guard let value = body(machine),
                lane.applier.stateFailure == nil
            else { return }
            found.yield(value)
        } onStop: {
            found.finish()
        }
        defer { watch.cancel() }
        for await value in values where !Task.isCancelled { return value }
        throw Task.isCancelled ? .cancelled : .stopped
    }

    private func startWatching(
        _ body: @escaping ReadBody, onStop: @escaping @Sendable () -> Void
    ) -> WatchHandle {
        // The flag stops calls of `body` at once, although the event loop removes the watcher only
        // in its next iteration.
        let isCancelled = Locked(false)
        let watcher = NodeLane<Machine>.Watcher(id: ObjectIdentifier(isCancelled), onStop: onStop) {
            machine, context in
            if !isCancelled.withLock({ $0 }) { body(machine, context) }
        }
        lane.request(.watch(watcher))
        return WatchHandle { [weak lane] in
            isCancelled.withLock { $0 = true }
            lane?.request(.unwatch(ObjectIdentifier(isCancelled)))
        }
    }
}
