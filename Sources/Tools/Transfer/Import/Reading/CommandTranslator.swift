// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RESP
import SwiftRaftRDB

/// Turns the commands that Redis sends to its replicas and writes to its AOF into commands for kvd.
final class CommandTranslator {
    /// The number of commands that have been translated, not counting `SELECT`, `MULTI` and the like.
    private(set) var count: Int = 0
    private var database: Int
    /// The commands since `MULTI`. They are passed on when `EXEC` arrives.
    private var transaction: [[[UInt8]]]?

    /// Commands that do not depend on the selected database.
    private static let global: Set<String> = [
        "FLUSHALL", "SWAPDB", "PUBLISH", "SPUBLISH", "SCRIPT", "FUNCTION",
    ]
    private static let dataGroups: Set<CommandSpec.Group> = [
        .string, .generic, .list, .set, .hash, .sortedSet, .stream, .json, .bloom, .scripting,
    ]

    init(database: Int = 0) {
        self.database = database
    }

    /// True from `MULTI` until the last command of the transaction has been passed on.
    var isInTransaction: Bool { transaction != nil }

    /// Throws `RDBError` for a command or payload that Redis cannot have written.
    func take(_ command: [[UInt8]], into sink: @escaping ImportItem.Sink) throws {
        switch command[0].keyword {
        case "PING", "REPLCONF": break
        case "MULTI":
            guard transaction == nil else { throw RDBError("MULTI comes inside a transaction") }
            transaction = []
        case "EXEC":
            defer { transaction = nil }
            for queued in transaction ?? [] { try translate(queued, into: sink) }
        default:
            if transaction == nil { return try translate(command, into: sink) }
            transaction?.append(command)
        }
    }

    private func translate(_ command: [[UInt8]], into sink: @escaping ImportItem.Sink) throws {
        let name: String = command[0].keyword
        if name == "SELECT" {
            guard command.count == 2, let number = Int(command[1].text), number >= 0 else {
                throw RDBError("\(command.summary) names no database")
            }
            return database = number
        }
        count += 1
        // PFDEBUG only changes how a HyperLogLog is encoded.
        if name == "PFDEBUG" { return }
        if name == "RESTORE" || name == "RESTORE-ASKING" { return try restore(command, into: sink) }
        if name == "FUNCTION", command.count > 2, ["LOAD", "RESTORE"].contains(command[1].keyword) {
            return try loadLibraries(command, into: sink)
        }
        if name == "BF.ADD", command.count == 3 {
            // Redis also passes on the items that a full filter has refused. For BF.MADD, that is no error.
            count -= 1
            return try translate(["BF.MADD".word] + command.dropFirst(), into: sink)
        }
        let isTrim: Bool = name == "XADD" || name == "XTRIM"
        guard let words = isTrim ? Self.exactStreamCommand(command) : command else { return }
        if let reason = obstacle(to: words, named: name) {
            return try sink(.unsupported("\(command.summary) in database \(database): \(reason)"))
        }
        try sink(.command(words, database: Self.global.contains(name) ? 0 : database))
    }

    /// Returns why kvd cannot run the command. Only data commands pass, so a file cannot change kvd's users or members.
    private func obstacle(to command: [[UInt8]], named name: String) -> String? {
        let isGlobal: Bool = Self.global.contains(name)
        guard let id = CommandID(named: command[0]) else { return "kvd lacks this command" }
        let isData: Bool = Self.dataGroups.contains(id.spec.group) && id.kind != .gateway
        guard isData || isGlobal || name == "FLUSHDB", !id.spec.isInternal, !name.hasPrefix("KV.")
        else { return "it is not a data command of Redis" }
        guard isGlobal || ImportItem.databases.contains(database) else {
            return "kvd has only 16 databases"
        }
        if command.count > RequestLimits().maximumArguments { return "it has too many arguments" }
        if command.reduce(0, { $0 + $1.count + 4 }) > ImportItem.maximumCommandBytes {
            return "it has more than 512 MiB"
        }
        guard id.spec.wordCounts.contains(command.count) else {
            return KVError.wrongArity(id).message
        }
        let namesLock: Bool = command.indices.contains {
            id.spec.keys.contains($0) && command[$0].elementsEqual(ImportLock.key.utf8)
        }
        if namesLock, database == 0 { return ImportLock.nameConflict }
        // `GEORADIUS … STORE` counts as a read here. The gateway turns it into a write.
        guard id.kind == .write else { return nil }
        // The store's own check of the arguments, on the command as it will be sent.
        do { _ = try KVCommand(HeldDeadlines.moved(command) ?? command) } catch {
            return error.message.word.printable(atMost: 200)
        }
        return nil
    }

