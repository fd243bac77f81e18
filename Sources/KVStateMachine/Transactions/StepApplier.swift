// SPDX-License-Identifier: Apache-2.0

import Raft

/// Applies the steps of transactions across groups. It has no state of its own.
struct StepApplier {
    private let state: ShardState
    private let table: TransactionTable

    init(_ state: ShardState) { (self.state, table) = (state, state.transactions) }

    func apply(_ step: TransactionStep, to store: inout KVStore) -> any StoreWork {
        assert(state.workspace == nil, "a workspace does not outlive its log entry")
        table.record(store.index.rawValue)
        switch step {
        case .prepare(let step):
            store.clock.place.nonce = step.id.nonce
            if let earlier = step.predecessor {
                guard !table.isDecided(earlier), table.unlock(earlier, in: &store.databases) != nil
                else {
                    return FinishedWork(reply: StepOutcome.outdated(floor: table.ended.floor).reply)
                }
                table.ended.add(earlier)
            }
            return start(step, in: store)
        case .decide(let step):
            if let reply = refusal(of: step, in: &store) { return FinishedWork(reply: reply) }
            return start(step, in: &store)
        case .commit(let step):
            guard state.slots.serves(step.slot) else { return FinishedWork(reply: .redirect) }
            guard let lock = unlock(for: step, in: &store)
            else {
                return FinishedWork(
                    reply: StepOutcome.committed(
                        table.ended.reply(of: step.marker.id, in: step.slot)
                    ).reply)
            }
            step.marker.note(.transactionBegan, in: store.news)
            store.clock.place.nonce = lock.id.nonce
            store.raiseScriptTime(to: step.scriptTime)
            return CommitWork(step, lock, table)
        case .lock(let lock):
            return FinishedWork(
                reply: store.semantics.has(.pipelineLocks)
                    ? lock.apply(to: state, at: store.now) : .redirect)
        case .abort(let id, let slot): return FinishedWork(reply: abort(id, slot, in: &store))
        case .finish(let id, let replies):
            finish(id, replies, in: &store)
            return FinishedWork(reply: .ok)
        }
    }

    private func start(_ step: TransactionStep.Prepare, in store: borrowing KVStore)
        -> any StoreWork
    {
        let wasLocked: Bool = table.locks[step.id] != nil
        let reply: KVReply = prepare(step, in: store)
        let prepared: any StoreWork = CallTrial(step, reply: reply) ?? FinishedWork(reply: reply)
        guard !wasLocked, table.locks[step.id] != nil else { return prepared }
        var trial: TrialRun? = TrialRun(of: step.part.commands, store.semantics) {
            limit, growth, store in
            assert(table.locks[step.id] != nil, "a participant's keys stay locked during its trial")
            guard let limit else {
                // The data limit cannot stop the commit, so the limit on open transactions bounds what they will add.
                if store.limits.data > 0, store.semantics.has(.atomicLimits) {
                    table.locks.addBytes(growth, to: step.id)
                }
                return prepared
            }
            table.unlock(step.id, in: &store.databases)
            return FinishedWork(reply: StepOutcome.ended(.error(limit)).reply)
        }
        if step.isBatch { trial?.maximumReplyBytes = CommitWork.recoveredReplyBytes }
        return trial ?? prepared
    }

    private func start(_ step: TransactionStep.Decide, in store: inout KVStore) -> any StoreWork {
        let trial: TrialRun? = TrialRun(of: step.part.commands, store.semantics) {
            limit, _, store in
            guard let limit else { return DecisionWork(step, state, in: &store) }
            return FinishedWork(reply: StepOutcome.ended(.error(limit)).reply)
        }
        // Scripts and shipped values run in a workspace, which can be discarded.
        if let trial, step.participants.allSatisfy(\.images.isEmpty),
            !step.part.commands.hasScriptItems
        {
            return trial
        }
        return DecisionWork(step, state, in: &store)
    }

    /// Unlocks the keys of a `commit` that crashes members, so that the home does not send it forever.
    func skip(_ step: TransactionStep, in store: inout KVStore) {
        guard case .commit(let step) = step,
            unlock(for: step, in: &store) != nil
        else { return }
        table.ended.add(step.marker.id, reply: .wire(KVReply.error(.partlySkipped)), in: step.slot)
        table.record(store.index.rawValue)
        step.marker.note(.transactionBegan, in: store.news)
        step.marker.note(.transactionEnded, in: store.news)
    }

    /// Releases the lock that a `commit` is for, and only if that lock names the same slot.
    ///
    /// A repeated `commit` follows its slot. The slot may have moved to the home, or to another participant that still
    /// holds its own lock.
    private func unlock(for step: TransactionStep.Commit, in store: inout KVStore)
        -> TransactionLock?
    {
        guard table.locks[step.marker.id]?.slot == step.slot else { return nil }
        return table.unlock(step.marker.id, in: &store.databases)
    }

