// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// A key specification of Redis 7: where a command has keys and what it does with them. Argument 0 is the command's name.
struct KeySpec: Sendable {
    /// The rule for finding keys among a command's arguments.
    enum Search: Sendable {
        /// Keys from `first` on. `last` counts from the first key, or from the end if it is negative.
        case range(first: Int, last: Int, step: Int)
        /// The argument at this index is the number of keys that follow it, each at a distance of `step`.
        case counted(Int, step: Int = 1)
        /// The key after a keyword, which is searched from an index on.
        case after(StaticString, from: Int)
        /// The first half of the arguments after `STREAMS`.
        case streams(from: Int)
        /// The keys can be found only by parsing the command's own syntax.
        case unknown
    }

    let search: Search
    let flags: [String]

    /// - Parameter flags: Separated by spaces.
    init(_ search: Search, _ flags: String) {
        self.search = search
        self.flags = flags.split(separator: " ").map(String.init)
    }

    /// False for a shard channel, which cluster clients route like a key.
    var isKey: Bool { flags != [Self.notKey] }

    /// The indexes of the keys; nil if the arguments are malformed.
    func indexes(in arguments: RequestArguments) -> [Int]? {
        let end = arguments.count
        switch search {
        case .range(let first, let last, let step):
            let last = last < 0 ? end + last : first + last
            return first <= last && last < end
                ? Array(stride(from: first, through: last, by: step)) : nil
        case .counted(let index, let step):
            guard index < end, let count = arguments.integer(at: index), count > 0,
                count <= (end - index + step - 2) / step
            else { return nil }
            return (0..<Int(count)).map { index + 1 + $0 * step }
        case .after(let word, let start):
            return Self.index(after: word, from: start, in: arguments).map { [$0] } ?? []
        case .streams(let start):
            guard let first = Self.index(after: "STREAMS", from: start, in: arguments) else {
                return []
            }
            return Array(first..<first + (end - first) / 2)
        case .unknown: return []
        }
    }

    private static func index(
        after word: StaticString, from start: Int, in arguments: RequestArguments
    ) -> Int? {
        stride(from: start, to: arguments.count - 1, by: 1)
            .first { arguments.matches($0, word) }.map { $0 + 1 }
    }
}

extension KeySpec {
    /// The specifications of a command, or of a subcommand such as `xinfo|stream`.
    /// - Parameter spec: nil for a subcommand.
    static func all(of name: String, _ spec: CommandSpec?) -> [KeySpec] {
        if let listed = table[name] { return listed }
        guard let spec, spec.keys.step > 0 else { return [] }
        let keys = spec.keys
        let search: Search =
            keys.areCounted
            ? .counted(keys.first - 1)
            : .range(
                first: keys.first, last: keys.last < 0 ? keys.last : keys.last - keys.first,
                step: keys.step)
        return [KeySpec(search, spec.flags.contains(.readonly) ? read : update)]
    }

    private static let notKey = "not_key"
    private static let read = "RO access"
    private static let update = "RW access update"
    private static let take = "RW access delete"
    private static let overwrite = "OW update"

    private static func at(_ index: Int, _ flags: String) -> KeySpec {
        KeySpec(.range(first: index, last: 0, step: 1), flags)
    }

    private static func from(_ index: Int, step: Int = 1, _ flags: String) -> KeySpec {
        KeySpec(.range(first: index, last: -1, step: step), flags)
    }

    private static func radiusSearch(optionsFrom start: Int) -> [KeySpec] {
        [
            at(1, read), KeySpec(.after("STORE", from: start), overwrite),
            KeySpec(.after("STOREDIST", from: start), overwrite),
        ]
    }

