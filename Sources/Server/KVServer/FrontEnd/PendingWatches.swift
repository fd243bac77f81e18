// SPDX-License-Identifier: Apache-2.0

/// Owns the `WATCH` commands of one connection whose revisions have not arrived.
struct PendingWatches {
    /// One `WATCH`.
    struct Watch {
        let keys: [[UInt8]]
        let database: UInt8
        fileprivate let byteCount: Int
        fileprivate let generation: UInt32
    }

    /// The memory of their keys.
    private(set) var byteCount: Int = 0
    /// By the number of the reply. Only looked up.
    private var watches: [UInt32: Watch] = [:]
    /// The watches of earlier generations are cancelled.
    private var generation: UInt32 = 0

    var isEmpty: Bool { byteCount == 0 }

    /// - Parameter count: The memory of the keys, which is more than 0.
    mutating func add(_ keys: [[UInt8]], in database: UInt8, byteCount count: Int, as reply: UInt32)
    {
        watches[reply] = Watch(
            keys: keys, database: database, byteCount: count, generation: generation)
        byteCount += count
    }

    /// Makes the watches so far have no effect. They still get their replies.
    mutating func cancelAll() { generation &+= 1 }

    /// Returns nil if the reply is not that of a `WATCH`.
    mutating func remove(_ reply: UInt32) -> (watch: Watch, isCancelled: Bool)? {
        guard !isEmpty, let watch = watches.removeValue(forKey: reply) else { return nil }
        byteCount -= watch.byteCount
        if isEmpty, watches.capacity > 16 { watches = [:] }
        return (watch, watch.generation != generation)
    }
}