    /// The reply that explains why a transaction cannot lock some keys; nil if it can.
    private func obstacle(to id: TransactionID, _ part: TransactionStep.Part) -> KVReply? {
        guard !table.ended.mayContain(id), !table.isDecided(id), table.locks[id] == nil else {
            return StepOutcome.outdated(floor: table.ended.floor).reply
        }
        let keys: CommandKeys = CommandKeys(names: part.keys)
        let draining: SlotRange? = state.drainingSlots
        guard part.keys.allSatisfy({ $0.isServed(by: state.slots) && !$0.overlaps(draining) })
        else { return .redirect }
        guard table.locks.conflict(with: keys) == nil else { return .locked }
        return table.isFull ? .error(.tooManyOpenTransactions) : nil
    }

    private func failure(of conditions: [KeyCondition], in store: borrowing KVStore) -> StepOutcome?
    {
        for condition in conditions {
            if let failure = condition.failure(in: store.databases) { return failure }
        }
        return nil
    }

    private func prepare(_ step: TransactionStep.Prepare, in store: borrowing KVStore) -> KVReply {
        store.lookups.pass(64 * step.part.keys.count)
        if let reply = obstacle(to: step.id, step.part) { return reply }
        if let failure = failure(of: step.part.conditions, in: store) { return failure.reply }
        let watched: Set<DatabaseKey> = Set(step.part.conditions.map(\.key))
        var images: [KeyImage] = []
        let shipped: Int = step.visitExports(in: store.databases) { image, entry in
            var image: KeyImage = image
            (image.bytes, image.isWatched) = (
                KeyImage.bytes(of: entry), watched.contains(image.key)
            )
            images.append(image)
        }
        guard shipped <= TransactionLimits.shippedBytes else {
            return StepOutcome.ended(.error(.shipsTooMuch)).reply
        }
        let byteCount: Int = step.part.keys.reduce(shipped + step.part.commands.byteCount) {
            $0 + $1.name.count + 64
        }
        let lock: TransactionLock = TransactionLock(
            id: step.id, homeSlot: step.homeSlot, time: store.now,
            part: TransactionStep.Part(keys: step.part.keys, commands: step.part.commands),
            byteCount: UInt32(clamping: byteCount))
        assert(!table.ended.mayContain(lock.id), "a transaction that has ended takes no lock")
        assert(!step.part.keys[0].overlaps(state.slots.frozen), "a frozen slot takes no new lock")
        table.locks.add(lock)
        table.startCount &+= 1
        return StepOutcome.prepared(
            TransactionStep.Participant(
                group: state.slots.group, slot: lock.slot, preparedAt: store.logIndex.rawValue,
                images: images, offset: store.clock.setting.offset,
                scriptTime: store.latestScriptTime)
        ).reply
    }

    /// - Returns: nil if the home's commands are to run.
    private func refusal(of step: TransactionStep.Decide, in store: inout KVStore) -> KVReply? {
        store.lookups.pass(64 * step.part.keys.count)
        let wasPrepared: Bool =
            !table.isDecided(step.id) && table.unlock(step.id, in: &store.databases) != nil
        let obstacle: KVReply? = wasPrepared ? nil : obstacle(to: step.id, step.part)
        // The coordinator aborts the participants after any refusal, so a duplicate of this step must not succeed.
        table.ended.add(step.id)
        if let obstacle { return obstacle }
        if let known = state.retries.check(step.identity, at: store.now, command: step.digest) {
            return StepOutcome.ended(known).reply
        }
        let failure: StepOutcome? =
            step.refusal.map(StepOutcome.ended) ?? failure(of: step.part.conditions, in: store)
        return failure.map { end(step, with: $0, in: store) }
    }

    /// Ends a transaction that has changed nothing. A failed `WATCH` is recorded, so that a retry gets the same reply.
    ///
    /// If the home needs another round, it locks its keys under the next id.
    func end(_ step: TransactionStep.Decide, with failure: StepOutcome, in store: borrowing KVStore)
        -> KVReply
    {
        assert(table.ended.mayContain(step.id), "a duplicate of a refused decide is refused too")
        assert(
            table.locks[step.id] == nil && !table.isDecided(step.id),
            "a refused transaction has neither a lock nor a decision in its home")
        if case .ended(.unmet) = failure { keep(.unmet, of: step, in: store) }
        if case .needsRound = failure {
            if let reply = obstacle(to: step.id.next, step.part) { return reply }
            table.locks.add(
                TransactionLock(
                    id: step.id.next, homeSlot: step.part.keys[0].slot, time: store.now,
                    part: TransactionStep.Part(keys: step.part.keys),
                    byteCount: UInt32(clamping: step.part.commands.byteCount)))
            table.startCount &+= 1
        }
        return failure.reply
    }

