// SPDX-License-Identifier: Apache-2.0

/// Divides a client's command among the groups of its keys, and makes the steps of one attempt.
///
/// A command runs in the group that has its keys. Scripts, and commands that combine keys of several groups, run in the home.
/// Their keys are *shipped*, and every other command on those keys runs in the home too.
package struct TransactionPlan {
    package typealias Hints = TransactionHints

    /// One group's part.
    package struct Part {
        package let group: GroupNumber
        package fileprivate(set) var keys: [DatabaseKey] = []
        package fileprivate(set) var makesDataGrow: Bool = false
        package fileprivate(set) var expands: Bool = false
        fileprivate var conditions: [KeyCondition] = []
        fileprivate var pieces: [KVCommand] = []
        fileprivate var exports: [DatabaseKey] = []

        package var slot: UInt16 { keys[0].slot }

        package var commands: KVCommand { KVCommand(atomically: pieces) }

        fileprivate var logged: TransactionStep.Part {
            TransactionStep.Part(keys: keys, conditions: conditions, commands: commands)
        }
    }

    /// The home comes first.
    package private(set) var parts: [Part] = []
    package var layout: ReplyLayout
    package private(set) var combinedReads: CombinedReads = CombinedReads()
    package let hasScripts: Bool
    private let command: KVCommand
    private var hints: Hints
    /// nil if no value is shipped, or before ``StoreFeature/remoteCalls``.
    private var round: CallRound?
    /// The index of each key's part. Neither this nor `shipped` is ever iterated.
    private var owners: [DatabaseKey: Int] = [:]
    private var shipped: Set<DatabaseKey> = []
    private var pieceBytes: Int = 0

    package init(_ command: KVCommand, _ map: SlotOwners, _ hints: Hints = Hints()) throws(KVError)
    {
        let divided: BulkCommand? = hints.bulk?.owners == map ? hints.bulk : nil
        if hints.hasRemoteCalls, var bulk = divided ?? BulkCommand(command, map) {
            bulk.advance(keyCount: .max)
            (self.command, self.hints, hasScripts) = (command, hints, false)
            layout = ReplyLayout(isBlock: command.isTransaction, items: bulk.items)
            try add(bulk, by: map)
            return
        }
        guard command.byteCount <= TransactionLimits.commandBytes else {
            throw .transactionTooLarge
        }
        let keys: CommandKeys = CommandKeys(of: command)
        if let refusal = keys.refusal { throw refusal }
        guard !keys.hasPatterns else { throw .patternAcrossGroups }
        (self.command, self.hints, hasScripts) = (command, hints, keys.hasScripts)
        layout = ReplyLayout(isBlock: command.isTransaction)
        if let survey = hints.survey, let choice = KeyChoice(command) {
            let (indexes, conditions) = choice.choose(by: survey)
            try place(conditions.map(\.key), conditions, by: map)
            try add(choice, indexes)
            return
        }
        let (items, watches): ([KVCommand], [KeyCondition]) = Self.items(of: command)
        let database0: [DatabaseKey] = keys.usesAllKeys ? Self.sharesOfDatabase0(by: map) : []
        try place(
            keys.names + database0 + hints.undeclaredKeys + hints.conditions.map(\.key),
            watches + hints.conditions, by: map)
        var sharedCount: Int = 0
        let names: [[DatabaseKey]] = try items.map { item throws(KVError) in
            let own: CommandKeys = CommandKeys(of: item)
            guard own.usesAllKeys else { return own.names }
            sharedCount += database0.count
            guard sharedCount <= TransactionLimits.keyCount else { throw .tooManyTransactionKeys }
            return own.names + database0
        }
        let combines: Bool = hints.hasRemoteCalls && !hints.isRecorded && items.allSatisfy(\.isRead)
        let isCombined: [Bool] = zip(items, names).map { item, names in
            combines && names.contains { owners[$0] != owners[names[0]] }
                && CombinedReads.accepts(item)
        }
        findShippedKeys(items, zip(names, isCombined).map { $1 ? [] : $0 })
        for (index, item) in items.enumerated() {
            guard isCombined[index] else {
                try add(item, names[index])
                continue
            }
            combinedReads.add(
                item, as: index, keys: names[index].map { ($0.name, owners[$0] ?? 0) })
            layout.items.append(ReplyLayout.Item(pieces: []))
        }
        if hints.hasRemoteCalls, !shipped.isEmpty { round = CallRound() }
        for index in parts.indices.dropFirst() {
            let whole: [UInt8] = parts[index].keys.filter(\.isWhole).map(\.database)
            parts[index].exports = parts[index].keys.filter {
                shipped.contains($0) && ($0.isWhole || !whole.contains($0.database))
            }
            if !parts[index].exports.isEmpty, parts[0].makesDataGrow {
                parts[index].makesDataGrow = true
            }
        }
    }

    /// True if every group can answer its part without the log.
    package var isPlainRead: Bool {
        parts.allSatisfy {
            $0.exports.isEmpty && $0.conditions.isEmpty && $0.pieces.allSatisfy(\.isRead)
                && $0.keys.allSatisfy { $0.database == 0 && !$0.isWhole }
        }
    }

    /// True if a batch has taken so many rounds that it should be split.
    ///
    /// The batch would end up shipping a large value, which a smaller batch may not need.
    package var shouldBeDivided: Bool {
        hints.isBatch && round?.number ?? 0 >= CallRound.batchLimit
    }

    // MARK: Steps

    /// Switches to the round that the home has asked for. The following steps belong to that round.
    package mutating func begin(_ next: CallRound) {
        round = next
        hints.wholeKeys += next.questions.filter { $0.needsValue || next.number >= CallRound.limit }
            .map(\.key)
    }

    package func prepare(_ index: Int, _ id: TransactionID, waits: Bool) -> TransactionStep {
        let part: Part = parts[index]
        var round: CallRound? = round
        round?.questions.removeAll { owners[$0.key] != index }
        round?.readings = RoundReadings()
        return .prepare(
            TransactionStep.Prepare(
                id: id, waits: waits,
                part: index == 0 ? TransactionStep.Part(keys: part.keys) : part.logged,
                homeSlot: parts[0].slot, exports: part.exports,
                wholeKeys: needsAllValues ? part.exports : hints.wholeKeys,
                optionalBytes: optionalBytes, round: round,
                isBatch: hints.isBatch && hints.hasRemoteCalls))
    }

    /// - Parameter participants: In the order of the parts.
    package func decide(
        _ id: TransactionID, waits: Bool, _ participants: [TransactionStep.Participant],
        as identity: RetryIdentity
    ) throws(KVError) -> TransactionStep {
        let byteCount: Int = participants.lazy.flatMap(\.images).reduce(0) { $0 + $1.byteCount }
        guard byteCount <= TransactionLimits.shippedBytes else { throw .shipsTooMuch }
        let needsLayout: Bool = identity.isSome || participants.isEmpty
        return .decide(
            TransactionStep.Decide(
                id: id, waits: waits, part: parts[0].logged, participants: participants,
                layout: needsLayout ? layout : ReplyLayout(isBlock: false), identity: identity,
                digest: digest(for: identity), refusal: nil,
                round: round.map {
                    CallRound(number: $0.number, time: $0.time, readings: $0.readings)
                },
                isBatch: hints.isBatch && hasScripts,
                requests: hints.hasRemoteCalls ? hints.requests : nil))
    }

    /// Makes a `decide` without commands, which returns the retry record of an earlier attempt, or else `refusal`.
    package func confirm(_ refusal: KVReply, _ id: TransactionID, as identity: RetryIdentity)
        -> TransactionStep
    {
        .decide(
            TransactionStep.Decide(
                id: id, waits: true, part: TransactionStep.Part(keys: [parts[0].keys[0]]),
                participants: [], layout: ReplyLayout(isBlock: false), identity: identity,
                digest: digest(for: identity), refusal: refusal))
    }

    private func digest(for identity: RetryIdentity) -> UInt64 {
        guard identity.isToken else { return 0 }
        // A retry is the same command whether or not memory is full.
        return (command.settingLacksRoom(false) ?? command).digest
    }

    private var isSingleCommand: Bool { !hasScripts && !command.isTransaction }

    private var needsAllValues: Bool {
        isSingleCommand && !shipped.isEmpty && !StandIn.suffices(for: command)
            || round?.number ?? 0 >= 2 * CallRound.limit
    }

    /// How many bytes of values each participant ships without being asked.
    ///
    /// Each failed attempt finds one more value that is needed. After a few attempts, it is cheaper to send them all.
    private var optionalBytes: UInt32 {
        guard !isSingleCommand else { return 0 }
        return hints.wholeKeys.count < 8 || round != nil
            ? UInt32(TransactionLimits.shippedBytes / 4 / parts.count) : .max
    }

    // MARK: Dividing

    /// The commands of a `MULTI` block, or the command itself; nil if it has watched keys.
    package static func unconditionalItems(of command: KVCommand) -> [KVCommand]? {
        let (items, watches): ([KVCommand], [KeyCondition]) = items(of: command)
        return watches.isEmpty ? items : nil
    }

    private static func items(of command: KVCommand) -> ([KVCommand], [KeyCondition]) {
        guard command.isTransaction else { return ([command], []) }
        var (items, watches): ([KVCommand], [KeyCondition]) = ([], [])
        command.withCall(at: 0) { call in
            while !call.isEmpty {
                switch call.item() {
                case .watched(let key, let database, let revision):
                    watches.append(
                        KeyCondition(
                            key: DatabaseKey(key.bytes.bytes, in: database),
                            test: .revision(revision)))
                case .command(let item): items.append(KVCommand(item))
                }
            }
        }
        return (items, watches)
    }

    /// For each group, the lock on all of its keys in database 0, in the order of the slots.
    private static func sharesOfDatabase0(by map: SlotOwners) -> [DatabaseKey] {
        var seen: Set<GroupNumber> = []
        return map.runs.filter { seen.insert($0.group).inserted }.map {
            DatabaseKey(allOf: 0, slots: map.slots(of: $0.group))
        }
    }

    private mutating func place(
        _ keys: [DatabaseKey], _ conditions: [KeyCondition], by map: SlotOwners
    )
        throws(KVError)
    {
        guard !keys.isEmpty else { throw .syntax }
        guard keys.count <= TransactionLimits.keyCount,
            keys.reduce(0, { $0 + $1.name.count }) <= TransactionLimits.keyBytes
        else { throw .tooManyTransactionKeys }
        var byGroup: [GroupNumber: Int] = [:]
        for key in keys where owners[key] == nil {
            guard key.name.count <= KVStore.maximumKeyBytes else {
                throw .tooLarge(limit: KVStore.maximumKeyBytes)
            }
            let group: GroupNumber = map[key.slot].group
            let index: Int = byGroup[group] ?? parts.count
            if index == parts.count { parts.append(Part(group: group)) }
            (byGroup[group], owners[key]) = (index, index)
            parts[index].keys.append(key)
        }
        for condition in conditions {
            parts[owners[condition.key] ?? 0].conditions.append(condition)
        }
    }

    private mutating func findShippedKeys(_ items: [KVCommand], _ names: [[DatabaseKey]]) {
        var pending: [DatabaseKey] = hints.undeclaredKeys
        // The keys of a command that cannot be split have to stay together.
        var neighbors: [DatabaseKey: [DatabaseKey]] = [:]
        for (item, names) in zip(items, names) where item.id.isScript || names.count > 1 {
            guard !item.id.spec.keys.areIndependent, !Self.listsValues(item),
                !Self.runsInEachGroup(item),
                KeyChoice(item)?.isRead != true
            else {
                continue
            }
            if item.id.isScript || names.contains(where: { owners[$0] != owners[names[0]] }) {
                pending += names
            }
            for (one, other) in zip(names, names.dropFirst()) {
                neighbors[one, default: []].append(other)
                neighbors[other, default: []].append(one)
            }
        }
        // Once the home works on copies, a command for a whole database needs copies of all its keys.
        if hasScripts || !pending.isEmpty {
            let all: [DatabaseKey] = parts.flatMap(\.keys)
            let whole: Set<UInt8> = Set(all.filter(\.isWhole).map(\.database))
            pending += all.filter { whole.contains($0.database) }
        }
        while let key = pending.popLast() {
            if shipped.insert(key).inserted { pending += neighbors[key] ?? [] }
        }
    }

    /// True if the reply has one element for each key, which depends only on that key.
    private static func listsValues(_ item: KVCommand) -> Bool {
        ["mget", "json.mget"].contains(item.id.name)
    }

    /// True for a command that reads or flushes all keys.
    private static func runsInEachGroup(_ item: KVCommand) -> Bool {
        switch item.id.spec.routing {
        case .readsAll, .flushes: true
        case .keys: item.id.dropsIndex
        case .firstArgument, .move, .swap, .copy, .checked: false
        }
    }

    /// Adds a command that reads or flushes all keys, once for each database and each part that has keys in it.
    private mutating func spread(_ item: KVCommand, over names: [DatabaseKey]) throws(KVError) {
        let piece: KVCommand = item.id.flushesAllDatabases ? KVCommand(own: "flushdb") : item
        // Keep `FLUSHALL` in the log if possible, because the archive is searched by command name. In a sharded store
        // it empties only database 0. But it never empties a workspace's copies, so those need `FLUSHDB`.
        let keepsName: Bool = !hasScripts && shipped.isEmpty
        var (seen, added): (Set<[Int]>, [UInt16]) = ([], [])
        for key in names where seen.insert([location(of: key), Int(key.database)]).inserted {
            added.append(
                try add(
                    (key.database == 0 && keepsName ? item : piece).withCall(at: 0) {
                        KVCommand($0.moved(to: key.database))
                    },
                    to: location(of: key)))
        }
        layout.items.append(ReplyLayout.Item(pieces: added))
    }

    /// The index of the part that runs the commands for a key.
    private func location(of key: DatabaseKey) -> Int {
        shipped.contains(key) ? 0 : owners[key] ?? 0
    }

    private mutating func add(_ item: KVCommand, _ names: [DatabaseKey]) throws(KVError) {
        guard !Self.runsInEachGroup(item) else { return try spread(item, over: names) }
        let locations: [Int] = names.map(location)
        guard locations.contains(where: { $0 != locations[0] }) else {
            let piece: UInt16 = try add(item, to: locations.first ?? 0)
            return layout.items.append(ReplyLayout.Item(pieces: [piece]))
        }
        if let choice = KeyChoice(item) { return try add(choice, choice.keys.indices) }
        let (arguments, step): ([[UInt8]], Int) = (item.arguments, item.id.spec.keys.step)
        var pieces: [(location: Int, arguments: [[UInt8]])] = []
        var order: [UInt16] = []
        for (index, location) in locations.enumerated() {
            let piece: Int = pieces.firstIndex { $0.location == location } ?? pieces.count
            if piece == pieces.count { pieces.append((location, [])) }
            pieces[piece].arguments += arguments.dropFirst(index * step).prefix(step)
            order.append(UInt16(piece))
        }
        let added: [UInt16] = try pieces.map { piece throws(KVError) in
            try add(
                KVCommand(
                    item.id, checked: piece.arguments + arguments.dropFirst(names.count * step)),
                to: piece.location)
        }
        layout.items.append(
            ReplyLayout.Item(pieces: added, order: Self.listsValues(item) ? order : []))
    }

    private mutating func add(_ choice: KeyChoice, _ indexes: Range<Int>) throws(KVError) {
        let added: [UInt16] = try indexes.map { index throws(KVError) in
            try add(
                choice.command(for: index),
                to: location(of: DatabaseKey(choice.keys[index], in: choice.database)))
        }
        layout.items.append(ReplyLayout.Item(pieces: added))
    }

    private mutating func add(_ bulk: BulkCommand, by map: SlotOwners) throws(KVError) {
        // The overheads cover the layout, the conditions and the heads of the pieces.
        let byteCount: Int = bulk.items.reduce(command.byteCount + 16 * bulk.watches.count) {
            $0 + 16 * $1.pieces.count + 2 * $1.order.count
        }
        guard byteCount <= TransactionLimits.replayedBytes else { throw .replaysTooMuch }
        parts = bulk.parts.map { part in
            Part(
                group: part.group,
                keys: [part.firstKey, DatabaseKey(allOf: 0, slots: map.slots(of: part.group))],
                makesDataGrow: part.pieces.contains(where: \.makesDataGrow),
                expands: part.pieces.contains(where: \.id.expands), pieces: part.pieces)
        }
        for (part, condition) in bulk.watches { parts[part].conditions.append(condition) }
    }

    private mutating func add(_ piece: KVCommand, to index: Int) throws(KVError) -> UInt16 {
        // The 16 extra bytes cover the piece's share of the layout, so that every step fits into one argument.
        pieceBytes += piece.byteCount + 16
        guard pieceBytes <= TransactionLimits.commandBytes else { throw .transactionTooLarge }
        parts[index].pieces.append(piece)
        if piece.makesDataGrow, !piece.id.lacksRoom { parts[index].makesDataGrow = true }
        if piece.id.expands { parts[index].expands = true }
        return UInt16(index)
    }
}
