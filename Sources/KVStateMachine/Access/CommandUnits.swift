// SPDX-License-Identifier: Apache-2.0

/// The units that ACL rules can name: each command, followed by its subcommands.
enum CommandUnits {
    struct Unit: Sendable {
        /// `get`, or `client|id`.
        let name: String
        let categories: CommandCategories
        /// True if the unit is visible to clients.
        let isListed: Bool
        /// See ``CommandSpec/Subcommand/feature``.
        var feature: StoreFeature = .strings
    }

    private static let byCommand = CommandSpec.all.map { spec -> [Unit] in
        let name = spec.name.description
        return [Unit(name: name, categories: spec.categories, isListed: spec.isListed)]
            + spec.subcommands.map {
                Unit(
                    name: "\(name)|\($0.name)", categories: $0.categories, isListed: true,
                    feature: $0.feature)
            }
    }

    /// In the order of ``CommandSpec/all``.
    static let all = byCommand.flatMap(\.self)

    /// The range of each command's units in `all`, indexed by the command's `place`.
    private static let ofCommand: [Range<Int>] = {
        var end = 0
        return byCommand.map { units in
            end += units.count
            return end - units.count..<end
        }
    }()

    private static let placeOfName = Dictionary(
        uniqueKeysWithValues: all.indices.filter { all[$0].isListed }.map { (all[$0].name, $0) })

    /// - Parameter name: In lowercase.
    static func place(of name: String) -> Int? { placeOfName[name] }

    /// The units that a rule for the unit at `place` covers. A rule for a command also covers its subcommands.
    static func places(under place: Int) -> Range<Int> {
        all[place].name.contains("|")
            ? place..<place + 1 : ofCommand.first { $0.lowerBound == place } ?? place..<place + 1
    }

    static func name(of command: CommandID) -> String {
        all[ofCommand[Int(command.place)].lowerBound].name
    }

    /// The index of a call's unit: the subcommand that its first argument names, or else the command itself.
    static func place(
        of command: CommandID, _ arguments: [ByteView], _ semantics: Semantics = .current
    ) -> Int {
        let places = ofCommand[Int(command.place)]
        guard places.count > 1, let first = arguments.first, first.count <= 32 else {
            return places.lowerBound
        }
        let name = "\(all[places.lowerBound].name)|\(first.text.lowercased())"
        return places.first { all[$0].name == name && semantics.has(all[$0].feature) }
            ?? places.lowerBound
    }
}

extension CommandCategories {
    /// The names of the commands and subcommands in these categories.
    package var commandNames: [String] {
        CommandUnits.all.filter { $0.isListed && !$0.categories.isDisjoint(with: self) }
            .map(\.name)
    }
}
