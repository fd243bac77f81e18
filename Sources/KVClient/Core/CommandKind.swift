// SPDX-License-Identifier: Apache-2.0

/// How the client must treat a command, judged by its name.
///
/// The server's command table is the source of truth; a test compares these lists with it.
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
        if let kind = Self.byName[name] {
            self = kind
        } else if name == "GEORADIUS" || name == "GEORADIUSBYMEMBER" {
            // With STORE they write, but `KV.ONCE` cannot carry them.
            let stores = arguments.indices.dropFirst(5).contains {
                arguments.word(at: $0).hasPrefix("STORE")
            }
            self = stores ? .other : .read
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
        let lists: [(String, CommandKind)] = [
            (reads, .read), (writes, .write), (scripts, .script), (queries, .query),
        ]
        var kinds: [String: CommandKind] = [:]
        for (names, kind) in lists {
            for name in names.split(whereSeparator: \.isWhitespace) { kinds[String(name)] = kind }
        }
        return kinds
    }()

    private static let reads = """
        GET MGET STRLEN GETRANGE SUBSTR GETBIT BITCOUNT BITPOS BITFIELD_RO PFCOUNT EXISTS TYPE
        DBSIZE KEYS RANDOMKEY TOUCH SCAN OBJECT MEMORY TTL PTTL EXPIRETIME PEXPIRETIME SORT_RO
        DUMP
        HGET HMGET HGETALL HEXISTS HLEN HKEYS HVALS HSTRLEN HSCAN HRANDFIELD LLEN LRANGE LINDEX LPOS
        HTTL HPTTL HEXPIRETIME HPEXPIRETIME
        SMEMBERS SISMEMBER SMISMEMBER SCARD SRANDMEMBER SSCAN SINTER SUNION SDIFF SINTERCARD
        ZSCORE ZMSCORE ZCARD ZRANK ZREVRANK ZSCAN ZRANDMEMBER ZRANGE ZREVRANGE ZRANGEBYSCORE
        ZREVRANGEBYSCORE ZRANGEBYLEX ZREVRANGEBYLEX ZCOUNT ZLEXCOUNT ZUNION ZINTER ZDIFF ZINTERCARD
        GEOPOS GEOHASH GEODIST GEOSEARCH GEORADIUS_RO GEORADIUSBYMEMBER_RO
        DIGEST LCS
        XLEN XRANGE XREVRANGE XREAD XPENDING XINFO
        """

    private static let writes = """
        SET SETNX SETEX PSETEX GETSET GETDEL MSET APPEND INCR DECR INCRBY DECRBY SETRANGE GETEX
        MSETNX INCRBYFLOAT SETBIT BITOP BITFIELD PFADD PFMERGE DEL UNLINK RENAME RENAMENX COPY
        PERSIST EXPIRE PEXPIRE EXPIREAT PEXPIREAT MOVE SWAPDB FLUSHALL FLUSHDB SORT PUBLISH
        RESTORE
        HSET HDEL HMSET HINCRBY HINCRBYFLOAT HSETNX
        HEXPIRE HPEXPIRE HEXPIREAT HPEXPIREAT HPERSIST HGETEX HSETEX HGETDEL
        LPUSH RPUSH LPUSHX RPUSHX LPOP RPOP LSET LREM LTRIM LINSERT LMOVE RPOPLPUSH LMPOP
        SADD SREM SPOP SMOVE SINTERSTORE SUNIONSTORE SDIFFSTORE
        ZADD ZREM ZINCRBY ZPOPMIN ZPOPMAX ZREMRANGEBYRANK ZREMRANGEBYSCORE ZREMRANGEBYLEX
        ZRANGESTORE ZUNIONSTORE ZINTERSTORE ZDIFFSTORE ZMPOP
        GEOADD GEOSEARCHSTORE DELEX DELIFEQ MSETEX INCREX
        XADD XDEL XTRIM XSETID XREADGROUP XGROUP XACK XCLAIM XAUTOCLAIM
        XDELEX XACKDEL XNACK XCFGSET XIDMPRECORD SPUBLISH
        BLPOP BRPOP BLMOVE BRPOPLPUSH BZPOPMIN BZPOPMAX BLMPOP BZMPOP SCRIPT FUNCTION
        """

    private static let scripts = "EVAL EVALSHA EVAL_RO EVALSHA_RO FCALL FCALL_RO"

    private static let queries = """
        MULTI DISCARD WATCH UNWATCH SUBSCRIBE UNSUBSCRIBE PSUBSCRIBE PUNSUBSCRIBE PUBSUB PING ECHO
        HELLO AUTH SELECT READONLY READWRITE RESET QUIT COMMAND INFO TIME ROLE
        SSUBSCRIBE SUNSUBSCRIBE
        LASTSAVE LOLWUT MODULE REPLCONF SYNC PSYNC
        KV.REVISION KV.WATCH KV.HASH KV.AGE KV.SNAPSHOT KV.SCRUB KV.FORWARD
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
        "KV.MEMBER": ["HELP", "LIST"],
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
