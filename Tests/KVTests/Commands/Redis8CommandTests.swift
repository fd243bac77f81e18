// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import Testing

/// The expected replies are those of Redis 8.8, or of Valkey 9.1 for the commands that only Valkey has.
@Suite struct `String commands of Redis 8` {
    let kv = StoreBench()

    @Test(arguments: [
        (0, "2d06800538d394c2"), (1, "5fbb498e55810a1a"), (2, "34d16538bbe53ca9"),
        (3, "9cc1fec95ebf51c9"), (4, "e289e0721e42670e"), (8, "0f4df05e42c440ac"),
        (9, "fc6f25f0a75407fa"), (16, "27a59f14dc0f32c8"), (17, "8a18fa345d9bb539"),
        (33, "3a227230e5bb4c15"), (128, "cbcfcca8002a608a"), (129, "6fbf3387d289837d"),
        (240, "d1a38d03113a4bd6"), (241, "1e504225fbc77709"), (1024, "6f5461002d9b81d5"),
        (1025, "86bba0288c3a0f29"), (2500, "94c51c3cd68fa3f8"),
    ])
    func `DIGEST is XXH3 for every class of lengths`(length: Int, digest: String) throws {
        try kv.run("SET k", (0..<length).map { UInt8(33 + $0 * 7 % 90) })
        #expect(try kv.ask("DIGEST k") == .text(digest))
    }

    @Test func `SET writes only if the value meets the condition`() throws {
        #expect(try kv.run("SET k 1 IFEQ 1") == .null)
        #expect(try kv.run("SET k 1 IFNE 1") == .ok)
        #expect(try kv.run("SET k 2 IFNE 1 GET") == .text("1"))
        #expect(try kv.run("SET k 2 IFDNE 65cd25028f98f158") == .null)
        #expect(try kv.run("SET k 2 IFDEQ 65CD25028F98F158") == .ok)
        #expect(try kv.run("SET k 3 IFEQ 2 EX 10") == .ok)
        #expect(try kv.get("k") == .text("3") && kv.ttl("k") == .integer(10))
        #expect(
            try kv.run("SET k 4 IFDEQ 65").text == "ERR must be exactly 16 hexadecimal characters")
    }

    @Test func `DELEX and DELIFEQ delete only if the value meets the condition`() throws {
        try kv.run("MSET a 1 b 1")
        for line in ["DELEX a IFEQ 2", "DELEX a IFNE 1", "DELIFEQ b 2", "DELEX none IFNE 1"] {
            #expect(try kv.run(line) == .integer(0), "\(line)")
        }
        #expect(try kv.run("DELEX a IFDEQ 65cd25028f98f158") == .integer(1))
        #expect(try kv.run("DELIFEQ b 1") == .integer(1))
        #expect(try kv.size() == .integer(0))
    }

    @Test func `MSETEX sets all keys or none`() throws {
        #expect(try kv.run("MSETEX 2 a 1 b 2 NX EX 10") == .integer(1))
        #expect(try kv.run("MSETEX 2 c 3 b 3 NX") == .integer(0))
        #expect(try kv.run("MSETEX 2 a 3 c 3 XX") == .integer(0))
        #expect(try kv.ask("MGET a b c") == .array([.text("1"), .text("2"), .null]))
        #expect(try kv.run("MSETEX 1 a 4 XX KEEPTTL") == .integer(1))
        #expect(try kv.run("MSETEX 1 b 4") == .integer(1))
        #expect(try kv.ttl("a") == .integer(10) && kv.ttl("b") == .integer(-1))
        #expect(throws: KVError.tooLarge(limit: KVStore.maximumKeyBytes)) {
            try kv.run("MSETEX 1", Array(repeating: 0, count: 1 << 16), [])
        }
    }

    @Test func `INCREX refuses or saturates a sum outside its bounds`() throws {
        #expect(try kv.run("INCREX n BYINT 4 EX 10 ENX") == .array([.integer(4), .integer(4)]))
        #expect(try kv.run("INCREX n EX 99 ENX") == .array([.integer(5), .integer(1)]))
        #expect(try kv.run("INCREX n UBOUND 5 PERSIST") == .array([.integer(5), .integer(0)]))
        #expect(try kv.ttl("n") == .integer(10))
        #expect(
            try kv.run("INCREX n BYINT \(Int64.max) SATURATE")
                == .array([.integer(.max), .integer(.max - 5)]))
        #expect(
            try kv.run("INCREX n UBOUND -9 SATURATE").text == "ERR applied increment would overflow"
        )
        try kv.run("SET f 1.8")
        #expect(
            try kv.run("INCREX f BYFLOAT 0.7 UBOUND 2 SATURATE")
                == .array([.double(2), .double(0.2)]))
    }

    @Test func `LCS lists its matches from the end`() throws {
        try kv.run("MSET a ohmytext b mynewtext")
        #expect(try kv.ask("LCS a b") == .text("mytext"))
        let match = KVReply.array([
            .array([.integer(4), .integer(7)]), .array([.integer(5), .integer(8)]), .integer(4),
        ])
        #expect(
            try kv.ask("LCS a b IDX MINMATCHLEN 3 WITHMATCHLEN")
                == .grouped([.text("matches"), .array([match]), .text("len"), .integer(6)], .map))
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func `LCS finds the length that the textbook algorithm finds`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let (a, b) = (
            (0..<90).map { _ in UInt8(random.next(below: 4)) },
            (0..<200).map { _ in UInt8(random.next(below: 5)) }
        )
        var row = [Int64](repeating: 0, count: b.count + 1)
        for byte in a {
            let above = row
            for j in b.indices {
                row[j + 1] = byte == b[j] ? above[j] + 1 : max(row[j], above[j + 1])
            }
        }
        try kv.run("MSET a", a, "b".bytes, b)
        #expect(try kv.ask("LCS a b LEN") == .integer(row[b.count]))
    }

    @Test func `LCS refuses values whose table would be too large`() throws {
        try kv.run("SETRANGE a 17000 x")
        #expect(
            try kv.ask("LCS a a").text?.hasPrefix("TOOLARGE LCS of 17001 and 17001 bytes") == true)
    }

    @Test(
        arguments: [
            ("DIFF", [0x10, 0x00, 0x00]), ("DIFF1", [0x0E, 0x00, 0x01]),
            ("ANDOR", [0xE0, 0xFF, 0x00]),
            ("ONE", [0x16, 0x00, 0x01]),
        ] as [(String, [UInt8])])
    func `BITOP combines sources of different lengths`(name: String, result: [UInt8]) throws {
        try kv.run("MSET a", [0xF0, 0xFF], "b".bytes, [0xCC], "c".bytes, [0xAA, 0xFF, 0x01])
        #expect(try kv.run("BITOP \(name) d a b c") == .integer(3))
        #expect(try kv.get("d") == .bytes(result))
    }
}

