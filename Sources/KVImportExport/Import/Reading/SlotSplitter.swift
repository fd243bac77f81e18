// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

/// Adapts an import's commands to a sharded cluster, which has one database and runs a command in one slot.
final class SlotSplitter {
    private let isSharded: Bool
    /// Each is reported once, however many keys it has.
    private var reportedDatabases: Set<Int> = []

    /// - Parameter isSharded: If false, all items pass unchanged.
    init(isSharded: Bool) { self.isSharded = isSharded }

    func split(_ item: ImportItem, into sink: ImportItem.Sink) throws {
        guard isSharded, case .command(let command, let database) = item else {
            return try sink(item)
        }
        let name: String = command[0].keyword
        guard database == 0 else {
            guard name != "FLUSHDB", reportedDatabases.insert(database).inserted else { return }
            return try sink(
                .unsupported("database \(database): a sharded cluster has only database 0"))
        }
        guard case .refused(let error) = SlotUse(command) else { return try sink(item) }
        guard let width = ["DEL": 1, "UNLINK": 1, "MSET": 2][name] else {
            let reason: String =
                error == .crossSlot
                ? "its keys are in different slots of the sharded cluster"
                : String(error.message.drop { $0 != " " }.dropFirst())
            return try sink(.unsupported("\(command.summary): \(reason)"))
        }
        for start in stride(from: 1, to: command.count, by: width) {
            try sink(.command([command[0]] + command[start...].prefix(width), database: 0))
        }
    }
}

extension SlotUse {
    init(_ command: [[UInt8]]) {
        guard let id = CommandID(named: command[0]) else {
            self = .none
            return
        }
        var ends: [Int] = []
        for word in command { ends.append((ends.last ?? 0) + word.count) }
        self = Array(command.joined()).withUnsafeBytes { bytes in
            SlotUse(of: id, count: command.count) {
                UnsafeRawBufferPointer(rebasing: bytes[ends[$0 - 1]..<ends[$0]])
            }
        }
    }
}
