// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// Estimates how much a replica will hold once it has applied the moves that the map already shows.
struct MoveLag {
    typealias Size = (data: Int, keys: Int)

    /// The owners according to the map; nil until a current one is known.
    var mapOwners: SlotOwners? {
        didSet {
            nextEstimate = 0
            // The time for catching up starts again with the first map.
            if oldValue == nil, mapOwners != nil { ownOwners = nil }
        }
    }

    /// True once the replica has caught up with its group after its start.
    var hasCaughtUp: Bool = false

    private var ownOwners: SlotOwners?
    /// nil unless the replica lags.
    private var estimate: Size?
    /// Times in milliseconds.
    private var nextEstimate: UInt64 = 0
    private var stuckAt: UInt64 = 0

    /// A replica that applies no move for this long is stuck, and all of its keys count again.
    private static var catchUpMilliseconds: UInt64 { 60_000 }
    private static var estimateMilliseconds: UInt64 { 250 }

    /// The part of `held` that is not in slots which have moved to other groups.
    ///
    /// After a restart, any of the slots may have moved. So nothing counts until the node has a current map, or the
    /// replica has caught up.
    mutating func remaining(of held: Size, in store: borrowing KVStore, at now: UInt64) -> Size {
        guard let slots = store.slots else { return held }
        let hasProgressed: Bool = slots.owners != ownOwners
        if hasProgressed || estimate == nil { stuckAt = now + Self.catchUpMilliseconds }
        guard now < stuckAt else { return held }
        if mapOwners == nil, !hasCaughtUp {
            (ownOwners, estimate, nextEstimate) = (slots.owners, (0, 0), 0)
        } else if hasProgressed || now >= nextEstimate {
            ownOwners = slots.owners
            let lost: [SlotRange] = mapOwners.map { Self.lostSlots(of: slots, by: $0) } ?? []
            // Deleting the keys of released slots takes several iterations.
            let released: [SlotRange] =
                estimate == nil
                ? [] : slots.owners.runs.filter { $0.group != slots.group }.map(\.slots)
            let moved: Size = SlotSurvey.estimate(lost + released, in: store)
            estimate =
                lost.isEmpty && moved.data == 0
                ? nil : (max(0, held.data - moved.data), max(0, held.keys - moved.keys))
            nextEstimate = estimate == nil ? .max : now + Self.estimateMilliseconds
        }
        return estimate.map { (min(held.data, $0.data), min(held.keys, $0.keys)) } ?? held
    }

    private static func lostSlots(of slots: GroupSlots, by map: SlotOwners) -> [SlotRange] {
        var lost: [SlotRange] = []
        for own in slots.owners.runs where own.group == slots.group {
            var slot: UInt16 = own.slots.lowerBound
            while slot <= own.slots.upperBound {
                let current: SlotOwners.Run = map[slot]
                if current.group != own.group, current.epoch > own.epoch {
                    lost.append(current.slots.clamped(to: own.slots))
                }
                slot = current.slots.upperBound + 1
            }
        }
        return lost
    }
}
