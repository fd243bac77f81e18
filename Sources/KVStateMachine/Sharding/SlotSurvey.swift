// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

/// Measures the data in each slot of a store, a few keys at a time. It is not part of the state.
package struct SlotSurvey {
    /// The approximate ``KVStore/datasetBytes`` of each slot.
    package private(set) var bytes: [Int] = Array(repeating: 0, count: KeySlot.count)

    private var next: (slot: Int, position: UInt64) = (0, 0)
    private var measuredCount: Int = 0

    /// A larger store is measured by a sample of about this size.
    private static var maximumKeys: Int { 1 << 20 }
    private static var keysPerStep: Int { 4096 }

    package init() {}

    /// - Returns: True once all slots are measured.
    package mutating func proceed(in store: borrowing KVStore) -> Bool {
        guard let index = store.databases.first.shards.slotIndex else { return true }
        let oneIn: Int = store.count / Self.maximumKeys + 1
        var budget: Int = Self.keysPerStep
        while next.slot < KeySlot.count {
            let slot: UInt16 = UInt16(next.slot)
            let count: Int = index.count(in: slot)
            _ = index.visit(slot, from: next.position) { position in
                next.position = position
                guard budget > 0, measuredCount * oneIn < count else { return false }
                bytes[next.slot] += Self.measure(slot, at: position, in: store)
                (budget, measuredCount, next.position) = (
                    budget - 1, measuredCount + 1, position &+ 1
                )
                return true
            }
            guard budget > 0 else { return false }
            if measuredCount > 0 { bytes[next.slot] = bytes[next.slot] / measuredCount * count }
            (next, measuredCount) = ((next.slot + 1, 0), 0)
        }
        return true
    }

    private static func measure(_ slot: UInt16, at position: UInt64, in store: borrowing KVStore)
        -> Int
    {
        var bytes: Int = 0
        store.databases.first.shards.visit(slot, at: position) {
            bytes += 64 + $0.payloadBytes + ($0.tree?.countedBytes ?? 0)
        }
        return bytes
    }
}
