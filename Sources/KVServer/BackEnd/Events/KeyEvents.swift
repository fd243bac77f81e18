// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// A set of keyspace notification classes, as configured by `notify-keyspace-events`.
struct KeyEvents: OptionSet {
    let rawValue: UInt16

    static let generic = KeyEvents(rawValue: 1)
    static let strings = KeyEvents(rawValue: 1 << 1)
    static let lists = KeyEvents(rawValue: 1 << 2)
    static let sets = KeyEvents(rawValue: 1 << 3)
    static let hashes = KeyEvents(rawValue: 1 << 4)
    static let sortedSets = KeyEvents(rawValue: 1 << 5)
    static let expired = KeyEvents(rawValue: 1 << 6)
    static let evicted = KeyEvents(rawValue: 1 << 7)
    static let streams = KeyEvents(rawValue: 1 << 8)
    /// Publishes the event's name on the channel `__keyspace@<db>__:<key>`.
    static let byKey = KeyEvents(rawValue: 1 << 10)
    /// Publishes the key's name on the channel `__keyevent@<db>__:<event>`.
    static let byEvent = KeyEvents(rawValue: 1 << 11)

    /// The flag letter of each bit. `d` (module events) is accepted, but kvd never emits those events.
    private static let letters = Array("g$lshzxetdKE".utf8)
    private static let types = KeyEvents(rawValue: 1 << 10 - 1)
    static let all = KeyEvents(rawValue: 1 << 12 - 1)

    /// Parses a value of `notify-keyspace-events`. Returns nil if it contains an unknown flag.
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

    /// The flags in the format that Redis reports.
    var text: String {
        let hasAllTypes = isSuperset(of: Self.types)
        let named = Self.letters.enumerated().filter { bit, _ in
            rawValue & 1 << UInt16(bit) != 0 && !(hasAllTypes && bit < 10)
        }
        return (hasAllTypes ? "A" : "") + String(decoding: named.map(\.element), as: UTF8.self)
    }

    /// True if a channel or pattern refers only to keyspace notifications, that is, it starts with `__key`.
    static func areMeant(by name: [UInt8]) -> Bool { name.starts(with: "__key".utf8) }
}

extension Change {
    /// The keyspace events for this change, under their Redis names.
    var events: [(name: String, type: KeyEvents)] {
        if let names = fieldEvents {
            return names.map { ($0, .hashes) } + (kind == .set ? [] : [("del", .generic)])
        }
        guard let command = cause.command else {
            return kind == .expired ? [("expired", .expired)] : []
        }
        if command.name == "kv.evict" { return [("evicted", .evicted)] }
        guard kind != .replaced, let (name, type) = event(of: command) else { return [] }
        let gone = (name: "del", type: KeyEvents.generic)
        guard kind == .deleted else {
            let isLimited = deadline != nil && name == "set"
            return [(name, type)] + (isLimited ? [("expire", .generic)] : [])
        }
        // Commands on collections delete a key by removing its last element, or by storing an empty result.
        return switch command.spec.group {
        case .generic where command.name.hasPrefix("rename") || command.name == "move":
            [(name, type)]
        case .generic, .string: [gone]
        case .list, .set, .hash, .sortedSet, .stream, .scripting, .pubsub, .transactions,
            .connection, .server, .cluster:
            name.hasSuffix("store") ? [gone] : [(name, type), gone]
        }
    }

    /// The events of expired hash fields and of commands that change the TTLs of fields; nil for other changes.
    private var fieldEvents: [String]? {
        if cause == .fieldExpiry { return ["hexpired"] }
        guard let command = cause.command, command.spec.group == .hash else { return nil }
        let first: [String] = command.name == "hsetex" ? ["hset"] : []
        return switch cause.fieldEffect {
        case .none: first.isEmpty ? nil : first
        case .expires: first + ["hexpire"]
        case .persisted: first + ["hpersist"]
        case .deleted: first + ["hdel"]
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
            // A script's changes are reported as events of the commands that it calls.
            case .scripting, .pubsub, .transactions, .connection, .server, .cluster: []
            }
        let isTarget = cause.isOfLaterKey
        switch command.name {
        case _ where type.isEmpty: return nil
        case "getset", "mset", "msetnx", "msetex", "setnx", "setex", "psetex", "bitop":
            return ("set", type)
        case "bitfield": return ("setbit", type)
        case "pfmerge": return ("pfadd", type)
        case "incr", "decr", "decrby", "increx": return ("incrby", type)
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
        // Consumer group bookkeeping does not count as a change of the stream.
        case "xgroup", "xreadgroup", "xack", "xclaim", "xautoclaim": return nil
        case "xnack", "xcfgset", "xidmprecord": return nil
        case "xdelex", "xackdel": return ("xdel", type)
        case let name: return (name, type)
        }
    }
}

/// One keyspace notification.
struct KeyEvent: Sendable {
    let name: String
    let type: KeyEvents
    let key: [UInt8]
    let database: UInt8

    /// The notifications for the encoded changes of an entry.
    static func all(in changes: [UInt8]) -> [KeyEvent] {
        var events: [KeyEvent] = []
        Change.visit(changes) { change in
            events += change.events.map {
                KeyEvent(name: $0, type: $1, key: change.key, database: change.database)
            }
        }
        return events
    }
}
