// SPDX-License-Identifier: Apache-2.0

/// Classifies a read command by how far its work can exceed the size of its reply.
///
/// A read that may take long is kept out of the log.
package enum ReadCost {
    case reply
    /// The command may scan the whole value of each of its keys.
    case values
    /// A JSON command, which may scan its values many times, depending on its paths.
    case paths
    case unbounded

    /// The cost of each command, indexed by ``CommandID/place``.
    private static let all: [ReadCost] = CommandID.all.map { id in
        if id.spec.usesIndexes { return .unbounded }
        if id.name.hasPrefix("json.") { return .paths }
        return switch id.name {
        case "keys", "lcs": .unbounded
        case "sort_ro", "sunion", "sinter", "sdiff", "sintercard", "zunion", "zinter", "zdiff",
            "zintercard", "geosearch", "georadius_ro", "georadiusbymember_ro", "lpos", "pfcount",
            "xinfo", "xpending", "dump":
            .values
        case _: .reply
        }
    }

    private static var cheapBytes: Int { 64 << 10 }

    /// Whether a read, or a transaction of reads, may take long.
    /// - Parameters:
    ///   - arguments: In their log format.
    ///   - keysMayGrow: True if commands that precede it can make its keys far larger than they are now.
    package static func isHigh(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, in store: borrowing KVStore,
        keysMayGrow: Bool = false
    ) -> Bool {
        var call: CommandCall = CommandCall(command, unsafe ByteView(arguments), now: 0)
        var room: Int = keysMayGrow ? 0 : cheapBytes
        guard command.kind == .transaction else { return exceeds(&room, call, in: store) }
        while !call.isEmpty {
            if case .command(let item) = call.item(), exceeds(&room, item, in: store) {
                return true
            }
        }
        return false
    }

    /// False if ``isHigh(_:_:in:keysMayGrow:)`` is false for all arguments.
    package static func mayBeHigh(_ command: CommandID) -> Bool {
        command.kind == .transaction || all[Int(command.place)] != .reply
    }

    private static func exceeds(_ room: inout Int, _ call: CommandCall, in store: borrowing KVStore)
        -> Bool
    {
        let cost: ReadCost = all[Int(call.command.place)]
        guard cost != .reply else { return false }
        guard cost != .unbounded, call.arguments.count < cheapBytes else { return true }
        if cost == .paths {
            let paths: ArraySlice<ByteView> = call.allArguments.dropFirst()
            guard !paths.contains(where: { mayRepeatNodes($0.bytes) }) else { return true }
            // Pending writes cannot make a document unexpectedly large, because every JSON write counts as expanding.
            // A plain path reads no more than was written.
            if room == 0 { room = cheapBytes }
        }
        for key in CommandKeys(of: call).names {
            // A pending command may rename a large value to a key that is missing now.
            let bytes: Int? = key.read(in: store.databases) { $1.peek($0) }?.contentBytes
            room -= 1 + (bytes ?? (cost == .values ? cheapBytes : 0))
        }
        return room <= 0
    }

    /// True for a path with a descent, a filter or a union.
    private static func mayRepeatNodes(_ path: [UInt8]) -> Bool {
        path.contains(UInt8(ascii: "?")) || path.contains(UInt8(ascii: ","))
            || zip(path, path.dropFirst()).contains { $0 == UInt8(ascii: ".") && $1 == $0 }
    }
}
