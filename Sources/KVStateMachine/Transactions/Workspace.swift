// SPDX-License-Identifier: Apache-2.0

import Raft

/// Owns the copies on which the home runs a transaction that has scripts, or that needs values of other groups.
///
/// No key changes until the commands have ended, so the transaction can still be refused. A copy of a large collection shares
/// its nodes. The workspace exists during one log command, and is not part of the state.
final class Workspace {
    /// Why the commands have to stop, and their results be discarded.
    private(set) var failure: StepOutcome?
    /// See ``TransactionStep/Decide/isBatch``. Each script then has only the slots of its own keys.
    let isBatch: Bool
    private let state: ShardState
    /// The change recorder of each workspace database that is in use.
    private var news: [(database: UInt8, record: News)] = []
    /// The databases that have been copied whole, each with the slots that one group has of it.
    private var wholes: [(copy: WorkspaceKey, slots: [SlotRange])] = []
    /// The databases that have been flushed or swapped. Never iterated.
    private var replaced: Set<UInt8> = []
    private let semantics: Semantics
    /// The time of the log entry. The commands may run at an earlier one.
    private let time: ClusterTime
    /// How far the home's clock is ahead of each participant's.
    private let shifts: [Int64]
    /// nil for a transaction without a ``CallRound``.
    private let recorder: CallRecorder?
    /// The copies by key. Never iterated: `order` has them in a deterministic order.
    private var copies: [DatabaseKey: WorkspaceKey] = [:]
    private var order: [WorkspaceKey] = []
    /// The `SPUBLISH` commands that participants run when they commit.
    private var messages: [(participant: Int, command: KVCommand)] = []
    /// The running command, if it uses stand-ins.
    private var running: (command: KVCommand, uses: [(copy: WorkspaceKey, use: StandIn.Use)])?
    private var own: OwnKeyCopies = OwnKeyCopies()
    private var copiedBytes: Int = 0
    private var resultBytes: Int = 0
    private var swappedCount: Int = 0
    private var overwrittenBytes: Int = 0

    /// Once overwritten change events take this many bytes, watchers get only the last change of each key.
    private static var maximumOverwrittenBytes: Int { 1 << 20 }

    init(_ state: ShardState, for step: TransactionStep.Decide, in store: inout KVStore) {
        (self.state, time, semantics) = (state, store.clock.time, store.semantics)
        let offset: Int64 = store.clock.setting.offset
        shifts = step.participants.map { offset - $0.offset }
        (recorder, isBatch) = (step.round == nil ? nil : CallRecorder(), step.isBatch)
    }

    var keyCount: Int { order.count }

    /// Asks for another round if a reply was guessed. Any other failure may then come from a wrong guess.
    func endRound(_ number: UInt8, at time: Int64, _ readings: RoundReadings) {
        guard recorder?.remote.hasGuessed == true else { return }
        failure = .needsRound(
            CallRound(
                number: number &+ 1, time: time,
                questions: order.compactMap { $0.remote?.question },
                readings: readings.rewound
            ))
    }

    // MARK: Loading

    func load(_ image: KeyImage, of participant: Int, into store: inout KVStore) {
        let copy: WorkspaceKey = add(image.key, of: participant, in: &store)
        guard !image.key.isWhole else { return }
        guard KeyImage.restore(image.bytes, as: image.key, in: &store) else {
            return failure = .ended(.error(.syntax))
        }
        let shift: Int64 = shifts[participant]
        KeyImage.shiftTimes(of: image.key, by: shift, in: &store)
        copy.remote = image.outline.map { RemoteKey(image.key, $0) }
        if recorder != nil, copy.remote == nil { copy.journal = [] }
        image.standInCreation?.withCall(at: store.now) { call in
            var call: CommandCall = call.moved(to: Databases.workspace + image.key.database)
            _ = store.execute(&call)
            collectEvents()
            (copy.standIn, copy.events) = (image.standIn, [])
        }
        Self.change(image.key, in: &store) { key, keyspace in
            guard let position = keyspace.withStorage({ $0[key.hash].find(key) }) else { return }
            let old: Entry = position.entry
            let deadline: Int64? =
                old.hasDeadline
                ? old.deadline
                : (image.standIn?.deadline ?? image.outline?.deadline)?.shifted(by: shift)
            // Give the copy an earlier revision, so that every write changes its digest.
            keyspace.restoreDeadline(of: key, to: deadline, revision: keyspace.revision &- 1)
            copy.digest = keyspace.storedEntry(key)?.stateDigest(key.hash)
            // A key that has expired since its `prepare` is deleted, whatever the clock of its group says.
            guard keyspace.find(key) == nil else { return }
            (copy.standIn, copy.remote, copy.journal) = (nil, nil, nil)
            if image.isWatched { failure = .ended(.unmet) }
        }
    }

