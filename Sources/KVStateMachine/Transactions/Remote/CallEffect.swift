// SPDX-License-Identifier: Apache-2.0

/// What can be predicted about a single-key command without knowing the key's elements. It is replicated behavior.
enum CallEffect: Equatable {
    /// It reads whether the key exists, or its TTL.
    case inspects
    case changesTTL
    case counts(KeyOutline.Kind)
    /// It adds this many elements to a list, and replies with the length.
    case pushes(Int)
    /// `XADD`, whose reply depends only on the stream's last id.
    case appends
    // Whether the next two cases fail depends only on their arguments and on the key's type.
    case adds(KeyOutline.Kind)
    case removes(KeyOutline.Kind)
    case unknown

    init(_ command: KVCommand) {
        self = command.withCall(at: 0) { Self.effect(of: $0.command, $0.allArguments) }
    }

    private static func effect(of command: CommandID, _ arguments: [ByteView]) -> CallEffect {
        switch command.name {
        case "exists", "touch", "ttl", "pttl": .inspects
        case "expire", "pexpire", "expireat", "pexpireat", "persist": .changesTTL
        case "llen": .counts(.list)
        case "scard": .counts(.set)
        case "zcard": .counts(.sortedSet)
        case "hlen": .counts(.hash)
        case "xlen": .counts(.stream)
        case "lpush", "rpush", "lpushx", "rpushx": .pushes(arguments.count - 1)
        case "xadd":
            arguments.contains { $0.matches("IDMP") || $0.matches("IDMPAUTO") }
                ? .unknown : .appends
        case "sadd": .adds(.set)
        case "zadd": arguments.contains { $0.matches("INCR") } ? .unknown : .adds(.sortedSet)
        case "hset", "hmset", "hsetnx": .adds(.hash)
        case "lpop", "rpop": arguments.count == 1 ? .removes(.list) : .unknown
        case "ltrim", "lrem": .removes(.list)
        case "srem": .removes(.set)
        case "zrem", "zremrangebyrank", "zremrangebyscore": .removes(.sortedSet)
        case "hdel": .removes(.hash)
        case _: .unknown
        }
    }

    /// True if the command either succeeds for every value of this kind and for a missing key, or fails for all of
    /// them.
    func failsAlike(for kind: KeyOutline.Kind) -> Bool {
        switch self {
        case .changesTTL: true
        case .pushes: kind == .list
        case .adds(let own), .removes(let own): own == kind
        case .inspects, .counts, .appends, .unknown: false
        }
    }
}
