// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

/// Collections as one would write them without a thought for size: what the store is to be compared with.
struct CollectionModel {
    typealias Bytes = [UInt8]

    enum Value: Equatable {
        case string(Bytes)
        case list([Bytes])
        case set(Set<Bytes>)
        case hash([Bytes: Bytes])
        case sortedSet([Bytes: Double])

        var isEmpty: Bool {
            switch self {
            case .string: false
            case .list(let values): values.isEmpty
            case .set(let members): members.isEmpty
            case .hash(let fields): fields.isEmpty
            case .sortedSet(let scores): scores.isEmpty
            }
        }
    }

    struct WrongType: Error {}

    private(set) var values: [Bytes: Value] = [:]

    private mutating func store(_ key: Bytes, _ value: Value) {
        values[key] = value.isEmpty ? nil : value
    }

    private func list(_ key: Bytes) throws -> [Bytes] {
        switch values[key] {
        case nil: []
        case .list(let values): values
        case .some: throw WrongType()
        }
    }

    private func set(_ key: Bytes) throws -> Set<Bytes> {
        switch values[key] {
        case nil: []
        case .set(let members): members
        case .some: throw WrongType()
        }
    }

    private func hash(_ key: Bytes) throws -> [Bytes: Bytes] {
        switch values[key] {
        case nil: [:]
        case .hash(let fields): fields
        case .some: throw WrongType()
        }
    }

    private func scores(_ key: Bytes) throws -> [Bytes: Double] {
        switch values[key] {
        case nil: [:]
        case .sortedSet(let scores): scores
        case .some: throw WrongType()
        }
    }

    /// Answers or carries out a command, given as its words.
    mutating func run(_ words: [Bytes]) -> KVReply {
        do {
            return try answer(words)
        } catch {
            return .error(
                KVError("WRONGTYPE Operation against a key holding the wrong kind of value"))
        }
    }

    private mutating func answer(_ words: [Bytes]) throws -> KVReply {
        let name = String(decoding: words[0], as: UTF8.self)
        let key = words.count > 1 ? words[1] : []
        switch name.first {
        case "H": return try answerHash(name, key, Array(words.dropFirst(2)))
        case "L",
            "R" where name != "RENAME":
            return try answerList(name, key, Array(words.dropFirst(2)))
        case "S" where name != "SET": return try answerSet(name, key, Array(words.dropFirst(2)))
        case "Z": return try answerSortedSet(name, key, Array(words.dropFirst(2)))
        default: return answerAny(name, words)
        }
    }

    private mutating func answerAny(_ name: String, _ words: [Bytes]) -> KVReply {
        switch name {
        case "SET":
            values[words[1]] = .string(words[2])
            return .ok
        case "DEL": return .integer(values.removeValue(forKey: words[1]) == nil ? 0 : 1)
        case "RENAME":
            guard let value = values.removeValue(forKey: words[1]) else {
                return .error(KVError("ERR no such key"))
            }
            values[words[2]] = value
            return .ok
        case "COPY":
            guard let value = values[words[1]] else { return .integer(0) }
            values[words[2]] = value
            return .integer(1)
        default: preconditionFailure("the model doesn't know \(name)")
        }
    }

    private mutating func answerHash(
        _ name: String, _ key: Bytes, _ rest: [Bytes]
    ) throws -> KVReply {
        var fields = try hash(key)
        let before = fields.count
        switch name {
        case "HSET":
            for at in stride(from: 0, to: rest.count, by: 2) { fields[rest[at]] = rest[at + 1] }
            store(key, .hash(fields))
            return .integer(Int64(fields.count - before))
        case "HDEL":
            for field in rest { fields[field] = nil }
            store(key, .hash(fields))
            return .integer(Int64(before - fields.count))
        case "HGET": return fields[rest[0]].map { .bytes($0) } ?? .null
        case "HLEN": return .integer(Int64(fields.count))
        case "HGETALL":
            return .grouped(fields.flatMap { [.bytes($0.key), .bytes($0.value)] }, .map).sorted
        case "HINCRBY":
            let old = fields[rest[0]] ?? [0x30]
            guard let number = Int64(String(decoding: old, as: UTF8.self)),
                "\(number)".bytes == old
            else { return .error(KVError("ERR hash value is not an integer")) }
            let sum = number + (Int64(String(decoding: rest[1], as: UTF8.self)) ?? 0)
            fields[rest[0]] = "\(sum)".bytes
            store(key, .hash(fields))
            return .integer(sum)
        default: preconditionFailure("the model doesn't know \(name)")
        }
    }