    /// Copies all keys that the home has of a database.
    func loadAll(_ whole: DatabaseKey, from store: inout KVStore) {
        guard
            keyCount + store.databases.read(whole.database, { $0.statistics.keys })
                <= TransactionLimits.keyCount
        else { return fail(with: .tooManyTransactionKeys) }
        add(whole, of: nil, in: &store)
        var keys: [DatabaseKey] = []
        store.databases.read(whole.database) {
            $0.visitEntries(from: KeyPlace(rawValue: 0)) { _, entry in
                keys.append(DatabaseKey(entry.key.bytes, in: whole.database))
                return true
            }
        }
        for key in keys where failure == nil { loadOwn(key, from: &store) }
    }

    @discardableResult
    private func add(_ key: DatabaseKey, of participant: Int?, in store: inout KVStore)
        -> WorkspaceKey
    {
        if !news.contains(where: { $0.database == key.database }) {
            news.append(
                (
                    key.database,
                    store.databases.change(Databases.workspace + key.database) { $0.news }
                ))
        }
        let copy: WorkspaceKey = WorkspaceKey(key, of: participant)
        copies[key] = copy
        order.append(copy)
        if key.isWhole { wholes.append((copy, key.ranges)) }
        return copy
    }

    /// Adds a key that no participant has sent.
    private func loadOwn(_ name: DatabaseKey, from store: inout KVStore) {
        guard name.name.count <= KVStore.maximumKeyBytes else { return }
        let slot: UInt16 = name.slot
        if let owner = wholes.first(where: { $0.slots.contains { $0.contains(slot) } })?.copy
            .participant
        {
            add(name, of: owner, in: &store)
            return
        }
        guard state.slots.serves(slot), !state.transactions.locks.contains(name) else {
            return failure = .needsKey(name)
        }
        let copy: WorkspaceKey = add(name, of: nil, in: &store)
        let earlier: ClusterTime = exchange(&store.clock.time, with: time)
        defer { store.clock.time = earlier }
        guard
            let original = name.name.withView({ key in
                store.databases.change(name.database) { $0.find(Key(key))?.entry }
            })
        else {
            return
        }
        if !original.isTree { copiedBytes += original.valueLength }
        guard copiedBytes <= TransactionLimits.copiedBytes else {
            return failure = .ended(.error(.copiesTooMuch))
        }
        copy.digest = own.add(original, as: name, mayBorrow: wholes.isEmpty, in: &store)
    }

    // MARK: Commands

    /// Makes a command run on the copies. Call it before each of its slices.
    /// - Returns: False if there is a ``failure``.
    func admit(
        _ call: inout CommandCall, isStarting: Bool, ignoresReply: Bool = false,
        in store: inout KVStore
    ) -> Bool {
        guard !call.command.isScript else {
            if isBatch, isStarting { state.scriptSlots = Set(CommandKeys(of: call).slots) }
            return failure == nil
        }
        if isStarting, recorder?.isRunning != true {
            prepare(call, ignoresReply: ignoresReply, in: &store)
        }
        call = call.moved(to: Databases.workspace + call.command.database)
        return failure == nil
    }

