// SPDX-License-Identifier: Apache-2.0

/// What rules may tell apart: every command, and behind it each that it is many by.
enum CommandUnits {
    struct Unit: Sendable {
        /// `get`, or `client|id`.
        let name: String
        let categories: CommandCategories
        /// Whether clients may know of it.
        let isListed: Bool
    }

    private static let byCommand = CommandSpec.all.map { spec -> [Unit] in
        let name = spec.name.description
        let parts = CommandSpec.subcommands[name] ?? []
        return [Unit(name: name, categories: spec.categories, isListed: spec.isListed)]
            + parts.flatMap { part in
                part.names.split(separator: " ").map {
                    Unit(name: "\(name)|\($0)", categories: part.categories, isListed: true)
                }
            }
    }

    /// In the order of ``CommandSpec/all``.
    static let all = byCommand.flatMap(\.self)

    /// Where the units of each command are, by the command's place.
    private static let ofCommand: [Range<Int>] = {
        var end = 0
        return byCommand.map { units in
            end += units.count
            return end - units.count..<end
        }
    }()

    private static let placeOfName = Dictionary(
        uniqueKeysWithValues: all.indices.filter { all[$0].isListed }.map { (all[$0].name, $0) })

    /// - Parameter name: In small letters.
    static func place(of name: String) -> Int? { placeOfName[name] }

    /// The units that a rule about one of them is about: a command's are all that it is many by.
    static func places(under place: Int) -> Range<Int> {
        all[place].name.contains("|")
            ? place..<place + 1 : ofCommand.first { $0.lowerBound == place } ?? place..<place + 1
    }

    static func name(of command: CommandID) -> String {
        all[ofCommand[Int(command.place)].lowerBound].name
    }

    /// The subcommands that rules tell apart only from ``KVStore/redis8Version`` on. Under earlier versions, a script's
    /// caller has the permissions of the container for them, or those of a rule about the first argument.
    static let redis8Subcommands = Set(
        """
        client|caching client|capa client|getredir client|kill client|pause client|reply client|tracking \
        client|trackinginfo client|unpause cluster|help command|help config|help config|rewrite function|dump \
        function|help function|restore memory|doctor memory|help memory|malloc-stats memory|purge memory|stats \
        object|freq object|help pubsub|shardchannels pubsub|shardnumsub script|debug script|show xgroup|help xinfo|help
        """.split(separator: " ").map(String.init))

    /// What a command is, by its first argument if it is many.
    /// - Parameter isRedis8: False to ignore the ``redis8Subcommands``.
    static func place(of command: CommandID, _ arguments: [ByteView], isRedis8: Bool = true) -> Int
    {
        let places = ofCommand[Int(command.place)]
        guard places.count > 1, let first = arguments.first, first.count <= 32 else {
            return places.lowerBound
        }
        let name = "\(all[places.lowerBound].name)|\(first.text.lowercased())"
        guard isRedis8 || !redis8Subcommands.contains(name) else { return places.lowerBound }
        return places.first { all[$0].name == name } ?? places.lowerBound
    }
}

extension CommandSpec {
    /// The subcommands that ACL rules can tell apart, named as `client|id`.
    package var subcommandUnits: [(name: String, categories: CommandCategories)] {
        guard let place = CommandUnits.place(of: name.description) else { return [] }
        return CommandUnits.all[CommandUnits.places(under: place)].dropFirst()
            .map { ($0.name, $0.categories) }
    }
}

extension CommandCategories {
    /// The commands that belong to it, and what they are many by.
    package var commandNames: [String] {
        CommandUnits.all.filter { $0.isListed && !$0.categories.isDisjoint(with: self) }
            .map(\.name)
    }
}
