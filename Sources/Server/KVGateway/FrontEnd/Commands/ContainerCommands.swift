// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// Handles `HELP` of the commands that have subcommands, and the subcommands of `MEMORY` and `OBJECT` that do not read
/// the store. It owns nothing.
enum ContainerCommands {
    /// The container commands by ``CommandID/place``.
    private static let containers: [Bool] = CommandID.all.map(\.spec.hasSubcommands)
    /// The names by ``CommandID/place``, because ``CommandID/name`` builds a string each time.
    private static let names: [String] = CommandID.all.map(\.name)
    /// These commands explain each of their subcommands themselves.
    private static let withOwnHelp: [String] = ["acl", "client", "pubsub"]

    /// The replies to `HELP` by ``CommandID/place``.
    private static let helpReplies: [[UInt8]] = CommandID.all.map {
        isContainer($0) ? ReplyWriter.encode(lines: help(for: $0.spec)) : []
    }

    static func isContainer(_ id: CommandID) -> Bool { containers[Int(id.place)] }

    /// True if ``run(_:_:on:)`` handles the command.
    @inline(never)
    static func handles(_ id: CommandID, _ arguments: RequestArguments, on connection: Connection)
        -> Bool
    {
        guard isContainer(id), arguments.count > 1, unsafe arguments[1].count <= 32 else {
            return false
        }
        let name: String = names[Int(id.place)]
        if arguments.matches(1, "HELP") { return !withOwnHelp.contains(name) }
        if name == "object", arguments.matches(1, "IDLETIME") {
            // It runs when it is queued, so it could not see the transaction's writes.
            return connection.context.view.supports(StoreFeature.allEvictionPolicies.version)
                && connection.transaction.commands.onlyReads
        }
        return name == "object" && arguments.matches(1, "FREQ")
            || name == "memory" && MemoryQuestion(rawValue: arguments.keyword(at: 1)) != nil
    }

    @inline(never)
    static func run(_ id: CommandID, _ arguments: RequestArguments, on connection: Connection)
        -> Step
    {
        let word: String = arguments.keyword(at: 1)
        guard arguments.count == (word == "freq" || word == "idletime" ? 3 : 2) else {
            return connection.refuse(ErrorText.wrongArity("\(id.name)|\(word)"))
        }
        if word == "idletime" { return askIdleTime(arguments, in: id.database, on: connection) }
        if let question = MemoryQuestion(rawValue: word) {
            return connection.batch(.operations(.memory(question)), arguments)
        }
        guard word == "help" else {
            return connection.refuse(
                "ERR access frequency not tracked. The LFU policies of kvd evict the least recently used keys; use OBJECT IDLETIME"
            )
        }
        return connection.answer(encoded: helpReplies[Int(id.place)])
    }

    private static func askIdleTime(
        _ arguments: RequestArguments, in database: UInt8, on connection: Connection
    ) -> Step {
        guard unsafe arguments[2].count <= KVStore.maximumKeyBytes else {
            return connection.refuse(KVError.tooLarge(limit: KVStore.maximumKeyBytes))
        }
        return connection.inquire(
            .idleTime(DatabaseKey(arguments.bytes(at: 2), in: database)), arguments)
    }

    private static func help(for spec: CommandSpec) -> [String] {
        let name: String = spec.name.description.uppercased()
        return ["\(name) <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"]
            + spec.forms.map { String($0.usage.dropFirst(name.count + 1)) }
            + ["HELP", "    Print this help."]
    }
}
