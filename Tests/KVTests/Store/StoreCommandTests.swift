// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import Testing

@Suite struct `Commands of the store` {
    let kv = StoreBench()

    @Test func `a value that was set is found, another key is not`() throws {
        #expect(try kv.set("k", "v") == .ok)
        #expect(try kv.get("k") == .text("v"))
        #expect(try kv.get("K") == .null)
    }

    @Test func `keys and values are any bytes, none included`() throws {
        let odd: [UInt8] = [0, 13, 10, 255]
        try kv.run("SET", odd, [])
        try kv.run("SET", [], odd)
        #expect(try kv.ask("GET", odd) == .bytes([]))
        #expect(try kv.ask("GET", []) == .bytes(odd))
    }

    @Test(arguments: [0, 1, 7, 8, 9, 15, 16, 17, 300, 5000])
    func `a value may shrink and grow to any length`(length: Int) throws {
        for other in [3, 0, 40, 6000, 2, 299] {
            try kv.run("SET k", Array(repeating: 7, count: other))
            try kv.run("SET k", Array(repeating: 9, count: length))
            #expect(try kv.ask("GET k") == .bytes(Array(repeating: 9, count: length)))
            kv.store._checkInvariants()
        }
    }

    @Test func `a large value that becomes small gives its memory back`() throws {
        try kv.set("k", "v")
        let before = kv.store.statistics
        try kv.run("SET k", Array(repeating: 7, count: 100_000))
        try kv.set("k", "w")
        #expect(kv.store.statistics == before)
    }

    @Test func `NX sets only what is absent`() throws {
        #expect(try kv.set("k", "1", "NX") == .ok)
        #expect(try kv.set("k", "2", "NX") == .null)
        #expect(try kv.get("k") == .text("1"))
    }

    @Test func `XX sets only what is present`() throws {
        #expect(try kv.set("k", "1", "XX") == .null)
        #expect(try kv.get("k") == .null)
        try kv.set("k", "1")
        #expect(try kv.set("k", "2", "XX") == .ok)
        #expect(try kv.get("k") == .text("2"))
    }

    @Test func `GET answers the old value, whether or not the SET happened`() throws {
        #expect(try kv.set("k", "1", "GET") == .null)
        #expect(try kv.set("k", "2", "GET") == .text("1"))
        #expect(try kv.set("k", "3", "NX GET") == .text("2"))
        #expect(try kv.get("k") == .text("2"))
        #expect(try kv.set("new", "1", "GET NX") == .null)
        #expect(try kv.get("new") == .text("1"))
    }

    @Test func `SET takes the deadline away, KEEPTTL does not`() throws {
        try kv.set("k", "1", "PX 5000")
        try kv.set("k", "2", "KEEPTTL")
        #expect(try kv.pttl("k") == .integer(5000))
        try kv.set("k", "3")
        #expect(try kv.pttl("k") == .integer(-1))
    }

    @Test func `a condition that fails leaves value and deadline alone`() throws {
        try kv.set("k", "1", "PX 5000")
        #expect(try kv.set("k", "2", "PX 9000 NX") == .null)
        #expect(try kv.get("k") == .text("1"))
        #expect(try kv.pttl("k") == .integer(5000))
    }

    @Test func `DEL counts what it removed, EXISTS counts repetitions`() throws {
        try kv.run("MSET a 1 b 2")
        #expect(try kv.exists("a", "a", "b", "c") == .integer(3))
        #expect(try kv.run("DEL a a c") == .integer(1))
        #expect(try kv.exists("a", "b") == .integer(1))
    }

    @Test func `MSET sets all, the last of equal keys wins, deadlines go`() throws {
        try kv.set("a", "0", "PX 5000")
        #expect(try kv.run("MSET a 1 b 2 a 3") == .ok)
        #expect(try kv.ask("MGET a x b") == .array([.text("3"), .null, .text("2")]))
        #expect(try kv.ttl("a") == .integer(-1))
    }

    @Test func `STRLEN and TYPE of what is and what is not`() throws {
        try kv.set("k", "12345")
        #expect(try kv.ask("STRLEN k") == .integer(5))
        #expect(try kv.ask("STRLEN x") == .integer(0))
        #expect(try kv.ask("TYPE k") == .type(.string))
        #expect(try kv.ask("TYPE x") == .type(.none))
    }

    @Test func `APPEND continues, creates, and keeps the deadline`() throws {
        #expect(try kv.run("APPEND k ab") == .integer(2))
        try kv.run("PEXPIRE k 5000")
        #expect(try kv.run("APPEND k cde") == .integer(5))
        #expect(try kv.get("k") == .text("abcde"))
        #expect(try kv.pttl("k") == .integer(5000))
    }

