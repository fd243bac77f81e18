// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import Raft

/// The slots that cluster clients find listed under this node, now and earlier.
///
/// A cluster client sends `DBSIZE`, `KEYS`, `SCAN` and flushes to every master that it knows. If the masters have changed
/// since it looked, the replies may not add up to all keys.
struct LedSlots {
    /// Counts the changes of the slots.
    private(set) var generation: UInt32 = 1
    /// When the latest was, in milliseconds.
    private(set) var changedAt: UInt64 = 0
    /// The latest generation in which slots went to a node that was not a master, and which a client may therefore not ask.
    private(set) var lastNewMaster: UInt32 = 0
    /// The same, if that node had been down or had joined.
    private(set) var lastReturn: UInt32 = 0

    /// Group 1 for the slots that are listed now. For the others, the epoch is the generation in which they left.
    private var history: SlotOwners = SlotOwners(0)
    /// The generation before the latest series of changes.
    private var calmGeneration: UInt32 = 1
    /// The nodes that have not been masters since they were down or joined. Only looked up.
    private var returning: Set<MemberID> = []

    /// How long a scan may take that this node has not seen start.
    private static var scanMilliseconds: UInt64 { 600_000 }

    mutating func update(from old: RoutingTable?, to new: RoutingTable, at now: UInt64) {
        let masters: [GroupNumber: MemberID] = Self.masters(in: new)
        let oldMasters: [GroupNumber: MemberID] = old.map(Self.masters) ?? [:]
        let earlier: Set<MemberID> = Set(oldMasters.values)  // unordered: a set
        if new.map.isSettled {
            returning.formUnion(new.places.map(\.id).filter { new.announcedPlace(of: $0) == nil })
        }
        defer { returning.subtract(masters.values) }  // unordered: a set
        var current: SlotOwners = SlotOwners(0)
        for group in new.groups where masters[group.id] == new.node {
            for slots in new.map.owners.slots(of: group.id) { current.assign(slots, to: 1) }
        }
        let differences = history.differences(from: current)
        guard !differences.isEmpty else { return }
        (calmGeneration, generation, changedAt) = (
            generationBeforeScans(at: now), generation &+ 1, now
        )
        for (slots, _, target) in differences {
            history.assign(slots, to: target, epoch: target == 1 ? 1 : generation)
            for run in new.map.owners.runs where target == 0 && run.slots.overlaps(slots) {
                guard let master = masters[run.group], !earlier.contains(master) else { continue }
                lastNewMaster = generation
                if returning.contains(master) { lastReturn = generation }
            }
        }
    }

    /// A generation from before any scan that may be running.
    func generationBeforeScans(at now: UInt64) -> UInt32 {
        now < changedAt + Self.scanMilliseconds ? calmGeneration : generation
    }

    /// The first slot from `start` on that has been listed under this node in or after a generation.
    func firstSlot(from start: UInt16, since known: UInt32) -> UInt16? {
        history.runs.first { $0.slots.upperBound >= start && ($0.group == 1 || $0.epoch > known) }
            .map { max(start, $0.slots.lowerBound) }
    }

    private static func masters(in table: RoutingTable) -> [GroupNumber: MemberID] {
        table.groups.filter { $0.digest != nil }.reduce(into: [:]) {
            $0[$1.id] = table.master(of: $1.id)?.id
        }
    }
}
