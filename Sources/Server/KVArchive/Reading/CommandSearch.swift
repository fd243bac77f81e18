// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft

/// The place of a command in a history, written as `GROUP:INDEX.OFFSET`.
package struct ArchivePosition: Equatable, Sendable, CustomStringConvertible {
    let group: GroupNumber
    let command: CommandPosition

    init(_ group: GroupNumber, _ index: LogIndex, _ offset: UInt32) {
        (self.group, command) = (group, CommandPosition(index: index, offset: offset))
    }

    package init?(_ text: String) {
        let parts: [Substring] = text.split { $0 == ":" || $0 == "." }
        guard parts.count == 3, let group = GroupNumber(parts[0]), let index = UInt64(parts[1]),
            let offset = UInt32(parts[2]), 1..<1 << 62 ~= index
        else { return nil }
        self.init(group, LogIndex(index), offset)
        guard description == text else { return nil }
    }

    package var description: String { "\(group):\(command.index).\(command.offset)" }
}

/// A command of the log.
struct LoggedCommand {
    let offset: UInt32
    /// Nil for a large command, whose bytes are in earlier entries. It always comes from a client.
    private let command: KVCommand?
    /// The name of a large command, in lowercase.
    private(set) var largeName: String?

    static func all(in entry: TimedEntry) -> [LoggedCommand] {
        var commands: [LoggedCommand] = []
        entry.shipped.forEachCommand { offset, bytes in
            var reader: ByteReader = bytes
            guard !entry.shipped.skipped.contains(offset),
                let command = try? KVCommand(from: &reader)
            else { return }
            commands.append(LoggedCommand(offset: offset, command: command))
        }
        entry.shipped.forEachLargeCommand { offset, label in
            guard !entry.shipped.skipped.contains(offset) else { return }
            commands.insert(
                LoggedCommand(offset: offset, command: nil, largeName: label.name.lowercased()),
                at: commands.firstIndex { $0.offset > offset } ?? commands.count)
        }
        return commands
    }

    /// The clients' commands in it.
    var contents: [KVCommand] {
        let all: [KVCommand] = command.map { Self.unwrap($0, depth: 4) } ?? []
        // A group's part of `FLUSHALL` includes a `FLUSHDB` for each of its other databases.
        guard all.contains(where: { $0.id.name == "flushall" }), transaction != nil else {
            return all
        }
        return all.filter { $0.id.name != "flushdb" }
    }

    /// The transaction across groups that it prepares or decides.
    var transaction: TransactionID? {
        guard let command else { return nil }
        var inner: KVCommand? = command
        if command.id.name == "kv.slot", var reader = Self.arguments(of: command).last {
            inner = try? KVCommand(from: &reader)
        }
        return switch inner.flatMap({ TransactionStep($0) }) {
        case .prepare(let step): step.id
        case .decide(let step): step.id
        case .commit, .abort, .finish, .lock, nil: nil
        }
    }

    /// True for a flush that has entries in other groups too.
    var isFlush: Bool {
        contents.contains {
            ["flushall", "flushdb"].contains($0.id.name)
                && ($0.id.database == 0 || transaction != nil)
        }
    }

    /// The time of an `OrderStamp`; nil for any other command.
    var stamp: Int64? {
        guard let command, command.id.name == "kv.order" else { return nil }
        var reader: ByteReader = Self.arguments(of: command).first ?? ByteReader([])
        return try? reader.read(Int64.self)
    }

    private static func unwrap(_ command: KVCommand, depth: Int) -> [KVCommand] {
        let name: String = command.id.name
        guard depth > 0,
            ![
                "kv.order", "kv.directory", "kv.move", "kv.define", "kv.endsession",
                "kv.subscribers", "kv.clocklead", "kv.cachescript", "kv.timefloor",
            ]
            .contains(name)
        else {
            return []
        }
        switch TransactionStep(command) {
        case .prepare(let step): return unwrap(step.part.commands, depth: depth - 1)
        case .decide(let step): return unwrap(step.part.commands, depth: depth - 1)
        case .commit, .abort, .finish, .lock: return []
        case nil: break
        }
        guard name == "kv.slot" || command.id.kind == .transaction else { return [command] }
        // The watched keys of a transaction do not decode as commands.
        return arguments(of: command).dropFirst(name == "kv.slot" ? 1 : 0).flatMap {
            item -> [KVCommand] in
            var reader: ByteReader = item
            return (try? KVCommand(from: &reader)).map { unwrap($0, depth: depth - 1) } ?? []
        }
    }

    private static func arguments(of command: KVCommand) -> [ByteReader] {
        let bytes: [UInt8] = command.encoded
        var (reader, all): (ByteReader, [ByteReader]) = (ByteReader(bytes, in: 2..<bytes.count), [])
        while let range = try? reader.readCountedRange() {
            all.append(ByteReader(bytes, in: range))
        }
        return all
    }
}

/// Finds clients' commands in a history.
package struct CommandSearch: Equatable, Sendable {
    package struct Match {
        package let time: Int64
        package let position: ArchivePosition
        /// Not escaped.
        package let text: String
    }

    private let name: String?
    private let key: [UInt8]?
    private let times: ClosedRange<Int64>

    /// - Returns: nil if no command has the name.
    package init?(name: String?, key: [UInt8]?, times: ClosedRange<Int64>) {
        if let name, CommandID(named: Array(name.utf8)) == nil { return nil }
        (self.name, self.key, self.times) = (name?.lowercased(), key, times)
    }

    /// The earliest matches, in order.
    package func run(in archive: ArchivedHistory, limit: Int) throws -> [Match] {
        var matches: [Match] = []
        for group in archive.groups where !archive.hasExpired(group.folder.group) {
            let enough: Int = matches.count + limit
            try group.scan(times) { entry in
                for logged in LoggedCommand.all(in: entry) {
                    guard let text = text(ifMatching: logged) else { continue }
                    let position: ArchivePosition = ArchivePosition(
                        group.folder.group, entry.index, logged.offset)
                    matches.append(
                        Match(time: entry.time, position: position, text: text))
                }
                return matches.count < enough
            }
            matches = Array(matches.sorted { $0.time < $1.time }.prefix(limit))
        }
        return matches
    }

    /// A large command matches any key, and a large transaction any name too, because their arguments are unknown.
    private func text(ifMatching logged: LoggedCommand) -> String? {
        guard let largeName = logged.largeName else {
            return logged.contents.first(where: isMatch).map { String($0.description.prefix(200)) }
        }
        let isTransaction: Bool = largeName == "kv.transaction"
        guard name == nil || name == largeName || isTransaction else { return nil }
        return (isTransaction ? "MULTI" : largeName.uppercased())
            + " (a large command, whose arguments are not searched)"
    }

    private func isMatch(_ command: KVCommand) -> Bool {
        if let name, command.id.name.prefix(while: { $0 != "|" }) != name { return false }
        guard let key else { return true }
        return ["flushall", "flushdb", "swapdb"].contains(command.id.name)
            || CommandKeys(of: command).names.contains { !$0.isWhole && $0.name == key }
    }
}
