// SPDX-License-Identifier: Apache-2.0

/// The facts that `COMMAND` reports as Redis 8.8 does and that do not follow from the command table.
enum CommandTraits {
    /// The flags of commands for which they differ from those that control execution.
    static let flags = byName([
        ("noscript stale skip_monitor no_mandatory_keys", "eval evalsha fcall"),
        ("readonly noscript stale skip_monitor no_mandatory_keys", "eval_ro evalsha_ro fcall_ro"),
        ("write denyoom", "georadius georadiusbymember"),
        ("write blocking", "blmpop bzmpop blpop brpop"),
        ("write blocking fast", "bzpopmin bzpopmax"),
        ("write denyoom blocking", "blmove brpoplpush"),
        ("pubsub loading stale fast", "publish spublish"),
        ("pubsub noscript loading stale", "unsubscribe punsubscribe sunsubscribe"),
        ("denyoom pubsub noscript loading stale", "subscribe psubscribe ssubscribe"),
        ("noscript loading stale skip_slowlog", "exec"),
        ("noscript loading stale fast allow_busy", "watch"),
        ("noscript loading stale fast", "role"),
        ("loading stale", "command info"),
        ("loading stale fast", "lastsave"),
        ("admin noscript no_async_loading", "bgsave bgrewriteaof"),
        ("admin noscript no_async_loading no_multi", "save"),
        ("admin noscript no_async_loading no_multi", "sync psync"),
    ])

    /// The arity and flags of every subcommand. A row gives flags, then subcommands as `name:arity`.
    static let subcommands: [String: (arity: Int, flags: [String])] = Dictionary(
        uniqueKeysWithValues: subcommandRows.flatMap { flags, names in
            words(names).map { word in
                let parts = word.split(separator: ":")
                return (String(parts[0]), (Int(parts[1]) ?? -2, words(flags)))
            }
        })

    private static let subcommandRows = [
        ("readonly", "object|encoding:3 object|idletime:3 object|refcount:3 memory|usage:-3"),
        ("readonly", "xinfo|stream:-3 xinfo|groups:3 xinfo|consumers:4"),
        ("write denyoom", "xgroup|create:-5 xgroup|createconsumer:5"),
        ("write", "xgroup|setid:-5 xgroup|destroy:4 xgroup|delconsumer:5"),
        ("noscript stale", "script|load:3"),
        ("noscript", "script|exists:-3 script|flush:-2 function|list:-2 function|dump:2"),
        ("noscript allow_busy", "script|kill:2 function|kill:2 function|stats:2"),
        ("write denyoom noscript", "function|load:-3 function|restore:-3"),
        ("write noscript", "function|delete:3 function|flush:-2"),
        ("pubsub loading stale", "pubsub|channels:-2 pubsub|numsub:-2 pubsub|numpat:2"),
        ("pubsub loading stale", "pubsub|shardchannels:-2 pubsub|shardnumsub:-2"),
        ("loading stale", "acl|help:2 client|help:2 pubsub|help:2 script|help:2"),
        ("loading stale", "command|count:2 command|list:-2 command|info:-2 command|docs:-2"),
        ("loading stale", "command|getkeys:-3 command|getkeysandflags:-3"),
        ("loading stale", "cluster|slots:2 cluster|shards:2 cluster|nodes:2 cluster|info:2"),
        ("loading stale", "cluster|myid:2 cluster|keyslot:3"),
        ("noscript loading stale", "acl|whoami:2 acl|cat:-2 acl|genpass:-2"),
        ("noscript loading stale", "client|id:2 client|info:2 client|getname:2 client|setname:3"),
        ("noscript loading stale", "client|setinfo:4 client|no-touch:3"),
        ("noscript loading stale", "client|tracking:-3 client|caching:3 client|getredir:2"),
        ("noscript loading stale", "client|trackinginfo:2 client|reply:3 client|capa:-3"),
        ("admin noscript loading stale", "client|kill:-3 client|pause:-3 client|unpause:2"),
        ("admin noscript loading stale", "client|list:-2 client|no-evict:3 client|unblock:-3"),
        ("admin noscript loading stale", "config|get:-3 config|set:-4 config|resetstat:2"),
        ("admin noscript loading stale", "acl|setuser:-3 acl|deluser:-3 acl|getuser:3 acl|list:2"),
        ("admin noscript loading stale", "acl|users:2 acl|dryrun:-4 acl|log:-2"),
        ("admin noscript loading stale", "acl|load:2 acl|save:2"),
        ("readonly", "object|freq:3"),
        ("", "memory|stats:2 memory|doctor:2 memory|purge:2 memory|malloc-stats:2"),
        ("admin loading stale", "slowlog|get:-2 slowlog|len:2 slowlog|reset:2"),
        ("admin loading stale", "commandlog|get:4 commandlog|len:3 commandlog|reset:3"),
        ("admin noscript loading stale", "latency|latest:2 latency|history:3 latency|graph:3"),
        ("admin noscript loading stale", "latency|reset:-2 latency|histogram:-2 latency|doctor:2"),
        ("admin noscript", "module|list:2"),
        ("loading stale", "object|help:2 memory|help:2 xinfo|help:2 xgroup|help:2 function|help:2"),
        ("loading stale", "command|help:2 config|help:2 cluster|help:2 module|help:2"),
        ("loading stale", "slowlog|help:2 commandlog|help:2 latency|help:2"),
    ]

