// SPDX-License-Identifier: Apache-2.0

/// Holds the callbacks that run between two entries: watchers after every entry, and status
/// requests once.
struct StateObservers<Machine: StateMachine & ~Copyable> {
    struct Watcher: Sendable {
        /// Identifies a watcher that can be cancelled.
        var id: ObjectIdentifier?
        /// Called if the node stops while the watcher is registered.
        var onStop: @Sendable () -> Void = {}
        let body: RaftNode<Machine>.ReadBody
    }

    private var watchers: [Watcher] = [] {
        didSet { notify = Self.combined(watchers) }
    }
    /// Calls every watcher; nil if there is none. It is stored, because generic code iterates slowly.
    private(set) var notify: RaftNode<Machine>.ReadBody?
    /// The status requests that wait because they arrived while an entry was partly applied.
    private var statusRequests: [@Sendable (NodeStatus) -> Void] = []

    @inline(__always)
    var hasStatusRequests: Bool { !statusRequests.isEmpty }

    mutating func add(_ watcher: Watcher) {
        watchers.append(watcher)
    }

    mutating func removeWatcher(_ id: ObjectIdentifier) {
        watchers.removeAll { $0.id == id }
    }

    mutating func takeWatchers() -> [Watcher] {
        exchange(&watchers, with: [])
    }

    private static func combined(_ watchers: [Watcher]) -> RaftNode<Machine>.ReadBody? {
        guard watchers.count > 1 else { return watchers.first?.body }
        return { machine, context in
            for watcher in watchers { watcher.body(machine, context) }
        }
    }

    mutating func deferStatus(_ body: @escaping @Sendable (NodeStatus) -> Void) {
        statusRequests.append(body)
    }

    mutating func takeStatusRequests() -> [@Sendable (NodeStatus) -> Void] {
        exchange(&statusRequests, with: [])
    }
}
