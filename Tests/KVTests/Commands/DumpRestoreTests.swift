// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftRDB
import Testing

@testable import KVStateMachine

extension StoreBench {
    /// Keys of every type, in inline and in tree form.
    static let sampleKeys =
        "text list long-list set zset long-zset hash expiring long-hash stream jobs"
        .split(separator: " ").map(String.init)

    func addSamples() throws {
        let names = (0..<150).map { "name-of-some-length-\($0)" }
        let pairs = names.enumerated().map { "\($0) \($1)" }.joined(separator: " ")
        let lines =
            [
                "SET text hello PX 9000", "RPUSH list a b a", "SADD set 1 x",
                "RPUSH long-list \(names.joined(separator: " "))", "ZADD zset -inf a 0.1 b",
                "ZADD long-zset \(pairs)", "HSET hash z 1 a 2", "HSET expiring z 1 a 2 m 3",
                "HPEXPIRE expiring 7000 FIELDS 1 a", "HPEXPIRE expiring 8000 FIELDS 1 z",
                "HSET long-hash \(pairs)", "HPEXPIRE long-hash 9000 FIELDS 2 7 70",
            ] + (1...110).map { "XADD stream \($0 * 5000)-\($0 % 3) f\($0 / 50) \($0)" } + [
                "XGROUP CREATE stream second 0", "XGROUP CREATE stream first 0",
                "XREADGROUP GROUP first zoe COUNT 2 STREAMS stream >",
                "XREADGROUP GROUP second adam COUNT 3 STREAMS stream >",
                "XREADGROUP GROUP first adam COUNT 1 STREAMS stream >",
                "XGROUP CREATECONSUMER stream first idle", "XDEL stream 10000-2",
                "XADD jobs IDMP producer token * a 1", "XADD jobs 1000000-1 a 2",
                "XGROUP CREATE jobs g 0", "XREADGROUP GROUP g c STREAMS jobs >",
                "XNACK jobs g FAIL IDS 2 1000000-1 1000000-0",
            ]
        for line in lines { try #require(run(line).text == nil, "\(line)") }
    }

    func dump(_ key: String) throws -> [UInt8] {
        guard case .bytes(let payload) = try ask("DUMP \(key)") else { throw KVError("no \(key)") }
        return payload
    }

    /// - Parameter options: The words after the payload.
    func restore(_ key: String, _ payload: [UInt8], ttl: String = "0", _ options: String = "")
        throws -> KVReply
    {
        apply(try KVCommand("RESTORE \(key) \(ttl)".words + [payload] + options.words), steps: 50)
    }

    /// All that a client can read of a key, except its TTL.
    func contents(of key: String) throws -> [KVReply] {
        try [
            "GET \(key)", "LRANGE \(key) 0 -1", "SMEMBERS \(key)", "ZRANGE \(key) 0 -1 WITHSCORES",
            "HGETALL \(key)", "HPEXPIRETIME \(key) FIELDS 5 a z m 7 70",
            "XINFO STREAM \(key) FULL COUNT 0",
        ].map { store.answer(try KVCommand($0.words)) }
    }
}

/// A value with its RDB version and a correct checksum.
private func payload(_ value: [UInt8], version: UInt8 = 11) -> [UInt8] {
    var checksum = CRC64()
    let bytes = value + [version, 0]
    checksum.update(bytes[...])
    return bytes + withUnsafeBytes(of: checksum.value.littleEndian, Array.init)
}

private func eight(_ number: UInt64) -> [UInt8] {
    withUnsafeBytes(of: number.littleEndian, Array.init)
}

@Suite struct `DUMP and RESTORE` {
    private static let hello = payload([0, 5] + "hello".bytes, version: 6)

    @Test func `copy every type with its field TTLs, groups and producers`() throws {
        let (source, target) = (StoreBench(), StoreBench())
        try source.addSamples()
        for key in StoreBench.sampleKeys {
            let dump = try source.dump(key)
            #expect(try target.restore(key, dump) == .ok, "\(key)")
            #expect(try target.contents(of: key) == source.contents(of: key), "\(key)")
            #expect(try target.dump(key) == dump, "\(key)")
        }
        target.store._checkInvariants()
        #expect(try StoreBench(restoring: target.captured).stateHash == target.stateHash)
        target.pass(7000)
        #expect(try target.ask("HLEN expiring") == .integer(2))
    }

