// SPDX-License-Identifier: Apache-2.0

/// A binary min-heap of the idempotency token table's slots, ordered by expiry time and then by insertion order.
struct EndOrder: Sendable {
    private struct Item: Sendable, Comparable {
        let end: ClusterTime
        let number: UInt64
        let slot: Int

        static func < (a: Item, b: Item) -> Bool {
            a.end == b.end ? a.number < b.number : a.end < b.end
        }
    }

    private var items: [Item] = []
    private var nextNumber: UInt64 = 0

    /// The table slot of the idempotency token that expires first, and its expiry time.
    var first: (slot: Int, end: ClusterTime)? { items.first.map { ($0.slot, $0.end) } }

    /// The table slots of all idempotency tokens, sorted by expiry time.
    /// - Complexity: O(n log n)
    var sorted: [Int] { items.sorted().map(\.slot) }

    /// Adds the table slot of an idempotency token that expires at `end`.
    /// - Complexity: O(log n), or O(1) if the slot expires after all others.
    mutating func insert(_ slot: Int, at end: ClusterTime) {
        let item = Item(end: end, number: nextNumber, slot: slot)
        nextNumber += 1
        items.append(item)
        var place = items.count - 1
        while place > 0, item < items[(place - 1) / 2] {
            items[place] = items[(place - 1) / 2]
            place = (place - 1) / 2
        }
        items[place] = item
    }

    /// Removes and returns the table slot of the idempotency token that expires first.
    /// - Complexity: O(log n)
    mutating func popFirst() -> Int? {
        guard let first = items.first, let last = items.popLast() else { return nil }
        guard !items.isEmpty else { return first.slot }
        var place = 0
        while true {
            var child = 2 * place + 1
            guard child < items.count else { break }
            if child + 1 < items.count, items[child + 1] < items[child] { child += 1 }
            guard items[child] < last else { break }
            items[place] = items[child]
            place = child
        }
        items[place] = last
        return first.slot
    }
}
