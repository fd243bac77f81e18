// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

/// Passes on the commands for one key, until the key turns out to be unsupported.
struct KeyOutput {
    let key: [UInt8]
    private let database: Int
    private let sink: ImportItem.Sink
    private var hasCommands: Bool = false
    /// Why the key is skipped.
    private var obstacle: String?

    init(key: [UInt8], database: Int, sink: @escaping ImportItem.Sink) {
        (self.key, self.database, self.sink) = (key, database, sink)
        if !ImportItem.databases.contains(database) { skip("kvd has only 16 databases") }
        if key.count > KVStore.maximumKeyBytes { skip("its name has 64 KiB or more") }
    }

    var isSkipped: Bool { obstacle != nil }

    mutating func skip(_ reason: String) {
        obstacle = obstacle ?? reason
    }

    /// Emits a command. The key goes between the words of `name` and `arguments`.
    mutating func emit(_ name: String, _ arguments: [[UInt8]]) throws {
        if arguments.reduce(0, { $0 + $1.count + 4 }) > ImportItem.maximumCommandBytes {
            skip("it has an element of more than 62 MiB")
        }
        guard !isSkipped else { return }
        hasCommands = true
        let words: [[UInt8]] = name.utf8.split(separator: 32).map { [UInt8]($0) }
        try sink(.command(words + [key] + arguments, database: database))
    }

    /// Reports a skipped key, and deletes the part of it that has been written.
    func finish() throws {
        guard let obstacle else { return }
        try sink(.unsupported("\(key.quoted) in database \(database): \(obstacle)"))
        if hasCommands { try sink(.command(["DEL".word, key], database: database)) }
    }
}
