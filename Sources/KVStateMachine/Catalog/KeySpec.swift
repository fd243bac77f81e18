// SPDX-License-Identifier: Apache-2.0

/// Where a command has keys, and what it does with them, in the terms of Redis' key specifications: who may only write to a
/// key may push to a list, but not pop.
struct KeyUse: Sendable {
    enum Places: Sendable {
        /// By their numbers, from 1 on; the last counted from the end if negative.
        case range(Int, Int, step: Int)
        /// As many as the argument at this place says, behind it.
        case counted(Int)
        /// As many pairs of key and value as the first argument says.
        case countedPairs
        /// Half of those behind `STREAMS`.
        case streams
        /// Behind any of these words.
        case behind([StaticString])
    }

    let places: Places
    let access: KeyAccess

    private init(_ places: Places, _ access: KeyAccess) {
        self.places = places
        self.access = access
    }

    private static func at(_ place: Int, _ access: KeyAccess) -> KeyUse {
        KeyUse(.range(place, place, step: 1), access)
    }

    private static func from(_ first: Int, _ access: KeyAccess) -> KeyUse {
        KeyUse(.range(first, -1, step: 1), access)
    }

    /// What commands do that does not follow from whether they write.
    private static let table: [(uses: [KeyUse], names: String)] = [
        ([from(1, [])], "exists touch watch"),
        ([at(1, [])], "strlen type hexists hlen hstrlen llen sismember scard zcard xlen"),
        ([at(2, [])], "object memory"),
        ([at(2, .read)], "xinfo"),
        ([at(2, .write)], "xgroup"),
        ([at(1, .write)], "xdelex xackdel xnack xcfgset xidmprecord"),
        ([KeyUse(.counted(1), .read)], "sintercard zunion zinter zdiff zintercard"),
        ([KeyUse(.counted(1), .all)], "lmpop zmpop"),
        ([KeyUse(.counted(2), .all)], "blmpop bzmpop eval evalsha fcall"),
        ([KeyUse(.counted(2), .read)], "eval_ro evalsha_ro fcall_ro"),
        ([KeyUse(.streams, .read)], "xread xreadgroup"),
        ([at(1, .write), KeyUse(.counted(2), .read)], "zunionstore zinterstore zdiffstore"),
        ([at(1, .write), from(2, .read)], "sinterstore sunionstore sdiffstore"),
        ([at(1, .write), at(2, .read)], "zrangestore geosearchstore"),
        ([at(1, .all), from(2, .read)], "pfmerge"),
        ([at(1, .all), at(2, .write)], "rename renamenx lmove rpoplpush smove blmove brpoplpush"),
        ([at(1, .read), at(2, .write)], "copy"),
        ([at(2, .write), from(3, .read)], "bitop"),
        ([at(1, .read), KeyUse(.behind(["STORE"]), .write)], "sort"),
        (
            [at(1, .read), KeyUse(.behind(["STORE", "STOREDIST"]), .write)],
            "georadius georadiusbymember"
        ),
        ([from(1, .write)], "del unlink"),
        ([at(1, .write)], "hexpire hpexpire hexpireat hpexpireat hpersist hsetex"),
        ([at(1, .write)], "delex delifeq"),
        ([KeyUse(.countedPairs, .write)], "msetex"),
        ([at(1, .write)], "restore"),
        ([KeyUse(.range(1, -1, step: 2), .write)], "mset msetnx"),
        (
            [at(1, .write)],
            """
            set setnx setex psetex append setrange pfadd persist expire pexpire expireat pexpireat hset hdel hmset hsetnx \
            lpush rpush lpushx rpushx lset lrem ltrim linsert sadd srem zadd zrem zremrangebyrank zremrangebyscore \
            zremrangebylex geoadd xadd xdel xtrim xsetid xack
            """
        ),
    ]

    private static let ofCommand: [[KeyUse]] = {
        var uses: [String: [KeyUse]] = [:]
        for row in table {
            for name in row.names.split(separator: " ") { uses[String(name)] = row.uses }
        }
        return CommandSpec.all.map { spec in
            if let its = uses[spec.name.description] { return its }
            guard spec.keys.step > 0 else { return [] }
            precondition(!spec.keys.areCounted && !spec.keys.areInStreams, "keys of '\(spec.name)'")
            let places = Places.range(spec.keys.first, spec.keys.last, step: spec.keys.step)
            return [KeyUse(places, spec.flags.contains(.readonly) ? .read : .all)]
        }
    }()

    static func hasKeys(_ command: CommandID) -> Bool { !ofCommand[Int(command.place)].isEmpty }

    /// True if a command has one key, which is its first argument.
    static func isFirstArgumentOnly(_ command: CommandID) -> Bool {
        let uses: [KeyUse] = ofCommand[Int(command.place)]
        if uses.count == 1, case .range(1, 1, _) = uses[0].places { return true }
        return false
    }

    /// The keys of a command by their places from 1 on, and what it does with each.
    static func all(
        of command: CommandID, _ arguments: [ByteView]
    ) -> [(place: Int, access: KeyAccess)] {
        ofCommand[Int(command.place)].flatMap { use in
            let access = access(use, command, arguments)
            return use.places.find(in: arguments).map { (place: $0, access: access) }
        }
    }

    /// What a command does with keys, where that depends on its options.
    private static func access(
        _ use: KeyUse, _ command: CommandID, _ arguments: [ByteView]
    ) -> KeyAccess {
        switch CommandUnits.name(of: command) {
        case "set":
            arguments.dropFirst(2).contains { $0.matches("GET") } ? .all : use.access
        case "bitfield":
            arguments.dropFirst().contains { $0.matches("SET") || $0.matches("INCRBY") }
                ? .all : .read
        case _: use.access
        }
    }
}

extension KeyUse.Places {
    fileprivate func find(in arguments: [ByteView]) -> [Int] {
        switch self {
        case .range(let first, let last, let step):
            let end = min(last < 0 ? arguments.count + 1 + last : last, arguments.count)
            return Array(stride(from: first, through: end, by: step))
        case .counted(let place):
            guard place <= arguments.count, let count = IntegerText.parse(arguments[place - 1]),
                count > 0
            else { return [] }
            // Whoever says more than there are is refused for that.
            return count > arguments.count - place
                ? [] : Array(place + 1...place + Int(count))
        case .countedPairs:
            guard let first = arguments.first, let count = IntegerText.parse(first), count > 0,
                count <= (arguments.count - 1) / 2
            else { return [] }
            return (1...Int(count)).map { 2 * $0 }
        case .streams:
            // A group or a consumer may be called so, too.
            var word = 0
            while word < arguments.count, !arguments[word].matches("STREAMS") {
                let argument = arguments[word]
                word +=
                    argument.matches("GROUP")
                    ? 3 : argument.matches("COUNT") || argument.matches("BLOCK") ? 2 : 1
            }
            guard word < arguments.count else { return [] }
            let start = word + 2
            return Array(start..<start + (arguments.count - word - 1) / 2)
        case .behind(let words):
            return arguments.indices.dropFirst(2).filter { place in
                words.contains { arguments[place - 1].matches($0) }
            }.map { $0 + 1 }
        }
    }
}
