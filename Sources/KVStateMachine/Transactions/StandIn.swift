// SPDX-License-Identifier: Apache-2.0

import Raft

/// Represents a large value in the home group, so that appending to the value or replacing it does not ship it.
///
/// It is used before machine version 16.
///
/// The home runs commands on a value with one element, and the key's own group replays them.
struct StandIn {
    /// What a command does with a stand-in.
    enum Use {
        case inspects
        /// It replies with the length of a list, and with `pushes` it also adds elements.
        case counts(pushes: Bool)
        /// It changes the key, and has the same reply as for the real value.
        case changes
        /// Like `changes`, but the length of the list is unknown afterwards.
        case trims
        /// It pushes the element that it returns onto this list. The string names the push command to replay.
        case receivesElement(String)
        case receivesMember([UInt8])
        /// It deletes or overwrites the key. If it is conditional, the reply 0 means that it has not.
        case replaces(isConditional: Bool)
    }

    private enum Kind: UInt8 { case other, list, set, stream }

    private let kind: Kind
    /// The number of elements of a list that the stand-in lacks.
    let hiddenCount: Int64
    /// The id of a stream's last entry.
    private let lastID: [UInt8]
    let deadline: Int64?

    /// nil if the value has to be sent whole.
    init?(_ entry: Entry) {
        guard !entry.hasExpiringFields else { return nil }
        kind =
            entry.hasType(.list)
            ? .list : entry.hasType(.set) ? .set : entry.hasType(.stream) ? .stream : .other
        guard kind != .stream || entry.elements.stream.last != .zero else { return nil }
        hiddenCount = kind == .list ? Int64(entry.elements.count - 1) : 0
        lastID = kind == .stream ? entry.elements.stream.last.text : []
        deadline = entry.hasDeadline ? entry.deadline : nil
    }

    /// The command that creates it.
    func creation(as key: [UInt8]) -> KVCommand? {
        switch kind {
        case .other: try? KVCommand([Array("SET".utf8), key, []])
        case .list: try? KVCommand([Array("RPUSH".utf8), key, []])
        case .set: try? KVCommand([Array("SADD".utf8), key, []])
        case .stream: try? KVCommand([Array("XADD".utf8), key, lastID, [], []])
        }
    }

    /// - Parameter index: The index of the key among the arguments.
    /// - Returns: nil if the command needs the value.
    func use(by command: CommandID, _ arguments: [ByteView], at index: Int) -> Use? {
        guard command.name == "type" else { return Self.use(by: command, arguments, at: index) }
        return kind == .other ? nil : .inspects
    }

    /// True if a command does not need the value of its second key.
    static func suffices(for command: KVCommand) -> Bool {
        command.withCall(at: 0) { use(by: $0.command, $0.allArguments, at: 1) != nil }
    }

    private static func use(by command: CommandID, _ arguments: [ByteView], at index: Int) -> Use? {
        switch (command.name, index) {
        case ("exists", _), ("touch", _), ("ttl", _), ("pttl", _): .inspects
        case ("llen", _): .counts(pushes: false)
        case ("lpush", _), ("rpush", _), ("lpushx", _), ("rpushx", _): .counts(pushes: true)
        case ("expire", _), ("pexpire", _), ("expireat", _), ("pexpireat", _), ("persist", _):
            .changes
        case ("xadd", _):
            arguments.contains { $0.matches("IDMP") || $0.matches("IDMPAUTO") } ? nil : .changes
        case ("ltrim", _): .trims
        case ("rpoplpush", 1), ("brpoplpush", 1): .receivesElement("lpush")
        case ("lmove", 1), ("blmove", 1):
            .receivesElement(arguments[3].matches("LEFT") ? "lpush" : "rpush")
        case ("smove", 1): .receivesMember(arguments[2].bytes)
        case ("set", _): arguments.count == 2 ? .replaces(isConditional: false) : nil
        case ("del", _), ("unlink", _), ("mset", _), ("rename", 1): .replaces(isConditional: false)
        case ("msetnx", _), ("renamenx", 1), ("copy", 1): .replaces(isConditional: true)
        case _: nil
        }
    }
}

extension StandIn: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        guard let kind = Kind(rawValue: try reader.read()) else {
            throw DecodingFailure("a kind of stand-in", at: reader.position)
        }
        self.kind = kind
        (hiddenCount, lastID, deadline) = try (reader.read(), reader.key().name, reader.field())
    }

    func write(to writer: inout ByteWriter) {
        writer.write(fields: kind.rawValue, hiddenCount, lastID, deadline)
    }
}
