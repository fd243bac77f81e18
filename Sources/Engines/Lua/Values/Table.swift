// SPDX-License-Identifier: Apache-2.0

/// A Lua table: the keys 1, 2, 3 … in an array, the others in the order in which they came.
///
/// So `pairs` has the same order on every machine, and no hash has a say in it. A removed entry
/// keeps its key until there is no room, so that a traversal may remove what it visits.
///
/// The memory is its own; the ``Heap`` frees it, and counts `bytes`.
@safe struct Table: BitwiseCopyable {
    struct Entry: BitwiseCopyable {
        var key: Value
        var value: Value
    }

    /// The values of 1 to `length`, of which the last is not nil.
    private var array: UnsafeMutablePointer<Value>?
    private var arrayCapacity = 0
    /// What `#` says. The key behind it has no value.
    private(set) var length = 0

    private var entries: UnsafeMutablePointer<Entry>?
    private var entryCapacity = 0
    private var entryCount = 0
    /// Where entries stand, plus one, by the hashes of their keys; twice as many as entries fit.
    /// None as long as it is as fast to look at all.
    private var places: UnsafeMutablePointer<UInt32>?
    private let seed: UInt64

    var metatable = Value.nil
    var isReadOnly = false

    private static let smallest = 4
    private static let searchedInTurn = 8

    init(seed: UInt64) { self.seed = seed }

    func free() {
        unsafe array?.deallocate()
        unsafe entries?.deallocate()
        unsafe places?.deallocate()
    }

    /// A table with the same contents and capacities, and memory of its own.
    func writableCopy() -> Table {
        func copy<Item>(_ items: UnsafeMutablePointer<Item>?, _ count: Int, of capacity: Int)
            -> UnsafeMutablePointer<Item>?
        {
            guard let items = unsafe items else { return nil }
            WorkMeter.note(elements: count)
            let new: UnsafeMutablePointer<Item> = .allocate(capacity: capacity)
            unsafe new.initialize(from: items, count: count)
            return unsafe new
        }
        var table: Table = self
        unsafe table.array = copy(array, length, of: arrayCapacity)
        unsafe table.entries = copy(entries, entryCount, of: entryCapacity)
        unsafe table.places = copy(places, 2 * entryCapacity, of: 2 * entryCapacity)
        table.isReadOnly = false
        return table
    }

    var bytes: Int {
        arrayCapacity * 8 + entryCapacity * 16
            + (entryCapacity > Self.searchedInTurn ? entryCapacity * 8 : 0)
    }

    // MARK: Reading

    @inline(__always)
    subscript(position: Int) -> Value {
        if UInt(bitPattern: position &- 1) < UInt(bitPattern: length), let array = unsafe array {
            return unsafe array[position - 1]
        }
        return self[hashed: Value(position)]
    }

    subscript(key: Value) -> Value {
        @inline(__always) get {
            if key.isNumber, let position = key.integer { return self[position] }
            return self[hashed: key]
        }
    }

    /// The value of a key that is no number.
    @inline(__always)
    subscript(hashed key: Value) -> Value {
        guard let entries = unsafe entries, let index = index(of: key) else { return .nil }
        return unsafe entries[index].value
    }

    @inline(__always)
    private func home(of key: Value) -> Int {
        let (high, low) = (key.bits ^ seed).multipliedFullWidth(by: 0x9E37_79B9_7F4A_7C15)
        return Int(truncatingIfNeeded: high ^ low) & (entryCapacity * 2 - 1)
    }

    @inline(__always)
    private func index(of key: Value) -> Int? {
        guard let entries = unsafe entries else { return nil }
        guard let places = unsafe places else {
            var index = 0
            while index < entryCount {
                if unsafe entries[index].key == key { return index }
                index += 1
            }
            return nil
        }
        WorkMeter.note(elements: 1)
        var place = home(of: key)
        while unsafe places[place] != 0 {
            let index = unsafe Int(places[place]) - 1
            if unsafe entries[index].key == key { return index }
            place = (place + 1) & (entryCapacity * 2 - 1)
        }
        return nil
    }

