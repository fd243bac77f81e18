// SPDX-License-Identifier: Apache-2.0

/// Holds those that look at a node between two entries: watchers after every entry, and status requests once.
struct StateObservers<Machine: StateMachine & ~Copyable> {
    struct Watcher: Sendable {
        /// Identifies a watcher that can be cancelled.
        var id: ObjectIdentifier?
        /// Called if the node stops while the watcher is registered.
        var onStop: @Sendable () -> Void = {}
        let body: RaftNode<Machine>.ReadBody
    }

    private(set) var watchers: [Watcher] = []
    /// True while there is a watcher. It is stored for the same reason as ``StateReaders/holdsState``.
    private(set) var isWatched: Bool = false
    /// The requests that arrived while an entry was partly applied.
    private var statusRequests: [@Sendable (NodeStatus) -> Void] = []

    @inline(__always)
    var hasStatusRequests: Bool { !statusRequests.isEmpty }

    mutating func add(_ watcher: Watcher) {
        watchers.append(watcher)
        isWatched = true
    }

    mutating func removeWatcher(_ id: ObjectIdentifier) {
        watchers.removeAll { $0.id == id }
        isWatched = !watchers.isEmpty
    }

    mutating func takeWatchers() -> [Watcher] {
        isWatched = false
        return exchange(&watchers, with: [])
    }

    mutating func deferStatus(_ body: @escaping @Sendable (NodeStatus) -> Void) {
        statusRequests.append(body)
    }

    mutating func takeStatusRequests() -> [@Sendable (NodeStatus) -> Void] {
        exchange(&statusRequests, with: [])
    }
}
