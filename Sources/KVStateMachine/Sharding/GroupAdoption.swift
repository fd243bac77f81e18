// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Turns a copy of a lost group, of any age, into its replacement. The names are part of the log format.
package struct GroupAdoption: Codable, Equatable, Sendable {
    let group: GroupNumber
    /// The slots that the map gives to the new group. The keys of all others are deleted.
    let slots: [SlotRange]
    package let epoch: UInt32
    /// The number of repairs in the cluster so far. Each repair raises revisions above any that a lost group can have
    /// reached.
    let generation: UInt32
    /// The directory's ``KVStore/era``; nil for 0. The copy may be empty, or older than a promotion.
    let era: UInt64?
    /// True if the directory's definitions replace the copy's before the group opens, whatever their versions. The copy
    /// may be from a history that a rejoin has discarded. Older log entries lack the field.
    let replacesDefinitions: Bool?
    /// The move that the lost group has left unfinished.
    let move: ClusterMap.Move?
    /// The directory's time at the repair.
    package var time: Int64 = 0

    func apply(to store: inout KVStore, _ state: ShardState) throws(KVError) -> any StoreWork {
        let old: GroupSlots = state.slots
        guard epoch > old.adoptedAt ?? 0, state.map == nil else { throw .outdatedStep }
        let new: GroupSlots = record(after: old)
        guard new.owners.isSound, group != .directory, group != .elsewhere, generation <= 1 << 20,
            time < 1 << 53, era ?? 0 <= 1 << 18
        else { throw .syntax }
        assert(
            new.outgoing?.stage != .copying && new.frozen == nil,
            "a replacement group starts without an undecided outgoing move")
        state.slots = new
        if replacesDefinitions == true { state.definitionsVersion = 0 }
        state.transactions.keep(only: new, in: &store.databases)
        store.clock.time = max(
            store.clock.time,
            ClusterTime(milliseconds: time.shifted(by: store.clock.setting.offset)))
        // A key stores only the low 32 bits of its revision, so adding a multiple of 2^32 raises the revisions of all
        // keys.
        let (floor, current): (UInt64, UInt64) = (
            (era ?? 0) << 12 + UInt64(generation) << 8, store.index.rawValue >> 32
        )
        let raise: UInt64 = (max(floor, current + 1) - current) << 32
        store.revisionOffset &+= raise
        store.clock.index = LogIndex(store.index.rawValue &+ raise)

        var cleanup: Cleanup = Cleanup(
            keepsStagedKeys: old.incoming?.id == new.incoming?.id && old.incoming?.stage == .ready)
        for (slots, source, target) in old.owners.differences(from: new.owners) {
            if target != group {
                state.retries.remove(slots)
                cleanup.deletions.append(SlotDeletion(slots: slots[...]))
            } else if source != old.group, old.incoming?.stage == .ready,
                old.incoming?.database ?? 0 == slots.database
            {
                // The copy has missed only the last step of a move.
                cleanup.arrivals.append(SlotAdoption(slots: slots[...]))
            }
        }
        if !cleanup.arrivals.isEmpty {
            var retries: ByteReader = ByteReader(state.incomingRetries)
            try? state.retries.merge(from: &retries)
        }
        return cleanup
    }

    private func record(after old: GroupSlots) -> GroupSlots {
        var new: GroupSlots = GroupSlots(
            group: group, owners: SlotOwners(.elsewhere), adoptedAt: epoch)
        for range in slots { new.owners.assign(range, to: group, epoch: epoch) }
        guard let move else { return new }
        if move.target == group {
            // The source may have released the slots, so `own` has to succeed, with whatever keys are left.
            let isOwned: Bool = old.incoming?.id == move.id && old.incoming?.stage == .owned
            new.incoming = GroupSlots.Incoming(
                id: move.id, stage: isOwned ? .owned : .ready, chunkCount: -1,
                database: old.incoming?.id == move.id ? old.incoming?.database : nil)
            for run in old.owners.runs + old.owners.databaseRuns
            where run.group == old.group && run.epoch == move.id {
                new.owners.assign(run.slots, to: group, epoch: move.id)
            }
        } else if let outgoing = old.outgoing, outgoing.id == move.id,
            case .released = outgoing.stage
        {
            new.outgoing = outgoing
            new.owners.assign(outgoing.slots, to: .elsewhere)
        } else {
            new.outgoing = GroupSlots.Outgoing(
                id: move.id, slots: move.slots, stage: .aborted(wasFrozen: false))
        }
        return new
    }

    /// Deletes the keys of the slots that the group no longer owns, and adopts the staged keys of its new slots.
    private struct Cleanup: StoreWork {
        let keepsStagedKeys: Bool
        var deletions: [SlotDeletion] = []
        var arrivals: [SlotAdoption] = []

        mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
            guard Self.finish(&deletions, &steps, &store), Self.finish(&arrivals, &steps, &store)
            else { return nil }
            if !keepsStagedKeys, let state = store.sharding {
                MoveTarget(state: state).clear(&store)
            }
            return .ok
        }

        private static func finish(
            _ work: inout [some StoreWork], _ steps: inout Int, _ store: inout KVStore
        ) -> Bool {
            while let last = work.indices.last {
                guard work[last].proceed(&steps, on: &store) != nil else { return false }
                work.removeLast()
            }
            return true
        }
    }
}
