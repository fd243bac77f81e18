// SPDX-License-Identifier: Apache-2.0

/// A pop or a stream read over several keys. Across groups, a read first finds out which keys exist.
///
/// The command then runs on single keys, on the condition that the same keys still exist. So no collection has to be
/// shipped between groups.
package struct KeyChoice {
    let keys: [[UInt8]]
    private let id: CommandID
    private let arguments: [[UInt8]]
    /// The indexes of the keys among the arguments.
    private let range: Range<Int>
    /// The consumer group of `XREADGROUP`.
    private let group: [UInt8]?

    private static let pops: Set<String> = [
        "blpop", "brpop", "bzpopmin", "bzpopmax", "lmpop", "blmpop", "zmpop", "bzmpop",
    ]

    /// nil for any other command, and for invalid arguments.
    package init?(_ command: KVCommand) {
        id = command.id
        guard id.spec.keys.areInStreams || Self.pops.contains(id.name) else { return nil }
        arguments = command.arguments
        let found: (range: Range<Int>, group: [UInt8]?)? = command.withCall(at: 0) { call in
            guard call.command.spec.keys.areInStreams else {
                let places: [Int] = call.command.keyUses(in: call.allArguments).map(\.place)
                return places.first.map { ($0 - 1..<$0 - 1 + places.count, nil) }
            }
            let end: Int = call.count
            guard let request = try? StreamRequest(&call) else { return nil }
            let count: Int = request.streams.count
            return (end - 2 * count..<end - count, request.hasGroup ? request.group.bytes : nil)
        }
        guard let found, arguments[found.range].allSatisfy({ $0.count <= KVStore.maximumKeyBytes })
        else { return nil }
        (range, group, keys) = (found.range, found.group, Array(arguments[found.range]))
    }

    package var isPop: Bool { !id.spec.keys.areInStreams }

    /// How many elements a pop may take: its `COUNT`, which follows the direction.
    var popCount: Int {
        guard id.spec.keys.areCounted, arguments.count == range.upperBound + 3 else { return 1 }
        return max(1, Int(String(decoding: arguments[range.upperBound + 2], as: UTF8.self)) ?? 1)
    }

    var database: UInt8 { id.database }
    package var isOfLists: Bool { id.spec.group == .list }

    /// True for `XREAD`.
    package var isRead: Bool { id.kind == .read }

    /// True if an `XREAD` has the id `$`.
    package var needsLastIDs: Bool {
        isRead && arguments[range.upperBound...].contains(Array("$".utf8))
    }

    /// An upper bound of the size of ``survey``, and of the commands for all single keys.
    var splitBytes: Int {
        keys.count
            * arguments[..<range.lowerBound].reduce(0) { $0 + $1.count + CommandCall.lengthBytes }
    }

    /// A read whose reply has an element for each key, which is null if the key or the consumer group does not exist.
    package func survey() throws(KVError) -> KVCommand {
        guard 2 * splitBytes <= TransactionLimits.commandBytes,
            keys.count <= TransactionLimits.keyCount
        else { throw .tooManyTransactionKeys }
        let survey: CommandID = KVCommand(own: "kv.survey", []).id
        return KVCommand(
            atomically: keys.map { KVCommand(survey, checked: [$0, group].compactMap(\.self)) })
    }

    /// Returns the `XREAD` with each `$` replaced by the stream's last id from the survey.
    package func resolvingLastIDs(by survey: [KVReply]) -> KVCommand {
        var resolved: [[UInt8]] = arguments
        for (index, found) in zip(range.upperBound..<arguments.count, survey)
        where resolved[index] == Array("$".utf8) {
            resolved[index] = if case .bytes(let id) = found { id } else { EntryID.zero.text }
        }
        return KVCommand(id, checked: resolved)
    }

    /// The command for one of the keys alone.
    func command(for index: Int) -> KVCommand {
        var head: [[UInt8]] = Array(arguments[..<range.lowerBound])
        guard isPop else {
            return KVCommand(
                id, checked: head + [keys[index], arguments[range.upperBound + index]])
        }
        if id.spec.keys.areCounted { head[head.count - 1] = Array("1".utf8) }
        return KVCommand(id, checked: head + [keys[index]] + arguments[range.upperBound...])
    }

    /// The keys to run the command on after a survey, and the conditions under which that equals the whole command.
    func choose(by survey: [KVReply]) -> (indexes: Range<Int>, conditions: [KeyCondition]) {
        let exists: [Bool] = survey.prefix(keys.count).map { !$0.isNull }
        // A pop takes the first key that exists. `XREADGROUP` fails at the first that lacks the group.
        let decisive: Int? = exists.firstIndex(of: isPop)
        let conditions: [KeyCondition] = zip(keys, exists).prefix((decisive ?? keys.count) + 1).map
        {
            KeyCondition(key: DatabaseKey($0, in: id.database), test: .exists($1, group: group))
        }
        return (decisive.map { $0..<$0 + 1 } ?? (isPop ? 0..<1 : keys.indices), conditions)
    }
}