    /// Records the decision of a transaction whose commands have run in the home.
    func decide(
        _ step: TransactionStep.Decide, _ commits: [TransactionStep.Commit], reply: KVReply,
        in store: borrowing KVStore
    ) -> KVReply {
        assert(commits.count == step.participants.count, "every participant gets one commit")
        assert(!table.isDecided(step.id), "a transaction is decided at most once")
        assert(table.ended.mayContain(step.id), "a late decide is refused even after finish")
        assert(table.locks[step.id] == nil, "the home's prepare lock ends before the decision")
        guard !commits.isEmpty else {
            let whole: KVReply = step.layout.merge([reply])
            keep(whole, of: step, in: store)
            return StepOutcome.ended(whole).reply
        }
        let slot: UInt16 = step.part.keys[0].slot
        let isKept: Bool = step.identity.isSome && RetryRecords.mayKeep(reply)
        table.add(
            TransactionDecision(
                id: step.id, slot: slot, time: store.now, commits: commits, identity: step.identity,
                digest: step.digest, layout: isKept ? step.layout : nil, reply: isKept ? reply : nil
            ))
        table.startCount &+= 1
        // Keep the first key locked. A retry has the same first key, and must wait until `finish` stores the retry
        // record.
        if step.identity.isSome {
            table.locks.add(
                TransactionLock(
                    id: step.id, homeSlot: slot, time: store.now,
                    part: TransactionStep.Part(keys: [step.part.keys[0]]), byteCount: 0))
        }
        return StepOutcome.decided(commits, reply).reply
    }

    private func keep(
        _ reply: KVReply, of step: TransactionStep.Decide, in store: borrowing KVStore
    ) {
        state.retries.keep(
            reply, of: step.identity, command: step.digest, slot: step.part.keys[0].slot,
            index: store.index.rawValue, at: store.now)
    }

    private func abort(_ id: TransactionID, _ slot: UInt16, in store: inout KVStore) -> KVReply {
        guard state.slots.serves(slot) else { return .redirect }
        guard !table.isDecided(id) else { return StepOutcome.alreadyDecided.reply }
        table.unlock(id, in: &store.databases)
        table.ended.add(id)
        return StepOutcome.aborted.reply
    }

    private func finish(_ id: TransactionID, _ replies: [KVReply]?, in store: inout KVStore) {
        guard let decision = table.removeDecision(id) else { return }
        table.unlock(id, in: &store.databases)
        var reply: KVReply = .error(.transactionReplyLost)
        if let replies, let layout = decision.layout, let own = decision.reply {
            reply = layout.merge([own] + replies)
        }
        state.retries.keep(
            reply, of: decision.identity, command: decision.digest, slot: decision.slot,
            index: store.index.rawValue, at: store.now)
    }
}

extension TransactionStep.Prepare {
    /// Calls `body` for each exported key, until the limit on shipped bytes is reached.
    ///
    /// `body` gets an image without the value's bytes, and the key's entry if the value is shipped.
    /// - Returns: The bytes to ship.
    @discardableResult
    func visitExports(
        in databases: borrowing Databases, _ body: (KeyImage, Entry?) -> Void
    )
        -> Int
    {
        let whole: Set<DatabaseKey> = Set(wholeKeys)
        let asked: Set<DatabaseKey> = Set(round?.questions.map(\.key) ?? [])
        var byteCount: Int = 0
        for key in exports {
            guard !key.isWhole else {
                body(KeyImage(key: key), nil)
                databases.read(key.database) { keyspace in
                    let now: Int64 = keyspace.now
                    keyspace.visitEntries(from: KeyPlace(rawValue: 0)) { _, entry in
                        // The overhead bounds the number of keys.
                        byteCount += 64 + entry.key.count + entry.contentBytes
                        guard byteCount <= TransactionLimits.shippedBytes else { return false }
                        if !entry.isDue(at: now) {
                            body(
                                KeyImage(key: DatabaseKey(entry.key.bytes, in: key.database)), entry
                            )
                        }
                        return true
                    }
                }
                continue
            }
            let entry: Entry? = key.read(in: databases) {
                $1.noteAccess($0)
                return $1.peek($0)
            }
            var image: KeyImage = KeyImage(key: key)
            if let entry, let round, !whole.contains(key) {
                if round.keeps(entry) || byteCount + entry.contentBytes > optionalBytes {
                    image.outline = KeyOutline(
                        entry, sampleCount: asked.contains(key) ? round.sampleCount : 0,
                        sampleBytes: Int(optionalBytes) / max(1, asked.count))
                }
            } else if let entry, !whole.contains(key) {
                let isLarge: Bool =
                    entry.contentBytes > TransactionLimits.standInBytes
                    && (optionalBytes < .max || entry.hasType(.list) || entry.hasType(.stream))
                if isLarge || byteCount + entry.contentBytes > optionalBytes {
                    image.standIn = StandIn(entry)
                }
            }
            let shipped: Entry? = image.standIn == nil && image.outline == nil ? entry : nil
            byteCount += image.byteCount + (shipped?.contentBytes ?? 0)
            guard byteCount <= TransactionLimits.shippedBytes else { break }
            body(image, shipped)
        }
        return byteCount
    }
}

extension KVError {
    fileprivate static let partlySkipped: KVError = KVError(
        "ERR a part of the transaction crashed its group and was skipped; the other groups have applied their parts"
    )
}