@Suite struct `Collection commands of Redis 8` {
    let kv = StoreBench()

    @Test func `a set of up to 512 integers is returned in ascending order`() throws {
        let numbers = (-256..<256).map { "\($0 * 1000)" }
        let sorted = numbers.map(KVReply.text)
        try kv.run("SADD s " + numbers.reversed().joined(separator: " "))
        for line in ["SMEMBERS s", "SUNION s none", "SINTER s s", "SDIFF s none"] {
            #expect(try kv.ask(line) == .grouped(sorted, .set), "\(line)")
        }
        #expect(try kv.ask("SSCAN s 0 COUNT 1") == .array([.text("0"), .array(sorted)]))
        #expect(try kv.run("SORT s BY nothing") == .array(sorted))
        try kv.run("SADD s 256000")
        #expect(try kv.ask("SMEMBERS s") != .grouped(sorted + [.text("256000")], .set))
    }

    @Test func `sorted sets have the newer options`() throws {
        try kv.run("ZADD z 1.5 a 7 b")
        try kv.run("ZADD y 9 b")
        #expect(try kv.ask("ZREVRANK z a WITHSCORE") == .array([.integer(1), .double(1.5)]))
        #expect(try kv.ask("ZRANK z c WITHSCORE") == .noArray)
        #expect(try kv.ask("ZSCAN y 0") == .array([.text("0"), .array([.text("b"), .text("9")])]))
        #expect(try kv.ask("ZSCAN y 0 NOSCORES") == .array([.text("0"), .array([.text("b")])]))
        #expect(
            try kv.ask("ZUNION 2 z y WEIGHTS 2 3 AGGREGATE COUNT WITHSCORES")
                == .grouped([.text("a"), .double(2), .text("b"), .double(5)], .pairs))
    }

    @Test func `BYPOLYGON finds the members inside, nearest to the centre first`() throws {
        try kv.run("GEOADD g 1 1 a 2 2 b 1.5 1.2 c 1 3 outside")
        #expect(
            try kv.ask("GEOSEARCH g BYPOLYGON 3 0 0 3 0 3 4 WITHDIST ASC COUNT 9")
                == .array(
                    [("c", "57471.6377"), ("b", "74132.5317"), ("a", "117151.6119")].map {
                        .array([.text($0), .text($1)])
                    }))
    }

    @Test func `STOREDIST stores the distance that Redis stores`() throws {
        try kv.run("GEOADD g 2.1909389952632 41.433791470673 a")
        try kv.run("GEOSEARCHSTORE d g FROMLONLAT 2.191 41.433 BYRADIUS 1000 m STOREDIST")
        #expect(try kv.ask("ZSCORE d a") == .double(88.05060698409301))
    }

    @Test func `GEORADIUS STORE is a write, also in transactions`() {
        let harness = GatewayHarness()
        let client = harness.connect()
        #expect(client.call("GEOADD g 1 1 a 2 2 b", "GEORADIUS g 1 1 9 km STORE d") == ":2|:1")
        #expect(
            client.call("MULTI", "GEORADIUSBYMEMBER g a 900 km STOREDIST d", "EXEC")
                == "+OK|+QUEUED|*1|:2")
        #expect(client.call("ZSCORE d a") == "$1|0")
        #expect(client.call("ACL SETUSER reader on nopass ~* +@read") == "+OK")
        #expect(client.call("AUTH reader x") == "+OK")
        #expect(client.call("GEORADIUS g 1 1 9 km STORE f").hasPrefix("-NOPERM "))
    }

    @Test func `GEORADIUS STORE is a write in scripts`() throws {
        try kv.run("GEOADD g 1 1 a 2 2 b")
        let call = "redis.call(unpack(ARGV)) 0 GEORADIUS g 1 1 9 km STORE e"
        let refusal = try kv.run("EVAL_RO \(call)").text
        #expect(refusal?.hasPrefix("ERR Write commands are not allowed") == true)
        #expect(try kv.ask("ZCARD e") == .integer(0))
        try kv.run("EVAL \(call)")
        #expect(try kv.ask("ZCARD e") == .integer(1))
    }

    @Test func `MSETEX needs permission for each key and for no value`() {
        let harness = GatewayHarness()
        let client = harness.connect()
        #expect(client.call("ACL SETUSER app on nopass ~a* +@all") == "+OK")
        #expect(client.call("AUTH app x") == "+OK")
        #expect(client.call("MSETEX 2 a1 x a2 y EX 9") == ":1")
        #expect(client.call("MSETEX 2 a1 x b y").hasPrefix("-NOPERM "))
    }
}

