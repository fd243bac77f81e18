// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft

/// What a ``KVKeeper`` does with one of its collections.
enum KVDeed {
    case push(String, isLeft: Bool)
    case pop(isLeft: Bool)
    /// Pops, and would wait a moment if there were nothing.
    case await
    /// Moves the first element to the end.
    case turn
    case insert(String, before: String)
    case erase(String)
    case trim(Int)
    case look
    case put(field: String, String)
    case add(field: String, Int64)
    case drop(field: String)
    case fields
    case join(String)
    case leave(String)
    /// Takes any member.
    case draw
    case members
    case score(String, Int64)
    case raise(String, Int64)
    case reduce(String)
    case weigh(String)
    case popLowest(Int)
    case ranking
    case append(String)
    case overwrite(Int, String)
    case mark(Int)
    case text
    /// Adds an entry of the stream with this number.
    case note(Int)
    case strike(Int)
    /// Has a group read the next entries.
    case read
    case notes
    /// Moves an element from the list to the set, and tells how many are left.
    case script
    /// Tries to move a member of the set into a string, and tells how many there are.
    case misplace
    /// Has a script put a random number into the hash.
    case roll

    /// - Parameters:
    ///   - number: Rises from one to the next.
    ///   - name: For a new element.
    ///   - earlier: The name of one that may be there.
    static func draw(
        _ random: inout SplitMix64, number: Int, name: String, earlier: String
    ) -> KVDeed {
        let field = "\(random.next(below: 6))"
        let amount = Int64(random.next(below: 9)) - 4
        let isLeft = random.next(below: 2) == 0
        return switch random.next(below: 40) {
        case 0...3: .push(name, isLeft: isLeft)
        case 4: .pop(isLeft: isLeft)
        case 5: .await
        case 6: .turn
        case 7: .trim(Int(random.next(below: 8)))
        case 8: .look
        case 9, 10: .put(field: field, name)
        case 11: .add(field: "n" + field, amount)
        case 12: .drop(field: field)
        case 13: .fields
        case 14...16: .join(name)
        case 17: .leave(earlier)
        case 18: .draw
        case 19: .members
        case 20, 21: .score(name, amount)
        case 22: .raise(earlier, amount)
        case 23: .popLowest(1 + Int(random.next(below: 3)))
        case 24: .ranking
        case 25: .script
        case 26: .reduce(earlier)
        case 27: .weigh(earlier)
        case 28: .insert(name, before: earlier)
        case 29: .erase(earlier)
        case 30: .append(name)
        case 31: .overwrite(Int(random.next(below: 2000)), name)
        case 32: .mark(Int(random.next(below: 20_000)))
        case 33: .text
        case 34: .note(number)
        case 35: .strike(max(0, number - Int(random.next(below: 60))))
        case 36: .read
        case 37: .misplace
        case 38: .roll
        default: .notes
        }
    }

    var writes: Bool {
        switch self {
        case .look, .fields, .members, .weigh, .ranking, .text, .notes: false
        case .push, .pop, .await, .turn, .insert, .erase, .trim, .put, .add, .drop, .join, .leave,
            .draw, .score, .raise, .reduce, .popLowest, .append, .overwrite, .mark, .note, .strike,
            .read, .script, .misplace, .roll:
            true
        }
    }

