// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A priority queue of events, earliest first. Events with the same time keep the order in which they were added.
struct EventHeap<Element> {
    /// A heap node. It refers to its element by slot, so that sifting moves only a few bytes.
    private struct Item {
        /// The sort key: the time in the high 64 bits, and the insertion order in the low 64 bits.
        let rank: UInt128
        let slot: Int
    }

    private var items: [Item] = []
    private var elements: [Element] = []
    private var freeSlots: [Int] = []
    private var added: UInt64 = 0

    /// The time of the earliest event, or the maximum time if the heap is empty.
    var nextTime: MonotonicTime {
        MonotonicTime(
            nanoseconds: items.first.map { UInt64(truncatingIfNeeded: $0.rank >> 64) } ?? .max)
    }

    /// Adds an event.
    /// - Complexity: O(log n).
    mutating func push(_ element: Element, at time: MonotonicTime) {
        added += 1
        let slot = freeSlots.isEmpty ? elements.count : freeSlots.removeLast()
        if slot == elements.count { elements.append(element) } else { elements[slot] = element }
        let item = Item(rank: UInt128(time.nanoseconds) << 64 | UInt128(added), slot: slot)
        items.append(item)
        var heap = items.mutableSpan
        var position = heap.count - 1
        while position > 0 {
            let parent = (position - 1) >> 1
            guard item.rank < heap[parent].rank else { break }
            heap[position] = heap[parent]
            position = parent
        }
        heap[position] = item
    }

    /// Removes and returns the earliest event, unless its time is after `end`.
    /// - Complexity: O(log n).
    mutating func pop(before end: MonotonicTime) -> (time: MonotonicTime, element: Element)? {
        guard let first = items.first else { return nil }
        let time = MonotonicTime(nanoseconds: UInt64(truncatingIfNeeded: first.rank >> 64))
        guard time <= end else { return nil }
        let last = items.removeLast()
        if !items.isEmpty { sink(last) }
        freeSlots.append(first.slot)
        return (time, elements[first.slot])
    }

    /// Replaces the root with an item, and sifts the item down.
    private mutating func sink(_ item: Item) {
        var heap = items.mutableSpan
        var position = 0
        while true {
            var child = 2 * position + 1
            guard child < heap.count else { break }
            if child + 1 < heap.count { child += heap[child + 1].rank < heap[child].rank ? 1 : 0 }
            guard heap[child].rank < item.rank else { break }
            heap[position] = heap[child]
            position = child
        }
        heap[position] = item
    }
}