@Suite struct `Machine version 11` {
    /// What a script returns under machine versions 10 and 11, as text.
    private func results(of script: String) throws -> [String] {
        try [10, 11].map { (version: UInt32) in
            let kv = StoreBench()
            kv.version = MachineVersion(version)
            try kv.run("ZADD z 0.00001 a")
            let reply = try kv.run("EVAL", script.bytes, "0".bytes)
            if case .bytes(let bytes) = reply { return String(decoding: bytes, as: UTF8.self) }
            return reply.text ?? "no error"
        }
    }

    @Test(arguments: [
        "SET k v IFNE x", "BITOP ONE d k", "ZUNION 1 z AGGREGATE COUNT", "ZSCAN z 0 NOSCORES",
        "GEORADIUS g 1 1 1 m STORE d", "GEOSEARCH g BYPOLYGON 3 0 0 1 0 1 1",
        "GETEX k PERSIST PERSIST",
        "SINTERCARD 1 s LIMIT 1 LIMIT 2",
    ])
    func `adds options that were syntax errors before`(line: String) throws {
        let words = line.split(separator: " ").map { "'\($0)'" }.joined(separator: ",")
        #expect(
            try results(of: "return redis.pcall(\(words))") == ["ERR syntax error", "no error"])
        guard !line.hasPrefix("GEORADIUS") else { return }
        for database: UInt8 in [0, 1] {
            let kv = StoreBench()
            kv.version = 10
            #expect(
                kv.apply(try KVCommand(line.words, database: database)).text == "ERR syntax error")
        }
    }

    @Test(arguments: [
        ("redis.REDIS_VERSION", "7.0.15", "8.8.0"),
        ("redis.call('ECHO', 0.1)", "0.10000000000000001", "0.1"),
        ("redis.call('ZSCORE', 'z', 'a')", "1e-05", "0.00001"),
        ("tostring(rawget(_G, 'server') == redis)", "false", "true"),
        ("redis.pcall('ZADD', 'z', '1e-400', 'a')", "no error", "ERR value is not a valid float"),
        (
            "redis.pcall('ZRANK', 'z', 'a', 'WITHSCORE')",
            "ERR Wrong number of args calling Redis command from script", "no error"
        ),
    ])
    func `changes what scripts see`(expression: String, before: String, after: String) throws {
        #expect(try results(of: "return " + expression) == [before, after])
    }

    @Test func `has a clock for scripts that is the same however they are paused`() throws {
        let script =
            "local start = os.clock() while os.clock() - start < 1e-4 do end return tostring(os.clock())"
        let command = try KVCommand("EVAL", script, "0")
        let reply = StoreBench().apply(command)
        #expect(reply.text == nil && reply == StoreBench().apply(command, steps: 1))
    }

    @Test func `loads a library written for Valkey, also from a snapshot`() throws {
        let kv = StoreBench()
        let library =
            "#!lua name=v\nserver.register_function('f', function() return server.REDIS_VERSION end)"
        #expect(try kv.run("FUNCTION LOAD", library.bytes) == .text("v"))
        #expect(try StoreBench(restoring: kv.captured).run("FCALL f 0") == .text("8.8.0"))
    }

    @Test func `restores the functions that a library registered before the upgrade`() throws {
        let kv = StoreBench()
        kv.version = 10
        let library =
            "#!lua name=v\nredis.register_function('f' .. redis.REDIS_VERSION_NUM, function() return 1 end)"
        try kv.run("FUNCTION LOAD", library.bytes)
        kv.version = 11
        for member in [kv, try StoreBench(restoring: kv.captured)] {
            #expect(try member.run("FCALL f458767 0") == .integer(1))
        }
    }
}
