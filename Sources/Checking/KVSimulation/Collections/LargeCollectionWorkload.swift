// SPDX-License-Identifier: Apache-2.0

import Raft

/// Builds collections of several pages, copies them, and changes them while snapshots are written.
///
/// Each call is a transaction whose checked replies do not depend on earlier calls, so unknown outcomes do not matter.
/// What a call leaves behind is checked through the members' state hashes and snapshots.
final class LargeCollectionWorkload {
    /// A command and the outline of its reply; nil if the reply is not checked.
    private typealias Step = (command: [String], reply: String?)

    private static let database: UInt8 = 5
    /// A page holds few elements of this length.
    private static let elements = (10..<26).map { "\($0)" + String(repeating: "x", count: 300) }

    private let violations: Violations

    init(_ violations: Violations) { self.violations = violations }

    func call(_ random: inout SplitMix64) -> ClientCall {
        let collection =
            switch random.next(below: 4) {
            case 0: list(&random)
            case 1: sortedSet(&random)
            case 2: hash(&random)
            case _: script(&random)
            }
        let steps = collection + smallDatabases(&random)
        let commands = ClientCall.transaction(steps.map(\.command))
        return ClientCall(database: Self.database, commands: commands) { [self] result in
            guard case .reply(let replies) = result.outcome else { return nil }
            for (position, step) in steps.enumerated() {
                let found = replies[position: position].outline
                guard let expected = step.reply, found != expected else { continue }
                violations.report(
                    "a collection has what its only user has put into it",
                    found: "\(found) to \(step.command)", expected: expected)
            }
            return nil
        }
    }

    private static func outline(_ elements: some Sequence<String>) -> String {
        "[" + elements.joined(separator: " ") + "]"
    }

    private func list(_ random: inout SplitMix64) -> [Step] {
        var left = Self.elements[...]
        var steps: [Step] = [
            (["DEL", "list"], nil), (["RPUSH", "list"] + left, "\(left.count)"),
            (["COPY", "list", "copy", "REPLACE"], "1"),
            (["RPOP", "list", "2"], Self.outline([left.removeLast(), left.removeLast()])),
        ]
        let isLeft = random.isOne(in: 2)
        while left.count > 3 {
            steps.append(
                isLeft
                    ? (["LPOP", "list"], left.removeFirst())
                    : (["RPOP", "list"], left.removeLast()))
        }
        return steps + [(["LRANGE", "copy", "0", "-1"], Self.outline(Self.elements))]
    }

    private func sortedSet(_ random: inout SplitMix64) -> [Step] {
        let members = Self.elements.enumerated().flatMap { ["\($0.offset)", $0.element] }
        var steps: [Step] = [
            (["DEL", "zset"], nil), (["ZADD", "zset"] + members, "\(Self.elements.count)"),
            (["COPY", "zset", "copy", "REPLACE"], "1"),
        ]
        for member in Self.elements.shuffled(using: &random).prefix(12) {
            steps.append((["ZREM", "zset", member], "1"))
        }
        // A score of 16 or 17 digits is found by its exact value only if it was rounded once.
        let score = 1 + Double(random.next(below: 1 << 52)) / Double(1 << 52)
        return steps + [
            (["ZRANGE", "copy", "0", "-1"], Self.outline(Self.elements)),
            (["ZADD", "zset", "\(score)", "exact"], "1"),
            (["ZSCORE", "zset", "exact"], "\(score)"),
        ]
    }

    private func hash(_ random: inout SplitMix64) -> [Step] {
        let (field, value) = (random.one(of: Self.elements), "\(random.number(in: 100...999))")
        return [
            (["HSET", "hash"] + Self.elements.flatMap { [$0, "000"] }, nil),
            (["HSET", "hash", field, value], "0"), (["HGET", "hash", field], value),
        ]
    }

    /// A script that is long enough to be applied in several parts.
    private func script(_ random: inout SplitMix64) -> [Step] {
        let count = "\(random.number(in: 20...80))"
        let script = """
            redis.call('DEL', KEYS[1])
            for i = 1, ARGV[1] do redis.call('INCR', KEYS[1]) end
            return redis.call('GET', KEYS[1])
            """
        return [(["EVAL", script, "1", "count", count], count)]
    }

    /// Changes a string in place, and empties and fills databases whose keys expire in no particular order.
    private func smallDatabases(_ random: inout SplitMix64) -> [Step] {
        let text = "\(random.number(in: 100...999))"
        var steps: [Step] = [(["SETRANGE", "text", "\(random.next(below: 40))", text], nil)]
        for database in ["7", "8"] {
            steps.append((["SELECT", database], "OK"))
            if random.isOne(in: 2) { steps.append((["FLUSHDB"], "OK")) }
            steps.append((["SET", "lasting", text], "OK"))
            steps.append((["SET", "expiring", text, "PX", "\(random.number(in: 1...3000))"], "OK"))
        }
        return steps + [(["SELECT", "\(Self.database)"], "OK")]
    }
}
