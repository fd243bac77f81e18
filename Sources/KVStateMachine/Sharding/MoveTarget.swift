// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Applies the steps of a move's target.
struct MoveTarget {
    let state: ShardState

    func copy(_ id: UInt32, _ number: Int, _ chunk: ByteView, to store: inout KVStore)
        throws(KVError)
    {
        // The directory starts a move only after it has closed the target's previous one.
        if id > state.slots.incoming?.id ?? 0, number == 0, state.slots.group != .directory {
            clear(&store)
            state.slots.incoming = GroupSlots.Incoming(id: id)
            assert(
                store.stagedKeyCount == 0 && state.partialRecord.isEmpty,
                "a move inherits no staged data from an earlier one")
        }
        guard let move = state.slots.incoming, move.id == id, move.stage == .receiving,
            move.chunkCount == number
        else { throw .outdatedStep }
        state.slots.incoming?.chunkCount += 1
        store.lookups.pass(bytes: chunk.count * 4)
        unsafe state.partialRecord.append(contentsOf: chunk.buffer)
        do throws(DecodingFailure) {
            try stageRecords(in: &store)
        } catch {
            try discard(id, from: &store)
            throw KVError("ERR a chunk of the move is damaged: expected \(error.expected)")
        }
    }

    func verify(_ id: UInt32, _ chunks: Int, _ digest: UInt64, in store: borrowing KVStore)
        throws(KVError)
    {
        guard let move = state.slots.incoming, move.id == id, move.isOpen, move.chunkCount == chunks
        else { throw .outdatedStep }
        let staged: UInt64 = store.databases.read(Databases.staging) { $0.shards.digest }
        guard staged == digest, state.partialRecord.isEmpty else {
            throw KVError("ERR the copied keys differ from those of the source")
        }
        state.slots.incoming?.stage = .ready
    }

    func own(_ id: UInt32, _ handover: Handover, in store: inout KVStore) throws(KVError)
        -> any StoreWork
    {
        guard let move = state.slots.incoming, move.id == id,
            move.stage == .ready || move.stage == .owned
        else { throw .outdatedStep }
        guard move.stage == .ready else { return FinishedWork(reply: .ok) }
        let database: UInt8 = handover.slots.database
        // Wait while a transaction locks the whole database. It has handled these keys in the source, and must not see
        // them again.
        guard !state.transactions.locks.locksAll(of: database) else { throw .slotsHaveTransactions }
        let isForeign: Bool =
            database == 0
            ? state.slots.owners.areAll(handover.slots, of: .elsewhere)
            : !state.slots.serves(handover.slots.lowerBound)
        guard isForeign, handover.revision < 1 << 62, 0..<1 << 53 ~= handover.time,
            ClockSetting.range.contains(handover.offset ?? 0)
        else { throw KVError("ERR the handover has invalid slots, or an invalid revision or time") }
        state.slots.incoming?.stage = .owned
        state.slots.owners.assign(handover.slots, to: state.slots.group, epoch: id)
        let shift: Int64 = Self.timeShift(of: handover, in: store)
        // A key that had expired in the source must not come back.
        store.clock.time = max(store.clock.time, ClusterTime(milliseconds: handover.time + shift))
        store.raiseScriptTime(to: handover.scriptTime ?? 0)
        if store.index.rawValue <= handover.revision {
            // The offset is negative if the log of a promoted group is longer than that of its source.
            store.revisionOffset &+= handover.revision + 1 - store.index.rawValue
            store.clock.index = LogIndex(handover.revision + 1)
        }
        var retries: ByteReader = ByteReader(state.incomingRetries)
        try? state.retries.merge(from: &retries, shiftedBy: shift)
        // A new group may not have the machine version of transactions yet. If the source has used them, all nodes support it.
        if retries.remaining > 0 {
            try? state.transactions.ended.merge(from: &retries)
            state.transactions.record(UInt64(id))
        }
        state.incomingRetries = []
        if database == 0 {
            store.news.noteArrival(from: handover.source, releasedAt: handover.logIndex)
        } else {
            store.databases.change(database) {
                $0.noteSwap(at: LogIndex(min(handover.revision, handover.swappedAt ?? 0)))
            }
        }
        assert(store.index.rawValue > handover.revision, "revisions keep rising across a move")
        assert(store.now >= handover.time + shift, "a key that expired in the source stays expired")
        store.search.endMove()
        store.allocator.cache?.movingAddress = 0
        let adoption: SlotAdoption = SlotAdoption(
            slots: handover.slots[...],
            handover: store.semantics.has(.swapRevisions) ? handover : nil)
        return shift == 0 ? adoption : StagedTimeShift(by: shift, then: adoption)
    }

    /// What to add to the source's times.
    private static func timeShift(of handover: Handover, in store: borrowing KVStore) -> Int64 {
        let shift: Int64 = store.clock.setting.offset - (handover.offset ?? 0)
        guard store.semantics.has(.steadyTTLs) else { return shift }
        // With correct offsets, the release time is less than a second ahead of this store's time.
        // Moving the clock further forward would make the target's own keys expire early.
        return handover.time + shift > store.now + 1000 ? store.now - handover.time : shift
    }