    @Test func `a value appended to byte by byte is as one set at once`() throws {
        var expected: [UInt8] = []
        let other = StoreBench()
        kv.countsEntries = false
        other.countsEntries = false
        for byte in 0..<200 {
            try kv.run("APPEND k", [UInt8(byte)])
            expected.append(UInt8(byte))
            kv.store._checkInvariants()
        }
        try other.run("SET k", expected)
        #expect(try kv.ask("GET k") == .bytes(expected))
        #expect(kv.store.stateHash == other.store.stateHash)
    }

    @Test func `APPEND beyond its limit is refused and changes nothing`() throws {
        kv.version = MachineVersion(16)
        let most = Int64(KVStore.maximumValueBytes)
        try kv.run("SET k", [UInt8](repeating: 1, count: KVStore.maximumValueBytes - 2))
        #expect(
            try kv.run("APPEND k 678").text
                == "ERR string exceeds maximum allowed size (proto-max-bulk-len): a string has at most 33554432 bytes"
        )
        #expect(try kv.ask("STRLEN k") == .integer(most - 2))
        #expect(try kv.run("APPEND k 67") == .integer(most))
    }

    @Test func `FLUSHALL leaves nothing`() throws {
        for number in 0..<300 { try kv.set("k\(number)", "v", "PX \(1000 + number)") }
        #expect(try kv.run("FLUSHALL") == .ok)
        #expect(try kv.size() == .integer(0))
        #expect(try kv.get("k7") == .null)
        #expect(kv.store.nextDeadline == nil)
        #expect(kv.store.statistics.payloadBytes == 0)
        kv.store._checkInvariants()
    }

    @Test func `an MGET of more than an answer may hold is refused`() throws {
        let large = [UInt8](repeating: 1, count: 30 << 20)
        try kv.run("SET k", large)
        #expect(
            try kv.ask("MGET k k k").text
                == "TOOLARGE reply exceeds the limit of 67108864 bytes; request fewer elements")
    }
}

@Suite struct `Numbers in the store` {
    let kv = StoreBench()
    static let overflow = KVReply.error(KVError("ERR increment or decrement would overflow"))

    @Test func `INCRBY counts from nothing, up and down, and keeps the deadline`() throws {
        #expect(try kv.run("INCRBY n 5") == .integer(5))
        try kv.run("PEXPIRE n 5000")
        #expect(try kv.run("INCRBY n -1005") == .integer(-1000))
        #expect(try kv.get("n") == .text("-1000"))
        #expect(try kv.pttl("n") == .integer(5000))
    }

    @Test(arguments: [
        "", " 1", "1 ", "+1", "01", "-0", "-", "--1", "1.0", "1e3", "0x1", "abc",
        "9223372036854775808", "-9223372036854775809", "92233720368547758070",
        "100000000000000000000000",
    ])
    func `what Redis does not take for an integer is an error`(text: String) throws {
        try kv.set("n", text)
        #expect(
            try kv.run("INCRBY n 1")
                == .error(KVError("ERR value is not an integer or out of range")))
        #expect(try kv.get("n") == .text(text))
    }

    @Test(arguments: ["0", "7", "-7", "10", "9223372036854775807", "-9223372036854775808"])
    func `every integer has one spelling`(text: String) throws {
        try kv.set("n", text)
        let number = try #require(Int64(text))
        #expect(try kv.run("INCRBY n 0") == .integer(number))
        #expect(try kv.get("n") == .text(text))
    }

    @Test func `a sum beyond 64 bits is an error and changes nothing`() throws {
        try kv.set("n", "9223372036854775807")
        #expect(try kv.run("INCRBY n 1") == Self.overflow)
        #expect(try kv.get("n") == .text("9223372036854775807"))
        try kv.set("n", "-9223372036854775808")
        #expect(try kv.run("INCRBY n -1") == Self.overflow)
        #expect(try kv.run("INCRBY n \(Int64.max)") == .integer(-1))
    }

    /// It trapped on all members, and again at every start.
    @Test func `a value can grow by more than a mebibyte at once`() throws {
        let kv = StoreBench()
        let more = [UInt8](repeating: 7, count: 1 << 21)
        #expect(try kv.run("SET k a") == .ok)
        #expect(try kv.run("APPEND k", more) == .integer(Int64(more.count + 1)))
        #expect(try kv.ask("GET k") == .bytes([UInt8(ascii: "a")] + more))
        kv.store._checkInvariants()
    }
}
