// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftChecksum

/// An open-addressing hash table whose entries are sorted by place.
///
/// The top bits of a key's place give its home slot. With linear probing, the key is in that slot or as soon after it
/// as the order allows (Amble & Knuth, "Ordered hash tables", 1974). This has four consequences:
///
/// - A search for an absent key ends at the first greater place.
/// - A removal closes the gap, and leaves no tombstone.
/// - The order depends only on the table's contents.
/// - Growing is one sweep from left to right, which can pause anywhere (``KeyTable``).
///
/// A slot holds the whole place, so probing and moving never read an entry other than the wanted one.
///
/// Probing does not wrap around. An overflow margin follows the last home slot, and is widened in the unlikely case
/// that it fills up. Slots are initialized lazily from the left, because clearing a large table at once takes
/// milliseconds.
///
/// Keys with the same home slot are sorted, so binary search finds them. But an insertion or a removal shifts one slot
/// for each of them, which takes 50 µs for 100,000 keys. That is why clients must not be able to construct such keys
/// (``PlaceSecret``).
///
/// The table owns its slots, but not the entries in them.
@safe struct SlotTable: ~Copyable {
    struct Slot: BitwiseCopyable {
        var place: KeyPlace
        var entry: Entry?
    }

    let homeCount: Int
    /// Slots in use.
    private(set) var count = 0

    private var slots: UnsafeMutablePointer<Slot>
    private var capacity: Int
    /// The number of initialized slots. The last of them is always empty, so that every probe sequence ends.
    private(set) var prepared = 0

    static let fewestHomes = 16
    private static let preparedAtOnce = 64
    /// The number of slots that are probed linearly before switching to binary search. It is rarely reached.
    private static let longestWalk = 32
    private static let fetchedAhead = 16

    /// Makes an empty table of which only the first slots are prepared.
    init(homeCount: Int) {
        precondition(homeCount >= Self.fewestHomes, "a table with \(homeCount) homes")
        self.homeCount = homeCount
        capacity = homeCount + 4 + 4 * (Int.bitWidth - homeCount.leadingZeroBitCount)
        unsafe slots = SystemPages.allocate(Slot.self, count: capacity)
        prepare(through: 0)
    }

    deinit { unsafe SystemPages.free(slots, count: capacity) }

    var allocatedBytes: Int { capacity * MemoryLayout<Slot>.stride }

    @inline(__always)
    func home(of place: KeyPlace) -> Int { place.home(among: homeCount) }

    /// The slot at a position that is prepared.
    @inline(__always)
    subscript(position: Int) -> Slot {
        assert(position >= 0 && position < prepared, "slot \(position) of \(prepared)")
        return unsafe slots[position]
    }

    /// The slot that holds a key; nil if the key is absent.
    /// - Complexity: O(1) expected. At the maximum load factor of 7/8, a search probes 4.5 slots on average.
    @inline(__always)
    func position(of key: ByteView, at place: KeyPlace) -> Int? {
        var position = home(of: place)
        precondition(position < prepared, "home \(position) of \(prepared) prepared slots")
        let end = position + Self.longestWalk
        while let entry = self[position].entry, self[position].place <= place {
            if self[position].place == place, entry.key == key { return position }
            position += 1
            if position == end { return search(for: key, at: place, from: position) }
        }
        return nil
    }

    @inline(never)
    private func search(for key: ByteView, at place: KeyPlace, from start: Int) -> Int? {
        let position = firstPosition(notBefore: place, key, from: start)
        guard let entry = self[position].entry, self[position].place == place, entry.key == key
        else { return nil }
        return position
    }

    /// The first slot that may hold an entry at or after a key, in (place, key) order.
    func start(notBefore place: KeyPlace, _ key: ByteView) -> Int {
        firstPosition(notBefore: place, key, from: home(of: place))
    }

    /// The first slot from `start` on that is empty, or whose entry does not sort before the key.
    /// - Parameter start: A slot at or after the key's home slot.
    private func firstPosition(
        notBefore place: KeyPlace, _ key: ByteView, from start: Int
    ) -> Int {
        // The predicate is monotonic: an entry after an empty slot has a later home slot, so it sorts after the key.
        func isBefore(_ position: Int) -> Bool {
            guard let entry = self[position].entry else { return false }
            return self[position].place < place
                || self[position].place == place && entry.key < key
        }
        var (lower, upper, step) = (start, start, 1)
        while upper < prepared, isBefore(upper) {
            lower = upper + 1
            upper += step
            step *= 2
        }
        upper = min(upper, prepared - 1)
        while lower < upper {
            let middle = (lower + upper) / 2
            if isBefore(middle) { lower = middle + 1 } else { upper = middle }
        }
        return lower
    }

