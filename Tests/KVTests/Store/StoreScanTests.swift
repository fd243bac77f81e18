// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVStateMachine
import Testing

@Suite struct `SCAN` {
    let kv = StoreBench()

    /// All that a scan finds, call by call, and what is done in between.
    private func scan(_ options: String = "", between: () throws -> Void = {}) throws -> [String] {
        var found: [String] = []
        var cursor = "0"
        repeat {
            guard case .array(let parts) = try kv.ask("SCAN \(cursor) \(options)"),
                parts.count == 2,
                case .bytes(let next) = parts[0], case .array(let keys) = parts[1]
            else {
                Issue.record("no cursor and no keys")
                return []
            }
            for case .bytes(let key) in keys { found.append(String(decoding: key, as: UTF8.self)) }
            cursor = String(decoding: next, as: UTF8.self)
            try between()
        } while cursor != "0"
        return found
    }

    @Test func `finds every key once`() throws {
        #expect(try scan() == [])
        let keys = (0..<1000).map { "key:\($0)" }
        for key in keys { try kv.set(key, "") }
        #expect(try scan().sorted() == keys.sorted())
        #expect(try scan("COUNT 1").sorted() == keys.sorted())
        #expect(try scan("COUNT 700 LIMIT 3").sorted() == keys.sorted())
    }

    @Test(.slow) func `misses no key that is there all the while, whatever comes and goes`() throws
    {
        for number in 0..<500 { try kv.set("stays:\(number)", "") }
        for number in 0..<500 { try kv.set("goes:\(number)", "") }
        var number = 0
        let found = try scan("COUNT 7") {
            for _ in 0..<40 {
                number += 1
                try kv.set("new:\(number)", "")
                try kv.run("DEL goes:\(number)")
            }
        }
        #expect(found.filter { $0.hasPrefix("stays:") }.count == 500)
        #expect(Set(found).count == found.count)
    }

    @Test func `finds what fits the pattern and has not expired`() throws {
        try kv.set("a1", "")
        try kv.set("a2", "", "PX 10")
        try kv.set("b1", "")
        kv.pass(10)
        #expect(try scan("MATCH a*") == ["a1"])
        #expect(try scan("MATCH [^a]?") == ["b1"])
        #expect(try scan("MATCH [A-Z]*") == [])
        #expect(try scan("TYPE string").count == 2)
        #expect(try scan("TYPE list") == [])
    }

    @Test(.long) func `a pattern that would take minutes is refused`() throws {
        try kv.set(String(repeating: "a", count: 20_000), "")
        let pattern = "*\(String(repeating: "a", count: 10_000))b"
        for line in ["KEYS \(pattern)", "SCAN 0 MATCH \(pattern)"] {
            #expect(try kv.ask(line).text?.hasPrefix("ERR pattern is too expensive") == true)
        }
        #expect(try kv.ask("KEYS *aab") == .array([]))
    }

    @Test(arguments: ["SCAN x", "SCAN -1", "SCAN 0 COUNT", "SCAN 0 COUNT 0", "SCAN 0 FOR a"])
    func `refuses what it does not understand`(line: String) throws {
        #expect(throws: KVError.self) { try KVCommand(line.words) }
    }
}