    func discard(_ id: UInt32, from store: inout KVStore) throws(KVError) {
        guard let move = state.slots.incoming, move.id == id, move.isOpen else {
            throw .outdatedStep
        }
        state.slots.incoming?.stage = .discarded
        clear(&store)
    }

    func clear(_ store: inout KVStore) {
        store.databases.flush(Databases.staging)
        store.search.endMove()
        store.allocator.cache?.movingAddress = 0
        state.partialRecord = []
        state.incomingRetries = []
    }

    /// Stages the complete records at the start of ``ShardState/partialRecord``. ``MoveRecord`` describes them.
    private func stageRecords(in store: inout KVStore) throws(DecodingFailure) {
        var end: Int = 0
        defer {
            // A new array, so that a large record's memory is returned.
            if end > 0 { state.partialRecord = Array(state.partialRecord[end...]) }
        }
        while state.partialRecord.count - end >= MoveRecord.headerBytes {
            var header = ByteReader(state.partialRecord, in: end..<state.partialRecord.count)
            let (kind, length): (UInt8, UInt64) = (try header.read(), try header.read())
            guard length <= header.remaining else { return }
            end = header.position + Int(length)
            var record: ByteReader = ByteReader(state.partialRecord, in: header.position..<end)
            guard let kind = MoveRecord(rawValue: kind) else {
                throw DecodingFailure("a kind of record, not \(kind)", at: header.position)
            }
            if store.indexCount > 0, state.slots.incoming?.database == nil {
                // The key is indexed now, and hidden until the handover.
                (try? Self.key(of: kind, in: record))?.withView {
                    _ = store.search.mark($0, isDeferred: false)
                }
            }
            try store.databases.change(Databases.staging) { staging throws(DecodingFailure) in
                try staging.withStorage { shards throws(DecodingFailure) in
                    try stage(kind, from: &record, into: &shards)
                }
            }
            try record.finish()
        }
    }

    /// The key that a record adds or changes.
    private static func key(of kind: MoveRecord, in record: ByteReader)
        throws(DecodingFailure) -> [UInt8]?
    {
        var reader: ByteReader = record
        switch kind {
        case .key: try SnapshotCodec.skipToKey(&reader)
        case .plainEdit, .edit, .stringPart: break
        case .removal, .database, .retries: return nil
        }
        return try reader.readCounted()
    }

    private func stage(
        _ kind: MoveRecord, from record: inout ByteReader, into shards: inout Shards
    ) throws(DecodingFailure) {
        if kind != .stringPart { shards[0].allocator.cache?.movingAddress = 0 }
        switch kind {
        case .key: try SnapshotCodec.stageKey(from: &record, into: &shards)
        case .plainEdit, .edit:
            let edit: CollectionEdit = try CollectionEdit(kind, from: &record)
            try edit.apply(from: &record, to: &shards)
        case .stringPart: try StringPart.apply(from: &record, to: &shards)
        case .removal:
            let (slot, position): (UInt16, UInt64) = (try record.read(), try record.read())
            while let (at, hash) = shards.find(in: slot, at: position) {
                shards[hash].remove(at: at, hash)
            }
        case .database: state.slots.incoming?.database = try record.read(UInt8.self)
        case .retries: state.incomingRetries = try record.read(count: record.remaining)
        }
    }
}

/// Moves the staged keys into their database. Each keeps its revision and its expiry time.
struct SlotAdoption: StoreWork {
    var slots: Slice<SlotRange>
    /// nil if the revisions that the keys store need no correction.
    var handover: Handover?

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        assert(
            store.slots?.owners[slots.base.lowerBound].group == store.slots?.group,
            "staged keys become visible only in slots that the group owns")
        if slots.base.database != 0 {
            store.databases.adoptStagedKeys(as: slots.base.database)
            return .ok
        }
        while let slot = slots.first {
            guard steps > 0 else { return nil }
            let taken: (entry: Entry, deadline: Int64?)? = store.databases.change(Databases.staging)
            { staging in
                guard let (key, position) = staging.findLast(in: slot) else { return nil }
                return staging.take(key, at: position)
            }
            guard let (entry, deadline) = taken else {
                slots.removeFirst()
                continue
            }
            steps -= 1
            store.databases.first.adoptArrived(
                entry, as: Key(entry.key), deadline: deadline,
                revision: handover?.revision(of: entry) ?? entry.revision)
        }
        return .ok
    }
}

extension Handover {
    /// The low bits of the revision that a key had in the source. See ``Keyspace/revision(of:)``.
    ///
    /// Database 0 mixes the keys of many sources, so a swap in the source has to be recorded in each key.
    fileprivate func revision(of entry: Entry) -> UInt32 {
        let written: UInt64 =
            revision &- UInt64(UInt32(truncatingIfNeeded: revision) &- entry.revision)
        return UInt32(truncatingIfNeeded: max(written, min(revision, swappedAt ?? 0)))
    }
}
