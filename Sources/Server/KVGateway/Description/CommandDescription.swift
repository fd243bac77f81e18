// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// What `COMMAND` reports about a command or subcommand.
///
/// Clients route commands by it, so it follows Redis 8.8. The flags and key positions of ``CommandSpec`` cannot be reported
/// as they are: they control execution, and a script, for example, is a write there because it goes through the log.
struct CommandDescription: Sendable {
    typealias Key = (index: Int, flags: [String])

    /// `get`, or `config|get`.
    let name: String
    let arity: Int
    let flags: [String]
    let categories: CommandCategories
    let tips: [String]
    let keySpecs: [KeySpec]
    let subcommands: [CommandDescription]

    /// Every command that clients may use, without subcommands.
    static let all = CommandSpec.all.filter(\.isListed).map { CommandDescription($0) }

    static let allWithSubcommands = all.flatMap { [$0] + $0.subcommands }

    private static let byName = Dictionary(
        uniqueKeysWithValues: allWithSubcommands.map { ($0.name, $0) })

    /// The description of a name in any case; nil if there is no such command.
    static func named(_ name: String) -> CommandDescription? {
        name.utf8.count <= 64 ? byName[name.lowercased()] : nil
    }

    private init(_ spec: CommandSpec) {
        let name = spec.name.description
        let subcommands: [CommandDescription] = spec.subcommands.map {
            CommandDescription(
                name + "|" + $0.name, arity: $0.arity, flags: Self.words($0.flags), $0.categories,
                $0.tips, $0.keySpec.map { [$0] } ?? [])
        }
        // A container leaves its flags and its keys to its subcommands.
        let flags: [String] =
            spec.reportedFlags.map(Self.words)
            ?? (subcommands.isEmpty ? spec.flags.words.map(\.description) : [])
        self.init(
            name, arity: spec.arity,
            flags: flags + ([.json, .bloom].contains(spec.group) ? ["module"] : []),
            spec.categories, spec.tips,
            subcommands.isEmpty ? spec.keySpecs : [], subcommands)
    }

    private static func words(_ text: StaticString) -> [String] {
        text.description.split(separator: " ").map(String.init)
    }

    private init(
        _ name: String, arity: Int, flags: [String], _ categories: CommandCategories,
        _ tips: [CommandSpec.Tip], _ keySpecs: [KeySpec], _ subcommands: [CommandDescription] = []
    ) {
        self.name = name
        self.arity = arity
        let isMovable = keySpecs.contains { if case .range = $0.search { false } else { true } }
        self.flags = flags.filter { $0 != "movablekeys" } + (isMovable ? ["movablekeys"] : [])
        self.categories = categories
        self.tips = tips.map(\.rawValue)
        self.keySpecs = keySpecs
        self.subcommands = subcommands
    }

    /// The keys at fixed positions, in the form that clients used before key specifications; all zero if there are none.
    var keyRange: (first: Int, last: Int, step: Int) {
        var range = (first: 0, last: 0, step: 0)
        for spec in keySpecs {
            guard case .range(let first, let last, let step) = spec.search else { continue }
            range = (range.step == 0 ? first : range.first, last < 0 ? last : first + last, step)
        }
        return range
    }

    func accepts(argumentCount count: Int) -> Bool { arity < 0 ? count >= -arity : count == arity }

    /// The keys of a call with what it does to each; empty if its arguments are malformed.
    func keys(in arguments: RequestArguments) -> [Key] {
        var keys: [Key] = []
        for spec in keySpecs where spec.isKey {
            // PFMERGE needs no source key.
            guard let indexes = spec.indexes(in: arguments) else {
                return name == "pfmerge" ? keys : []
            }
            keys += indexes.map { ($0, spec.flags.words) }
        }
        let options = min(2, arguments.count)..<arguments.count
        func isComparison(_ index: Int) -> Bool {
            let keywords: [StaticString] = ["IFEQ", "IFNE", "IFDEQ", "IFDNE"]
            return keywords.contains { arguments.matches(index, $0) }
        }
        switch name {
        case "set":
            let readsValue = options.dropFirst().contains { arguments.matches($0, "GET") }
            let compares = options.dropFirst().contains(where: isComparison)
            return [
                (1, readsValue ? ["RW", "access", "update"] : [compares ? "RW" : "OW", "update"])
            ]
        case "delex": return [(1, [options.contains(where: isComparison) ? "RW" : "RM", "delete"])]
        case "bitfield":
            let writes = options.contains {
                arguments.matches($0, "SET") || arguments.matches($0, "INCRBY")
            }
            return [(1, writes ? ["RW", "access", "update"] : ["RO", "access"])]
        case "sort":
            return keys
                + (Self.destination(ofSort: arguments).map { [($0, ["OW", "update"])] } ?? [])
        case _: return keys
        }
    }

    /// The index of the key after the last `STORE` that is not the value of another option.
    private static func destination(ofSort arguments: RequestArguments) -> Int? {
        var destination: Int?
        var index = 2
        while index + 1 < arguments.count {
            if arguments.matches(index, "LIMIT") {
                index += 2
            } else if arguments.matches(index, "STORE") {
                index += 1
                destination = index
            } else if arguments.matches(index, "GET") || arguments.matches(index, "BY") {
                index += 1
            }
            index += 1
        }
        return destination
    }
}
