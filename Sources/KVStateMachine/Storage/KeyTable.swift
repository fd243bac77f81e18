// SPDX-License-Identifier: Apache-2.0

/// The hash table of one shard, which is resized incrementally, a little with every write.
///
/// During a resize there are two tables. Entries move in place order, so all entries below some home slot of the old
/// table have moved. One comparison therefore tells which table a key belongs in. The old table's slots are not cleared
/// when they move, and a search there for a greater place skips over them.
struct KeyTable: ~Copyable {
    /// The hash secret that determines the places of keys.
    let secret: PlaceSecret
    private var current: SlotTable
    private var previous: SlotTable?
    private var previousHomes = SlotTable.fewestHomes
    /// Keys whose home in `previous` is below this have moved; `Int.max` when nothing is moving.
    private var movedHomes = Int.max
    /// The first slot of `previous` that has not been looked at.
    private var cursor = 0

    /// The number of home slots of the old table that move with each write.
    ///
    /// When a resize begins, the new table has free space for several times the number of writes that the resize takes.
    private static let homesPerStep = 16

    /// A reference to an entry's slot, which is valid until the table next changes.
    struct Position {
        let entry: Entry
        fileprivate let place: KeyPlace
        fileprivate let slot: Int
    }

    /// Makes a table that takes `count` entries without growing.
    init(expecting count: Int = 0, _ secret: PlaceSecret) {
        self.secret = secret
        var homes = SlotTable.fewestHomes
        while Self.limit(homes: homes) < count { homes = Self.grown(homes) }
        current = SlotTable(homeCount: homes)
        current.prepare(through: current.homeCount)
    }

    /// The number of entries.
    var count: Int {
        guard isMoving else { return current.count }
        return withPrevious { $0.count } + current.count
    }

    /// Bytes of memory of the slots.
    var allocatedBytes: Int {
        guard isMoving else { return current.allocatedBytes }
        return withPrevious { $0.allocatedBytes } + current.allocatedBytes
    }

    /// True while a resize is in progress.
    var isMoving: Bool { movedHomes != .max }

    /// Finds a key.
    /// - Complexity: O(1) expected.
    @inline(__always)
    func find(_ key: Key) -> Position? {
        find(key.bytes, at: secret.place(of: key))
    }

    /// Finds a key whose place is known.
    @inline(__always)
    func find(_ key: ByteView, at place: KeyPlace) -> Position? {
        if belongsInPrevious(place) {
            return withPrevious { table in Self.find(key, at: place, in: table) }
        }
        return Self.find(key, at: place, in: current)
    }

    @inline(__always)
    private static func find(
        _ key: ByteView, at place: KeyPlace, in table: borrowing SlotTable
    ) -> Position? {
        guard let slot = table.position(of: key, at: place), let entry = table[slot].entry else {
            return nil
        }
        return Position(entry: entry, place: place, slot: slot)
    }

    /// Prefetches the slots for a place in the current table. During a resize, the key may still be in the old table.
    @inline(__always)
    func prefetchSlots(at place: KeyPlace) { current.prefetchSlots(at: place) }

    /// The entry that probably has the key of a place. It reads only slots, and may miss the entry.
    @inline(__always)
    func likelyEntry(at place: KeyPlace) -> Entry? { current.likelyEntry(at: place) }

    /// Adds an entry whose key is not in the table.
    /// - Parameter hash: The hash of the entry's key.
    /// - Complexity: O(1) expected, also when the table grows.
    mutating func insert(_ entry: Entry, hash: KeyHash) {
        let place = secret.place(of: Key(bytes: entry.key, hash: hash))
        if belongsInPrevious(place) {
            previous?.insert(entry, at: place)
        } else {
            current.insert(entry, at: place)
        }
        if count > Self.limit(homes: current.homeCount) {
            startMoving(to: Self.grown(current.homeCount))
        }
    }

    /// Takes an entry out.
    /// - Parameter shrinks: Whether the table may shrink. Pass false if the table is about to be freed.
    /// - Complexity: O(1) expected, also when the table shrinks.
    mutating func remove(at position: Position, shrinks: Bool = true) {
        if belongsInPrevious(position.place) {
            previous?.remove(at: position.slot)
        } else {
            current.remove(at: position.slot)
        }
        if shrinks, isSparse { startMoving(to: current.homeCount / 2) }
    }

    /// Puts another entry with the same key in an entry's place.
    mutating func replace(at position: Position, with entry: Entry) {
        if belongsInPrevious(position.place) {
            previous?.replace(at: position.slot, with: entry)
        } else {
            current.replace(at: position.slot, with: entry)
        }
    }

    /// Removes an arbitrary entry from a table that is being freed. Lookups no longer work afterwards.
    mutating func popLast() -> Entry? {
        // The slots before the cursor have moved to the current table.
        previous?.popLast(from: cursor) ?? current.popLast(from: 0)
    }