    /// The commands that do something other than read, or read and update, the keys of their ``CommandSpec``.
    private static let rows: [(specs: [KeySpec], names: String)] = [
        ([], "object memory xinfo xgroup"),
        ([at(1, "RO")], "strlen type hexists hlen hstrlen llen sismember scard zcard xlen"),
        ([from(1, "RO")], "exists touch watch"),
        ([at(2, "RO")], "memory|usage object|encoding object|idletime object|refcount"),
        ([at(2, "RO")], "object|freq"),
        ([at(2, read)], "xinfo|stream xinfo|groups xinfo|consumers"),
        ([at(2, "RW insert")], "xgroup|create xgroup|createconsumer"),
        ([at(2, "RW delete")], "xgroup|destroy xgroup|delconsumer"),
        ([at(2, "RW update")], "xgroup|setid"),
        ([at(1, "RW insert")], "append hsetnx linsert lpush lpushx rpush rpushx pfadd sadd"),
        (
            [at(1, "RW update")],
            "expire expireat pexpire pexpireat persist setrange hset hmset lset zadd geoadd"
        ),
        ([at(1, "RW update")], "xadd xack xclaim xsetid xnack xcfgset xidmprecord"),
        ([at(1, "RW update")], "hexpire hpexpire hexpireat hpexpireat hpersist hsetex"),
        ([at(1, "RW update delete")], "xackdel"),
        ([at(1, notKey)], "spublish"),
        ([from(1, notKey)], "ssubscribe sunsubscribe"),
        ([at(1, "RW delete")], "hdel lrem ltrim srem xdel xdelex xtrim xautoclaim"),
        ([at(1, "RW delete")], "zrem zremrangebylex zremrangebyrank zremrangebyscore"),
        ([at(1, take)], "getdel hgetdel lpop rpop spop zpopmin zpopmax"),
        ([at(1, update + " variable_flags")], "set bitfield"),
        ([at(1, overwrite)], "setex psetex restore"),
        ([at(1, "OW insert")], "setnx"),
        ([from(1, step: 2, overwrite)], "mset"),
        ([from(1, step: 2, "OW insert")], "msetnx"),
        ([KeySpec(.counted(1, step: 2), overwrite)], "msetex"),
        ([at(1, "RW delete variable_flags")], "delex"),
        ([at(1, "RM delete")], "delifeq"),
        ([from(1, "RM delete")], "del unlink"),
        ([from(1, "RW access")], "pfcount"),
        ([at(1, "RW access insert"), from(2, read)], "pfmerge"),
        ([at(2, overwrite), from(3, read)], "bitop"),
        ([at(1, read), at(2, overwrite)], "copy"),
        ([at(1, take), at(2, overwrite)], "rename"),
        ([at(1, take), at(2, "OW insert")], "renamenx"),
        ([at(1, take), at(2, "RW insert")], "lmove blmove rpoplpush brpoplpush smove"),
        ([KeySpec(.range(first: 1, last: -2, step: 1), take)], "blpop brpop bzpopmin bzpopmax"),
        ([KeySpec(.counted(1), take)], "lmpop zmpop"),
        ([KeySpec(.counted(2), take)], "blmpop bzmpop"),
        ([KeySpec(.counted(1), read)], "sintercard zunion zinter zdiff zintercard"),
        ([KeySpec(.counted(2), update)], "eval evalsha fcall"),
        ([KeySpec(.counted(2), read)], "eval_ro evalsha_ro fcall_ro"),
        ([at(1, overwrite), from(2, read)], "sunionstore sdiffstore sinterstore"),
        ([at(1, overwrite), at(2, read)], "zrangestore geosearchstore"),
        ([at(1, overwrite), KeySpec(.counted(2), read)], "zunionstore zinterstore zdiffstore"),
        (radiusSearch(optionsFrom: 6), "georadius"),
        (radiusSearch(optionsFrom: 5), "georadiusbymember"),
        ([at(1, read), KeySpec(.unknown, read), KeySpec(.unknown, overwrite)], "sort"),
        ([at(1, read), KeySpec(.unknown, read)], "sort_ro"),
        ([KeySpec(.unknown, update)], "kv.once kv.idem"),
        ([KeySpec(.streams(from: 1), read)], "xread"),
        ([KeySpec(.streams(from: 4), read)], "xreadgroup"),
    ]

    private static let table = Dictionary(
        uniqueKeysWithValues: rows.flatMap { row in
            row.names.split(separator: " ").map { (String($0), row.specs) }
        })
}
