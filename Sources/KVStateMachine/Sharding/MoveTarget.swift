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
        let staged: UInt64 = store.withDatabase(KVStore.stagingDatabase) { $0.shards.digest }
        guard staged == digest, state.partialRecord.isEmpty else {
            throw KVError("ERR the copied keys differ from those of the source")
        }
        state.slots.incoming?.stage = .ready
    }

    func own(_ id: UInt32, _ handover: Handover, in store: inout KVStore) throws(KVError)
        -> any LongWork
    {
        guard let move = state.slots.incoming, move.id == id,
            move.stage == .ready || move.stage == .owned
        else { throw .outdatedStep }
        guard move.stage == .ready else { return FinishedWork(reply: .ok) }
        guard state.slots.owners.areAll(handover.slots, of: .elsewhere),
            handover.revision < 1 << 62, handover.time < 1 << 53
        else { throw KVError("ERR the handover has invalid slots, or an invalid revision or time") }
        state.slots.incoming?.stage = .owned
        state.slots.owners.assign(handover.slots, to: state.slots.group, epoch: id)
        store.clusterTime = max(store.clusterTime, ClusterTime(milliseconds: handover.time))
        if store.index.rawValue <= handover.revision {
            store.revisionOffset += handover.revision + 1 - store.index.rawValue
            store.index = LogIndex(handover.revision + 1)
        }
        var retries: ByteReader = ByteReader(state.incomingRetries)
        try? state.retries.merge(from: &retries)
        state.incomingRetries = []
        store.news.noteArrival(from: handover.source, releasedAt: handover.logIndex)
        return SlotAdoption(slots: handover.slots[...])
    }

    func discard(_ id: UInt32, from store: inout KVStore) throws(KVError) {
        guard let move = state.slots.incoming, move.id == id, move.isOpen else {
            throw .outdatedStep
        }
        state.slots.incoming?.stage = .discarded
        clear(&store)
    }

    func clear(_ store: inout KVStore) {
        store.removeAll(in: KVStore.stagingDatabase)
        state.partialRecord = []
        state.incomingRetries = []
    }

    /// Stages the complete records at the start of ``ShardState/partialRecord``. ``SlotExport`` describes them.
    private func stageRecords(in store: inout KVStore) throws(DecodingFailure) {
        var end: Int = 0
        defer {
            // A new array, so that a large record's memory is returned.
            if end > 0 { state.partialRecord = Array(state.partialRecord[end...]) }
        }
        while state.partialRecord.count - end >= SlotExport.headerBytes {
            var header = ByteReader(state.partialRecord, in: end..<state.partialRecord.count)
            let (kind, length): (UInt8, UInt64) = (try header.read(), try header.read())
            guard length <= header.remaining else { return }
            end = header.position + Int(length)
            var record: ByteReader = ByteReader(state.partialRecord, in: header.position..<end)
            switch SlotExport.RecordKind(rawValue: kind) {
            case .key:
                try store.changeDatabase(KVStore.stagingDatabase) { staging in
                    Result { () throws(DecodingFailure) in try staging.stageKey(from: &record) }
                }.get()
            case .edit:
                try store.changeDatabase(KVStore.stagingDatabase) { staging in
                    Result { () throws(DecodingFailure) in
                        try CollectionCopy.applyEdit(from: &record, to: &staging)
                    }
                }.get()
            case .removal:
                let (slot, position): (UInt16, UInt64) = (try record.read(), try record.read())
                store.changeDatabase(KVStore.stagingDatabase) { staging in
                    while let (at, hash) = staging.shards.find(in: slot, at: position) {
                        staging.shards[hash].remove(at: at, hash)
                    }
                }
            case .retries: state.incomingRetries = try record.read(count: record.remaining)
            case nil: throw DecodingFailure("a kind of record, not \(kind)", at: header.position)
            }
            try record.finish()
        }
    }
}

extension Shards {
    /// The sum of the keys' digests.
    fileprivate var digest: UInt64 {
        var sum: UInt64 = 0
        for shard in indices { sum &+= self[shard].digest }
        return sum
    }
}

/// Moves the staged keys into database 0. Each keeps its revision and its expiry time.
struct SlotAdoption: LongWork {
    var slots: Slice<SlotRange>

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        while let slot = slots.first {
            guard steps > 0 else { return nil }
            let taken: (entry: Entry, hash: KeyHash, deadline: Int64?)? = store.changeDatabase(
                KVStore.stagingDatabase
            ) { staging in
                guard let (position, hash) = staging.shards.findLast(in: slot) else { return nil }
                let deadline: Int64? = position.entry.hasDeadline ? position.entry.deadline : nil
                return (staging.shards[hash].take(at: position, hash), hash, deadline)
            }
            guard let (entry, hash, deadline) = taken else {
                slots.removeFirst()
                continue
            }
            steps -= 1
            // The lookup lets a growing table take its next step. It finds only a key that was routed wrongly.
            if let stray = store.shards[hash].find(Key(bytes: entry.key, hash: hash)) {
                store.shards[hash].remove(at: stray, hash)
            }
            store.shards[hash].adopt(entry, hash, deadline: deadline, revision: entry.revision)
            // A watcher's initial sync may have come too late for the source and too early for this group.
            store.news.note(.set, entry.key, entry, in: 0)
        }
        return .ok
    }
}