    /// Redis makes trimming exact for its replicas but leaves `LIMIT` in, which clients may not combine with exact trimming.
    ///
    /// Returns nil for an idempotent `XADD` that still has `*` as its ID. Redis passes on such a duplicate although it added no entry.
    private static func exactStreamCommand(_ original: [[UInt8]]) -> [[UInt8]]? {
        var command: [[UInt8]] = original
        var index: Int = 2
        var isIdempotent: Bool = false
        while index + 1 < command.count {
            switch command[index].keyword {
            case "LIMIT": command.removeSubrange(index...(index + 1))
            case "MAXLEN", "MINID":
                index += ["=", "~"].contains(command[index + 1].keyword) ? 3 : 2
            case "NOMKSTREAM", "KEEPREF", "DELREF", "ACKED": index += 1
            case "IDMP": (index, isIdempotent) = (index + 3, true)
            case "IDMPAUTO": (index, isIdempotent) = (index + 2, true)
            case let id: return isIdempotent && id == "*" ? nil : command
            }
        }
        return command
    }

    /// Every library replaces one of the same name, because all primaries of a Redis Cluster send the same libraries.
    private func loadLibraries(_ command: [[UInt8]], into sink: ImportItem.Sink) throws {
        guard command[1].keyword == "RESTORE" else {
            return try sink(.load(command[command.count - 1], isLibrary: true))
        }
        let libraries: [[UInt8]] = try RDBPayloadDecoder.libraries(
            in: command[2], limits: ImportItem.limits)
        if command.count > 3, command[3].keyword == "FLUSH" {
            try sink(.command(["FUNCTION".word, "FLUSH".word], database: 0))
        }
        for code in libraries { try sink(.load(code, isLibrary: true)) }
    }

    /// Expands `RESTORE key ttl payload [ABSTTL] …`, so that the size of the value is not limited and its TTLs can be held.
    private func restore(_ command: [[UInt8]], into sink: @escaping ImportItem.Sink) throws {
        guard command.count > 3, let time = Int64(command[2].text) else {
            throw RDBError("\(command.summary) has no TTL or no payload")
        }
        let key: [UInt8] = command[1]
        var obstacle: ImportItem?
        var referenced: [RDBStreamID] = []
        do {
            referenced = try expand(command, referenced: []) { item in
                if case .unsupported = item { obstacle = item }
            }
        } catch let error as RDBError {
            let what: String = "\(key.quoted) in database \(database): \(error.reason)"
            guard error.kind == .unsupported else { throw RDBError("the payload of \(what)") }
            obstacle = .unsupported(what)
        }
        if ImportItem.databases.contains(database), key.count <= KVStore.maximumKeyBytes {
            try sink(.command(["DEL".word, key], database: database))
        }
        if let obstacle { return try sink(obstacle) }
        _ = try expand(command, referenced: referenced, into: sink)
        guard time != 0 else { return }
        let isAbsolute: Bool = command.dropFirst(4).contains { $0.keyword == "ABSTTL" }
        let name: String = isAbsolute ? "PEXPIREAT" : "PEXPIRE"
        try sink(.command([name.word, key, command[2]], database: database))
    }

    private func expand(
        _ restore: [[UInt8]], referenced: [RDBStreamID], into sink: @escaping ImportItem.Sink
    ) throws -> [RDBStreamID] {
        var decoder: RDBPayloadDecoder = try RDBPayloadDecoder(
            restore[3], limits: ImportItem.limits)
        var commands: KeyCommands = KeyCommands(
            key: restore[1], database: database, referencedEntries: referenced, sink: sink)
        while let element = try decoder.next() { try commands.add(element) }
        return try commands.finish(expiry: nil)
    }
}