    /// The command that does it.
    /// - Parameter name: Whose collections are meant.
    func words(_ name: String) -> [String] {
        let (list, hash, set, ranking) = ("list" + name, "hash" + name, "set" + name, "zset" + name)
        let (string, stream) = ("string" + name, "stream" + name)
        return switch self {
        case .push(let element, let isLeft): [isLeft ? "LPUSH" : "RPUSH", list, element]
        case .pop(let isLeft): [isLeft ? "LPOP" : "RPOP", list]
        case .await: ["BLPOP", list, "0.01"]
        case .turn: ["LMOVE", list, list, "LEFT", "RIGHT"]
        case .insert(let element, let other): ["LINSERT", list, "BEFORE", other, element]
        case .erase(let element): ["LREM", list, "0", element]
        case .trim(let count): ["LTRIM", list, "0", "\(count)"]
        case .look: ["LRANGE", list, "0", "-1"]
        case .put(let field, let value): ["HSET", hash, field, value]
        case .add(let field, let amount): ["HINCRBY", hash, field, "\(amount)"]
        case .drop(let field): ["HDEL", hash, field]
        case .fields: ["HGETALL", hash]
        case .join(let member): ["SADD", set, member]
        case .leave(let member): ["SREM", set, member]
        case .draw: ["SPOP", set]
        case .members: ["SMEMBERS", set]
        case .score(let member, let score): ["ZADD", ranking, "\(score)", member]
        case .raise(let member, let amount): ["ZINCRBY", ranking, "\(amount)", member]
        case .reduce(let member): ["ZREM", ranking, member]
        case .weigh(let member): ["ZSCORE", ranking, member]
        case .popLowest(let count): ["ZPOPMIN", ranking, "\(count)"]
        case .ranking: ["ZRANGE", ranking, "0", "-1", "WITHSCORES"]
        case .append(let text): ["APPEND", string, text]
        case .overwrite(let offset, let text): ["SETRANGE", string, "\(offset)", text]
        case .mark(let bit): ["SETBIT", string, "\(bit * 8 + 7)", "1"]
        case .text: ["GET", string]
        case .note(let number): ["XADD", stream, "\(number)-1", "f", "\(number)"]
        case .strike(let number): ["XDEL", stream, "\(number)-1"]
        case .notes: ["XRANGE", stream, "-", "+"]
        case .read:
            [
                "EVAL",
                """
                local made = redis.pcall('XGROUP', 'CREATE', KEYS[1], 'g', '0', 'MKSTREAM')
                if made.err and not made.err:find('BUSYGROUP') then return made end
                local read = redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 2, 'STREAMS', KEYS[1], '>')
                local ids = {}
                for place, entry in ipairs(read and read[1][2] or {}) do ids[place] = entry[1] end
                return ids
                """, "1", stream,
            ]
        case .script:
            [
                "EVAL",
                """
                local one = redis.call('LPOP', KEYS[1])
                if one then redis.call('SADD', KEYS[2], one) end
                return redis.call('LLEN', KEYS[1])
                """, "2", list, set,
            ]
        case .misplace:
            [
                "EVAL",
                """
                redis.call('SET', KEYS[2], 'no set')
                redis.pcall('SMOVE', KEYS[1], KEYS[2], redis.call('SRANDMEMBER', KEYS[1]) or 'none')
                return redis.call('SCARD', KEYS[1])
                """, "2", set, "other" + name,
            ]
        case .roll:
            [
                "EVAL",
                "local die = math.random(1000) redis.call('HSET', KEYS[1], 'die', die) return die",
                "1", hash,
            ]
        }
    }

    /// A reply in short. What comes in any order is sorted.
    func summary(of reply: Value) -> String {
        guard let elements = reply.elements else { return reply.text ?? "nothing" }
        let words = elements.map { $0.text ?? "nothing" }
        switch self {
        case .members: return words.sorted().joined(separator: " ")
        case .fields:
            let starts = stride(from: 0, to: words.count - 1, by: 2)
            return starts.map { "\(words[$0])=\(words[$0 + 1])" }.sorted().joined(separator: " ")
        case .await: return words.last ?? "nothing"
        case .notes:
            return elements.map { $0.elements?.first?.text ?? "nothing" }.joined(separator: " ")
        case .push, .pop, .turn, .insert, .erase, .trim, .look, .put, .add, .drop, .join, .leave,
            .draw, .score, .raise, .reduce, .weigh, .popLowest, .ranking, .append, .overwrite,
            .mark, .text, .note, .strike, .read, .script, .misplace, .roll:
            return words.joined(separator: " ")
        }
    }
}

/// What a ``KVKeeper`` has: a model of its own, as simple as can be.
struct KVBelongings {
    /// In the names of its collections, which are not used again.
    let name: String
    private var list: [String] = []
    private var hash: [String: String] = [:]
    private var set: Set<String> = []
    private var scores: [String: Int64] = [:]
    private var text: [UInt8] = []
    private var notes: [Int] = []
    /// The last entry that the group has read. Entries are numbered from 0.
    private var lastRead: Int = -1

    init(name: String) { self.name = name }

    /// New ones, with nothing in them.
    func successor(_ keeper: Int) -> KVBelongings {
        let generation = name.split(separator: ".").last.flatMap { Int($0) } ?? 0
        return KVBelongings(name: "\(keeper).\(generation + 1)")
    }

