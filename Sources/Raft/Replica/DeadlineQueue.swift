// SPDX-License-Identifier: Apache-2.0

/// A binary min-heap of request numbers, ordered by deadline.
///
/// A request that finishes early is not searched for and removed. Its number stays until its deadline passes, or until
/// stale numbers outnumber live ones.
struct DeadlineQueue: Sendable {
    private struct Item: Sendable {
        let time: MonotonicTime
        let number: UInt64
    }

    private var heap: [Item] = []

    /// The earliest deadline; nil if the queue is empty.
    var next: MonotonicTime? { heap.first?.time }

    /// Adds a request's number with its deadline.
    /// - Complexity: O(log n)
    mutating func insert(_ number: UInt64, at time: MonotonicTime) {
        heap.append(Item(time: time, number: number))
        var child = heap.count - 1
        while child > 0, heap[child].time < heap[(child - 1) / 2].time {
            heap.swapAt(child, (child - 1) / 2)
            child = (child - 1) / 2
        }
    }

    /// Removes and returns the request number with the earliest deadline, if that deadline has passed.
    /// - Complexity: O(log n)
    mutating func popDue(at now: MonotonicTime) -> UInt64? {
        guard let first = heap.first, first.time <= now else { return nil }
        heap.swapAt(0, heap.count - 1)
        heap.removeLast()
        sink(from: 0)
        return first.number
    }

    /// Removes the numbers of finished requests, once they make up most of the heap.
    /// - Parameters:
    ///   - waiting: An upper bound for the number of requests that still wait.
    ///   - waits: Returns whether the request with a given number still waits.
    /// - Complexity: O(1), amortized over the insertions.
    mutating func forget(allBut waiting: Int, waits: (UInt64) -> Bool) {
        guard heap.count > 2 * waiting + 64 else { return }
        heap.removeAll { !waits($0.number) }
        for parent in stride(from: heap.count / 2 - 1, through: 0, by: -1) { sink(from: parent) }
    }

    private mutating func sink(from position: Int) {
        var parent = position
        while true {
            var earliest = parent
            for child in 2 * parent + 1...2 * parent + 2
            where child < heap.count && heap[child].time < heap[earliest].time {
                earliest = child
            }
            guard earliest != parent else { return }
            heap.swapAt(parent, earliest)
            parent = earliest
        }
    }
}