    @Test func `DUMP uses the oldest RDB version that holds the value`() throws {
        let bench = StoreBench()
        try bench.addSamples()
        try bench.run("XADD plain 1 a b")
        #expect(try bench.dump("text") == Self.hello)
        let versions = try ["list", "hash", "zset", "plain", "stream", "expiring", "jobs"].map {
            try bench.dump($0).dropLast(9).last
        }
        #expect(versions == [6, 6, 8, 9, 11, 12, 14])
        #expect(try bench.ask("DUMP missing") == .null)
        bench.pass(8000)
        #expect(try bench.dump("expiring") == payload([4, 1, 1] + "m\u{1}3".bytes, version: 6))
    }

    @Test func `RESTORE sets the TTL, and replaces a key only when told to`() throws {
        let bench = StoreBench()
        try bench.run("RPUSH k a")
        #expect(
            try bench.restore("k", Self.hello).text == "BUSYKEY Target key name already exists.")
        #expect(try bench.restore("k", Self.hello, ttl: "500", "REPLACE IDLETIME 9") == .ok)
        #expect(try (bench.get("k"), bench.pttl("k")) == (.text("hello"), .integer(500)))
        #expect(try bench.restore("k", Self.hello, ttl: "1000700", "ABSTTL REPLACE FREQ 5") == .ok)
        #expect(try bench.pttl("k") == .integer(700))
        #expect(try bench.restore("k", Self.hello, "REPLACE") == .ok)
        #expect(try bench.pttl("k") == .integer(-1))
        #expect(try bench.restore("k", Self.hello, ttl: "1", "REPLACE ABSTTL") == .ok)
        #expect(try bench.exists("k") == .integer(0))
        #expect(
            try bench.restore("k", Self.hello, ttl: "-1").text
                == "ERR Invalid TTL value, must be >= 0")
        for options in ["FREQ 256", "IDLETIME -1", "FREQ 1 IDLETIME 1", "FREQ", "OTHER"] {
            #expect(throws: KVError.self) { try bench.restore("k", Self.hello, options) }
        }
    }

    @Test func `RESTORE reads the field TTLs of Valkey`() throws {
        let bench = StoreBench()
        let value = [22, 2, 1, 97, 1, 49] + eight(1_000_400) + [1, 98, 1, 50] + eight(.max)
        #expect(try bench.restore("h", payload(value, version: 80)) == .ok)
        #expect(try bench.ask("HPTTL h FIELDS 2 a b") == .array([.integer(400), .integer(-1)]))
    }

    @Test func `RESTORE refuses a malformed payload and changes nothing`() throws {
        let bench = StoreBench()
        try bench.set("k", "kept")
        let id = [UInt8](repeating: 1, count: 16)
        let pending = id + eight(5) + [1]
        let consumer = [1, 99] + eight(5)
        // An empty stream, up to the number of its groups, and a group up to the number of its pending entries.
        let (stream, group): ([UInt8], [UInt8]) = ([15, 0, 0, 0, 0], [1, 103, 0, 0])
        func joined(_ parts: [UInt8]...) -> [UInt8] { parts.flatMap { $0 } }
        let valid = joined(stream, [1], group, [1], pending, [1], consumer, [1], id)
        #expect(try bench.restore("valid", payload(valid)) == .ok)
        let malformed: [String: [UInt8]] = [
            "an unknown type": [99], "an empty set": [2, 0], "a short string": [0, 9, 1],
            "a huge count": joined([1, 0x81], eight(.max), [1, 97]),
            "a false LZF length": [0, 0xC3, 2, 0x80, 1, 0, 0, 0, 0, 97],
            "a member twice": [2, 2, 1, 97, 1, 97], "a field twice": [4, 2, 1, 97, 0, 1, 97, 0],
            "a scored member twice": joined([5, 2, 1, 97], eight(0), [1, 97], eight(1)),
            "a NaN score": joined([5, 1, 1, 97], eight(Double.nan.bitPattern)),
            "a group twice": joined(stream, [2], group, [0, 0], group, [0, 0]),
            "a consumer twice": joined(stream, [1], group, [0, 2], consumer, [0], consumer, [0]),
            "no owner": joined(stream, [1], group, [1], pending, [0]),
            "an entry that is not pending": joined(stream, [1], group, [0, 1], consumer, [1], id),
            "an entry pending twice": joined(
                stream, [1], group, [2], pending, pending, [1], consumer, [1], id),
        ]
        for (name, value) in malformed {
            let reply = try bench.restore("k", payload(value), "REPLACE")
            #expect(reply.text == "ERR Bad data format", "\(name)")
        }
        for bytes in [[], payload([0, 0], version: 15), Self.hello.dropLast() + [0]] {
            let reply = try bench.restore("k", Array(bytes), "REPLACE")
            #expect(reply.text == "ERR DUMP payload version or checksum are wrong")
        }
        #expect(try bench.get("k") == .text("kept"))
    }

    @Test(arguments: [40, 600])
    func `RESTORE keeps the order of a hash, and refuses a repeated field`(count: Int) throws {
        let bench = StoreBench()
        try bench.run("HSET h " + (0..<count).map { "f\($0) v" }.joined(separator: " "))
        let names = try bench.ask("HKEYS h").elements.map(\.bytes)
        func hash(_ names: [[UInt8]]) -> [UInt8] {
            var output = RDBOutput(.redis)
            output.beginValue(.hash, of: nil)
            output.write(count: names.count)
            for word in names.flatMap({ [$0, "v".bytes] }) { output.write(string: word) }
            output.endPayload()
            return output.take(atMost: .max)
        }
        #expect(try bench.dump("h") == hash(names))
        for order in [names, Array(names.reversed())] {
            #expect(try bench.restore("copy", hash(order), "REPLACE") == .ok)
            let isSmall = count <= SmallHash.maximumFields
            #expect(try bench.ask("HKEYS copy").elements.map(\.bytes) == (isSmall ? order : names))
            bench.store._checkInvariants()
        }
        for repeated in [names[0], names[count - 1]] {
            #expect(try bench.restore("bad", hash(names + [repeated])) == .error(.badPayload))
        }
    }

    @Test func `DUMP gives the same bytes in the log as page by page outside it`() throws {
        let bench = StoreBench()
        let names = (0..<400).map { (number: Int) -> String in
            "\(number)" + String(repeating: "x", count: number % 9 * number % 300)
        }
        let pairs = names.enumerated().map { "\($0) \($1)" }.joined(separator: " ")
        for line in [
            "RPUSH k \(names.joined(separator: " "))", "SADD k \(names.joined(separator: " "))",
            "ZADD k \(pairs)", "HSET k \(pairs)",
        ] {
            try bench.run("DEL k")
            try bench.run(line)
            for steps in [1, 1024] {
                bench.store.lookups.stepsAtOnce = steps
                let logged = bench.apply(try KVCommand("DUMP", "k"), steps: 7)
                #expect(try logged == .bytes(bench.dump("k")), "\(line.prefix(5))")
            }
        }
    }

    @Test(.slow) func `RESTORE stops a short payload that stands for too much data`() throws {
        // Every entry repeats a field name of 2 MiB, which the payload holds once.
        let node = [UInt8](repeating: 120, count: 2 << 20).withUnsafeBytes { name in
            func field(_ index: Int) -> UnsafeRawBufferPointer {
                index == 0 ? name : UnsafeRawBufferPointer(start: nil, count: 0)
            }
            var node = RDBStreamNodeBuilder(
                RDBStreamID(milliseconds: 1, sequence: 0), count: 2, field: field)
            for number in 1...130 as ClosedRange<UInt64> {
                node.append(RDBStreamID(milliseconds: 1, sequence: number), count: 2, field: field)
            }
            return node
        }
        var output = RDBOutput(.redis)
        output.beginValue(.streamListpacks, of: nil)
        output.write(count: 1)
        node.write(to: &output)
        for number in [131, 2, 0, 0] { output.write(count: number) }
        output.endPayload()
        let bench = StoreBench()
        #expect(
            try bench.restore("k", output.take(atMost: .max)).text?.hasPrefix("TOOLARGE") == true)
        #expect(try bench.size() == .integer(0))
    }

    @Test(.slow)
    func `Fuzz RESTORE gives an error or a value that all commands and snapshots can use`()
        throws
    {
        let source = StoreBench()
        try source.addSamples()
        try source.run("XTRIM stream MAXLEN 3")
        let keys = StoreBench.sampleKeys.filter { !$0.hasPrefix("long") } + ["stream", "jobs"]
        let values = try keys.map { Array(try source.dump($0).dropLast(10)) }
        let tokens: [[UInt8]] = [[0x81] + eight(.max), [0x80, 255, 255, 255, 255], [0xC3], [0xFF]]
        let uses = [
            "XPENDING k first IDLE 1 - + 9", "XINFO CONSUMERS k first", "XINFO GROUPS k",
            "XAUTOCLAIM k g other 0 0", "XREADGROUP GROUP first new CLAIM 1 STREAMS k >",
            "XADD k IDMP producer token * a 1", "HPTTL k FIELDS 1 a", "ZPOPMIN k",
        ]
        var accepted = 0
        for seed in FuzzingRounds(testSize(quick: 600, full: 20000)) {
            var random = SplitMix64(seed: seed)
            var value = values[Int(seed % UInt64(values.count))]
            for _ in 0...seed % 3 { value.alter(with: tokens, using: &random) }
            let bench = StoreBench()
            guard try bench.restore("k", payload(value, version: 14)) == .ok else {
                #expect(try bench.size() == .integer(0), "seed \(seed)")
                continue
            }
            accepted += 1
            _ = try bench.contents(of: "k")
            #expect(try StoreBench(restoring: bench.captured).stateHash == bench.stateHash)
            if try bench.size() == .integer(1) {
                #expect(try bench.restore("copy", bench.dump("k")) == .ok, "seed \(seed)")
            }
            for line in uses { try bench.run(line) }
            bench.store._checkInvariants()
        }
        #expect(accepted > 20)
    }
}

