// SPDX-License-Identifier: Apache-2.0

/// Classifies a read command by how far its work can exceed the size of its reply.
///
/// A read that may take long is kept out of the log.
package enum ReadCost {
    case reply
    /// The command may scan the whole value of each of its keys.
    case values
    /// The command scans a HyperLogLog for each of its keys. No earlier command can make one long.
    case hyperLogLogs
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
            "zintercard", "geosearch", "georadius", "georadiusbymember", "georadius_ro",
            "georadiusbymember_ro", "lpos", "xinfo",
            "xpending", "dump":
            .values
        case "pfcount": .hyperLogLogs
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
        var room: Int = cheapBytes
        guard command.kind == .transaction else {
            return exceeds(&room, call, keysMayGrow, in: store)
        }
        while !call.isEmpty {
            if case .command(let item) = call.item(), exceeds(&room, item, keysMayGrow, in: store) {
                return true
            }
        }
        return false
    }

    /// False if ``isHigh(_:_:in:keysMayGrow:)`` is false for all arguments.
    package static func mayBeHigh(_ command: CommandID) -> Bool {
        command.kind == .transaction || all[Int(command.place)] != .reply
    }

    private static func exceeds(
        _ room: inout Int, _ call: CommandCall, _ keysMayGrow: Bool, in store: borrowing KVStore
    ) -> Bool {
        let cost: ReadCost = all[Int(call.command.place)]
        switch cost {
        case .reply: return false
        case .unbounded: return true
        case .hyperLogLogs:
            guard call.arguments.count < cheapBytes else { return true }
            room -= call.count * HyperLogLog.denseBytes
            return room <= 0
        case .values: guard !keysMayGrow, call.arguments.count < cheapBytes else { return true }
        case .paths:
            // Pending writes cannot make a document unexpectedly large, because every JSON write counts as expanding.
            // A plain path reads no more than was written.
            guard call.arguments.count < cheapBytes,
                !call.allArguments.dropFirst().contains(where: { mayRepeatNodes($0.bytes) })
            else { return true }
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
