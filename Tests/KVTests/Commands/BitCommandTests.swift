// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

@Suite struct `Commands about many bits` {
    let kv = StoreBench()

    private func number(_ line: String) throws -> KVReply { try kv.ask(line) }

    @Test func `BITCOUNT counts those that are set, in bytes or bits from one to another`() throws {
        try kv.run("SET k foobar")
        #expect(try number("BITCOUNT k") == .integer(26))
        #expect(try number("BITCOUNT k 1 1") == .integer(6))
        #expect(try number("BITCOUNT k -2 -1 BYTE") == .integer(7))
        #expect(try number("BITCOUNT k 5 30 BIT") == .integer(17))
        #expect(try number("BITCOUNT k 9 3") == .integer(0))
        #expect(try number("BITCOUNT none") == .integer(0))
        #expect(throws: KVError.syntax) { try KVCommand("BITCOUNT", "k", "1") }
    }

    @Test func `BITPOS finds the first, and beyond a value all are zero unless an end is given`()
        throws
    {
        try kv.run("SET k foobar")
        #expect(try number("BITPOS k 1") == .integer(1))
        #expect(try number("BITPOS k 1 2") == .integer(17))
        #expect(try number("BITPOS k 0 9 20 BIT") == .integer(11))
        try kv.run("SET ones", [UInt8](repeating: 0xFF, count: 20))
        #expect(try number("BITPOS ones 0") == .integer(160))
        #expect(try number("BITPOS ones 0 0 -1") == .integer(-1))
        #expect(try number("BITPOS ones 1 30") == .integer(-1))
        #expect(try number("BITPOS none 0") == .integer(0))
        #expect(try number("BITPOS none 1") == .integer(-1))
    }

    @Test func `BITOP stores what becomes of values, the shorter ones with zeros behind them`()
        throws
    {
        try kv.run("SET a abc")
        try kv.run("SET b ABCD EX 100")
        #expect(try kv.run("BITOP AND d a b") == .integer(4))
        #expect(try kv.ask("GET d") == .bytes(Array("ABC\0".utf8)))
        #expect(try kv.run("BITOP OR d a b") == .integer(4))
        #expect(try kv.ask("GET d") == .bytes(Array("abcD".utf8)))
        #expect(try kv.run("BITOP XOR b a b") == .integer(4))
        #expect(try kv.ask("GET b") == .bytes(Array("   D".utf8)))
        #expect(try kv.ask("TTL b") == .integer(-1))
        #expect(try kv.run("BITOP NOT d none") == .integer(0))
        #expect(try kv.ask("EXISTS d") == .integer(0))
        try kv.run("SADD s 1")
        #expect(try kv.run("BITOP OR d a s") == .error(.wrongType))
        #expect(throws: KVError.self) { try KVCommand("BITOP", "NOT", "d", "a", "b") }
    }

    @Test(arguments: [16, 17] as [UInt32])
    func `from version 17 on, an operation of BITFIELD has only one name`(version: UInt32) throws {
        kv.version = MachineVersion(version)
        let reply = try kv.script("return redis.pcall('BITFIELD', 'k', 'GET', 'SET', 'u8', 0)")
        #expect(reply.isError == (version == 17))
    }

    @Test func `BITFIELD keeps numbers of any width, and does as told when they get too large`()
        throws
    {
        #expect(
            try kv.run("BITFIELD n SET u8 0 200 INCRBY u8 0 100 GET i8 0")
                == .array([.integer(0), .integer(44), .integer(44)]))
        #expect(
            try kv.run(
                "BITFIELD n OVERFLOW SAT INCRBY u8 0 300 OVERFLOW FAIL INCRBY u8 0 1 SET i4 #3 -1")
                == .array([.integer(255), .null, .integer(0)]))
        #expect(try kv.ask("GET n") == .bytes([0xFF, 0x0F]))
        #expect(
            try kv.ask("BITFIELD_RO n GET i4 #3 GET u63 0")
                == .array([.integer(-1), .integer(9_189_454_302_161_141_760)]))
        #expect(
            try kv.run("BITFIELD n SET i64 1 -9223372036854775808 OVERFLOW SAT INCRBY i64 1 -1")
                == .array([.integer(-135_670_938_774_536_192), .integer(.min)]))
        #expect(try kv.run("BITFIELD other GET u8 0") == .array([.integer(0)]))
        #expect(try kv.ask("EXISTS other") == .integer(0))
    }

    @Test(arguments: 1...4)
    func `any part of a value can be changed`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var value: [UInt8] = []
        for _ in 0..<400 {
            let offset = Int(random.next(below: 300))
            let bytes = (0..<random.next(below: 40)).map { _ in UInt8(random.next(below: 256)) }
            let isBit = bytes.count < 10
            let end = isBit ? offset + 1 : offset + bytes.count
            value += Array(repeating: 0, count: max(0, end - value.count))
            if isBit {
                value[offset] |= 0x10
                try kv.run("SETBIT v \(offset * 8 + 3) 1")
            } else {
                value.replaceSubrange(offset..<end, with: bytes)
                try kv.run("SETRANGE v \(offset)", bytes)
            }
            #expect(try kv.ask("GET v") == .bytes(value))
        }
        kv.store._checkInvariants()
    }
}

@Suite struct HyperLogLogs {
    let kv = StoreBench()

    /// The figures are those of Redis.
    @Test(.slow)
    func `they estimate how many different elements they have seen, one by one and together`()
        throws
    {
        for number in 1...1000 { try kv.run("PFADD many e\(number)") }
        #expect(try kv.ask("PFCOUNT many") == .integer(1008))
        #expect(try kv.run("PFADD few a b c") == .integer(1))
        #expect(try kv.run("PFADD few a") == .integer(0))
        #expect(try kv.ask("PFCOUNT few") == .integer(3))
        #expect(try kv.ask("PFCOUNT many few none") == .integer(1012))
        #expect(try kv.run("PFMERGE all many few") == .ok)
        #expect(try kv.ask("PFCOUNT all") == .integer(1012))
    }

    @Test func `those that have seen little are short, and the others have 12 KiB`() throws {
        #expect(try kv.run("PFADD k") == .integer(1))
        #expect(try kv.ask("STRLEN k") == .integer(18))
        try kv.run("PFADD k a b c")
        #expect(try kv.ask("STRLEN k") == .integer(27))
        for first in stride(from: 0, to: 3000, by: 100) {
            try kv.run("PFADD k " + (first..<first + 100).map(String.init).joined(separator: " "))
        }
        #expect(try kv.ask("STRLEN k") == .integer(12304))
        #expect(try kv.ask("PFCOUNT k") == .integer(3007))
    }

    @Test func `one that was made by hand is as large as a number can be`() throws {
        let full = Array("HYLL".utf8) + [UInt8](repeating: 0, count: 11) + [0x80]
        try kv.run("SET k", full + [UInt8](repeating: 0xFF, count: 12_288))
        #expect(try kv.ask("PFCOUNT k") == .integer(.max))
    }

    @Test func `a value that is none is refused, and stays`() throws {
        try kv.run("SET k text")
        let refusal = KVReply.error(
            KVError("WRONGTYPE Key is not a valid HyperLogLog string value."))
        #expect(try kv.run("PFADD k a") == refusal)
        #expect(try kv.ask("PFCOUNT k") == refusal)
        #expect(try kv.ask("GET k") == .bytes(Array("text".utf8)))
        try kv.run("PFADD log a")
        try kv.run("APPEND log x")
        #expect(
            try kv.run("PFADD log b")
                == .error(KVError("INVALIDOBJ Corrupted HLL object detected")))
    }
}