@Suite struct `FUNCTION DUMP and RESTORE` {
    private static func library(_ name: String, function: String, result: Int = 1) -> [UInt8] {
        "#!lua name=\(name)\nredis.register_function('\(function)', function() return \(result) end)"
            .bytes
    }

    private static func dump(_ libraries: [UInt8]...) -> [UInt8] {
        payload(libraries.flatMap { [0xF5, 0x40, UInt8($0.count)] + $0 }, version: 10)
    }

    private func restore(_ payload: [UInt8], _ policy: String = "", on bench: StoreBench) throws
        -> KVReply
    {
        bench.apply(try KVCommand("FUNCTION RESTORE".words + [payload] + policy.words), steps: 1)
    }

    @Test func `append, replace or flush the libraries`() throws {
        let bench = StoreBench()
        let (a, b) = (Self.library("a", function: "f"), Self.library("b", function: "g"))
        try bench.run("FUNCTION LOAD", a)
        #expect(try restore(Self.dump(b), on: bench) == .ok)
        #expect(try bench.run("FUNCTION DUMP") == .bytes(Self.dump(a, b)))
        #expect(
            try restore(Self.dump(b), "APPEND", on: bench).text == "ERR Library b already exists")
        let swapped = Self.dump(
            Self.library("a", function: "g", result: 2), Self.library("b", function: "f"))
        #expect(try restore(swapped, "REPLACE", on: bench) == .ok)
        #expect(try bench.run("FCALL g 0") == .integer(2))
        #expect(try restore(Self.dump(b), "FLUSH", on: bench) == .ok)
        #expect(try bench.run("FUNCTION DUMP") == .bytes(Self.dump(b)))
    }

    @Test func `change nothing if one library is refused`() throws {
        let bench = StoreBench()
        let (a, b) = (Self.library("a", function: "f"), Self.library("b", function: "g"))
        try bench.run("FUNCTION LOAD", a)
        let refused = [
            (
                Self.dump(b, Self.library("c", function: "f")), "REPLACE",
                "Function f already exists"
            ),
            (Self.dump(b, b), "FLUSH", "Library 'b' already exists"),
            (Self.dump(b, "return".bytes), "FLUSH", "Missing library metadata"),
            (payload([0, 0]), "FLUSH", "given type is not a function"),
            ([1, 2, 3], "FLUSH", "DUMP payload version or checksum are wrong"),
        ]
        for (payload, policy, error) in refused {
            #expect(try restore(payload, policy, on: bench).text == "ERR \(error)")
            #expect(try bench.run("FUNCTION DUMP") == .bytes(Self.dump(a)))
        }
    }

    @Test func `are unknown before machine version 11`() throws {
        let bench = StoreBench()
        bench.version = 10
        #expect(try bench.run("FUNCTION DUMP").text?.hasPrefix("ERR unknown subcommand") == true)
        let reply = try restore(Self.dump(Self.library("a", function: "f")), on: bench)
        #expect(reply.text?.hasPrefix("ERR unknown subcommand") == true)
    }
}
