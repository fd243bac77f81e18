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
        if database == 0, key.elementsEqual(ImportLock.key.utf8) { skip(ImportLock.nameConflict) }
    }

    var isSkipped: Bool { obstacle != nil }

    mutating func skip(_ reason: String) {
        obstacle = obstacle ?? reason
    }

    /// Emits a command. The key goes between the words of `name` and `arguments`.
    mutating func emit(_ name: String, _ arguments: [[UInt8]]) throws {
        if arguments.reduce(0, { $0 + $1.count + 4 }) > ImportItem.maximumCommandBytes {
            skip("it has an element of more than 512 MiB")
        }
        guard !isSkipped else { return }
        let command: [[UInt8]] =
            name.utf8.split(separator: 32).map { [UInt8]($0) } + [key] + arguments
        // The other types come in small parts, within the limits that the decoder enforces.
        if name.hasPrefix("X") {
            do throws(KVError) { _ = try KVCommand(command) } catch {
                return skip("\(name) would fail with \(error.message.word.printable(atMost: 200))")
            }
        }
        hasCommands = true
        try sink(.command(command, database: database))
    }

    /// Reports a skipped key, and deletes the part of it that has been written.
    func finish() throws {
        guard let obstacle else { return }
        try sink(.unsupported("\(key.quoted) in database \(database): \(obstacle)"))
        if hasCommands { try sink(.command(["DEL".word, key], database: database)) }
    }
}
