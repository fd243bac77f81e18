// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@Suite struct `Keys of any type` {
    let kv = StoreBench()

    @Test func `RENAME takes value and deadline along, and what was there is gone`() throws {
        try kv.set("a", "1", "PX 5000")
        try kv.run("RPUSH b x y")
        #expect(try kv.run("RENAME a b") == .ok)
        #expect(try kv.get("b") == .text("1"))
        #expect(try kv.pttl("b") == .integer(5000))
        #expect(try kv.exists("a") == .integer(0))
        #expect(try kv.run("RENAME a b").text == "ERR no such key")
        #expect(try kv.run("RENAME b b") == .ok)
        try kv.set("c", "2")
        #expect(try kv.run("RENAMENX c b") == .integer(0))
        #expect(try kv.run("RENAMENX c d") == .integer(1))
        kv.store._checkInvariants()
    }

    @Test func `COPY leaves two values that go their own ways`() throws {
        for number in 0..<2000 { try kv.run("SADD s \(number)") }
        #expect(try kv.run("COPY s t") == .integer(1))
        try kv.run("SREM s 7 8 9")
        try kv.run("SADD t more")
        #expect(try kv.ask("SCARD s") == .integer(1997))
        #expect(try kv.ask("SCARD t") == .integer(2001))
        #expect(try kv.run("COPY s t") == .integer(0))
        #expect(try kv.run("COPY s t REPLACE") == .integer(1))
        #expect(try kv.ask("SCARD t") == .integer(1997))
        #expect(try kv.run("COPY s s DB 3") == .integer(1))
        #expect(try kv.run("COPY none t REPLACE") == .integer(0))
        #expect(throws: KVError("ERR source and destination objects are the same")) {
            try KVCommand("COPY", "s", "s")
        }
        kv.store._checkInvariants()
    }

    @Test func `KEYS finds what fits a pattern, and SCAN what is of a type`() throws {
        try kv.run("MSET one 1 two 2 three 3")
        try kv.run("RPUSH list 1")
        #expect(try Set(kv.ask("KEYS t*").elements.map(\.bytes)) == ["two".bytes, "three".bytes])
        #expect(try kv.ask("KEYS *").elements.count == 4)
        #expect(try kv.ask("SCAN 0 TYPE list").elements[1] == .list("list"))
        #expect(try kv.ask("SCAN 0 TYPE zset").elements[1] == .array([]))
        #expect(try kv.ask("TOUCH one two none") == .integer(2))
        #expect(try kv.ask("KEYS *").elements.contains(kv.run("RANDOMKEY")))
        let random = try KVCommand("RANDOMKEY")
        #expect(Set((0..<100).map { _ in kv.store.answer(random) }).count > 1)
        try kv.run("FLUSHALL")
        #expect(try kv.ask("RANDOMKEY") == .null)
    }

    @Test func `bits are counted from the highest of the first byte`() throws {
        try kv.set("k", "@")
        #expect(try kv.ask("GETBIT k 1") == .integer(1))
        #expect(try kv.run("SETBIT k 1 0") == .integer(1))
        #expect(try kv.run("SETBIT k 15 1") == .integer(0))
        #expect(try kv.get("k") == .bytes([0, 1]))
        #expect(try kv.ask("GETBIT k 16") == .integer(0))
        #expect(throws: KVError("ERR bit is not an integer or out of range")) {
            try KVCommand("SETBIT", "k", "0", "2")
        }
    }

    @Test func `parts of strings are read and written`() throws {
        try kv.set("k", "Hello World")
        #expect(try kv.ask("GETRANGE k 0 4") == .text("Hello"))
        #expect(try kv.ask("GETRANGE k -5 -1") == .text("World"))
        #expect(try kv.ask("GETRANGE k 5 1") == .text(""))
        #expect(try kv.ask("SUBSTR k 0 -7") == .text("Hello"))
        #expect(try kv.run("SETRANGE k 6 Redis") == .integer(11))
        #expect(try kv.get("k") == .text("Hello Redis"))
        #expect(try kv.run("SETRANGE new 2 x") == .integer(3))
        #expect(try kv.get("new") == .bytes([0, 0, 0x78]))
        #expect(throws: KVError("ERR offset is out of range")) {
            try KVCommand("SETRANGE", "k", "-1", "x")
        }
    }

    @Test func `GETEX sets a deadline, or takes it away`() throws {
        try kv.set("k", "v")
        #expect(try kv.run("GETEX k PX 700") == .text("v"))
        #expect(try kv.pttl("k") == .integer(700))
        #expect(try kv.ask("PEXPIRETIME k") == .integer(kv.now + 700))
        #expect(try kv.ask("EXPIRETIME k") == .integer((kv.now + 1200) / 1000))
        #expect(try kv.run("GETEX k") == .text("v"))
        #expect(try kv.pttl("k") == .integer(700))
        #expect(try kv.run("GETEX k PERSIST") == .text("v"))
        #expect(try kv.pttl("k") == .integer(-1))
        #expect(try kv.run("GETEX none EX 1") == .null)
        #expect(try kv.ask("EXPIRETIME none") == .integer(-2))
    }

    @Test func `MSETNX sets all or none`() throws {
        #expect(try kv.run("MSETNX a 1 b 2") == .integer(1))
        #expect(try kv.run("MSETNX b 3 c 4") == .integer(0))
        #expect(try kv.ask("MGET a b c") == .array([.text("1"), .text("2"), .null]))
    }

    @Test func `OBJECT ENCODING says how Redis would keep a value`() throws {
        try kv.run("MSET int 12 text abc long \(String(repeating: "v", count: 45))")
        try kv.run("HSET hash a 1")
        try kv.run("HSET wide a \(String(repeating: "v", count: 65))")
        try kv.run("SADD ints 1 2")
        try kv.run("SADD names a 2")
        try kv.run("ZADD zset 1 a")
        try kv.run("RPUSH list a")
        for (key, encoding) in [
            ("int", "int"), ("text", "embstr"), ("long", "raw"), ("hash", "listpack"),
            ("wide", "hashtable"), ("ints", "intset"), ("names", "hashtable"),
            ("zset", "listpack"), ("list", "quicklist"),
        ] {
            #expect(try kv.ask("OBJECT ENCODING \(key)") == .text(encoding))
        }
        #expect(try kv.ask("OBJECT ENCODING none") == .null)
        #expect(try kv.ask("MEMORY USAGE text SAMPLES 0") == .integer(56))
    }
}
