// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

extension StoreBench {
    fileprivate func begin(_ command: KVCommand, steps: Int) -> KVReply? {
        let context = ApplyContext(
            index: LogIndex(1), term: Term(1), now: ClusterTime(milliseconds: now),
            version: version, steps: steps)
        return store.begin(command, context)
    }

    fileprivate func proceed(_ steps: Int) -> KVReply? { store.proceed(steps) }
    fileprivate var count: Int { store.count }
    fileprivate var hash: UInt64? { store.stateHash }
    fileprivate var hasLeftovers: Bool { store.hasLeftovers }
    fileprivate var nextDeadline: ClusterTime? { store.nextDeadline }
}

/// What takes long is done in parts, and comes to the same.
@Suite struct `The store in parts` {
    private static let lines = [
        "MSET a 1 b 2 c 3 d 4 e 5 f 6 g 7 h 8 i 9", "MGET a x b c d y e f g h i",
        "EXISTS a a x b c d y e f g h i", "DEL a c x e g i", "MSET b 1 b 2 b 3 b 4 b 5 b 6 b 7",
        "UNLINK a b c d e f g h i", "MGET a b c d e f g h i",
    ]

    @Test(arguments: [1, 2, 3, 5])
    func `a command with many keys gives what it gives in one go`(steps: Int) throws {
        let parted = StoreBench()
        let whole = StoreBench()
        whole.index = 1
        whole.countsEntries = false
        for line in Self.lines {
            let command = try KVCommand(line.words)
            var reply = parted.begin(command, steps: steps)
            #expect(reply == nil)
            while reply == nil { reply = parted.proceed(steps) }
            #expect(reply == whole.apply(command))
            #expect(parted.hash == whole.hash)
        }
        parted.store._checkInvariants()
    }

    @Test(arguments: [1, 2, 5, 100])
    func `a transaction gives what it gives in one go, long commands in it included`(
        steps: Int
    ) throws {
        let parted = StoreBench()
        let whole = StoreBench()
        whole.index = 1
        whole.countsEntries = false
        let make = `Transactions as commands of the store`.transaction(_:_:)
        let lines = Self.lines.flatMap { [$0, "INCR a", "GET a"] }
        let command = try make([("none", 0)], lines)
        var reply = parted.begin(command, steps: steps)
        while reply == nil { reply = parted.proceed(steps) }
        #expect(reply == whole.apply(command))
        #expect(parted.hash == whole.hash)
        #expect(parted.begin(try make([("a", 9)], lines), steps: steps) == .unmet)
    }

    @Test(.slow, arguments: [1, 3, 20])
    func `elements are popped, and keys set together, as in one go`(steps: Int) throws {
        let parted = StoreBench()
        let whole = StoreBench()
        whole.index = 1
        whole.countsEntries = false
        for line in [
            "RPUSH l a b c d e f g h i", "LPOP l 3", "LPOP l", "RPOP l 4", "LPOP l 9", "LPOP l 9",
            "ZADD z 1 a 2 b 3 c 4 d 5 e", "ZPOPMAX z 3", "ZMPOP 2 none z MIN COUNT 9", "ZPOPMIN z",
            "RPUSH l a b c d e f g", "LMPOP 2 none l RIGHT COUNT 5", "SADD s a b c d e f g",
            "SPOP s 3", "SPOP s", "SPOP s 9", "SPOP s 9", "MSETNX a 1 b 2 c 3 d 4 a 5",
            "RPUSH l " + (0..<1000).map { "\($0)" }.joined(separator: " "), "LPOP l 300",
            "RPOP l 301",
            "ZADD z " + (0..<1000).map { "\($0 % 7) m\($0)" }.joined(separator: " "),
            "ZPOPMIN z 300", "ZPOPMAX z 301", "LMPOP 1 l LEFT COUNT 500", "ZCARD z",
            "MSETNX e 1 f 2 g 3 d 4", "PFADD h a b c d e", "PFADD h a b c", "PFCOUNT h",
        ] {
            let command = try KVCommand(line.words)
            var reply = parted.begin(command, steps: steps)
            while reply == nil { reply = parted.proceed(steps) }
            #expect(reply == whole.apply(command), "\(line)")
            #expect(parted.hash == whole.hash, "\(line)")
        }
        parted.store._checkInvariants()
    }

    @Test(arguments: [1, 2, 20])
    func `places are added and stored in parts, too`(steps: Int) throws {
        let parted = StoreBench()
        let whole = StoreBench()
        whole.index = 1
        whole.countsEntries = false
        let search = "GEOSEARCHSTORE found all FROMLONLAT 15 37 BYRADIUS 200 KM"
        for line in [
            "GEOADD all 13.36 38.11 a 15.08 37.5 b 13.58 37.31 c 15 37 d 16 38 e 1 1 f",
            "GEOADD all NX CH 15 37 a 2 2 g", search, search + " COUNT 2 STOREDIST",
        ] {
            let command = try KVCommand(line.words)
            var (reply, parts) = (parted.begin(command, steps: steps), 1)
            while reply == nil { (reply, parts) = (parted.proceed(steps), parts + 1) }
            #expect(reply == whole.apply(command))
            #expect(parted.hash == whole.hash)
            #expect(parts > 1 || steps > 1)
        }
    }

    @Test func `a part with long values has fewer keys`() throws {
        let value = [UInt8](repeating: 7, count: 1 << 20)
        let bench = StoreBench()
        let command = try KVCommand(["MSET".bytes, "a".bytes, value, "b".bytes, value])
        #expect(bench.begin(command, steps: 100) == nil)
        #expect(bench.count == 1)
        #expect(bench.proceed(100) == .ok)
        #expect(bench.count == 2)
    }

