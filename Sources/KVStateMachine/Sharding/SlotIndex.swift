// SPDX-License-Identifier: Apache-2.0

internal import Raft
import SwiftRaftNumerics

/// Lists the keys of each hash slot of one database, in an order that is the same on all members.
///
/// It holds a *position* for each key: the key's ``KeyPlace`` with its bytes reversed. If it used the places
/// themselves, copying or deleting a large slot in order would crowd the remaining keys into one end of each hash
/// table.
final class SlotIndex {
    /// For each slot, its positions in order, in chunks that are never empty. Keys may share a position.
    private var slots: [[[UInt64]]] = Array(repeating: [], count: KeySlot.count)

    /// For each of 1,024 ranges of `KeyPlace`s, a revision after which no key was removed. It is not part of the state.
    private var removals: [UInt64]
    private let clock: LogClock

    private static var chunkCapacity: Int { 128 }

    init(_ clock: LogClock = LogClock()) {
        self.clock = clock
        removals = Array(repeating: clock.index.rawValue, count: 1024)
    }

    /// A number that changes when a key at this place is created and removed again.
    func lastRemoval(near place: KeyPlace) -> UInt64 { removals[place.removalClass] }

    func insert(_ key: ByteView, at place: KeyPlace) {
        Self.insert(place.position, into: &slots[Int(key.slot)])
    }

    /// Adds positions that are in ascending order.
    func insert(sorted positions: [UInt64], in slot: UInt16) {
        guard slots[Int(slot)].isEmpty else {
            for position in positions { Self.insert(position, into: &slots[Int(slot)]) }
            return
        }
        let count: Int = Self.chunkCapacity / 4 * 3
        slots[Int(slot)] = stride(from: 0, to: positions.count, by: count).map {
            Array(positions[$0...].prefix(count))
        }
    }

    /// Adds a position, unless the slot has it.
    func include(_ position: UInt64, in slot: UInt16) {
        var next: UInt64?
        _ = visit(slot, from: position) {
            next = $0
            return false
        }
        if next != position { Self.insert(position, into: &slots[Int(slot)]) }
    }

    func remove(_ key: ByteView, at place: KeyPlace) {
        Self.remove(place.position, from: &slots[Int(key.slot)])
        removals[place.removalClass] = clock.index.rawValue
    }

    func count(in slot: UInt16) -> Int { slots[Int(slot)].reduce(0) { $0 + $1.count } }

    func last(in slot: UInt16) -> UInt64? { slots[Int(slot)].last?.last }

    /// Visits each position from `start` on once, until `body` returns false.
    /// - Returns: False if `body` did.
    func visit(_ slot: UInt16, from start: UInt64, _ body: (UInt64) -> Bool) -> Bool {
        let chunks: [[UInt64]] = slots[Int(slot)]
        guard !chunks.isEmpty else { return true }
        var previous: UInt64?
        for chunk in chunks[Self.chunk(for: start, in: chunks)...] {
            for position in chunk[Self.offset(of: start, in: chunk)...] where position != previous {
                guard body(position) else { return false }
                previous = position
            }
        }
        return true
    }

    private static func insert(_ position: UInt64, into chunks: inout [[UInt64]]) {
        guard !chunks.isEmpty else { return chunks.append([position]) }
        let index: Int = chunk(for: position, in: chunks)
        chunks[index].insert(position, at: offset(of: position, in: chunks[index]))
        guard chunks[index].count >= chunkCapacity else { return }
        chunks.insert(Array(chunks[index][(chunkCapacity / 2)...]), at: index + 1)
        chunks[index].removeLast(chunkCapacity / 2)
    }

    private static func remove(_ position: UInt64, from chunks: inout [[UInt64]]) {
        let index: Int = chunk(for: position, in: chunks)
        let removed: UInt64 = chunks[index].remove(at: offset(of: position, in: chunks[index]))
        precondition(removed == position, "the slot index lacks position \(position)")
        if chunks[index].isEmpty { chunks.remove(at: index) }
    }

    /// The first chunk that does not end before a position, or else the last.
    private static func chunk(for position: UInt64, in chunks: [[UInt64]]) -> Int {
        var (low, high): (Int, Int) = (0, chunks.count - 1)
        while low < high {
            let middle: Int = (low + high) / 2
            if chunks[middle][chunks[middle].count - 1] < position {
                low = middle + 1
            } else {
                high = middle
            }
        }
        return low
    }

    private static func offset(of position: UInt64, in chunk: [UInt64]) -> Int {
        var (low, high): (Int, Int) = (0, chunk.count)
        while low < high {
            let middle: Int = (low + high) / 2
            if chunk[middle] < position { low = middle + 1 } else { high = middle }
        }
        return low
    }
}

extension KeyPlace {
    /// The position in a ``SlotIndex``.
    var position: UInt64 { rawValue.byteSwapped }

    fileprivate var removalClass: Int { Int(rawValue >> 54) }
}

extension ByteView {
    /// The hash slot of these bytes as a key.
    var slot: UInt16 { unsafe KeySlot.of(buffer) }

    /// The slot that routes these bytes as a key of a database.
    func slot(in database: UInt8) -> UInt16 { database == 0 ? slot : DatabaseSlot.of(database) }
}

extension Shards {
    /// The index of these keys; nil unless the store is sharded.
    var slotIndex: SlotIndex? { self[0].slotIndex }

    /// Starts a new index, to which the caller adds the existing keys.
    @discardableResult
    mutating func startSlotIndex(_ clock: LogClock) -> SlotIndex {
        let index: SlotIndex = SlotIndex(clock)
        for shard in indices { self[shard].slotIndex = index }
        return index
    }

    /// Visits the keys of a slot that have a position of the ``SlotIndex``, due or not. There is rarely more than one.
    func visit(_ slot: UInt16, at position: UInt64, _ body: (Entry) -> Void) {
        let place: KeyPlace = KeyPlace(rawValue: position.byteSwapped)
        self[place.shard].visit(from: place) { found, entry in
            if found == place, entry.key.slot == slot { body(entry) }
            return found == place
        }
    }

    /// One key of a slot at a position; nil if there is none.
    func find(in slot: UInt16, at position: UInt64) -> (at: KeyTable.Position, hash: KeyHash)? {
        var found: Entry?
        visit(slot, at: position) { found = $0 }
        guard let key = found.map({ Key($0.key) }), let at = self[key.hash].table.find(key) else {
            return nil
        }
        return (at, key.hash)
    }

    /// The last key of a slot; nil if the slot is empty.
    mutating func findLast(in slot: UInt16) -> (at: KeyTable.Position, hash: KeyHash)? {
        guard let position = slotIndex?.last(in: slot) else { return nil }
        var steps: Int = 1
        self[KeyPlace(rawValue: position.byteSwapped).shard].resizeTable(&steps)
        return find(in: slot, at: position)
    }
}
