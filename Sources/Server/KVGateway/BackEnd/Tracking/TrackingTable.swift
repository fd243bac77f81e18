// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Owns the keys that tracking clients may have cached, with the ids of those clients.
///
/// A key stays until it changes or is evicted, also if its clients have disconnected. As in Redis, the table does not
/// distinguish databases.
struct TrackingTable {
    /// The number of pairs of a key and a client.
    private(set) var itemCount = 0
    private(set) var byteCount = 0

    private var slotOfKey: [[UInt8]: Int] = [:]
    /// A circular list from the least to the most recently read key. Slot 0 is its head, and has no key.
    private var slots = [Slot()]
    private var freeSlots: [Int] = []

    private struct Slot {
        var key: [UInt8] = []
        /// Sorted.
        var readers: [UInt64] = []
        var previous = 0
        var next = 0
    }

    /// The bytes that a key takes besides its name: a slot, a dictionary entry and two array headers.
    private static var keyOverhead: Int { 160 }
    /// A client id, with the spare capacity of its array.
    private static var readerBytes: Int { 16 }

    var keyCount: Int { slotOfKey.count }

    /// The key that was read least recently.
    var oldestKey: [UInt8]? { slots[0].next == 0 ? nil : slots[slots[0].next].key }

    mutating func add(_ key: [UInt8], reader: UInt64) {
        let slot = slotOfKey[key] ?? allocate(key)
        unlink(slot)
        let last = slots[0].previous
        (slots[slot].previous, slots[slot].next) = (last, 0)
        slots[last].next = slot
        slots[0].previous = slot

        let index = slots[slot].readers.partitionPoint { $0 < reader }
        guard index == slots[slot].readers.count || slots[slot].readers[index] != reader else {
            return
        }
        slots[slot].readers.insert(reader, at: index)
        itemCount += 1
        byteCount += Self.readerBytes
    }

    /// Removes those readers of a key for which `isRemoved` returns true, and the key with its last reader.
    mutating func removeReaders(of key: [UInt8], where isRemoved: (UInt64) -> Bool) {
        guard let slot = slotOfKey[key] else { return }
        let kept = slots[slot].readers.filter { !isRemoved($0) }
        let removedCount = slots[slot].readers.count - kept.count
        itemCount -= removedCount
        byteCount -= removedCount * Self.readerBytes
        slots[slot].readers = kept
        guard kept.isEmpty else { return }
        unlink(slot)
        slots[slot] = Slot()
        slotOfKey[key] = nil
        freeSlots.append(slot)
        byteCount -= key.count + Self.keyOverhead
    }

    /// Returns a slot that is linked only to itself.
    private mutating func allocate(_ key: [UInt8]) -> Int {
        let slot = freeSlots.popLast() ?? slots.count
        if slot == slots.count { slots.append(Slot()) }
        slots[slot] = Slot(key: key, previous: slot, next: slot)
        slotOfKey[key] = slot
        byteCount += key.count + Self.keyOverhead
        return slot
    }

    private mutating func unlink(_ slot: Int) {
        let (previous, next) = (slots[slot].previous, slots[slot].next)
        slots[previous].next = next
        slots[next].previous = previous
    }
}

/// Owns the key prefixes of clients: of those that track in broadcasting mode, or of watchers.
struct PrefixIndex {
    private var clientsOfPrefix: [[UInt8]: [UInt64]] = [:]
    /// The length of every distinct prefix with the number of such prefixes, by length.
    private var lengths: [(length: Int, count: Int)] = []

    var count: Int { clientsOfPrefix.count }

    mutating func add(_ prefix: [UInt8], client: UInt64) {
        if clientsOfPrefix[prefix] == nil { countLength(prefix.count, by: 1) }
        clientsOfPrefix[prefix, default: []].append(client)
    }

    mutating func remove(_ prefix: [UInt8], client: UInt64) {
        clientsOfPrefix[prefix]?.removeAll { $0 == client }
        guard clientsOfPrefix[prefix]?.isEmpty == true else { return }
        clientsOfPrefix[prefix] = nil
        countLength(prefix.count, by: -1)
    }

    /// The ids of the clients that have a prefix of the key.
    func clients(matching key: [UInt8]) -> [UInt64] {
        var all: [UInt64] = []
        forEachPrefix(of: key) { all += $1 }
        return all
    }

    /// Calls `body` with each prefix of a key that clients have, and with their ids.
    func forEachPrefix(of key: [UInt8], _ body: ([UInt8], [UInt64]) -> Void) {
        var prefix: [UInt8] = []
        for (length, _) in lengths {
            guard length <= key.count else { return }
            prefix += key[prefix.count..<length]
            if let clients = clientsOfPrefix[prefix] { body(prefix, clients) }
        }
    }

    private mutating func countLength(_ length: Int, by change: Int) {
        let index = lengths.partitionPoint { $0.length < length }
        if index == lengths.count || lengths[index].length != length {
            lengths.insert((length, 0), at: index)
        }
        lengths[index].count += change
        if lengths[index].count == 0 { lengths.remove(at: index) }
    }
}
