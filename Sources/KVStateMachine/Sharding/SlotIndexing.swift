// SPDX-License-Identifier: Apache-2.0

import SwiftRaftNumerics

/// Adds the existing keys to the new ``SlotIndex`` of each database.
///
/// It first groups the keys by slot, and then fills one slot after the other. Inserting the keys as they come would miss
/// the CPU cache several times for each, and all commands wait for this work.
struct SlotIndexing: StoreWork {
    private var database: UInt8 = 0
    /// Where the grouping continues; nil once all keys of the database are grouped.
    private var next: KeyPlace? = KeyPlace(rawValue: 0)
    /// For each slot, the positions that are not in the index yet.
    private var positions: [[UInt64]] = Array(repeating: [], count: KeySlot.count)
    /// The slots that have such positions.
    private var slots: [UInt16] = []

    private static var keysPerStep: Int { 4 }
    /// The most positions that are sorted without a pause.
    private static var sortedAtOnce: Int { 1024 }

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        while store.databases.visible.contains(database) {
            var left: Int = min(steps, 1 << 40) * Self.keysPerStep
            let budget: Int = left
            store.databases.read(database) { keyspace in
                if let start = next { group(from: start, &left, in: keyspace) }
                if next == nil, let index = keyspace.shards.slotIndex { fill(index, &left) }
            }
            steps -= (budget - left) / Self.keysPerStep
            guard next == nil, slots.isEmpty else { return nil }
            (database, next) = (database + 1, KeyPlace(rawValue: 0))
        }
        return .ok
    }

    private mutating func group(
        from start: KeyPlace, _ left: inout Int, in keyspace: borrowing Keyspace
    ) {
        let expectedCount: Int = keyspace.shards.keyCount / KeySlot.count * 5 / 4
        var last: KeyPlace?
        next = nil
        keyspace.visitEntries(from: start) { place, entry in
            if left <= 0, place != last {
                next = place
                return false
            }
            let slot: UInt16 = entry.key.slot
            if positions[Int(slot)].isEmpty {
                slots.append(slot)
                positions[Int(slot)].reserveCapacity(expectedCount)
            }
            positions[Int(slot)].append(place.position)
            (last, left) = (place, left - 1)
            return true
        }
    }

    private mutating func fill(_ index: SlotIndex, _ left: inout Int) {
        while left > 0, let slot = slots.last {
            let part: [UInt64] = positions[Int(slot)].suffix(Self.sortedAtOnce).sorted()
            index.insert(sorted: part, in: slot)
            positions[Int(slot)].removeLast(part.count)
            left -= part.count
            guard positions[Int(slot)].isEmpty else { continue }
            positions[Int(slot)] = []
            slots.removeLast()
        }
    }
}