    /// Visits the entries from a slot on, until `body` returns false.
    /// - Returns: True if `body` never returned false.
    func visit(from start: Int, _ body: (KeyPlace, Entry) -> Bool) -> Bool {
        var position = start
        // Prefetching starts after the first slot, because many callers want only one entry.
        var fetched = start + 1
        while position < prepared {
            while position > start, fetched < min(position + Self.fetchedAhead, prepared) {
                self[fetched].entry?.prefetch()
                fetched += 1
            }
            if let entry = self[position].entry, !body(self[position].place, entry) { return false }
            position += 1
        }
        return true
    }

    /// Prefetches the home slot of a place and the slots that follow it.
    @inline(__always)
    func prefetchSlots(at place: KeyPlace) {
        unsafe cchecksum_prefetch(slots + home(of: place), 4 * MemoryLayout<Slot>.stride)
    }

    /// The first entry with a place, without comparing keys.
    @inline(__always)
    func likelyEntry(at place: KeyPlace) -> Entry? {
        let first = home(of: place)
        for position in first..<max(first, min(first + Self.longestWalk, prepared)) {
            guard let entry = self[position].entry, self[position].place <= place else { break }
            if self[position].place == place { return entry }
        }
        return nil
    }

    /// Adds an entry whose key is not in the table.
    mutating func insert(_ entry: Entry, at place: KeyPlace) {
        var position = home(of: place)
        precondition(position < prepared, "home \(position) of \(prepared) prepared slots")
        let end = position + Self.longestWalk
        while position < end, let other = self[position].entry,
            self[position].place < place
                || (self[position].place == place && other.key < entry.key)
        { position += 1 }
        if position == end { position = firstPosition(notBefore: place, entry.key, from: end) }
        var gap = position
        while self[gap].entry != nil { gap += 1 }
        prepare(through: gap + 1)
        unsafe (slots + position + 1).update(from: slots + position, count: gap - position)
        unsafe slots[position] = Slot(place: place, entry: entry)
        count += 1
    }

    /// Removes the entry at `position`, and shifts the displaced entries after it back by one slot.
    mutating func remove(at position: Int) {
        precondition(self[position].entry != nil, "nothing at \(position) of \(prepared)")
        var end = position + 1
        while self[end].entry != nil, home(of: self[end].place) < end { end += 1 }
        unsafe (slots + position).update(from: slots + position + 1, count: end - position - 1)
        unsafe slots[end - 1].entry = nil
        count -= 1
    }

    /// Removes the last entry, unless its slot is before `start`. Lookups no longer work afterwards.
    mutating func popLast(from start: Int) -> Entry? {
        while prepared > start {
            prepared -= 1
            guard let entry = unsafe slots[prepared].entry else { continue }
            count -= 1
            return entry
        }
        return nil
    }

    /// Replaces the entry at `position` with another entry for the same key.
    mutating func replace(at position: Int, with entry: Entry) {
        precondition(self[position].entry != nil, "nothing at \(position) of \(prepared)")
        unsafe slots[position].entry = entry
    }

    /// Decrements the count for an entry that has moved to the new table.
    ///
    /// Its slot is not cleared, because probes for later entries must pass over it.
    mutating func countMovedAway() { count -= 1 }

    /// Makes the slots through `position` usable.
    mutating func prepare(through position: Int) {
        guard position >= prepared else { return }
        let wanted = position + 1 + Self.preparedAtOnce
        if position >= capacity { widen(to: 2 * wanted - homeCount) }
        let end = min(wanted, capacity)
        unsafe (slots + prepared).initialize(
            repeating: Slot(place: KeyPlace(rawValue: 0), entry: nil), count: end - prepared)
        prepared = end
    }

    /// Reallocates the slots with a wider overflow margin after the last home slot.
    private mutating func widen(to margin: Int) {
        let larger = homeCount + margin
        let moved = unsafe SystemPages.allocate(Slot.self, count: larger)
        unsafe moved.initialize(from: slots, count: prepared)
        unsafe SystemPages.free(slots, count: capacity)
        unsafe slots = moved
        capacity = larger
    }
}