    /// Does what the store has done.
    /// - Parameter told: What the store has said, which decides where it may choose.
    /// - Returns: What it has to say, in short.
    mutating func carryOut(_ deed: KVDeed, told: String) -> String {
        switch deed {
        case .push(let element, let isLeft):
            list.insert(element, at: isLeft ? 0 : list.count)
            return "\(list.count)"
        case .pop(let isLeft):
            if list.isEmpty { return "nothing" }
            return isLeft ? list.removeFirst() : list.removeLast()
        case .await: return list.isEmpty ? "nothing" : list.removeFirst()
        case .turn:
            guard let first = list.first else { return "nothing" }
            list = list.dropFirst() + [first]
            return first
        case .insert(let element, let other):
            if list.isEmpty { return "0" }
            guard let place = list.firstIndex(of: other) else { return "-1" }
            list.insert(element, at: place)
            return "\(list.count)"
        case .erase(let element):
            let count = list.count
            list.removeAll { $0 == element }
            return "\(count - list.count)"
        case .trim(let last):
            list = Array(list.prefix(last + 1))
            return "OK"
        case .look: return list.joined(separator: " ")
        case .put(let field, let value):
            return hash.updateValue(value, forKey: field) == nil ? "1" : "0"
        case .add(let field, let amount):
            let sum = "\((hash[field].flatMap { Int64($0) } ?? 0) + amount)"
            hash[field] = sum
            return sum
        case .drop(let field): return hash.removeValue(forKey: field) == nil ? "0" : "1"
        case .fields: return hash.map { "\($0)=\($1)" }.sorted().joined(separator: " ")
        case .join(let member): return set.insert(member).inserted ? "1" : "0"
        case .leave(let member): return set.remove(member) == nil ? "0" : "1"
        case .draw:
            if set.isEmpty { return "nothing" }
            return set.remove(told) ?? "one of \(set.sorted())"
        case .members: return set.sorted().joined(separator: " ")
        case .score(let member, let score):
            return scores.updateValue(score, forKey: member) == nil ? "1" : "0"
        case .raise(let member, let amount):
            scores[member, default: 0] += amount
            return "\(scores[member, default: 0])"
        case .reduce(let member): return scores.removeValue(forKey: member) == nil ? "0" : "1"
        case .weigh(let member): return scores[member].map { "\($0)" } ?? "nothing"
        case .popLowest(let count):
            let lowest = ranking.prefix(count)
            for one in lowest { scores[one.key] = nil }
            return lowest.map { "\($0.key) \($0.value)" }.joined(separator: " ")
        case .ranking: return ranking.map { "\($0.key) \($0.value)" }.joined(separator: " ")
        case .append(let more):
            text += Array(more.utf8)
            return "\(text.count)"
        case .overwrite(let offset, let part):
            let end = offset + part.utf8.count
            text += Array(repeating: 0, count: max(0, end - text.count))
            text.replaceSubrange(offset..<end, with: part.utf8)
            return "\(text.count)"
        case .mark(let place):
            text += Array(repeating: 0, count: max(0, place + 1 - text.count))
            defer { text[place] |= 1 }
            return "\(text[place] & 1)"
        case .text: return text.isEmpty ? "nothing" : String(decoding: text, as: UTF8.self)
        case .note(let number):
            notes.append(number)
            return "\(number)-1"
        case .strike(let number):
            let count = notes.count
            notes.removeAll { $0 == number }
            return "\(count - notes.count)"
        case .notes: return notes.map { "\($0)-1" }.joined(separator: " ")
        case .read:
            let next = notes.filter { $0 > lastRead }.prefix(2)
            lastRead = next.last ?? lastRead
            return next.map { "\($0)-1" }.joined(separator: " ")
        case .script:
            if !list.isEmpty { set.insert(list.removeFirst()) }
            return "\(list.count)"
        case .misplace: return "\(set.count)"
        case .roll:
            hash["die"] = told
            return (1...1000).contains(Int(told) ?? 0) ? told : "a number from 1 to 1000"
        }
    }

    private var ranking: [(key: String, value: Int64)] {
        scores.sorted { ($0.value, $0.key) < ($1.value, $1.key) }
    }
}
