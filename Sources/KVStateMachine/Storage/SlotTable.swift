// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftChecksum

/// Open addressing in the order of the places.
///
/// A key's home is given by the top bits of its place; it stands there or, by linear probing, as
/// little after it as the order allows (Amble & Knuth, "Ordered hash tables", 1974). So a search
/// for an absent key ends at the first greater place; a removal closes the gap and leaves no
/// tombstone; the table's content alone decides its order; and growing is one sweep from left to
/// right, which can pause anywhere (``KeyTable``). A slot holds the whole place: neither probing nor
/// moving looks at an entry that is not the one wanted.
///
/// There is no wrapping round: behind the last home is a margin for what was pushed out, widened in
/// the unlikely case that it fills up. Slots are initialised from the left as they are needed,
/// because clearing a large table at once would take milliseconds.
///
/// Keys that all have one home stand in order, so that they are found by
/// halving, and what their number costs is that a slot for each is moved when one comes or goes: with a hundred thousand
/// 50 µs, which is why nobody is to know how to make them (``PlaceSecret``).
///
/// It owns its slots, not the entries in them.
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
    /// Slots that are initialised, of which the last is always empty, so that every walk ends.
    private(set) var prepared = 0

    static let fewestHomes = 16
    private static let preparedAtOnce = 64
    /// How many slots are looked at one after the other: hardly ever as many.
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

    /// Where a key stands.
    /// - Complexity: O(1) expected; at most 7 of 8 homes are in use, which makes 4.5 slots.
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

    /// The first position where an entry may stand that does not come before a key.
    func start(notBefore place: KeyPlace, _ key: ByteView) -> Int {
        firstPosition(notBefore: place, key, from: home(of: place))
    }

    /// The first position from `start` on where nothing stands, or something that does not come before a key.
    /// - Parameter start: Not before the key's home.
    private func firstPosition(
        notBefore place: KeyPlace, _ key: ByteView, from start: Int
    ) -> Int {
        // Behind a gap nothing stands that comes before the key: it would have its home there.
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

    /// Visits the entries from a position on, until `body` wants no more.
    /// - Returns: Whether it wanted all.
    func visit(from start: Int, _ body: (KeyPlace, Entry) -> Bool) -> Bool {
        var position = start
        // Whoever wants one only has no others fetched.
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

    /// Has the processor begin to fetch the slots where a key would stand.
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

    /// Takes out the entry at `position`; those that gave way to it move up.
    mutating func remove(at position: Int) {
        precondition(self[position].entry != nil, "nothing at \(position) of \(prepared)")
        var end = position + 1
        while self[end].entry != nil, home(of: self[end].place) < end { end += 1 }
        unsafe (slots + position).update(from: slots + position + 1, count: end - position - 1)
        unsafe slots[end - 1].entry = nil
        count -= 1
    }

    /// Takes out the last entry, unless it stands before `start`; no key can be found any more.
    mutating func popLast(from start: Int) -> Entry? {
        while prepared > start {
            prepared -= 1
            guard let entry = unsafe slots[prepared].entry else { continue }
            count -= 1
            return entry
        }
        return nil
    }

    /// Lets the slot at `position` name another entry with the same key.
    mutating func replace(at position: Int, with entry: Entry) {
        precondition(self[position].entry != nil, "nothing at \(position) of \(prepared)")
        unsafe slots[position].entry = entry
    }

    /// Counts one entry less: it has moved away.
    ///
    /// Its slot stays as it is, because those behind it are reached over it.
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

    /// Moves to memory with a wider margin behind the last home.
    private mutating func widen(to margin: Int) {
        let larger = homeCount + margin
        let moved = unsafe SystemPages.allocate(Slot.self, count: larger)
        unsafe moved.initialize(from: slots, count: prepared)
        unsafe SystemPages.free(slots, count: capacity)
        unsafe slots = moved
        capacity = larger
    }
}
