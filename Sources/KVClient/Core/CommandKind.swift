// SPDX-License-Identifier: Apache-2.0

/// How the client must treat a command, judged by its name.
///
/// The commands of the store come from ``StoreCommands``. Which commands of the gateway are safe to repeat is decided here.
enum CommandKind: Sendable, Equatable {
    /// Reads data.
    case read
    /// Changes data through the log, so `KV.ONCE` and `KV.IDEM` can carry it.
    case write
    /// A write that runs the user's code, which can return any error text.
    case script
    /// Handled by the member itself, and changes nothing that outlives the connection.
    case query
    /// Anything else, including unknown commands: it may change something, and cannot be stamped.
    case other

    init(of arguments: [[UInt8]]) {
        let name = arguments.name
        if name == "GEORADIUS" || name == "GEORADIUSBYMEMBER" {
            // With STORE they write, but `KV.ONCE` cannot carry them.
            let stores = arguments.indices.dropFirst(5).contains {
                arguments.word(at: $0).hasPrefix("STORE")
            }
            self = stores ? .other : .read
        } else if let kind = Self.byName[name] {
            self = kind
        } else if let subcommands = Self.querySubcommands[name] {
            let isQuery = arguments.count == 1 || subcommands.contains(arguments.word(at: 1))
            self = isQuery ? .query : .other
        } else {
            self = .other
        }
    }

    /// Whether `KV.ONCE` and `KV.IDEM` can carry the command.
    var canBeStamped: Bool { self == .write || self == .script }

    private static let byName: [String: CommandKind] = {
        var kinds: [String: CommandKind] = StoreCommands.byName.mapValues(\.kind)
        for name in queries.split(whereSeparator: \.isWhitespace) { kinds[String(name)] = .query }
        return kinds
    }()

    private static let queries = """
        MULTI DISCARD WATCH UNWATCH SUBSCRIBE UNSUBSCRIBE PSUBSCRIBE PUNSUBSCRIBE PUBSUB PING ECHO
        HELLO AUTH SELECT READONLY READWRITE RESET QUIT COMMAND INFO TIME ROLE
        SSUBSCRIBE SUNSUBSCRIBE
        LASTSAVE LOLWUT MODULE REPLCONF SYNC PSYNC
        KV.REVISION KV.WATCH KV.HASH KV.AGE KV.SNAPSHOT KV.SCRUB KV.CLOCK KV.FORWARD
        """

    /// Commands with some subcommands that change the server. Those listed here do not.
    private static let querySubcommands: [String: Set<String>] = [
        "ACL": ["CAT", "DRYRUN", "GENPASS", "GETUSER", "HELP", "LIST", "LOG", "USERS", "WHOAMI"],
        "CLIENT": [
            "GETNAME", "HELP", "ID", "INFO", "LIST", "NO-EVICT", "NO-TOUCH", "SETINFO", "SETNAME",
        ],
        "CLUSTER": [
            "HELP", "INFO", "KEYSLOT", "LINKS", "MYID", "MYSHARDID", "NODES", "REPLICAS", "SHARDS",
            "SLAVES", "SLOTS",
        ],
        "COMMANDLOG": ["GET", "HELP", "LEN"],
        "CONFIG": ["GET", "HELP"],
        "LATENCY": ["DOCTOR", "GRAPH", "HELP", "HISTOGRAM", "HISTORY", "LATEST"],
        "SLOWLOG": ["GET", "HELP", "LEN"],
        "KV.GROUP": ["HELP", "LIST", "STATUS"],
        "KV.MEMBER": ["CANSTOP", "HELP", "LIST"],
        "SENTINEL": [
            "CKQUORUM", "GET-MASTER-ADDR-BY-NAME", "HELP", "MASTER", "MASTERS", "MYID", "REPLICAS",
            "SENTINELS", "SLAVES",
        ],
    ]
}

/// A command's name and its arguments.
package typealias Command = [[UInt8]]

extension [[UInt8]] {
    /// Creates a command from text.
    init(words: String...) { self = words.map { [UInt8]($0.utf8) } }

    /// The command's name in upper case.
    var name: String { word(at: 0) }

    /// The start of an argument in upper case, to compare with keywords; empty if there is none.
    func word(at index: Int) -> String {
        guard index < count else { return "" }
        let letters = self[index].prefix(64).map { (97...122).contains($0) ? $0 - 32 : $0 }
        return String(decoding: letters, as: UTF8.self)
    }

    /// The command inside `KV.ONCE` or `KV.IDEM`; any other command itself.
    var carried: Command {
        var start: Int
        switch name {
        case "KV.ONCE": start = word(at: 3) == "ACK" ? 5 : 3
        case "KV.IDEM": start = word(at: 2) == "PX" ? 4 : 2
        default: return self
        }
        if word(at: start) == "BLOCK" { start += 1 }
        return start < count ? Array(self[start...]) : self
    }
}
