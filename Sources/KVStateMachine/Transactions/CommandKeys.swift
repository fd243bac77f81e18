// SPDX-License-Identifier: Apache-2.0

import Raft

/// The keys that a command or a `MULTI` block uses, for routing and for locks.
package struct CommandKeys {
    /// In the order of the arguments, and then the watched keys. A shard channel counts as a key.
    package private(set) var names: [DatabaseKey] = []
    /// True if it uses all keys of database 0.
    package private(set) var usesAllKeys: Bool = false
    /// Why a sharded cluster cannot run it, wherever its keys are.
    package private(set) var refusal: KVError?
    package private(set) var hasScripts: Bool = false
    /// True for `SORT` with patterns that name keys.
    private(set) var hasPatterns: Bool = false

    /// The summary that replaces `names` for a ``PipelineLock``.
    package private(set) var footprint: KeyFootprint?

    package init(_ footprint: KeyFootprint) { self.footprint = footprint }

    package init(names: [DatabaseKey]) {
        self.names = names
        usesAllKeys = names.contains { $0.isWhole && $0.database == 0 }
    }

    package init(names: [[UInt8]], in database: UInt8) {
        self.names = names.map { DatabaseKey($0, in: database) }
    }

    /// - Parameter arguments: In their log format.
    package init(of command: CommandID, _ arguments: UnsafeRawBufferPointer) {
        self.init(of: CommandCall(command, unsafe ByteView(arguments), now: 0))
    }

    package init(of command: KVCommand) { self = command.withCall(at: 0) { CommandKeys(of: $0) } }

    init(of call: CommandCall) {
        guard call.command.kind == .transaction else {
            add(call)
            return
        }
        var (rest, watched): (CommandCall, [DatabaseKey]) = (call, [])
        while !rest.isEmpty {
            switch rest.item() {
            case .watched(let key, let database, _):
                watched.append(DatabaseKey(key.bytes.bytes, in: database))
            case .command(let item): add(item)
            }
        }
        names += watched
    }

    /// True if it may also use other keys in the slots of ``names``.
    var usesWholeSlots: Bool { hasScripts || hasPatterns }

    package var slots: [UInt16] { names.map(\.slot) }

    /// The slots in which it may use any key.
    package var wholeSlots: [UInt16] {
        usesWholeSlots ? slots : names.filter(\.isWhole).map(\.slot)
    }

    private mutating func add(_ call: CommandCall) {
        if call.command.isOfOneKey, call.position == 0, !call.isEmpty {
            var rest: CommandCall = call
            return names.append(DatabaseKey(rest.next().bytes, in: call.command.database))
        }
        let (command, arguments): (CommandID, [ByteView]) = (call.command, call.allArguments)
        let named: [DatabaseKey] = command.keys(in: arguments).map(\.key)
        names += named
        if command.isScript {
            hasScripts = true
            // A script without keys gets an empty key, which routes it to its database.
            if named.isEmpty, command.database != 0 {
                names.append(DatabaseKey([], in: command.database))
            }
        }
        for database in command.wholeDatabases(in: arguments) {
            if database == 0 {
                usesAllKeys = true
            } else {
                names.append(DatabaseKey(allOf: database))
            }
        }
        switch command.spec.routing {
        case .keys, .readsAll, .flushes, .move, .swap, .copy: break
        case .firstArgument: names += arguments.prefix(1).map { DatabaseKey($0.bytes, in: 0) }
        case .checked(let check):
            if command.database == 0 {
                refusal = refusal ?? arguments.first.flatMap { check(arguments, .slot($0.slot)) }
            }
            // Detect patterns by checking against a slot that does not exist. Any pattern that names keys fails that
            // check.
            if check(arguments, .slot(.max)) == .sortPattern { hasPatterns = true }
        }
    }
}

extension CommandID {
    /// The keys that a command names, each with its index among the arguments.
    func keys(in arguments: [ByteView]) -> [(index: Int, key: DatabaseKey)] {
        let keys: [(index: Int, key: DatabaseKey)] = keyUses(in: arguments).map {
            ($0.place - 1, DatabaseKey(arguments[$0.place - 1].bytes, in: database))
        }
        guard let target = namedDatabases(in: arguments).last, let (index, last) = keys.last else {
            return keys
        }
        return [keys[0], (index, DatabaseKey(last.name, in: target))]
    }

    /// The databases of which a command uses all keys.
    func wholeDatabases(in arguments: [ByteView]) -> [UInt8] {
        switch spec.routing {
        case .keys: dropsIndex ? [0] : []
        case .firstArgument, .move, .copy, .checked: []
        case .readsAll: [spec.usesIndexes ? 0 : database]
        case .flushes: flushesAllDatabases ? Array(0..<UInt8(KVStore.databaseCount)) : [database]
        case .swap: namedDatabases(in: arguments)
        }
    }

    /// True if its first argument is the only key that it uses.
    package var isOfOneKey: Bool {
        if case .keys = spec.routing { spec.hasOnlyFirstKey } else { false }
    }
}

extension CommandCall {
    var allArguments: [ByteView] {
        var (rest, all): (CommandCall, [ByteView]) = (self, [])
        rest.position = 0
        while !rest.isEmpty { all.append(rest.next()) }
        return all
    }
}

extension KVCommand {
    /// Copies a call.
    init(_ call: CommandCall) {
        var writer: ByteWriter = ByteWriter(capacity: Self.numberBytes + call.arguments.count)
        writer.write(call.command.logged)
        unsafe writer.write(raw: call.arguments.buffer)
        self.init(checked: ByteReader(writer.bytes))
    }

    /// Encodes arguments that come from a valid command.
    init(_ command: CommandID, checked arguments: [[UInt8]]) {
        var writer: ByteWriter = ByteWriter()
        writer.write(command.logged)
        for argument in arguments { writer.write(counted: argument) }
        self.init(checked: ByteReader(writer.bytes))
    }

    /// Makes one `MULTI` block of commands.
    package init(atomically commands: [KVCommand]) {
        var writer: ByteWriter = ByteWriter(
            capacity: commands.reduce(Self.numberBytes) {
                $0 + CommandCall.lengthBytes + $1.byteCount
            })
        writer.write(Transaction.command.logged)
        for command in commands { writer.write(command: command) }
        self.init(checked: ByteReader(writer.bytes))
    }

    package var id: CommandID { withCall(at: 0) { $0.command } }

    /// A copy of a script command that is marked as not allowed to add data; nil for any other command.
    ///
    /// See ``CommandID/lacksRoom``.
    package var withoutRoom: KVCommand? { settingLacksRoom(true) }

    /// - Returns: nil unless the command is a script or a transaction of one script, and the flag had the other value.
    func settingLacksRoom(_ lacksRoom: Bool) -> KVCommand? {
        guard let script = withCall(at: 0, { $0.onlyScript.map { KVCommand($0) } }) else {
            return nil
        }
        var id: CommandID = script.id
        guard exchange(&id.lacksRoom, with: lacksRoom) != lacksRoom else { return nil }
        let changed: KVCommand = KVCommand(id, checked: script.arguments)
        return isTransaction ? KVCommand(atomically: [changed]) : changed
    }

    /// True if a `MULTI` block runs a script.
    var hasScriptItems: Bool {
        withCall(at: 0) { call in
            while !call.isEmpty {
                if case .command(let item) = call.item(), item.command.isScript { return true }
            }
            return false
        }
    }

    /// The command as it stands in the log.
    package var encoded: [UInt8] { .wire(self) }

    var arguments: [[UInt8]] { withCall(at: 0) { $0.allArguments.map(\.bytes) } }
}