    private mutating func answerSet(
        _ name: String, _ key: Bytes, _ rest: [Bytes]
    ) throws -> KVReply {
        switch name {
        case "SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE":
            let sets = try rest.map { try set($0) }
            let result = sets.dropFirst().reduce(sets[0]) { result, other in
                switch name {
                case "SINTERSTORE": result.intersection(other)
                case "SUNIONSTORE": result.union(other)
                default: result.subtracting(other)
                }
            }
            store(key, .set(result))
            return .integer(Int64(result.count))
        case "SMOVE":
            guard values[key] != nil else { return .integer(0) }
            var (source, target) = (try set(key), try set(rest[0]))
            guard source.contains(rest[1]) else { return .integer(0) }
            guard key != rest[0] else { return .integer(1) }
            source.remove(rest[1])
            target.insert(rest[1])
            store(key, .set(source))
            store(rest[0], .set(target))
            return .integer(1)
        default: break
        }
        var members = try set(key)
        let before = members.count
        switch name {
        case "SADD":
            members.formUnion(rest)
            store(key, .set(members))
            return .integer(Int64(members.count - before))
        case "SREM":
            members.subtract(rest)
            store(key, .set(members))
            return .integer(Int64(before - members.count))
        case "SMEMBERS": return .grouped(members.map { .bytes($0) }, .set).sorted
        case "SISMEMBER": return .integer(members.contains(rest[0]) ? 1 : 0)
        case "SCARD": return .integer(Int64(before))
        default: preconditionFailure("the model doesn't know \(name)")
        }
    }
}

extension CollectionModel {
    private static func range(_ rest: [Bytes], _ count: Int) -> Range<Int> {
        func place(_ text: Bytes) -> Int {
            let number = Int(String(decoding: text, as: UTF8.self)) ?? 0
            return number < 0 ? number + count : number
        }
        let (first, last) = (max(0, place(rest[0])), min(count - 1, place(rest[1])))
        return first <= last ? first..<last + 1 : 0..<0
    }

    fileprivate mutating func answerList(
        _ name: String, _ key: Bytes, _ rest: [Bytes]
    ) throws -> KVReply {
        var values = try list(key)
        func number(_ index: Int) -> Int { Int(String(decoding: rest[index], as: UTF8.self)) ?? 0 }
        switch name {
        case "LLEN": return .integer(Int64(values.count))
        case "LRANGE":
            return .array(values[Self.range(rest, values.count)].map { .bytes($0) })
        case "LINDEX":
            let place = number(0) < 0 ? number(0) + values.count : number(0)
            return values.indices.contains(place) ? .bytes(values[place]) : .null
        case "LPUSH": values = rest.reversed() + values
        case "RPUSH": values += rest
        case "LPOP", "RPOP":
            guard !values.isEmpty else { return .null }
            let value = name == "LPOP" ? values.removeFirst() : values.removeLast()
            store(key, .list(values))
            return .bytes(value)
        case "LSET":
            guard !values.isEmpty else { return .error(KVError("ERR no such key")) }
            let place = number(0) < 0 ? number(0) + values.count : number(0)
            guard values.indices.contains(place) else {
                return .error(KVError("ERR index out of range"))
            }
            values[place] = rest[1]
            store(key, .list(values))
            return .ok
        case "LTRIM":
            store(key, .list(Array(values[Self.range(rest, values.count)])))
            return .ok
        case "LREM":
            var places = values.indices.filter { values[$0] == rest[1] }
            if number(0) > 0 { places = Array(places.prefix(number(0))) }
            if number(0) < 0 { places = Array(places.suffix(-number(0))) }
            for place in places.reversed() { values.remove(at: place) }
            store(key, .list(values))
            return .integer(Int64(places.count))
        case "LINSERT":
            guard !values.isEmpty else { return .integer(0) }
            guard let pivot = values.firstIndex(of: rest[1]) else { return .integer(-1) }
            values.insert(rest[2], at: rest[0] == "BEFORE".bytes ? pivot : pivot + 1)
        case "RPOPLPUSH":
            guard !values.isEmpty else { return .null }
            _ = try list(rest[0])
            let value = values.removeLast()
            store(key, .list(values))
            store(rest[0], .list([value] + (try list(rest[0]))))
            return .bytes(value)
        default: preconditionFailure("the model doesn't know \(name)")
        }
        store(key, .list(values))
        return .integer(Int64(values.count))
    }