    private func prepare(_ call: CommandCall, ignoresReply: Bool, in store: inout KVStore) {
        collectEvents()
        let arguments: [ByteView] = call.allArguments
        var uses: [(copy: WorkspaceKey, use: StandIn.Use)] = []
        if case .swap = call.command.spec.routing {
            prepareSwap(of: call.command.namedDatabases(in: arguments), in: &store)
        }
        let keys: [(index: Int, key: DatabaseKey)] = call.command.keys(in: arguments)
        for (index, name) in keys where failure == nil {
            guard let copy = copies[name] else {
                loadOwn(name, from: &store)
                continue
            }
            guard let standIn = copy.standIn else { continue }
            guard !copy.isTrimmed, entry(of: copy, in: store) != nil,
                let use = standIn.use(by: call.command, arguments, at: index)
            else { return failure = .needsValue(name) }
            uses.append((copy, use))
        }
        running = uses.isEmpty ? nil : (KVCommand(call), uses)
        guard let recorder, failure == nil else { return }
        let used: [(index: Int, copy: WorkspaceKey)] = keys.map {
            ($0.index, copies[$0.key] ?? WorkspaceKey($0.key, of: nil))
        }
        recorder.begin(call, used, ignoresReply: ignoresReply, in: &store)
        // Drop the events of stand-ins. A remote key's own group reports its changes, until the key is replaced.
        collectEvents()
        for (_, copy) in used where !copy.hasValue { copy.events = [] }
        if recorder.remote.isFull { fail(with: .replaysTooMuch) }
    }

    /// Gives each key a copy in the other database, which decides its group after the swap.
    private func prepareSwap(of databases: [UInt8], in store: inout KVStore) {
        swappedCount += keyCount
        guard swappedCount <= 2 * TransactionLimits.keyCount else {
            return fail(with: .tooManyTransactionKeys)
        }
        for copy in order where !copy.key.isWhole && databases.contains(copy.key.database) {
            for database in databases where failure == nil {
                let key: DatabaseKey = DatabaseKey(copy.key.name, in: database)
                if copies[key] == nil { loadOwn(key, from: &store) }
            }
        }
    }

    /// Records what the admitted command has done to stand-ins.
    /// - Returns: The reply that it would have had with the real values.
    func finish(with reply: KVReply) -> KVReply {
        if let recorder { return recorder.finish(with: reply) }
        guard let (command, uses) = running.take() else { return reply }
        if case .error = reply { return reply }
        for (copy, use) in uses {
            switch use {
            case .inspects: break
            case .changes: replay(command, on: copy)
            case .trims:
                replay(command, on: copy)
                copy.isTrimmed = true
            case .counts(let pushes):
                if pushes { replay(command, on: copy) }
                guard case .integer(let count) = reply else { break }
                return .integer(count &+ (copy.standIn?.hiddenCount ?? 0))
            case .receivesElement(let name):
                guard case .bytes(let element) = reply else { break }
                replay(KVCommand(own: name, copy.key.name, element), on: copy)
            case .receivesMember(let member):
                if reply == .integer(1) {
                    replay(KVCommand(own: "sadd", copy.key.name, member), on: copy)
                }
            case .replaces(let isConditional):
                if !isConditional || reply != .integer(0) {
                    (copy.standIn, copy.replays) = (nil, [])
                }
            }
        }
        return reply
    }

    /// Queues a message for the participant that owns its shard channel, because the subscribers listen there.
    func forward(_ text: ByteView, to channel: ByteView, in store: inout KVStore) throws(KVError) {
        guard channel.count <= KVStore.maximumKeyBytes else {
            throw .tooLarge(limit: KVStore.maximumKeyBytes)
        }
        let name: DatabaseKey = DatabaseKey(channel.bytes, in: 0)
        if copies[name] == nil { loadOwn(name, from: &store) }
        // Without a copy, the attempt has failed, and the next attempt will include the channel.
        guard let participant = copies[name]?.participant else { return }
        let command: KVCommand = KVCommand(own: "spublish", channel.bytes, text.bytes)
        messages.append((participant, command))
        ship(command.byteCount)
    }

    /// Discards the results of the commands, and ends the transaction with an error.
    func fail(with error: KVError) { failure = failure ?? .ended(.error(error)) }

    private func replay(_ command: KVCommand, on copy: WorkspaceKey) {
        copy.replays.append(command.withCall(at: 0) { KVCommand($0.moved(to: copy.key.database)) })
        ship(command.byteCount)
    }

    private func ship(_ byteCount: Int) {
        resultBytes += byteCount
        if resultBytes > TransactionLimits.shippedBytes { failure = .ended(.error(.shipsTooMuch)) }
    }

