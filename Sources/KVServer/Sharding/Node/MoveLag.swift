// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// Detects that a replica still holds slots that the map has since given to another group.
struct MoveLag {
    /// The owners according to the map; nil until it is known.
    var mapOwners: SlotOwners? { didSet { compared = nil } }

    /// The replica's owners at the latest comparison.
    private var compared: SlotOwners?
    /// Since when the replica has been lagging, in milliseconds.
    private var since: UInt64?

    /// A replica that lags for longer is taken to be stuck.
    private static var catchUpMilliseconds: UInt64 { 60_000 }

    mutating func isCatchingUp(_ slots: GroupSlots?, at now: UInt64) -> Bool {
        guard let slots, let mapOwners else { return false }
        if slots.owners != compared {
            compared = slots.owners
            since = Self.lags(slots, behind: mapOwners) ? since ?? now : nil
        }
        return since.map { now < $0 + Self.catchUpMilliseconds } ?? false
    }

    private static func lags(_ slots: GroupSlots, behind map: SlotOwners) -> Bool {
        for own in slots.owners.runs where own.group == slots.group {
            var slot: UInt16 = own.slots.lowerBound
            while slot <= own.slots.upperBound {
                let current: SlotOwners.Run = map[slot]
                if current.group != own.group, current.epoch > own.epoch { return true }
                slot = current.slots.upperBound + 1
            }
        }
        return false
    }
}