    /// The entry behind a key in the order of `next`; nil behind the last.
    /// - Parameters:
    ///   - key: nil for the first entry.
    ///   - cursor: Where the last call has found its entry. Any value is safe, and the right one saves a lookup.
    ///   - passed: How many places were looked at in vain, of removed keys, is added to this.
    /// - Returns: Nothing if the table never had the key.
    func entry(after key: Value, cursor: inout Int, passed: inout Int) -> Entry?? {
        var position = 0
        var index = 0
        if !key.isNil {
            if let integer = key.integer, integer >= 1, integer <= length {
                position = integer
            } else if cursor < entryCount, unsafe entries?[cursor].key == key {
                position = length
                index = cursor + 1
            } else if let found = self.index(of: normalized(key)) {
                position = length
                index = found + 1
            } else if let integer = key.integer, integer >= 1, integer <= arrayCapacity {
                // It was the last of the array, and was removed.
                position = length
            } else {
                return nil
            }
        }
        if let array = unsafe array {
            while position < length {
                position += 1
                let value = unsafe array[position - 1]
                if !value.isNil { return Entry(key: Value(position), value: value) }
                passed += 1
                WorkMeter.note(elements: 1)
            }
        }
        if let entries = unsafe entries {
            while index < entryCount {
                if unsafe !entries[index].value.isNil {
                    cursor = index
                    return unsafe entries[index]
                }
                passed += 1
                WorkMeter.note(elements: 1)
                index += 1
            }
        }
        return .some(nil)
    }

    // MARK: Writing

    /// Gives a key a value; neither nil nor NaN can be a key.
    mutating func set(_ key: Value, _ value: Value) {
        if key.isNumber, let position = key.integer { return set(position, value) }
        setHashed(key, value)
    }

    @inline(__always)
    mutating func set(_ position: Int, _ value: Value) {
        if UInt(bitPattern: position &- 1) < UInt(bitPattern: length), let array = unsafe array {
            unsafe array[position - 1] = value
            if value.isNil, position == length { dropNils() }
        } else if position == length + 1, !value.isNil {
            append(value)
        } else {
            setHashed(Value(position), value)
        }
    }

    /// Gives a key a new value, if it has one that can be replaced without more ado.
    @inline(__always)
    func replace(_ key: Value, _ value: Value) -> Bool {
        guard !isReadOnly else { return false }
        if key.isNumber {
            guard let position = key.integer, let array = unsafe array, !value.isNil,
                UInt(bitPattern: position &- 1) < UInt(bitPattern: length),
                unsafe !array[position - 1].isNil
            else { return false }
            unsafe array[position - 1] = value
            return true
        }
        guard let entries = unsafe entries, let index = index(of: key),
            unsafe !entries[index].value.isNil
        else { return false }
        unsafe entries[index].value = value
        return true
    }

    private mutating func dropNils() {
        guard let array = unsafe array else { return }
        while length > 0, unsafe array[length - 1].isNil {
            WorkMeter.note(elements: 1)
            length -= 1
        }
    }

    private mutating func append(_ value: Value) {
        reserve(length + 1)
        push(value)
        guard entryCount > 0, let entries = unsafe entries else { return }
        // It may have been there and been removed; and those behind it may wait there.
        if let index = index(of: Value(length)) { unsafe entries[index].value = .nil }
        while let index = index(of: Value(length + 1)), unsafe !entries[index].value.isNil {
            reserve(length + 1)
            unsafe push(entries[index].value)
            unsafe entries[index].value = .nil
        }
    }

    private mutating func push(_ value: Value) {
        unsafe array?[length] = value
        length += 1
    }

    /// Makes room for keys up to a number.
    mutating func reserve(_ positions: Int) {
        guard positions > arrayCapacity else { return }
        let capacity = max(positions, arrayCapacity * 2, Self.smallest)
        let larger = UnsafeMutablePointer<Value>.allocate(capacity: capacity)
        if let array = unsafe array {
            unsafe larger.update(from: array, count: length)
            unsafe array.deallocate()
        }
        unsafe array = larger
        arrayCapacity = capacity
    }

    /// Gives positions values at once, as `{…}` does: among them may be nil.
    mutating func set(from first: Int, _ values: UnsafeMutablePointer<Value>, count: Int) {
        if first == length + 1, entryCount == 0 {
            reserve(length + count)
            guard let array = unsafe array else { return }
            unsafe (array + length).update(from: values, count: count)
            length += count
            dropNils()
            return
        }
        for index in 0..<count { unsafe set(first + index, values[index]) }
    }

