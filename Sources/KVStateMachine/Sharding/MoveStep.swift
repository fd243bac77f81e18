// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftNumerics

/// A command in the log of the source or the target of a move. The names are part of the log format.
///
/// Every step may arrive late or twice. See docs/internals/sharding.md for the protocol.
package enum MoveStep: Codable, Equatable, Sendable {
    /// Turns an empty store into a data group without slots. All groups hash their keys with the directory's secret.
    case initialize(group: GroupNumber, secret: UInt64)

    /// Source: starts the move. The step succeeds only once, so only one leader ever copies keys for a move.
    case begin(id: UInt32, SlotRange)
    /// Source: stops serving the slots.
    case freeze(id: UInt32)
    /// Source: gives the slots up. Of `release` and `abort`, the first in the log wins.
    case release(id: UInt32)
    /// Source: keeps the slots.
    case abort(id: UInt32)

    /// Target: stages the next chunk of a ``SlotExport``.
    case copy(id: UInt32, chunk: Int)
    /// Target: succeeds if the staged keys have this checksum.
    case verify(id: UInt32, chunks: Int, digest: UInt64)
    /// Target: serves the staged keys.
    case own(id: UInt32, Handover)
    /// Target: drops the staged keys of a move that was aborted.
    case discard(id: UInt32)

    /// Any group: sets the barrier of a backup, unless there is one.
    case hold(BackupBarrier)
    case resume(barrier: UInt64)
    /// A group that replaces a lost one: takes over its slots.
    case adopt(GroupAdoption)

    /// The first machine version that has the step.
    var version: MachineVersion {
        switch self {
        case .initialize, .begin, .freeze, .release, .abort, .copy, .verify, .own, .discard:
            StoreFeature.sharding.version
        case .hold, .resume, .adopt: StoreFeature.selfHealing.version
        }
    }

    /// True if a command is an `own` step.
    package static func isHandover(_ command: KVCommand) -> Bool {
        guard command.id.name == "kv.move" else { return false }
        let step: MoveStep? = command.withCall(at: 0) { try? $0.next().bytes.decoded() as MoveStep }
        return if case .own = step { true } else { false }
    }

    func apply(with chunk: ByteView, to store: inout KVStore) throws(KVError) -> any StoreWork {
        guard version <= max(store.version, StoreFeature.sharding.version) else { throw .syntax }
        if case .initialize(let group, let secret) = self, store.sharding == nil {
            guard store.statistics.keys == 0, group != .directory, group != .elsewhere else {
                throw .outdatedStep
            }
            store.replaceSecret(by: PlaceSecret(secret))
            store.databases.first.startSharding(
                ShardState(GroupSlots(group: group, owners: SlotOwners(.elsewhere))))
            return FinishedWork(reply: .ok)
        }
        guard let state = store.sharding else { throw .outdatedStep }
        let (source, target) = (MoveSource(state: state), MoveTarget(state: state))
        switch self {
        case .initialize: break
        case .begin(let id, let slots): try source.begin(id, slots)
        case .freeze(let id): try source.freeze(id)
        case .release(let id): return try source.release(id, from: store)
        case .abort(let id): try source.abort(id)
        case .copy(let id, let number): try target.copy(id, number, chunk, to: &store)
        case .verify(let id, let chunks, let digest):
            try target.verify(id, chunks, digest, in: store)
        case .own(let id, let handover): return try target.own(id, handover, in: &store)
        case .discard(let id): try target.discard(id, from: &store)
        case .hold(let barrier):
            guard state.slots.barrier == nil else { throw .outdatedStep }
            state.slots.barrier = barrier
        case .resume(let id): if state.slots.barrier?.id == id { state.slots.barrier = nil }
        case .adopt(let adoption): return try adoption.apply(to: &store, state)
        }
        return FinishedWork(reply: .ok)
    }
}

/// Applies the steps of a move's source.
private struct MoveSource {
    let state: ShardState

