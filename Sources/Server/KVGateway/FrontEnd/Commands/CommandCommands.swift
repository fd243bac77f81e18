// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// Handles `COMMAND`. It owns nothing.
enum CommandCommands {
    /// `COMMAND [COUNT | INFO [name …] | DOCS [name …] | LIST [FILTERBY …] | GETKEYS … | GETKEYSANDFLAGS …]`
    static func command(_ arguments: RequestArguments, on connection: Connection) -> Step {
        guard arguments.count > 1 else { return describeAll(on: connection) }
        let word = arguments.keyword(at: 1)
        guard let subcommand = CommandDescription.named("command|" + word) else {
            return connection.refuse(ErrorText.unknownSubcommand(arguments, of: "COMMAND"))
        }
        guard subcommand.accepts(argumentCount: arguments.count) else {
            return connection.refuse(ErrorText.wrongArity(subcommand.name))
        }
        let names = 2..<arguments.count
        switch word {
        case "count":
            return connection.answer { $0.integer(Int64(CommandDescription.all.count), to: &$1) }
        case "list": return listCommands(arguments, on: connection)
        case "info" where names.isEmpty: return describeAll(on: connection)
        case "info": return describe(arguments, on: connection)
        case "docs":
            let named = names.compactMap {
                unsafe connection.context.commands.find(arguments[$0])?.id.spec
            }
            let specs = (names.isEmpty ? CommandSpec.all : named).filter(\.isListed)
            return connection.answer { writer, out in
                writer.beginMap(specs.count, to: &out)
                for spec in specs { writer.append(documentationOf: spec, to: &out) }
            }
        case _:
            return findKeys(arguments.suffix(from: 2), withFlags: word != "getkeys", on: connection)
        }
    }

    /// True for `COMMAND GETKEYS` and `COMMAND GETKEYSANDFLAGS`, whose work is proportional to the request's length.
    static func asksForKeys(_ arguments: RequestArguments) -> Bool {
        arguments.matches(1, "GETKEYS") || arguments.matches(1, "GETKEYSANDFLAGS")
    }

    private static func describeAll(on connection: Connection) -> Step {
        connection.answer { writer, out in
            writer.beginArray(CommandDescription.all.count, to: &out)
            out += EncodedDescriptions.of(writer.version).all
        }
    }

    /// `COMMAND INFO name [name …]`
    private static func describe(_ arguments: RequestArguments, on connection: Connection) -> Step {
        connection.answer { writer, out in
            let descriptions: EncodedDescriptions = .of(writer.version)
            writer.beginArray(arguments.count - 2, to: &out)
            for index in 2..<arguments.count {
                if let bytes = descriptions[arguments.keyword(at: index)] {
                    out += bytes
                } else {
                    writer.null(to: &out)
                }
            }
        }
    }

    /// `COMMAND LIST [FILTERBY MODULE name | ACLCAT category | PATTERN pattern]`
    private static func listCommands(_ arguments: RequestArguments, on connection: Connection)
        -> Step
    {
        var commands = CommandDescription.allWithSubcommands
        if arguments.count > 2 {
            guard arguments.count == 5, arguments.matches(2, "FILTERBY") else {
                return connection.refuse(ErrorText.syntax)
            }
            if arguments.matches(3, "ACLCAT") {
                let category = CommandCategories(named: arguments.keyword(at: 4)) ?? []
                commands.removeAll { $0.categories.isDisjoint(with: category) }
            } else if arguments.matches(3, "PATTERN"), unsafe arguments[4].count <= 1024 {
                let pattern = arguments.bytes(at: 4)
                commands.removeAll { !GlobPattern.matches($0.name, pattern) }
            } else if arguments.matches(3, "MODULE") {
                commands = []
            } else {
                return connection.refuse(ErrorText.syntax)
            }
        }
        return connection.answer { [commands] writer, out in
            writer.beginArray(commands.count, to: &out)
            for command in commands { writer.bulk(command.name, to: &out) }
        }
    }

    /// The command inside `KV.IDEM` or `KV.ONCE`, whose keys are those of the whole request. Other commands stay as they are.
    static func unwrapped(_ arguments: RequestArguments) -> RequestArguments {
        var start = arguments.matches(0, "KV.IDEM") ? 2 : arguments.matches(0, "KV.ONCE") ? 3 : 0
        guard start > 0, start < arguments.count else { return arguments }
        if arguments.matches(start, start == 2 ? "PX" : "ACK") { start += 2 }
        if start < arguments.count, arguments.matches(start, "BLOCK") { start += 1 }
        return start < arguments.count ? arguments.suffix(from: start) : arguments
    }

    /// Answers which arguments of a command are keys. Cluster clients ask this for commands with `movablekeys`.
    private static func findKeys(
        _ arguments: RequestArguments, withFlags: Bool, on connection: Connection
    ) -> Step {
        let arguments = Self.unwrapped(arguments)
        var found = CommandDescription.named(arguments.string(at: 0))
        if let container = found, !container.subcommands.isEmpty, arguments.count > 1 {
            found = CommandDescription.named(container.name + "|" + arguments.string(at: 1))
        }
        guard let command = found else { return connection.refuse("ERR Invalid command specified") }
        guard command.keySpecs.contains(where: \.isKey) else {
            return connection.refuse("ERR The command has no key arguments")
        }
        guard command.accepts(argumentCount: arguments.count) else {
            return connection.refuse("ERR Invalid number of arguments specified for command")
        }
        let keys = command.keys(in: arguments)
        guard !keys.isEmpty || command.flags.contains("no_mandatory_keys") else {
            return connection.refuse("ERR Invalid arguments specified for command")
        }
        return connection.answer { writer, out in
            writer.beginArray(keys.count, to: &out)
            for key in keys {
                if withFlags { writer.beginArray(2, to: &out) }
                unsafe writer.bulk(arguments[key.index], to: &out)
                if withFlags { writer.append(flags: key.flags, to: &out) }
            }
        }
    }
}