    private func collectEvents() {
        for (database, record) in news { collectEvents(from: record, of: database) }
    }

    private func collectEvents(from news: News, of database: UInt8) {
        while let changes = news.takeChanges() {
            Change.visit(changes.bytes) { change in
                if change.kind == .replaced { replaced.insert(database) }
                let keepsUnchanged: Bool =
                    recorder != nil && overwrittenBytes < Self.maximumOverwrittenBytes / 2
                guard change.kind.isOfKey || change.kind == .unchanged && keepsUnchanged,
                    let copy = copies[DatabaseKey(change.key, in: database)]
                else { return }
                overwrittenBytes += copy.events.last?.byteCount ?? 0
                if overwrittenBytes > Self.maximumOverwrittenBytes { _ = copy.events.popLast() }
                copy.events.append(
                    KeyResult.Event(
                        kind: change.kind, cause: change.cause.limited(to: semantics),
                        value: change.value,
                        deadline: change.deadline))
            }
        }
    }

    // MARK: Results

    /// Adds the changes of the participants' keys to their commits, unless they are too large.
    func export(to commits: inout [TransactionStep.Commit], from store: inout KVStore) {
        collectEvents()
        var replays: [[KVCommand]] = commits.map { _ in [] }
        for (participant, command) in messages { replays[participant].append(command) }
        for copy in order where failure == nil {
            guard let participant = copy.participant else { continue }
            replays[participant] += copy.remote?.writes ?? copy.replays
            guard copy.hasValue, hasChanged(copy, in: store) else { continue }
            let entry: Entry? = entry(of: copy, in: store)
            if wholes.isEmpty,
                let journal = copy.journal(
                    inPlaceOf: entry?.contentBytes ?? 0,
                    freeBytes: TransactionLimits.shippedBytes / 2 - resultBytes)
            {
                replays[participant] += journal
                continue
            }
            ship(copy.key.name.count + (entry?.contentBytes ?? 0))
            guard failure == nil else { return }
            commits[participant].results.append(
                KeyResult(exporting: copy, shiftedBy: -shifts[participant], from: &store))
        }
        for index in commits.indices {
            commits[index].replays = KVCommand(atomically: replays[index])
        }
        if commits.reduce(0, { $0 + $1.replays.byteCount }) > TransactionLimits.replayedBytes {
            fail(with: .replaysTooMuch)
        }
    }

    /// Prepares for ``release(_:in:)`` in slices, and returns true when it is done.
    func settle(_ steps: inout Int, in store: inout KVStore) -> Bool {
        own.settle(undoing: failure != nil, &steps, in: &store)
    }

    /// Removes one copy. If it is a changed key of the home and there is no failure, it replaces the original.
    func release(_ index: Int, in store: inout KVStore) {
        let copy: WorkspaceKey = order[index]
        if failure == nil, copy.participant == nil, hasChanged(copy, in: store) {
            return KeyResult(key: copy.key, events: copy.events).install(in: &store)
        }
        if !copy.key.isWhole { own.remove(copy.key, from: &store) }
    }

    private func hasChanged(_ copy: WorkspaceKey, in store: borrowing KVStore) -> Bool {
        let isReplaced: Bool = replaced.contains(copy.key.database)
        guard !copy.key.isWhole else { return isReplaced }
        let digest: UInt64? = entry(of: copy, in: store).map { $0.stateDigest(KeyHash($0.key)) }
        // A swap changes a key even if the other database had an equal value.
        let isSwapped: Bool = isReplaced && digest != nil && semantics.has(.swapRevisions)
        return isSwapped || !copy.events.isEmpty || digest != copy.digest
    }

    private func entry(of copy: WorkspaceKey, in store: borrowing KVStore) -> Entry? {
        guard !copy.key.isWhole else { return nil }
        return copy.key.name.withView { name in
            store.databases.read(Databases.workspace + copy.key.database) {
                $0.storedEntry(Key(name))
            }
        }
    }

    private static func change<Result>(
        _ key: DatabaseKey, in store: inout KVStore, _ body: (Key, inout Keyspace) -> Result
    ) -> Result {
        key.name.withView { name in
            store.databases.change(Databases.workspace + key.database) { body(Key(name), &$0) }
        }
    }
}