    /// True if a move is later than the last one, and that one has been decided.
    private func isNew(_ id: UInt32) -> Bool {
        guard let last = state.slots.outgoing else { return true }
        return id > last.id && last.stage != .copying && last.stage != .frozen
    }

    func begin(_ id: UInt32, _ slots: SlotRange) throws(KVError) {
        guard isNew(id), state.slots.owners.areAll(slots, of: state.slots.group) else {
            throw .outdatedStep
        }
        state.slots.outgoing = GroupSlots.Outgoing(id: id, slots: slots, stage: .copying)
    }

    func freeze(_ id: UInt32) throws(KVError) {
        guard let move = state.slots.outgoing, move.id == id, move.stage == .copying else {
            throw .outdatedStep
        }
        guard state.transactions.oldestTime(in: move.slots) == nil else {
            state.transactions.drainingMove = id
            state.transactions.record(UInt64(id))
            throw .slotsHaveTransactions
        }
        state.slots.outgoing?.stage = .frozen
        assert(!state.slots.serves(move.slots.lowerBound), "frozen slots are not served")
        assert(state.frozenDatabase == move.slots.database, "nothing expires in a frozen database")
    }

    func release(_ id: UInt32, from store: borrowing KVStore) throws(KVError) -> any StoreWork {
        guard let move = state.slots.outgoing, move.id == id, move.stage == .frozen else {
            throw .outdatedStep
        }
        let swappedAt: UInt64 = store.databases.read(move.slots.database) { $0.swappedAt.rawValue }
        let reportsSwap: Bool =
            move.slots.database != 0 || swappedAt > 0 && store.semantics.has(.swapRevisions)
        let handover: Handover = Handover(
            source: state.slots.group, slots: move.slots, time: store.now,
            revision: store.index.rawValue, logIndex: store.logIndex.rawValue,
            swappedAt: reportsSwap ? swappedAt : nil,
            offset: store.clock.setting.offset == 0 ? nil : store.clock.setting.offset,
            scriptTime: store.latestScriptTime == 0 ? nil : store.latestScriptTime)
        state.slots.outgoing?.stage = .released(handover)
        state.slots.owners.assign(move.slots, to: .elsewhere)
        state.slots.lastRelease = handover.logIndex
        state.retries.remove(move.slots)
        return SlotDeletion(slots: move.slots[...])
    }

    func abort(_ id: UInt32) throws(KVError) {
        if isNew(id) {
            assert(state.slots.frozen == nil, "the abort of a later move does not thaw slots")
            state.slots.outgoing = GroupSlots.Outgoing(
                id: id, slots: KeySlot.all, stage: .aborted(wasFrozen: false))
            return
        }
        guard let move = state.slots.outgoing, move.id == id,
            move.stage == .copying || move.stage == .frozen
        else { throw .outdatedStep }
        state.slots.outgoing?.stage = .aborted(wasFrozen: move.stage == .frozen)
        if move.stage == .frozen {
            state.slots.owners.assign(move.slots, to: state.slots.group, epoch: id)
            assert(state.slots.serves(move.slots.lowerBound), "an abort thaws the frozen slots")
        }
    }
}

/// Deletes the keys of released slots. Watchers of database 0 are not told, because the keys live on in another group.
struct SlotDeletion: StoreWork {
    var slots: Slice<SlotRange>

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        if slots.base.database != 0 {
            store.databases.flush(slots.base.database)
            return .ok
        }
        while let slot = slots.first {
            guard steps > 0 else { return nil }
            guard let (key, position) = store.databases.first.findLast(in: slot) else {
                slots.removeFirst()
                continue
            }
            assert(
                store.slots?.owners[slot].group == .elsewhere,
                "keys are deleted only after their slot has left the group")
            steps -= 1 + position.entry.memoryBytes / Shard.bytesFreedPerStep
            store.databases.first.remove(key, at: position, .slotDeparture)
        }
        return .ok
    }
}
