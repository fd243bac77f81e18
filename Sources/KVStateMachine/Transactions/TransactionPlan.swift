// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftSlots

/// Divides a client's command among the groups of its keys, and makes the steps of one attempt.
///
/// A command runs in the group that has its keys. Scripts, and commands that combine keys of several groups, run in the home.
/// Their keys are *shipped*, and every other command on those keys runs in the home too.
package struct TransactionPlan {
    /// What earlier attempts have found out.
    package struct Hints {
        package var undeclaredKeys: [[UInt8]] = []
        package var wholeKeys: [[UInt8]] = []
        /// The reply to ``KeyChoice/survey()``.
        package var survey: [KVReply]?

        package init() {}
    }

    /// One group's part.
    package struct Part {
        package let group: GroupNumber
        package fileprivate(set) var keys: [[UInt8]] = []
        package fileprivate(set) var makesDataGrow: Bool = false
        package fileprivate(set) var expands: Bool = false
        fileprivate var conditions: [KeyCondition] = []
        fileprivate var pieces: [KVCommand] = []
        fileprivate var exports: [[UInt8]] = []

        package var slot: UInt16 { KeySlot.of(keys[0]) }

        package var commands: KVCommand { KVCommand(atomically: pieces) }

        fileprivate var logged: TransactionStep.Part {
            TransactionStep.Part(keys: keys, conditions: conditions, commands: commands)
        }
    }

    /// The home comes first.
    package private(set) var parts: [Part] = []
    package private(set) var layout: ReplyLayout
    package let hasScripts: Bool
    private let command: KVCommand
    private let hints: Hints
    /// The index of each key's part. Only looked up, like `shipped`.
    private var owners: [[UInt8]: Int] = [:]
    private var shipped: Set<[UInt8]> = []
    private var pieceBytes: Int = 0

    package init(_ command: KVCommand, _ map: SlotOwners, _ hints: Hints = Hints()) throws(KVError)
    {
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
        try place(keys.names + hints.undeclaredKeys, watches, by: map)
        let names: [[[UInt8]]] = items.map { CommandKeys(of: $0).names }
        findShippedKeys(items, names)
        for (item, names) in zip(items, names) { try add(item, names) }
        for index in parts.indices.dropFirst() {
            parts[index].exports = parts[index].keys.filter(shipped.contains)
            if !parts[index].exports.isEmpty, parts[0].makesDataGrow {
                parts[index].makesDataGrow = true
            }
        }
    }

    /// True if every group can answer its part without the log.
    package var isPlainRead: Bool {
        parts.allSatisfy {
            $0.exports.isEmpty && $0.conditions.isEmpty && $0.pieces.allSatisfy(\.isRead)
        }
    }

    // MARK: Steps

    package func prepare(_ index: Int, _ id: TransactionID, waits: Bool) -> TransactionStep {
        let part: Part = parts[index]
        return .prepare(
            TransactionStep.Prepare(
                id: id, waits: waits,
                part: index == 0 ? TransactionStep.Part(keys: part.keys) : part.logged,
                homeSlot: parts[0].slot, exports: part.exports,
                wholeKeys: needsAllValues ? part.exports : hints.wholeKeys,
                optionalBytes: optionalBytes))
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
                digest: digest(for: identity), refusal: nil))
    }

    /// Asks the home whether an earlier attempt has succeeded, and so caused a participant's refusal.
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

    private var needsAllValues: Bool { isSingleCommand && !StandIn.suffices(for: command) }

    /// Attempts find out which values are needed. After a few, it is cheaper to send all.
    private var optionalBytes: UInt32 {
        guard !isSingleCommand else { return 0 }
        return hints.wholeKeys.count < 8
            ? UInt32(TransactionLimits.shippedBytes / 4 / parts.count) : .max
    }

    // MARK: Dividing

    private static func items(of command: KVCommand) -> ([KVCommand], [KeyCondition]) {
        guard command.isTransaction else { return ([command], []) }
        var (items, watches): ([KVCommand], [KeyCondition]) = ([], [])
        command.withCall(at: 0) { call in
            while !call.isEmpty {
                switch call.item() {
                case .watched(let key, _, let revision):
                    watches.append(KeyCondition(key: key.bytes.bytes, test: .revision(revision)))
                case .command(let item): items.append(KVCommand(item))
                }
            }
        }
        return (items, watches)
    }

    private mutating func place(_ keys: [[UInt8]], _ conditions: [KeyCondition], by map: SlotOwners)
        throws(KVError)
    {
        guard !keys.isEmpty else { throw .syntax }
        guard keys.count <= TransactionLimits.keyCount,
            keys.reduce(0, { $0 + $1.count }) <= TransactionLimits.keyBytes
        else { throw .tooManyTransactionKeys }
        var byGroup: [GroupNumber: Int] = [:]
        for key in keys where owners[key] == nil {
            guard key.count <= KVStore.maximumKeyBytes else {
                throw .tooLarge(limit: KVStore.maximumKeyBytes)
            }
            let group: GroupNumber = map[KeySlot.of(key)].group
            let index: Int = byGroup[group] ?? parts.count
            if index == parts.count { parts.append(Part(group: group)) }
            (byGroup[group], owners[key]) = (index, index)
            parts[index].keys.append(key)
        }
        for condition in conditions {
            parts[owners[condition.key] ?? 0].conditions.append(condition)
        }
    }

    private mutating func findShippedKeys(_ items: [KVCommand], _ names: [[[UInt8]]]) {
        var pending: [[UInt8]] = hints.undeclaredKeys
        // The keys of a command that cannot be split have to stay together.
        var neighbors: [[UInt8]: [[UInt8]]] = [:]
        for (item, names) in zip(items, names) where item.id.isScript || names.count > 1 {
            guard !item.id.spec.keys.areIndependent, !Self.listsValues(item),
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
        while let key = pending.popLast() {
            if shipped.insert(key).inserted { pending += neighbors[key] ?? [] }
        }
    }

    /// True if the reply has one element for each key, which depends only on that key.
    private static func listsValues(_ item: KVCommand) -> Bool {
        ["mget", "json.mget"].contains(item.id.name)
    }

    /// The index of the part that runs the commands for a key.
    private func location(of key: [UInt8]) -> Int { shipped.contains(key) ? 0 : owners[key] ?? 0 }

    private mutating func add(_ item: KVCommand, _ names: [[UInt8]]) throws(KVError) {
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
            try add(choice.command(for: index), to: location(of: choice.keys[index]))
        }
        layout.items.append(ReplyLayout.Item(pieces: added))
    }

    private mutating func add(_ piece: KVCommand, to index: Int) throws(KVError) -> UInt16 {
        // The overhead covers its share of the layout, so that every step fits into one argument.
        pieceBytes += piece.byteCount + 16
        guard pieceBytes <= TransactionLimits.commandBytes else { throw .transactionTooLarge }
        parts[index].pieces.append(piece)
        if piece.id.makesDataGrow, !piece.id.lacksRoom { parts[index].makesDataGrow = true }
        if piece.id.expands { parts[index].expands = true }
        return UInt16(index)
    }
}
