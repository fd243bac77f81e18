// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
internal import Synchronization

/// A node's hybrid logical clock, in milliseconds: it is never behind the order time of an entry that the node has heard of.
///
/// It is 0 until all nodes understand `OrderStamp`. It is thread-safe.
package final class OrderClock: Sendable {
    private let value: Atomic<Int64> = Atomic(0)

    package init() {}

    package var time: Int64 { value.load(ordering: .acquiring) }

    /// Starts the clock if necessary.
    package func raise(to time: Int64) {
        if time > self.time { value.max(time, ordering: .releasing) }
    }

    /// Does nothing before the clock has started.
    @inline(__always)
    package func observe(_ time: Int64) { if self.time > 0 { raise(to: time) } }
}

/// Decides when a sharded group's batch needs an `OrderStamp`.
package struct BatchStamper {
    /// nil unless the store is sharded.
    package private(set) var clock: OrderClock?
    /// True if clients' commands are stamped too, and not only the steps of moves and transactions.
    private(set) var stampsAll: Bool = false
    /// True if the log is kept for a receiver, which may be away and ask for no stamps.
    package var isLogHeld: Bool = false
    /// The highest stamp that is applied, and the highest in the current batch.
    private var applied: Int64 = 0
    private var batched: Int64 = 0

    @inline(__always)
    package mutating func observe(_ store: borrowing KVStore, on clock: OrderClock) {
        if self.clock == nil { self.clock = clock }
        (applied, stampsAll) = (store.orderStamp, isLogHeld || store.isShipped)
        clock.observe(store.orderTime)
    }

    mutating func beginBatch() { batched = 0 }

    /// The stamp that has to precede the next command, if any.
    mutating func next() -> KVCommand? {
        guard let time = clock?.time, time > max(applied, batched) else { return nil }
        batched = time
        return OrderStamp.command(time, isHeartbeat: false)
    }
}
