// SPDX-License-Identifier: Apache-2.0

/// What rules call many commands by at once: `+@read`.
///
/// A command never changes its own: members that run different programs would not agree on what a script may do.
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

    /// As Redis calls and lists them, in the order of their places.
    package static let names = [
        "keyspace", "read", "write", "set", "sortedset", "list", "hash", "string", "bitmap",
        "hyperloglog", "geo", "stream", "pubsub", "admin", "fast", "slow", "blocking", "dangerous",
        "connection", "transaction", "scripting",
    ]

    /// - Returns: nil if there is none of that name.
    package init?(named name: String) {
        guard let place = Self.names.firstIndex(of: name) else { return nil }
        self.init(place: UInt32(place))
    }

    /// The names of those that are in it.
    package var words: [String] {
        Self.names.indices.filter { rawValue >> UInt32($0) & 1 == 1 }.map { Self.names[$0] }
    }
}

extension CommandSpec {
    /// The categories that the command belongs to; one that is many by what follows it leaves most to those.
    package var categories: CommandCategories {
        if Self.subcommands[name.description] != nil {
            // Clients say it alone when they begin.
            return name.description == "command" ? [.connection, .slow] : .slow
        }
        var categories: CommandCategories = [subject, flags.contains(.fast) ? .fast : .slow]
        if changesData { categories.insert(.write) }
        if flags.contains(.readonly) { categories.insert(.read) }
        if flags.contains(.blocking) { categories.insert(.blocking) }
        if flags.contains(.dangerous) { categories.insert(.dangerous) }
        if flags.contains(.admin) { categories.formUnion([.admin, .dangerous]) }
        return categories
    }

    private var changesData: Bool {
        switch group {
        // Whatever they carry out is looked at by itself.
        case .scripting, .transactions, .pubsub, .connection: false
        case .string, .generic, .server, .cluster, .list, .set, .hash, .sortedSet, .stream:
            flags.contains(.write)
        }
    }

    private var subject: CommandCategories {
        let name = name.description
        if name.hasPrefix("geo") { return .geo }
        if name.hasPrefix("pf") { return .hyperLogLog }
        if name.contains("bit") { return .bitmap }
        if name.hasPrefix("sort") { return [.set, .sortedSet, .list, .dangerous] }
        return switch group {
        case .string: .string
        case .generic: .keyspace
        case .list: .list
        case .set: .set
        case .hash: .hash
        case .sortedSet: .sortedSet
        case .stream: .stream
        case .scripting: .scripting
        case .transactions: .transaction
        case .connection, .cluster: .connection
        case .pubsub: .pubsub
        case .server: number > 0 ? .keyspace : []
        }
    }

    /// What commands are many by, and the categories of each: so rules can tell them apart.
    static let subcommands: [String: [(names: String, categories: CommandCategories)]] = [
        "object": [
            ("encoding idletime refcount freq", [.keyspace, .read, .slow]),
            ("help", [.keyspace, .slow]),
        ],
        "memory": [("usage", [.read, .slow]), ("stats doctor purge malloc-stats help", .slow)],
        "xinfo": [
            ("stream groups consumers", [.stream, .read, .slow]), ("help", [.stream, .slow]),
        ],
        "xgroup": [
            ("create setid destroy createconsumer delconsumer", [.stream, .write, .slow]),
            ("help", [.stream, .slow]),
        ],
        "script": [("load exists flush kill help", [.scripting, .slow])],
        "function": [
            ("help", [.scripting, .slow]),
            ("load delete flush restore", [.scripting, .write, .slow]),
            ("list stats kill dump", [.scripting, .slow]),
        ],
        "pubsub": [
            ("channels numsub numpat shardchannels shardnumsub", [.pubsub, .slow]), ("help", .slow),
        ],
        "client": [
            ("id info getname setname setinfo no-touch help", [.connection, .slow]),
            ("caching capa getredir reply tracking trackinginfo", [.connection, .slow]),
            ("list no-evict unblock kill pause unpause", [.admin, .dangerous, .connection, .slow]),
        ],
        "command": [("count list info docs getkeys getkeysandflags help", [.connection, .slow])],
        "config": [("get set resetstat", [.admin, .dangerous, .slow]), ("help", .slow)],
        "slowlog": [("get len reset", [.admin, .dangerous, .slow]), ("help", .slow)],
        "commandlog": [("get len reset", [.admin, .dangerous, .slow]), ("help", .slow)],
        "latency": [
            ("latest history graph reset histogram doctor", [.admin, .dangerous, .slow]),
            ("help", .slow),
        ],
        "module": [("list", [.admin, .dangerous, .slow]), ("help", .slow)],
        "cluster": [
            ("slots shards nodes info myid keyslot", [.connection, .slow]), ("help", .slow),
        ],
        "acl": [
            ("whoami cat genpass help", .slow),
            (
                "setuser deluser getuser list users dryrun log load save",
                [.admin, .dangerous, .slow]
            ),
        ],
    ]
}