    /// Hints for cluster clients and proxies: to which nodes to send a command, and how to merge the replies.
    static let tips = byName([
        (varies, "ttl pttl time spop srandmember hrandfield zrandmember hscan sscan zscan"),
        (varies, "dump xadd xtrim xclaim xautoclaim xpending xinfo|consumers"),
        (varies, "object|encoding object|idletime object|refcount client|info client|list"),
        (varies, "cluster|info cluster|nodes cluster|shards cluster|slots"),
        (unordered, "hgetall hkeys hvals smembers sdiff sinter sunion function|list"),
        (unordered, "command command|docs command|info command|list"),
        ("request_policy:all_nodes \(allSucceed)", "config|set script|flush script|load"),
        ("\(allShards) \(allSucceed)", "ping flushall flushdb"),
        ("\(allShards) \(allSucceed)", "function|load function|delete function|flush"),
        ("\(allShards) \(allSucceed)", "function|restore"),
        ("\(allShards) response_policy:one_succeeded", "function|kill script|kill"),
        ("\(allShards) response_policy:agg_logical_and", "script|exists"),
        ("\(allShards) response_policy:agg_sum", "dbsize"),
        ("\(allShards) \(unordered)", "keys"),
        ("\(allShards) response_policy:special \(varies)", "randomkey"),
        ("\(varies) \(allShards) response_policy:special", "info function|stats"),
        ("\(varies) request_policy:special response_policy:special", "scan"),
        (varies, "lastsave object|freq httl hpttl"),
        (unordered, "module|list"),
        ("\(allShards) response_policy:agg_min", "wait waitaof"),
        ("\(allShards) \(allSucceed)", "memory|purge"),
        (
            "\(varies) \(allShards) response_policy:special",
            "memory|stats memory|doctor memory|malloc-stats"
        ),
        ("request_policy:all_nodes \(allSucceed)", "slowlog|reset config|resetstat"),
        ("request_policy:all_nodes \(varies)", "slowlog|get"),
        ("request_policy:all_nodes response_policy:agg_sum \(varies)", "slowlog|len"),
        ("request_policy:all_nodes response_policy:agg_sum", "latency|reset"),
        (
            "\(varies) request_policy:all_nodes response_policy:special",
            "latency|latest latency|history latency|graph latency|histogram latency|doctor"
        ),
        (byKey, "mget"),
        ("\(byKey) \(allSucceed)", "mset msetex"),
        ("request_policy:all_nodes \(allSucceed)", "acl|setuser acl|deluser acl|save"),
        ("request_policy:all_nodes \(allSucceed)", "client|setinfo client|setname"),
        ("\(byKey) response_policy:agg_sum", "del unlink exists touch"),
    ])

    private static let varies = "nondeterministic_output"
    private static let unordered = "nondeterministic_output_order"
    private static let allShards = "request_policy:all_shards"
    private static let byKey = "request_policy:multi_shard"
    private static let allSucceed = "response_policy:all_succeeded"

    /// Turns rows of words and the names they apply to into a table by name.
    private static func byName(_ rows: [(words: String, names: String)]) -> [String: [String]] {
        Dictionary(
            uniqueKeysWithValues: rows.flatMap { row in
                words(row.names).map { ($0, words(row.words)) }
            })
    }

    private static func words(_ text: String) -> [String] {
        text.split(separator: " ").map(String.init)
    }
}
