// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@Suite struct `Sets` {
    let kv = StoreBench()

    static func set(_ texts: String...) -> KVReply {
        .grouped(texts.map { .text($0) }, .set)
    }

    @Test func `a member is there once`() throws {
        #expect(try kv.run("SADD s a b a") == .integer(2))
        #expect(try kv.run("SADD s b c") == .integer(1))
        #expect(try kv.ask("SCARD s") == .integer(3))
        #expect(try kv.ask("SMEMBERS s").sorted == Self.set("a", "b", "c"))
        #expect(try kv.ask("SISMEMBER s a") == .integer(1))
        #expect(try kv.ask("SMISMEMBER s a x") == .array([.integer(1), .integer(0)]))
        #expect(try kv.run("SREM s a x") == .integer(1))
        #expect(try kv.run("SREM s b c") == .integer(2))
        #expect(try kv.exists("s") == .integer(0))
        #expect(try kv.ask("SMEMBERS s") == Self.set())
    }

    @Test func `sets are combined`() throws {
        try kv.run("SADD a 1 2 3 4")
        try kv.run("SADD b 3 4 5")
        try kv.run("SADD c 4 9")
        #expect(try kv.ask("SINTER a b").sorted == Self.set("3", "4"))
        #expect(try kv.ask("SINTER a b c") == Self.set("4"))
        #expect(try kv.ask("SDIFF b c a") == Self.set("5"))
        #expect(try kv.ask("SINTER a b none") == Self.set())
        #expect(try kv.ask("SUNION a b c").sorted == Self.set("1", "2", "3", "4", "5", "9"))
        #expect(try kv.ask("SDIFF a b c").sorted == Self.set("1", "2"))
        #expect(try kv.ask("SINTERCARD 2 a b") == .integer(2))
        #expect(try kv.ask("SINTERCARD 2 a b LIMIT 1") == .integer(1))
        try kv.set("t", "text", "PX 1000")
        #expect(try kv.run("SINTERSTORE t a b") == .integer(2))
        #expect(try kv.ask("SMEMBERS t").sorted == Self.set("3", "4"))
        #expect(try kv.pttl("t") == .integer(-1))
        #expect(try kv.run("SDIFFSTORE a a b") == .integer(2))
        #expect(try kv.run("SUNIONSTORE t none") == .integer(0))
        #expect(try kv.exists("t") == .integer(0))
        kv.store._checkInvariants()
    }

    @Test func `a member moves to another set`() throws {
        try kv.run("SADD a 1 2")
        #expect(try kv.run("SMOVE a b 1") == .integer(1))
        #expect(try kv.run("SMOVE a b 1") == .integer(0))
        #expect(try kv.run("SMOVE a a 2") == .integer(1))
        #expect(try kv.run("SMOVE a b 2") == .integer(1))
        #expect(try kv.exists("a") == .integer(0))
        #expect(try kv.ask("SMEMBERS b").sorted == Self.set("1", "2"))
    }

    /// Members do the same, one that began with a snapshot included.
    @Test func `what SPOP takes follows from the log`() throws {
        for number in 0..<3000 { try kv.run("SADD s \(number)") }
        let other = try StoreBench(restoring: kv.captured)
        other.index = kv.index
        var taken: Set<KVReply> = []
        for _ in 0..<50 {
            let reply = try kv.run("SPOP s")
            #expect(try other.run("SPOP s") == reply)
            taken.insert(reply)
        }
        #expect(taken.count == 50)
        #expect(try kv.run("SPOP s 100") == other.run("SPOP s 100"))
        #expect(kv.store.stateHash == other.store.stateHash)
        #expect(try kv.ask("SCARD s") == .integer(2850))
        #expect(try kv.run("SPOP s 9999").elements.count == 2850)
        #expect(try kv.run("SPOP s") == .null)
        #expect(try kv.run("SPOP s 1") == Self.set())
    }

    @Test func `a set that is named very often does not keep others waiting`() throws {
        try kv.run("SADD s \((1...2000).map(String.init).joined(separator: " "))")
        let often = String(repeating: " s", count: 17_000)
        #expect(try kv.run("SINTERSTORE t\(often)") == .integer(2000))
        #expect(try kv.run("SDIFFSTORE t\(often)") == .integer(0))
        #expect(
            try kv.run("ZUNIONSTORE t 17000\(often)").text
                == "ERR the input sets have more than 16777216 members in total; combine fewer sets at a time"
        )
    }

    @Test func `SRANDMEMBER takes another one now and then`() throws {
        try kv.run("SADD s 1 2 3 4 5 6 7 8 9 10")
        let command = try KVCommand("SRANDMEMBER", "s")
        #expect(Set((0..<50).map { _ in kv.store.answer(command) }).count > 3)
        #expect(try Set(kv.run("SRANDMEMBER s 5").elements).count == 5)
        #expect(try kv.run("SRANDMEMBER s -30").elements.count == 30)
        #expect(try kv.ask("SCARD s") == .integer(10))
    }
}
