// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// Identifies a command, or a subcommand such as `config|get`, in statistics.
package struct CallID: Equatable {
    /// A command's ``CommandID/place``. The subcommands follow the commands.
    let index: UInt16

    /// The names by index.
    static let names: [String] =
        CommandID.all.map(\.name) + subcommands.map(\.name)

    private static let subcommands: [(name: String, command: CommandID, arity: Int)] =
        CommandID.all.flatMap { command in
            command.spec.subcommands.map { (command.name + "|" + $0.name, command, $0.arity) }
        }

    /// The subcommands whose words fit a ``CommandName``, by the place of their command.
    private static let shortSubcommands: [[(word: CommandName, call: CallID)]] = CommandID.all.map {
        command in
        command.spec.subcommands.compactMap { subcommand -> (word: CommandName, call: CallID)? in
            let word: CommandName? = unsafe Array(subcommand.name.utf8).withUnsafeBytes {
                unsafe CommandName($0)
            }
            guard let word, let call = named(command.name + "|" + subcommand.name) else {
                return nil
            }
            return (word, call)
        }
    }

    private static let indexes: [String: UInt16] = Dictionary(
        uniqueKeysWithValues: names.enumerated().map { ($1, UInt16($0)) })

    var name: String { Self.names[Int(index)] }

    var command: CommandID {
        let (index, count) = (Int(index), CommandID.all.count)
        return index < count ? CommandID.all[index] : Self.subcommands[index - count].command
    }

    /// The arity of a subcommand, which counts the command's name too; nil for a command.
    var subcommandArity: Int? {
        let position: Int = Int(index) - CommandID.all.count
        return position < 0 ? nil : Self.subcommands[position].arity
    }

    /// Finds a subcommand by its word, in any case.
    static func subcommand(_ word: UnsafeRawBufferPointer, of command: CommandID) -> CallID? {
        if let short = unsafe CommandName(word) {
            return shortSubcommands[Int(command.place)].first { $0.word == short }?.call
        }
        guard word.count <= 32 else { return nil }
        return unsafe named(command.name + "|" + String(decoding: word, as: UTF8.self).lowercased())
    }

    /// Returns nil if there is no such command or subcommand.
    static func named(_ name: String) -> CallID? { indexes[name].map { CallID(index: $0) } }
}

/// What a front end has observed about its commands since its previous batch.
struct CommandReport {
    /// Calls of one command with the same outcome.
    struct Sample {
        let call: CallID
        let outcome: Outcome
        var count: UInt64 = 1
        /// The duration of each call, if the outcome is ``Outcome/timed``.
        var microseconds: UInt64 = 0
    }

    /// The counter that a sample belongs to.
    enum Outcome {
        case timed
        /// The front end has answered the command at once, or the command waits on purpose.
        case untimed
        /// The command was refused before it started.
        case rejected
        /// The reply was an error. The call itself is in another sample.
        case failed
    }

    var samples: [Sample] = []
    /// The number of error replies by their first word.
    var errors: [String: UInt64] = [:]
    var slowCommands: [SlowCommand] = []

    /// The number of different error codes that are counted. Scripts can invent any number of codes.
    static var maximumErrorCodes: Int { 128 }

    mutating func removeAll() {
        samples.removeAll(keepingCapacity: true)
        if !errors.isEmpty { errors = [:] }
        if !slowCommands.isEmpty { slowCommands = [] }
    }
}

/// An entry for the slow log.
struct SlowCommand {
    let microseconds: UInt64
    /// The command, shortened and without passwords.
    let words: [[UInt8]]
    let address: String
    let clientName: String
}

/// The settings from `CONFIG SET` and `MONITOR` that the front ends act on.
struct ObservationSettings: Equatable {
    /// `slowlog-log-slower-than`; negative if the slow log is off.
    var slowMicroseconds: Int64 = 10_000
    /// `timeout`; 0 if idle connections stay open.
    var idleSeconds: UInt64 = 0
    var hasMonitors = false
}
