// SPDX-License-Identifier: Apache-2.0

/// A set of ACL categories, which let a rule such as `+@read` name many commands at once.
///
/// A command's categories must never change. Otherwise members that run different releases would disagree on what a
/// script may do.
package struct CommandCategories: OptionSet, Sendable {
    package let rawValue: UInt32

    package init(rawValue: UInt32) { self.rawValue = rawValue }

    private init(place: UInt32) { rawValue = 1 << place }

    static let keyspace = CommandCategories(place: 0)
    static let read = CommandCategories(place: 1)
    static let write = CommandCategories(place: 2)
    static let set = CommandCategories(place: 3)
    static let sortedSet = CommandCategories(place: 4)
    static let list = CommandCategories(place: 5)
    static let hash = CommandCategories(place: 6)
    static let string = CommandCategories(place: 7)
    static let bitmap = CommandCategories(place: 8)
    static let hyperLogLog = CommandCategories(place: 9)
    static let geo = CommandCategories(place: 10)
    static let stream = CommandCategories(place: 11)
    static let pubsub = CommandCategories(place: 12)
    static let admin = CommandCategories(place: 13)
    static let fast = CommandCategories(place: 14)
    static let slow = CommandCategories(place: 15)
    static let blocking = CommandCategories(place: 16)
    static let dangerous = CommandCategories(place: 17)
    static let connection = CommandCategories(place: 18)
    static let transaction = CommandCategories(place: 19)
    static let scripting = CommandCategories(place: 20)
    static let json: CommandCategories = CommandCategories(place: 21)
    static let search: CommandCategories = CommandCategories(place: 22)
    static let bloom: CommandCategories = CommandCategories(place: 23)

    /// The Redis names of the categories, in bit order, which is also the order in which Redis lists them.
    package static let names = [
        "keyspace", "read", "write", "set", "sortedset", "list", "hash", "string", "bitmap",
        "hyperloglog", "geo", "stream", "pubsub", "admin", "fast", "slow", "blocking", "dangerous",
        "connection", "transaction", "scripting", "json", "search", "bloom",
    ]

    /// - Returns: nil if there is none of that name.
    package init?(named name: String) {
        guard let place = Self.names.firstIndex(of: name) else { return nil }
        self.init(place: UInt32(place))
    }

    /// The names of the categories in this set.
    package var words: [String] {
        Self.names.indices.filter { rawValue >> UInt32($0) & 1 == 1 }.map { Self.names[$0] }
    }
}

extension CommandSpec {
    /// The categories that the command belongs to. A container leaves them to its subcommands.
    package var categories: CommandCategories {
        // Clients send `COMMAND` without a subcommand when they connect.
        guard subcommands.isEmpty else { return arity == -1 ? [.connection, .slow] : .slow }
        var categories: CommandCategories = [subject, flags.contains(.fast) ? .fast : .slow]
        // The commands that a script or a transaction executes are checked themselves.
        let holdsData: Bool = ![.scripting, .transactions, .pubsub, .connection].contains(group)
        if holdsData, flags.contains(.write) { categories.insert(.write) }
        if flags.contains(.readonly) { categories.insert(.read) }
        if flags.contains(.blocking) { categories.insert(.blocking) }
        if flags.contains(.dangerous) { categories.insert(.dangerous) }
        if flags.contains(.admin) { categories.formUnion([.admin, .dangerous]) }
        return categories
    }
}
