// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSupport

/// Owns the `WATCH` commands of one connection whose revisions have not arrived.
package struct PendingWatches {
    /// One `WATCH`.
    struct Watch {
        let keys: [[UInt8]]
        let database: UInt8
        fileprivate let byteCount: Int
        fileprivate let generation: UInt32
    }

    /// The memory of their keys.
    private(set) var byteCount: Int = 0
    /// In the order of their reply numbers. A watch is nil if its reply has arrived before an earlier one.
    private var watches: Queue<(reply: UInt32, watch: Watch?)> = Queue()
    /// The watches of earlier generations are cancelled.
    private var generation: UInt32 = 0

    package var isEmpty: Bool { byteCount == 0 }

    /// - Parameter count: The memory of the keys, which is more than 0.
    mutating func add(_ keys: [[UInt8]], in database: UInt8, byteCount count: Int, as reply: UInt32)
    {
        watches.append(
            (reply, Watch(keys: keys, database: database, byteCount: count, generation: generation))
        )
        byteCount += count
    }

    /// Makes the watches so far have no effect. They still get their replies.
    mutating func cancelAll() { generation &+= 1 }

    /// Returns nil if the reply is not that of a `WATCH`.
    mutating func remove(_ reply: UInt32) -> (watch: Watch, isCancelled: Bool)? {
        guard let index = index(of: reply), let watch = watches[index].watch.take() else {
            return nil
        }
        byteCount -= watch.byteCount
        while !watches.isEmpty, watches[0].watch == nil { watches.removeFirst(1) }
        if isEmpty { watches = Queue() }
        return (watch, watch.generation != generation)
    }

    /// Reply numbers wrap around, so the binary search compares their distances from the oldest.
    private func index(of reply: UInt32) -> Int? {
        guard !isEmpty else { return nil }
        let oldest: UInt32 = watches[0].reply
        var rest: Range<Int> = 0..<watches.count
        var index: Int = 0
        while watches[index].reply != reply {
            let isBefore: Bool = watches[index].reply &- oldest < reply &- oldest
            rest = isBefore ? index + 1..<rest.upperBound : rest.lowerBound..<index
            guard !rest.isEmpty else { return nil }
            index = rest.lowerBound + rest.count / 2
        }
        return index
    }
}