    @Test(arguments: ["APPEND a x", "EXPIRE a 100", "SETRANGE a 0 x"])
    func `short commands on long strings pause after a few`(line: String) throws {
        let bench = StoreBench()
        try bench.run("SET a", [UInt8](repeating: 7, count: 50_000))
        var pauses = 0
        for _ in 0..<100 where bench.begin(try KVCommand(line.words), steps: 256) == nil {
            pauses += 1
            #expect(bench.proceed(256) != nil)
        }
        #expect((15...50).contains(pauses))
    }

    @Test(arguments: [false, true])
    func `so do they in a transaction and in a script`(isScript: Bool) throws {
        let bench = StoreBench()
        try bench.run("SET a", [UInt8](repeating: 7, count: 1 << 20))
        let command =
            isScript
            ? try KVCommand("EVAL", "for i = 1, 20 do redis.call('EXPIRE', 'a', 9) end", "0")
            : try `Transactions as commands of the store`.transaction(
                [], Array(repeating: "EXPIRE a 9", count: 20))
        var (reply, parts) = (bench.begin(command, steps: 256), 1)
        while reply == nil { (reply, parts) = (bench.proceed(256), parts + 1) }
        #expect(parts >= 20)
    }

    @Test func `an answer that grows too long part by part is refused`() throws {
        let bench = StoreBench()
        try bench.run("SET a", [UInt8](repeating: 7, count: KVStore.maximumValueBytes))
        var reply = bench.begin(try KVCommand("MGET", "a", "a", "a", "a"), steps: 1)
        while reply == nil { reply = bench.proceed(1) }
        #expect(reply?.text?.hasPrefix("TOOLARGE") == true)
    }

    @Test(.slow) func `members that no answer has room for stay where they are`() throws {
        let bench = StoreBench()
        for byte in UInt8(1)...3 {
            try bench.run("SADD s", [UInt8](repeating: byte, count: 23 << 20))
        }
        let reply = try bench.run("SPOP s 3")
        #expect(reply.text?.hasPrefix("TOOLARGE") == true)
        #expect(try bench.run("SCARD s") == .integer(3))
    }

    @Test(.slow) func `what is told of a change takes no more memory after one of very many keys`()
        throws
    {
        let bench = StoreBench()
        bench.store.news.isWatched = true
        let keys = (0..<20_000).flatMap { ["key\($0)".bytes, "value".bytes] }
        _ = bench.apply(try KVCommand(["MSET".bytes] + keys))
        while bench.store.news.takeChanges() != nil {}
        try bench.run("SET key value")
        let changes = try #require(bench.store.news.takeChanges())
        #expect(changes.bytes.capacity < 200)
    }

    @Test(.slow) func `a short transaction with a long answer in it is done in parts`() throws {
        let bench = StoreBench()
        try bench.run("XGROUP CREATE s g 0 MKSTREAM")
        for id in 1...2000 { try bench.run("XADD s \(id) f v") }
        try bench.run("XREADGROUP GROUP g c COUNT 2000 STREAMS s >")
        let make = `Transactions as commands of the store`.transaction(_:_:)
        let command = try make([], ["SET a 1", "XPENDING s g - + 5000"])
        var reply = bench.begin(command, steps: 100)
        let isParted = reply == nil
        while reply == nil { reply = bench.proceed(100) }
        #expect(isParted)
        guard case .array(let replies) = reply, case .array(let entries) = replies.last else {
            Issue.record("no answer to a transaction")
            return
        }
        #expect(entries.count == 2000)
        let isTheSame = bench.apply(command) == reply
        #expect(isTheSame)
    }

    @Test(.slow) func `answers without any bytes take memory, too`() throws {
        let bench = StoreBench()
        try bench.run("SADD s", [])
        let make = `Transactions as commands of the store`.transaction(_:_:)
        let lines = ["SET x 1"] + Array(repeating: "SRANDMEMBER s -1048576", count: 4)
        let error = bench.apply(try make([], lines)).text
        #expect(error?.hasPrefix("EXECABORT Transaction discarded because of: TOOLARGE") == true)
    }

    @Test func `everything is removed at once, and freed bit by bit`() throws {
        let bench = StoreBench()
        let value = String(repeating: "v", count: 300)
        for number in 0..<1000 { try bench.run("SET key\(number) \(value) PX \(number + 1)") }
        #expect(!bench.hasLeftovers)
        #expect(bench.begin(try KVCommand("FLUSHALL"), steps: 100) == .ok)
        #expect(bench.count == 0)
        #expect(bench.nextDeadline == nil)
        try bench.run("SET key1 new")
        var slices = 0
        while bench.hasLeftovers {
            #expect(bench.proceed(100) == nil)
            slices += 1
        }
        #expect(slices >= 10)
        #expect(try bench.get("key1") == .text("new"))
        bench.store._checkInvariants()
    }

    /// Else whoever removes little often enough has more wait than is freed.
    @Test func `little is freed at once`() throws {
        let bench = StoreBench()
        for number in 0..<100 { try bench.run("SET key\(number) value") }
        try bench.run("FLUSHALL")
        #expect(bench.count == 0 && !bench.hasLeftovers)
    }

    @Test func `a store that ends frees what it has not got round to`() throws {
        let bench = StoreBench()
        let value = [UInt8](repeating: 7, count: 10_000)
        for number in 0..<100 { try bench.run("SET key\(number)", value) }
        try bench.run("FLUSHALL")
        #expect(bench.proceed(30) == nil)
        #expect(bench.hasLeftovers)
    }
}
