// SPDX-License-Identifier: Apache-2.0

/// The keys that one command has written, each with its state before the command.
///
/// It is a hash table that keeps its memory between commands, so that a usual command allocates nothing here.
struct WrittenKeys {
    /// Both properties are nil if the key did not exist.
    struct OldState {
        let digest: UInt64?
        let type: UInt8?
    }

    private struct Record {
        let place: KeyPlace
        let database: UInt8
        let name: Range<Int>
        /// nil once it has been taken.
        var old: OldState?
    }

    private var records: [Record] = []
    private var names: [UInt8] = []
    /// Open addressing: an index in `records`, or -1 for a free slot. At most half of the slots are in use.
    private var slots: [Int] = []

    private static var firstSlotCount: Int { 16 }
    /// A command with more keys or longer names returns its memory.
    private static var keptRecords: Int { 1024 }
    private static var keptBytes: Int { 64 << 10 }

    var isEmpty: Bool { records.isEmpty }

    /// Adds a key, unless it has been written before.
    mutating func add(_ name: ByteView, at place: KeyPlace, in database: UInt8, _ old: OldState) {
        if 2 * records.count >= slots.count { grow() }
        let slot: Int = slot(of: name, at: place, in: database)
        guard slots[slot] < 0 else { return }
        slots[slot] = records.count
        let range: Range<Int> = names.count..<names.count + name.count
        records.append(Record(place: place, database: database, name: range, old: old))
        unsafe names.append(contentsOf: name.buffer)
    }

    /// - Parameter keeps: False if a second call for the key should return nil.
    /// - Returns: nil if the key has not been written.
    mutating func take(_ name: ByteView, at place: KeyPlace, in database: UInt8, keeps: Bool)
        -> OldState?
    {
        guard !isEmpty else { return nil }
        let index: Int = slots[slot(of: name, at: place, in: database)]
        guard index >= 0 else { return nil }
        return keeps ? records[index].old : records[index].old.take()
    }

    mutating func removeAll() {
        guard !isEmpty else { return }
        let keeps: Bool = records.count <= Self.keptRecords && names.count <= Self.keptBytes
        records.removeAll(keepingCapacity: keeps)
        names.removeAll(keepingCapacity: keeps)
        slots.removeAll(keepingCapacity: keeps)
    }

    /// The slot of a key, or the free one for it.
    private func slot(of name: ByteView, at place: KeyPlace, in database: UInt8) -> Int {
        var slot: Int = place.home(among: slots.count)
        while slots[slot] >= 0 {
            let record: Record = records[slots[slot]]
            if record.place == place, record.database == database,
                names.withView({ $0[record.name] == name })
            {
                break
            }
            slot = (slot + 1) & (slots.count - 1)
        }
        return slot
    }

    private mutating func grow() {
        let count: Int = max(Self.firstSlotCount, 4 * slots.count)
        slots.removeAll(keepingCapacity: true)
        slots += repeatElement(-1, count: count)
        for index in records.indices {
            var slot: Int = records[index].place.home(among: count)
            while slots[slot] >= 0 { slot = (slot + 1) & (count - 1) }
            slots[slot] = index
        }
    }
}