    @inline(__always)
    private func normalized(_ key: Value) -> Value {
        key.bits == (-0.0 as Double).bitPattern ? Value(0) : key
    }

    private mutating func setHashed(_ key: Value, _ value: Value) {
        let key = normalized(key)
        if let entries = unsafe entries, let index = index(of: key) {
            unsafe entries[index].value = value
            return
        }
        guard !value.isNil else { return }
        if entryCount == entryCapacity { rebuild() }
        guard let entries = unsafe entries else { return }
        unsafe entries[entryCount] = Entry(key: key, value: value)
        entryCount += 1
        place(key, entryCount)
    }

    @inline(__always)
    private func place(_ key: Value, _ number: Int) {
        guard let places = unsafe places else { return }
        var place = home(of: key)
        while unsafe places[place] != 0 { place = (place + 1) & (entryCapacity * 2 - 1) }
        unsafe places[place] = UInt32(number)
    }

    /// Forgets removed entries, and doubles the room if they were few.
    private mutating func rebuild() {
        var live = 0
        for index in 0..<entryCount where unsafe entries?[index].value.isNil == false { live += 1 }
        var capacity = max(entryCapacity, Self.smallest)
        if live > capacity / 2 { capacity *= 2 }
        makeRoom(capacity)
    }

    /// Makes room for keys that are not positions.
    mutating func reserve(entries count: Int) {
        var capacity = Self.smallest
        while capacity < count { capacity *= 2 }
        if capacity > entryCapacity { makeRoom(capacity) }
    }

    private mutating func makeRoom(_ capacity: Int) {
        WorkMeter.note(elements: capacity)
        let newEntries = UnsafeMutablePointer<Entry>.allocate(capacity: capacity)
        var live = 0
        if let entries = unsafe entries {
            for index in 0..<entryCount where unsafe !entries[index].value.isNil {
                unsafe newEntries[live] = entries[index]
                live += 1
            }
            unsafe entries.deallocate()
        }
        unsafe entries = newEntries
        entryCapacity = capacity
        entryCount = live
        unsafe places?.deallocate()
        unsafe places = nil
        guard capacity > Self.searchedInTurn else { return }
        let newPlaces = UnsafeMutablePointer<UInt32>.allocate(capacity: capacity * 2)
        unsafe newPlaces.initialize(repeating: 0, count: capacity * 2)
        unsafe places = newPlaces
        for index in 0..<live { unsafe place(newEntries[index].key, index + 1) }
    }

    /// How many places there are for ``visit(_:)`` to look at, of removed keys too.
    var slots: Int { length + entryCount }

    /// Whether there are no other keys than those up to `length`.
    var isList: Bool { entryCount == 0 }

    /// How many keys there are, and the largest, if all are whole numbers from 1 on.
    func positions() -> (count: Int, largest: Int)? {
        WorkMeter.note(elements: slots)
        var (count, largest) = (0, length)
        if let array = unsafe array {
            for index in 0..<length where unsafe !array[index].isNil { count += 1 }
        }
        if let entries = unsafe entries {
            for index in 0..<entryCount where unsafe !entries[index].value.isNil {
                guard let position = unsafe entries[index].key.integer, position >= 1 else {
                    return nil
                }
                count += 1
                largest = max(largest, position)
            }
        }
        return (count, largest)
    }

    /// How many keys there are.
    /// - Complexity: O(*n*).
    var count: Int {
        var count = 0
        visit { _, value in count += value.isNil ? 0 : 1 }
        return count
    }

    /// Calls `body` with every key and value, the removed ones' keys too: they may come back.
    @inline(__always)
    func visit(_ body: (Value, Value) -> Void) {
        WorkMeter.note(elements: slots)
        if let array = unsafe array {
            for index in 0..<length { unsafe body(.nil, array[index]) }
        }
        if let entries = unsafe entries {
            for index in 0..<entryCount { unsafe body(entries[index].key, entries[index].value) }
        }
    }

    /// The values of 1 to `length` in place, for whoever sorts them.
    @unsafe var values: UnsafeMutableBufferPointer<Value> {
        WorkMeter.note(elements: length)
        return unsafe UnsafeMutableBufferPointer(start: array, count: length)
    }
}
