// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// What one front end counts for `INFO`. The back end reads it only when it needs it, so that batches do not carry it.
final class FrontEndCounters: Sendable {
    /// A number that one thread changes and another one reads.
    struct Counter: ~Copyable, Sendable {
        private let storage: Atomic<Int> = Atomic(0)

        var value: Int { storage.load(ordering: .relaxed) }

        @inline(__always)
        func add(_ change: Int) { storage.wrappingAdd(change, ordering: .relaxed) }

        func raise(to floor: Int) { if floor > value { storage.max(floor, ordering: .relaxed) } }

        func lower(to ceiling: Int) { storage.min(ceiling, ordering: .relaxed) }
    }

    let connections: Counter = Counter()
    /// The connections that have subscriptions, and those that watch keys.
    let subscribers: Counter = Counter()
    let watchers: Counter = Counter()
    /// A key counts once for each connection that watches it.
    let watchedKeys: Counter = Counter()
    /// Reads from and writes to sockets.
    let reads: Counter = Counter()
    let writes: Counter = Counter()
    /// How often the parser has started one or more commands of a connection.
    let pipelines: Counter = Counter()
    /// The connections that were closed because they did not read their output.
    let outputDisconnections: Counter = Counter()
    /// The largest buffers of any connection in bytes. ``Trends`` lowers them from time to time.
    let largestInput: Counter = Counter()
    let largestOutput: Counter = Counter()

    /// For `CONFIG RESETSTAT`.
    func reset() {
        reads.lower(to: 0)
        writes.lower(to: 0)
        pipelines.lower(to: 0)
        outputDisconnections.lower(to: 0)
    }
}

/// Owns one connection's share of the subscribers and watchers in ``FrontEndCounters``.
struct CountedRoles {
    private var subscribes: Bool = false
    private var watchedKeys: Int = 0

    mutating func update(subscribes: Bool, watchedKeys: Int, in counters: FrontEndCounters) {
        if subscribes != self.subscribes { counters.subscribers.add(subscribes ? 1 : -1) }
        if watchedKeys != self.watchedKeys {
            counters.watchers.add(watchedKeys.signum() - self.watchedKeys.signum())
            counters.watchedKeys.add(watchedKeys - self.watchedKeys)
        }
        (self.subscribes, self.watchedKeys) = (subscribes, watchedKeys)
    }
}

extension [FrontEndCounters] {
    func sum(_ figure: (FrontEndCounters) -> Int) -> Int { reduce(0) { $0 + figure($1) } }
}

extension EvictionReason {
    /// True if Redis would have closed the connection at its limit on output buffers.
    var isForUnreadOutput: Bool {
        switch self {
        case .largestPipeline, .unreadMessages, .replacedValues, .unauthenticated: true
        case .stalled, .exportFailed, .monitorDenied: false
        }
    }
}
