// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import SwiftRaftNumerics

/// Gives groups equal numbers of slots, with as few moves as possible.
enum EqualSlots {
    /// Each group keeps its first slots up to its share, and the rest go to the groups that have too few.
    /// - Returns: `planned` with new owners for the slots. Its databases stay as they are.
    static func assigned(from owners: SlotOwners, to groups: [GroupNumber], in planned: SlotOwners)
        -> SlotOwners
    {
        var goal: SlotOwners = planned
        let counts: [(group: GroupNumber, count: Int)] = groups.map {
            ($0, owners.count(of: $0))
        }
        var lacking: [GroupNumber: Int] = [:]
        // The groups with the most slots get the remainder.
        for (rank, entry) in counts.sorted(by: { ($1.count, $0.group) < ($0.count, $1.group) })
            .enumerated()
        {
            lacking[entry.group] =
                KeySlot.count / counts.count + (rank < KeySlot.count % counts.count ? 1 : 0)
        }
        func give(_ slots: inout Slice<SlotRange>, to group: GroupNumber) {
            let count: Int = min(slots.count, lacking[group] ?? 0)
            guard let first = slots.first, count > 0 else { return }
            goal.assign(first...first + UInt16(count - 1), to: group)
            lacking[group]? -= count
            slots = slots.dropFirst(count)
        }
        let surplus: [Slice<SlotRange>] = owners.runs.map { run in
            var slots: Slice<SlotRange> = run.slots[...]
            give(&slots, to: run.group)
            return slots
        }
        for var slots in surplus where !slots.isEmpty {
            for entry in counts { give(&slots, to: entry.group) }
        }
        return goal
    }
}
