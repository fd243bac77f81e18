// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVStateMachine
import Testing

@Suite struct `Hashes` {
    let kv = StoreBench()

    static func map(_ texts: String...) -> KVReply { .grouped(texts.map { .text($0) }, .map) }

    @Test func `HSET counts new fields, HGET finds values`() throws {
        #expect(try kv.run("HSET h a 1 b 2 a 3") == .integer(2))
        #expect(try kv.run("HSET h b 4 c 5") == .integer(1))
        #expect(try kv.ask("HGET h a") == .text("3"))
        #expect(try kv.ask("HGET h x") == .null)
        #expect(try kv.ask("HGET none x") == .null)
        #expect(try kv.ask("HMGET h c x b") == .array([.text("5"), .null, .text("4")]))
        #expect(try kv.ask("HMGET none a b") == .array([.null, .null]))
        #expect(try kv.ask("HGETALL h").sorted == Self.map("a", "3", "b", "4", "c", "5"))
        #expect(try kv.ask("HGETALL none") == Self.map())
        #expect(try kv.run("HMSET h a 9") == .ok)
        #expect(try kv.ask("HSTRLEN h a") == .integer(1))
        #expect(try kv.ask("TYPE h") == .type(.hash))
    }

    @Test func `the last field takes the key along`() throws {
        try kv.run("HSET h a 1 b 2")
        #expect(try kv.run("HDEL h a x a") == .integer(1))
        #expect(try kv.ask("HLEN h") == .integer(1))
        #expect(try kv.ask("HEXISTS h b") == .integer(1))
        #expect(try kv.run("HDEL h b") == .integer(1))
        #expect(try kv.exists("h") == .integer(0))
        #expect(try kv.ask("HEXISTS h b") == .integer(0))
        #expect(try kv.run("HDEL h b") == .integer(0))
        kv.store._checkInvariants()
    }

    @Test func `HSETNX sets only what is absent`() throws {
        #expect(try kv.run("HSETNX h a 1") == .integer(1))
        #expect(try kv.run("HSETNX h a 2") == .integer(0))
        #expect(try kv.ask("HGET h a") == .text("1"))
    }

    @Test func `HINCRBY counts, and refuses what is no integer`() throws {
        #expect(try kv.run("HINCRBY h n 5") == .integer(5))
        #expect(try kv.run("HINCRBY h n -7") == .integer(-2))
        try kv.run("HSET h t text m 9223372036854775807")
        #expect(try kv.run("HINCRBY h t 1").text == "ERR hash value is not an integer")
        #expect(try kv.run("HINCRBY h m 1").text == "ERR increment or decrement would overflow")
        #expect(try kv.ask("HGET h m") == .text("9223372036854775807"))
    }

