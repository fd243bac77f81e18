// SPDX-License-Identifier: Apache-2.0

import Raft

/// Draws commands for strings, and for collections of several runs that outlive many calls.
struct ColdValueCommands {
    var random: SplitMix64

    /// Each collection has at most about this many elements.
    private static var elementCount: Int { 48 }

    private mutating func number(_ range: ClosedRange<Int>) -> String {
        "\(random.number(in: range))"
    }

    private mutating func string() -> String { "s" + number(0...11) }

    private mutating func name() -> String {
        let number: Int = random.number(in: 1...Self.elementCount)
        return "\(number)" + String(repeating: "n", count: number % 4 * 100)
    }

    private mutating func names(_ count: Int) -> [String] {
        (0..<random.number(in: 1...count)).map { _ in name() }
    }

    private mutating func value() -> String {
        number(0...999) + String(repeating: "v", count: random.one(of: [0, 40, 40, 200, 600]))
    }

    /// Mostly the collection itself, and sometimes a copy that shares its runs.
    private mutating func key(_ name: String) -> String { random.isOne(in: 8) ? "copy" : name }

    mutating func write() -> [String] {
        switch random.next(below: 14) {
        case 0..<3: stringWrite()
        case 3..<5: listWrite()
        case 5..<7: setOrHashWrite()
        case 7..<9: sortedSetWrite()
        case 9..<11: streamWrite()
        case 11: keyWrite()
        case _: script()
        }
    }

    private mutating func stringWrite() -> [String] {
        switch random.next(below: 8) {
        case 0..<3: ["SET", string(), value()]
        case 3: ["SET", string(), value(), "GET"]
        case 4: ["APPEND", string(), number(0...99)]
        case 5: ["SETRANGE", string(), number(0...50), number(0...99)]
        case 6: ["GETDEL", string()]
        case _: ["MSET", string(), value(), string(), value()]
        }
    }

    private mutating func listWrite() -> [String] {
        switch random.next(below: 10) {
        case 0..<4: [random.one(of: ["LPUSH", "RPUSH"]), "list"] + names(24)
        case 4: [random.one(of: ["LPOP", "RPOP"]), key("list"), number(1...4)]
        case 5: ["LSET", key("list"), number(-30...30), name()]
        case 6: ["LREM", key("list"), number(-2...2), name()]
        case 7: ["LINSERT", key("list"), "BEFORE", name(), name()]
        case 8: ["LMOVE", "list", "list", "LEFT", "RIGHT"]
        case _: ["LTRIM", key("list"), number(0...3), number(20...Self.elementCount)]
        }
    }

    private mutating func setOrHashWrite() -> [String] {
        switch random.next(below: 8) {
        case 0..<2: ["SADD", key("set")] + names(24)
        case 2: ["SREM", key("set")] + names(8)
        case 3: ["SPOP", key("set"), number(1...4)]
        case 4..<6: ["HSET", key("hash")] + names(24).flatMap { [$0, number(0...999)] }
        case 6: ["HDEL", key("hash")] + names(8)
        case _: ["HEXPIRE", key("hash"), "1000000000", "FIELDS", "2", name(), name()]
        }
    }

    private mutating func sortedSetWrite() -> [String] {
        switch random.next(below: 7) {
        case 0..<3: ["ZADD", key("zset")] + names(24).flatMap { [number(0...99), $0] }
        case 3: ["ZINCRBY", key("zset"), number(-50...50), name()]
        case 4: ["ZREM", key("zset")] + names(6)
        case 5: [random.one(of: ["ZPOPMIN", "ZPOPMAX"]), key("zset"), number(1...3)]
        case _: ["ZREMRANGEBYSCORE", key("zset"), number(0...99), number(0...99)]
        }
    }

    private mutating func streamWrite() -> [String] {
        switch random.next(below: 10) {
        case 0..<6: ["XADD", "stream", "MAXLEN", number(20...30), "*", name(), value()]
        case 6: ["XGROUP", "CREATE", "stream", "group", "0", "MKSTREAM"]
        case 7: ["XAUTOCLAIM", key("stream"), "group", number(1...2), "0", "0", "COUNT", "4"]
        case _:
            ["XREADGROUP", "GROUP", "group", number(1...2), "COUNT", "3", "STREAMS", "stream", ">"]
        }
    }

    private mutating func keyWrite() -> [String] {
        let collection: String = random.one(of: ["list", "set", "hash", "zset", "stream"])
        return switch random.next(below: 8) {
        case 0..<2: ["COPY", collection, "copy", "REPLACE"]
        case 2..<4: ["COPY", string(), string(), "REPLACE"]
        case 4: ["RENAME", string(), string()]
        case 5: ["EXPIRE", string(), "1000000000"]
        case 6: ["SUNIONSTORE", "copy", "set", "missing"]
        case _: ["UNLINK", key(random.isOne(in: 3) ? collection : "copy")]
        }
    }

    /// A script that declares no keys, so that nothing is loaded before it begins.
    private mutating func script() -> [String] {
        let source: String = """
            local text = redis.call('GET', ARGV[1]) or ''
            local element = redis.call('LINDEX', 'list', ARGV[4]) or ''
            redis.call('SET', ARGV[2], string.sub(element .. text, 1, 300))
            return {redis.call('ZSCORE', 'zset', ARGV[3]), redis.call('HINCRBY', 'hash', ARGV[3], #text)}
            """
        return ["EVAL", source, "0", string(), string(), name(), number(-30...30)]
    }

    /// A read whose reply depends on nothing but the data.
    mutating func read() -> [String] {
        switch random.next(below: 16) {
        case 0..<2: ["GET", string()]
        case 2: ["MGET", string(), string(), string()]
        case 3: ["LRANGE", key("list"), number(-40...20), number(-20...40)]
        case 4: ["LPOS", key("list"), name(), "COUNT", "0"]
        case 5: ["SMISMEMBER", key("set")] + names(4)
        case 6: ["SMEMBERS", key("set")]
        case 7: ["SINTER", "set", key("set")]
        case 8: ["HMGET", key("hash")] + names(4)
        case 9: ["HGETALL", key("hash")]
        case 10: ["ZRANGE", key("zset"), number(0...50), number(20...99), "BYSCORE", "WITHSCORES"]
        case 11: ["ZRANK", key("zset"), name()]
        case 12: ["XREVRANGE", key("stream"), "+", "-", "COUNT", number(1...30)]
        case 13: ["XPENDING", "stream", "group"]
        case 14: ["DUMP", random.one(of: ["list", "zset", "copy", "s0"])]
        case _: ["EVAL_RO", "return redis.call('GET', ARGV[1])", "0", string()]
        }
    }
}