    fileprivate mutating func answerSortedSet(
        _ name: String, _ key: Bytes, _ rest: [Bytes]
    ) throws -> KVReply {
        func number(_ index: Int) -> Double {
            Double(String(decoding: rest[index], as: UTF8.self)) ?? .nan
        }
        if name == "ZUNIONSTORE" {
            var sum: [Bytes: Double] = [:]
            for source in rest.dropFirst() {
                if case .set(let members)? = values[source] {
                    sum.merge(members.map { ($0, 1) }) { $0 + $1 }
                } else {
                    sum.merge(try scores(source)) { $0 + $1 }
                }
            }
            store(key, .sortedSet(sum))
            return .integer(Int64(sum.count))
        }
        var scores = try scores(key)
        let members = scores.sorted {
            $0.value != $1.value
                ? $0.value < $1.value : $0.key.lexicographicallyPrecedes($1.key)
        }
        func pairs(_ members: some Sequence<(key: Bytes, value: Double)>) -> KVReply {
            .grouped(members.flatMap { [.bytes($0.key), .double($0.value)] }, .pairs)
        }
        func remove(_ gone: some Collection<(key: Bytes, value: Double)>) -> KVReply {
            for (member, _) in gone { scores[member] = nil }
            store(key, .sortedSet(scores))
            return .integer(Int64(gone.count))
        }
        switch name {
        case "ZADD":
            let before = scores.count
            for at in stride(from: 0, to: rest.count, by: 2) { scores[rest[at + 1]] = number(at) }
            store(key, .sortedSet(scores))
            return .integer(Int64(scores.count - before))
        case "ZINCRBY":
            let sum = (scores[rest[1]] ?? 0) + number(0)
            scores[rest[1]] = sum
            store(key, .sortedSet(scores))
            return .double(sum)
        case "ZREM": return remove(members.filter { rest.contains($0.key) })
        case "ZSCORE": return scores[rest[0]].map { .double($0) } ?? .null
        case "ZCARD": return .integer(Int64(scores.count))
        case "ZRANK":
            return members.firstIndex { $0.key == rest[0] }.map { .integer(Int64($0)) } ?? .null
        case "ZRANGE": return pairs(members[Self.range(rest, members.count)])
        case "ZREVRANGE": return pairs(Array(members.reversed())[Self.range(rest, members.count)])
        case "ZRANGEBYSCORE":
            return pairs(members.filter { $0.value >= number(0) && $0.value <= number(1) })
        case "ZREMRANGEBYSCORE":
            return remove(members.filter { $0.value >= number(0) && $0.value <= number(1) })
        case "ZREMRANGEBYRANK": return remove(members[Self.range(rest, members.count)])
        case "ZPOPMIN":
            let first = members.prefix(Int(number(0)))
            _ = remove(first)
            return pairs(first)
        default: preconditionFailure("the model doesn't know \(name)")
        }
    }
}

extension KVReply {
    /// The same with what has no order of its own in that of its bytes.
    var sorted: KVReply {
        guard case .grouped(let replies, let grouping) = self, grouping != .pairs else {
            return self
        }
        let step = grouping == .map ? 2 : 1
        let parts = stride(from: 0, to: replies.count, by: step).map { replies[$0..<$0 + step] }
        func bytes(_ part: ArraySlice<KVReply>) -> [UInt8] {
            if case .bytes(let bytes)? = part.first { bytes } else { [] }
        }
        let sorted = parts.sorted { bytes($0).lexicographicallyPrecedes(bytes($1)) }
        return .grouped(sorted.flatMap(\.self), grouping)
    }
}