    @Test func `HINCRBYFLOAT adds decimal numbers`() throws {
        #expect(try kv.run("HINCRBYFLOAT h n 0.1") == .text("0.1"))
        #expect(try kv.run("HINCRBYFLOAT h n 0.2") == .text("0.3"))
        try kv.run("HSET h t text")
        #expect(try kv.run("HINCRBYFLOAT h t 1").text == "ERR hash value is not a float")
        #expect(throws: KVError("ERR value is not a valid float")) {
            try KVCommand("HINCRBYFLOAT", "h", "n", "x")
        }
    }

    @Test func `keys of another type are refused, and stay as they are`() throws {
        try kv.set("s", "text")
        try kv.run("HSET h a 1")
        let wrong = "WRONGTYPE Operation against a key holding the wrong kind of value"
        for line in ["HSET s a 1", "HGET s a", "HGETALL s", "HDEL s a", "HINCRBY s a 1", "HLEN s"] {
            #expect(try kv.run(line).text == wrong, "\(line)")
        }
        for line in [
            "GET h", "APPEND h x", "INCR h", "STRLEN h", "GETSET h x", "GETDEL h", "SET h x GET",
            "SADD h x", "LPUSH h x", "ZADD h 1 x",
        ] {
            #expect(try kv.run(line).text == wrong, "\(line)")
        }
        #expect(try kv.ask("MGET s h") == .array([.text("text"), .null]))
        #expect(try kv.ask("HGET h a") == .text("1"))
        #expect(try kv.set("h", "text") == .ok)
        #expect(try kv.get("h") == .text("text"))
    }

    @Test func `a deadline stays when fields change`() throws {
        try kv.run("HSET h a 1")
        try kv.run("PEXPIRE h 5000")
        try kv.run("HSET h b " + String(repeating: "v", count: 3000))
        #expect(try kv.pttl("h") == .integer(5000))
        kv.pass(5000)
        #expect(try kv.ask("HLEN h") == .integer(0))
        kv.store._checkInvariants()
    }

    @Test(.slow) func `a hash of any size has the same hash and bytes, whatever its history`()
        throws
    {
        let other = StoreBench()
        kv.countsEntries = false
        other.countsEntries = false
        for number in 0..<3000 { try kv.run("HSET h f\(number) \(number)") }
        for number in (0..<5000).reversed() { try other.run("HSET h f\(number) old") }
        for number in 0..<5000 {
            try other.run(number < 3000 ? "HSET h f\(number) \(number)" : "HDEL h f\(number)")
        }
        #expect(kv.store.stateHash == other.store.stateHash)
        #expect(kv.captured == other.captured)
        #expect(try kv.ask("HGETALL h") == other.ask("HGETALL h"))
        try kv.run("HSET h f7 8")
        #expect(kv.store.stateHash != other.store.stateHash)
    }

    @Test func `HSCAN finds all fields, whatever comes and goes`() throws {
        for number in 0..<2000 { try kv.run("HSET h stays\(number) v goes\(number) v") }
        var (cursor, found, calls) = ("0", Set<[UInt8]>(), 0)
        repeat {
            let parts = try kv.ask("HSCAN h \(cursor) COUNT 100 MATCH stays*").elements
            let replies = parts[1].elements
            for place in stride(from: 0, to: replies.count, by: 2) {
                found.insert(replies[place].bytes)
            }
            cursor = String(decoding: parts[0].bytes, as: UTF8.self)
            for number in 0..<20 { try kv.run("HDEL h goes\(20 * calls + number)") }
            calls += 1
        } while cursor != "0"
        #expect(found.count == 2000)
        #expect(calls > 10)
        try kv.run("HSET few a 1")
        #expect(
            try kv.ask("HSCAN few 0") == .array([.text("0"), .array([.text("a"), .text("1")])]))
        #expect(try kv.ask("HSCAN none 0") == .array([.text("0"), .array([])]))
    }

    @Test func `HRANDFIELD gives what there is`() throws {
        try kv.run("HSET h a 1 b 2 c 3")
        #expect(try ["a", "b", "c"].map(\.bytes).contains(kv.run("HRANDFIELD h").bytes))
        #expect(try Set(kv.run("HRANDFIELD h 2").elements).count == 2)
        let many = try kv.run("HRANDFIELD h -50").elements
        #expect(many.count == 50 && Set(many).count <= 3)
        let all = try kv.run("HGETALL h").elements
        #expect(try kv.run("HRANDFIELD h 9 WITHVALUES") == .grouped(all, .pairs))
        #expect(try kv.run("HRANDFIELD none") == .null)
        #expect(try kv.run("HRANDFIELD none 3") == .array([]))
    }

    @Test(.slow) func `memory comes back with what is removed, bit by bit if it is much`() throws {
        let before = kv.store.statistics
        for number in 0..<20_000 { try kv.run("HSET h field\(number) value") }
        #expect(kv.store.statistics.payloadBytes > 20_000 * 15)
        try kv.run("UNLINK h")
        var turns = 0
        while kv.store.hasLeftovers {
            _ = kv.store.proceed(10)
            turns += 1
        }
        #expect(turns > 10)
        var after = kv.store.statistics
        after.allocatedBytes = before.allocatedBytes
        #expect(after == before)
    }
}

extension KVReply {
    /// What it consists of.
    var elements: [KVReply] {
        switch self {
        case .array(let replies), .grouped(let replies, _): replies
        default: []
        }
    }

    /// The value that it is.
    var bytes: [UInt8] { if case .bytes(let bytes) = self { bytes } else { [] } }
}

@Suite struct `Decimal numbers` {
    @Test(arguments: [
        ("0.1", "0.2", "0.3"), ("5.0e3", "2.0e2", "5200"), ("10.50", "0.1", "10.6"),
        ("1", "-1", "0"), ("0.5", "-1", "-0.5"), ("-3", "-.25", "-3.25"),
        ("1e-17", "0", "0.00000000000000001"),
        ("99999999999999999999", "1", "100000000000000000000"), ("1.", "1e0", "2"),
        ("0.999999999999999995", "0", "1"),
    ])
    func `add up exactly`(one: String, other: String, sum: String) throws {
        let kv = StoreBench()
        try kv.set("k", one)
        #expect(try kv.run("INCRBYFLOAT k \(other)") == .text(sum))
        #expect(try kv.get("k") == .text(sum))
    }

    @Test(arguments: ["", " 1", "1 ", "1e", "e1", ".", "--1", "1.2.3", "0x10", "1e999999", "one"])
    func `nothing else is one`(text: String) throws {
        let kv = StoreBench()
        try kv.set("k", text)
        #expect(try kv.run("INCRBYFLOAT k 1").text == "ERR value is not a valid float")
    }
}
