// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// Changes of keys that are told as messages, as `notify-keyspace-events` names them.
struct KeyEvents: OptionSet {
    let rawValue: UInt16

    static let generic = KeyEvents(rawValue: 1)
    static let strings = KeyEvents(rawValue: 1 << 1)
    static let lists = KeyEvents(rawValue: 1 << 2)
    static let sets = KeyEvents(rawValue: 1 << 3)
    static let hashes = KeyEvents(rawValue: 1 << 4)
    static let sortedSets = KeyEvents(rawValue: 1 << 5)
    static let expired = KeyEvents(rawValue: 1 << 6)
    static let streams = KeyEvents(rawValue: 1 << 8)
    /// On `__keyspace@0__:key`: what has become of it.
    static let byKey = KeyEvents(rawValue: 1 << 10)
    /// On `__keyevent@0__:event`: of which key.
    static let byEvent = KeyEvents(rawValue: 1 << 11)

    /// A letter for each bit. `e` and `d` are for what does not happen here: evicted keys, and those of modules.
    private static let letters = Array("g$lshzxetdKE".utf8)
    private static let types = KeyEvents(rawValue: 1 << 10 - 1)
    static let all = KeyEvents(rawValue: 1 << 12 - 1)

    /// What a client has given; nil if a letter means nothing.
    init?(_ text: [UInt8]) {
        self = []
        for letter in text {
            if letter == UInt8(ascii: "A") {
                formUnion(Self.types)
            } else if let bit = Self.letters.firstIndex(of: letter) {
                insert(KeyEvents(rawValue: 1 << UInt16(bit)))
            } else {
                return nil
            }
        }
    }

    init(rawValue: UInt16) { self.rawValue = rawValue }

    /// As Redis writes it.
    var text: String {
        let hasAllTypes = isSuperset(of: Self.types)
        let named = Self.letters.enumerated().filter { bit, _ in
            rawValue & 1 << UInt16(bit) != 0 && !(hasAllTypes && bit < 10)
        }
        return (hasAllTypes ? "A" : "") + String(decoding: named.map(\.element), as: UTF8.self)
    }

    /// Whether a channel, or a pattern, is about nothing else.
    static func areMeant(by name: [UInt8]) -> Bool { name.starts(with: "__key".utf8) }
}

extension Change {
    /// What Redis calls that which has become of the key.
    var events: [(name: String, type: KeyEvents)] {
        guard let command = cause.command else {
            return kind == .expired ? [("expired", .expired)] : []
        }
        guard kind != .replaced, let (name, type) = event(of: command) else { return [] }
        let gone = (name: "del", type: KeyEvents.generic)
        guard kind == .deleted else {
            let isLimited = deadline != nil && name == "set"
            return [(name, type)] + (isLimited ? [("expire", .generic)] : [])
        }
        // The others have taken the last element.
        return switch command.spec.group {
        case .generic where command.name.hasPrefix("rename") || command.name == "move":
            [(name, type)]
        case .generic, .string: [gone]
        case .list, .set, .hash, .sortedSet, .stream, .scripting, .pubsub, .transactions,
            .connection, .server, .cluster:
            name.hasSuffix("store") ? [gone] : [(name, type), gone]
        }
    }

    private func event(of command: CommandID) -> (name: String, type: KeyEvents)? {
        let type: KeyEvents =
            switch command.spec.group {
            case .string: .strings
            case .list: .lists
            case .set: .sets
            case .hash: .hashes
            case .sortedSet: .sortedSets
            case .stream: .streams
            case .generic: .generic
            // What a script changes is told of its commands.
            case .scripting, .pubsub, .transactions, .connection, .server, .cluster: []
            }
        let isTarget = cause.isOfLaterKey
        switch command.name {
        case _ where type.isEmpty: return nil
        case "getset", "mset", "msetnx", "setnx", "setex", "psetex", "bitop": return ("set", type)
        case "bitfield": return ("setbit", type)
        case "pfmerge": return ("pfadd", type)
        case "incr", "decr", "decrby": return ("incrby", type)
        case "getex": return (deadline == nil ? "persist" : "expire", .generic)
        case "pexpire", "expireat", "pexpireat": return ("expire", type)
        case "rename", "renamenx": return (isTarget ? "rename_to" : "rename_from", type)
        case "move": return (isTarget ? "move_to" : "move_from", type)
        case "copy": return ("copy_to", type)
        case "sort": return ("sortstore", .lists)
        case "hmset", "hsetnx": return ("hset", type)
        case "lpushx": return ("lpush", type)
        case "rpushx": return ("rpush", type)
        case "blpop", "lmpop", "blmpop": return ("lpop", type)
        case "brpop": return ("rpop", type)
        case "lmove", "blmove", "rpoplpush", "brpoplpush":
            return (isTarget ? "lpush" : "rpop", type)
        case "smove": return (isTarget ? "sadd" : "srem", type)
        case "zincrby": return ("zincr", type)
        case "bzpopmin", "zmpop", "bzmpop": return ("zpopmin", type)
        case "bzpopmax": return ("zpopmax", type)
        // Who has read what of a stream is no change of it.
        case "xgroup", "xreadgroup", "xack", "xclaim", "xautoclaim": return nil
        case let name: return (name, type)
        }
    }
}
