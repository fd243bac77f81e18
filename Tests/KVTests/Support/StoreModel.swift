// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

/// The store as one would write it without a thought for speed: what it is to be compared with.
struct StoreModel {
    struct Item {
        var value: [UInt8]
        var deadline: Int64?
    }

    var items: [[UInt8]: Item] = [:]
    var now: Int64 = 0

    mutating func advance(to time: Int64) {
        now = max(now, time)
        let due = items.compactMap { key, item in item.deadline.map { (deadline: $0, key: key) } }
            .filter { $0.deadline <= now }
            .sorted { a, b in
                a.deadline != b.deadline
                    ? a.deadline < b.deadline : a.key.lexicographicallyPrecedes(b.key)
            }
        for (_, key) in due.prefix(KVStore.purgeBound) { items[key] = nil }
    }

    var nextDeadline: Int64? { items.values.compactMap(\.deadline).min().map { max($0, now) } }

    private func live(_ key: [UInt8]) -> Item? {
        guard let item = items[key] else { return nil }
        if let deadline = item.deadline, deadline <= now { return nil }
        return item
    }

    private func remaining(_ key: [UInt8]) -> Int64 {
        guard let item = live(key) else { return -2 }
        return item.deadline.map { $0 - now } ?? -1
    }

    /// Answers or carries out a command, given as its words.
    mutating func run(_ words: [[UInt8]]) -> KVReply {
        let key = words.count > 1 ? words[1] : []
        let keys = words.dropFirst()
        let number = Int64(String(decoding: words[words.count - 1], as: UTF8.self)) ?? 0
        switch String(decoding: words[0], as: UTF8.self) {
        case "GET": return live(key).map { .bytes($0.value) } ?? .null
        case "MGET": return .array(keys.map { live($0).map { .bytes($0.value) } ?? .null })
        case "EXISTS": return .integer(Int64(keys.count { live($0) != nil }))
        case "STRLEN": return .integer(Int64(live(key)?.value.count ?? 0))
        case "TTL":
            let left = remaining(key)
            return .integer(left < 0 ? left : (left + 500) / 1000)
        case "PTTL": return .integer(remaining(key))
        case "DBSIZE": return .integer(Int64(items.keys.count { live($0) != nil }))
        case "TYPE": return .type(live(key) == nil ? .none : .string)
        case "SET":
            return set(key, words[2], words[3...].map { String(decoding: $0, as: UTF8.self) })
        case "DEL":
            var count: Int64 = 0
            for key in keys {
                if live(key) != nil { count += 1 }
                items[key] = nil
            }
            return .integer(count)
        case "INCRBY":
            let old = live(key)
            let text = String(decoding: old?.value ?? [0x30], as: UTF8.self)
            guard let value = Int64(text), String(value) == text else {
                return touch(key, Self.error("value is not an integer or out of range"))
            }
            let (sum, overflow) = value.addingReportingOverflow(number)
            guard !overflow else {
                return touch(key, Self.error("increment or decrement would overflow"))
            }
            items[key] = Item(value: String(sum).bytes, deadline: old?.deadline)
            return .integer(sum)
        case "APPEND":
            let old = live(key)
            let value = (old?.value ?? []) + words[2]
            items[key] = Item(value: value, deadline: old?.deadline)
            return .integer(Int64(value.count))
        case "MSET":
            for place in stride(from: 1, to: words.count, by: 2) {
                items[words[place]] = Item(value: words[place + 1])
            }
            return .ok
        case "PEXPIRE": return expire(key, after: number)
        case "PEXPIREAT": return expire(key, at: number)
        case "PERSIST":
            guard live(key)?.deadline != nil else { return touch(key, .integer(0)) }
            items[key]?.deadline = nil
            return .integer(1)
        case "FLUSHALL":
            items = [:]
            return .ok
        case let name: preconditionFailure("the model doesn't know \(name)")
        }
    }

    private static func error(_ text: String) -> KVReply { .error(KVError("ERR " + text)) }

    private mutating func expire(_ key: [UInt8], after wait: Int64) -> KVReply {
        let (time, overflow) = now.addingReportingOverflow(wait)
        return overflow
            ? Self.error("invalid expire time in 'pexpire' command") : expire(key, at: time)
    }

    private mutating func expire(_ key: [UInt8], at time: Int64) -> KVReply {
        guard let old = live(key) else { return touch(key, .integer(0)) }
        items[key] = time <= now ? nil : Item(value: old.value, deadline: time)
        return .integer(1)
    }

    private mutating func set(
        _ key: [UInt8], _ value: [UInt8], _ options: [String]
    ) -> KVReply {
        let old = live(key)
        var deadline = options.contains("KEEPTTL") ? old?.deadline : nil
        for (option, text) in zip(options, options.dropFirst()) {
            guard let time = Int64(text) else { continue }
            let (sum, overflow) = time.addingReportingOverflow(option == "PX" ? now : 0)
            guard !overflow else { return Self.error("invalid expire time in 'set' command") }
            deadline = sum
        }
        let answer = options.contains("GET") ? old.map { KVReply.bytes($0.value) } ?? .null : nil
        if options.contains("NX") && old != nil || options.contains("XX") && old == nil {
            return touch(key, answer ?? .null)
        }
        items[key] = Item(value: value, deadline: deadline)
        if let deadline, deadline <= now { items[key] = nil }
        return answer ?? .ok
    }

    /// A write that finds its key due purges it, whatever else it does.
    private mutating func touch(_ key: [UInt8], _ reply: KVReply) -> KVReply {
        if live(key) == nil { items[key] = nil }
        return reply
    }
}