    /// Visits all entries in the order of (place, key).
    func forEach(_ body: (KeyPlace, Entry) -> Void) {
        visit(from: Start()) { place, entry in
            body(place, entry)
            return true
        }
    }

    /// The slot at which a visit begins. It is valid until the table next changes.
    struct Start {
        fileprivate var isInPrevious = false
        fileprivate var slot = 0
    }

    /// The position of the first entry at or after a key, in (place, key) order.
    /// - Complexity: O(1) expected.
    func start(notBefore place: KeyPlace, _ key: ByteView) -> Start {
        if belongsInPrevious(place) {
            return Start(
                isInPrevious: true, slot: withPrevious { $0.start(notBefore: place, key) })
        }
        return Start(slot: current.start(notBefore: place, key))
    }

    /// Visits entries in (place, key) order until `body` returns false.
    func visit(from start: Start, _ body: (KeyPlace, Entry) -> Bool) {
        if !start.isInPrevious, !current.visit(from: start.slot, body) { return }
        guard isMoving else { return }
        // The slots before the cursor have moved to the current table.
        let slot = start.isInPrevious ? max(start.slot, cursor) : cursor
        withPrevious { table in _ = table.visit(from: slot, body) }
    }

    /// The first entry at or after a key, in (place, key) order.
    /// - Complexity: O(1) expected.
    func first(
        notBefore place: KeyPlace, _ key: ByteView
    ) -> (place: KeyPlace, entry: Entry)? {
        var first: (place: KeyPlace, entry: Entry)?
        visit(from: start(notBefore: place, key)) { place, entry in
            first = (place, entry)
            return false
        }
        return first
    }

    /// The maximum number of entries for a number of home slots, at a load factor of 7/8.
    private static func limit(homes: Int) -> Int { homes - homes / 8 }

    /// The next size. Large tables grow by a half and by a third in turn, which keeps them at least 7/12 full.
    private static func grown(_ homes: Int) -> Int {
        guard homes >= 1 << 17 else { return 2 * homes }
        return homes.nonzeroBitCount == 1 ? homes / 2 * 3 : homes / 3 * 4
    }

    private var isSparse: Bool {
        count < current.homeCount / 8 && current.homeCount >= 2 * SlotTable.fewestHomes
    }

    @inline(__always)
    private func belongsInPrevious(_ place: KeyPlace) -> Bool {
        isMoving && place.home(among: previousHomes) >= movedHomes
    }

    @inline(never)
    private func withPrevious<Result>(_ body: (borrowing SlotTable) -> Result) -> Result {
        switch previous {
        case .some(let table): body(table)
        case .none: preconditionFailure("moved \(movedHomes) homes of no table")
        }
    }
}

// MARK: - Moving

extension KeyTable {
    private mutating func startMoving(to homes: Int) {
        // Entries move fast enough that the previous resize has always ended. If it had not, this loop would only cost
        // time.
        while isMoving { moveSome() }
        var table = SlotTable(homeCount: homes)
        swap(&table, &current)
        previousHomes = table.homeCount
        previous = consume table
        movedHomes = 0
        cursor = 0
        moveSome()
    }

    /// Finishes a move that is under way, and shrinks a sparse table, as far as the budget allows.
    mutating func resize(_ steps: inout Int) {
        while steps > 0, isMoving || isSparse {
            if isMoving { moveOneStep() } else { startMoving(to: current.homeCount / 2) }
            steps -= 1
        }
    }

    /// Moves a few entries if the table is growing or shrinking; to be called before every change.
    ///
    /// It invalidates all ``Position``s.
    @inline(__always)
    mutating func moveSome() {
        if isMoving { moveOneStep() }
    }

    @inline(never)
    private mutating func moveOneStep() {
        let homes = previousHomes
        let target = min(movedHomes + Self.homesPerStep, homes)
        // The ratio of the sizes is a multiple of 1/6.
        current.prepare(through: (target * (6 * current.homeCount / homes) + 5) / 6)
        while let slot = nextToMove(below: target) {
            if let entry = slot.entry {
                current.insert(entry, at: slot.place)
                previous?.countMovedAway()
            }
            cursor += 1
        }
        movedHomes = target
        if target == homes {
            assert(withPrevious { $0.count } == 0, "entries left behind")
            previous = nil
            movedHomes = .max
        }
    }

    /// The slot at the cursor, unless it and all after it belong to homes from `target` on.
    private func nextToMove(below target: Int) -> SlotTable.Slot? {
        withPrevious { table in
            guard cursor < table.prepared else { return nil }
            let slot = table[cursor]
            if slot.entry == nil { return cursor < target ? slot : nil }
            return table.home(of: slot.place) < target ? slot : nil
        }
    }
}
