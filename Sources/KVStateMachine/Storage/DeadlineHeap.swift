// SPDX-License-Identifier: Apache-2.0

/// Where an entry stores one kind of deadline, and its index in the heap for that kind.
protocol DeadlineSlot {
    static func deadline(of entry: Entry) -> Int64
    static func setDeadline(_ deadline: Int64, of entry: Entry)
    /// Nil if the entry is not in the heap.
    static func position(of entry: Entry) -> Int?
    static func setPosition(_ position: Int?, of entry: Entry)
}

/// The deadline of the key itself.
enum KeyDeadline: DeadlineSlot {
    static func deadline(of entry: Entry) -> Int64 { entry.deadline }
    static func setDeadline(_ deadline: Int64, of entry: Entry) { entry.deadline = deadline }
    static func position(of entry: Entry) -> Int? { entry.heapPosition }
    static func setPosition(_ position: Int?, of entry: Entry) { entry.heapPosition = position }
}

/// A binary min-heap of the entries that have an expiry time.
///
/// The order is (deadline, key). That order is total, so the top does not depend on the history of the heap.
///
/// Every entry stores its index in the heap. So changing a deadline moves the item, and deleting a key removes it. The
/// heap therefore has no stale items to skip, count or clean up. A stale item would also have no key to be ordered by.
struct DeadlineHeap<Slot: DeadlineSlot> {
    private struct Item: BitwiseCopyable {
        var deadline: Int64
        var entry: Entry

        static func < (a: Item, b: Item) -> Bool {
            if a.deadline != b.deadline { return a.deadline < b.deadline }
            return a.entry.key < b.entry.key
        }
    }

    private var items: [Item] = []
    /// The capacity that was asked for. The real one depends on malloc, and would make simulations unrepeatable.
    private var reservedCount: Int = 0

    /// The number of keys with a deadline.
    var count: Int { items.count }

    /// Bytes of memory.
    var allocatedBytes: Int { reservedCount * MemoryLayout<Item>.stride }

    /// The next deadline.
    var first: (deadline: Int64, entry: Entry)? { items.first.map { ($0.deadline, $0.entry) } }

    /// The entry at a position of the heap, from 0 to ``count`` - 1.
    subscript(position: Int) -> Entry { items[position].entry }

    /// Sets or changes the deadline of `entry`.
    /// - Complexity: O(log n); O(1) in the usual case that the deadline is later than most others.
    mutating func set(_ entry: Entry, to deadline: Int64) {
        Slot.setDeadline(deadline, of: entry)
        let item = Item(deadline: deadline, entry: entry)
        guard let position = Slot.position(of: entry) else {
            if items.count == reservedCount { reserve(max(1, 2 * reservedCount)) }
            items.append(item)
            siftUp(item, from: items.count - 1)
            return
        }
        place(item, at: position)
    }

    /// Takes `entry` out, if it has a deadline.
    /// - Complexity: O(log n).
    mutating func remove(_ entry: Entry) {
        forget(entry)
        Slot.setPosition(nil, of: entry)
    }

    /// Takes `entry` out, if it has a deadline, and leaves the entry itself as it is.
    /// - Complexity: O(log n).
    mutating func forget(_ entry: Entry) {
        guard let position = Slot.position(of: entry) else { return }
        guard let last = items.popLast() else { return }
        if position < items.count { place(last, at: position) }
        if items.count < reservedCount / 4, reservedCount > 64 { reserve(2 * items.count) }
    }

    /// Replaces `entry` with another entry for the same key.
    mutating func replace(_ entry: Entry, with other: Entry) {
        guard let position = Slot.position(of: entry) else { return }
        Slot.setDeadline(Slot.deadline(of: entry), of: other)
        Slot.setPosition(position, of: other)
        items[position].entry = other
    }

    /// Updates the item of an entry that has moved in memory.
    mutating func noteMove(to entry: Entry) {
        if let position = Slot.position(of: entry) { items[position].entry = entry }
    }

    /// How many deadlines are not after `now`, among the entries that `isCounted` accepts.
    /// - Complexity: O(k) for k expired entries, because the search skips the subtree below a later deadline.
    func count(dueAt now: Int64, where isCounted: (Entry) -> Bool = { _ in true }) -> Int {
        guard let first, first.deadline <= now else { return 0 }
        var due = 0
        var open = [0]
        while let position = open.popLast() {
            guard position < items.count, items[position].deadline <= now else { continue }
            if isCounted(items[position].entry) { due += 1 }
            open.append(2 * position + 1)
            open.append(2 * position + 2)
        }
        return due
    }

    /// Visits up to `limit` entries whose deadlines are not after `now`, in no particular order.
    func visit(dueAt now: Int64, limit: Int, _ body: (Entry) -> Void) {
        guard let first, first.deadline <= now else { return }
        var (open, next): ([Int], Int) = ([0], 0)
        while next < min(open.count, limit) {
            body(items[open[next]].entry)
            for child in 2 * open[next] + 1...2 * open[next] + 2
            where child < items.count && items[child].deadline <= now {
                open.append(child)
            }
            next += 1
        }
    }

    /// Sifts `item` up or down to its correct position, starting from a vacant one.
    private mutating func place(_ item: Item, at position: Int) {
        if position > 0, item < items[(position - 1) / 2] {
            siftUp(item, from: position)
        } else {
            siftDown(item, from: position)
        }
    }

    private mutating func siftUp(_ item: Item, from start: Int) {
        var position = start
        while position > 0 {
            let parent = (position - 1) / 2
            guard item < items[parent] else { break }
            put(items[parent], at: position)
            position = parent
        }
        put(item, at: position)
    }

    private mutating func siftDown(_ item: Item, from start: Int) {
        var position = start
        while true {
            var child = 2 * position + 1
            guard child < items.count else { break }
            if child + 1 < items.count, items[child + 1] < items[child] { child += 1 }
            guard items[child] < item else { break }
            put(items[child], at: position)
            position = child
        }
        put(item, at: position)
    }

    private mutating func put(_ item: Item, at position: Int) {
        items[position] = item
        Slot.setPosition(position, of: item.entry)
    }

    private mutating func reserve(_ count: Int) {
        var resized: [Item] = []
        resized.reserveCapacity(count)
        resized.append(contentsOf: items)
        (items, reservedCount) = (resized, count)
    }

    /// Stops the process if the heap order is violated, or if an entry stores a wrong heap index or deadline.
    func checkInvariants() {
        for position in items.indices {
            let item = items[position]
            precondition(
                Slot.position(of: item.entry) == position
                    && Slot.deadline(of: item.entry) == item.deadline,
                "the entry of heap item \(position) knows another place")
            let parent = (position - 1) / 2
            precondition(position == 0 || items[parent] < item, "heap item \(position) is too deep")
        }
    }
}
