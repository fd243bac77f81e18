// SPDX-License-Identifier: Apache-2.0

/// What rules may tell apart: every command, and behind it each that it is many by.
enum CommandUnits {
    struct Unit: Sendable {
        /// `get`, or `client|id`.
        let name: String
        let categories: CommandCategories
        /// Whether clients may know of it.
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

    /// What a command is, by its first argument if it is many.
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
    /// The commands that belong to it, and what they are many by.
    package var commandNames: [String] {
        CommandUnits.all.filter { $0.isListed && !$0.categories.isDisjoint(with: self) }
            .map(\.name)
    }
}
