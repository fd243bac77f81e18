// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

extension KVReply {
    var isRollback: Bool { text?.hasSuffix("; all writes were undone and nothing changed") == true }
}

extension StoreBench {
    func limitScripts(steps: Int? = nil, memory: Int? = nil) {
        #expect(apply(ScriptSettings.command(steps: steps, memory: memory)) == .ok)
    }

    @discardableResult
    func script(_ text: String) throws -> KVReply {
        apply(try KVCommand("EVAL", text, "0"), steps: 64)
    }
}

struct RollbackTests {
    let kv = StoreBench()

    init() throws {
        kv.limitScripts(steps: 300_000, memory: 100_000)
        try kv.run("SETRANGE long 200000 x")
    }

    @Test(arguments: [
        "while true do end", "local t = {} for i = 1, 99 do t[i] = ('x'):rep(9000) .. i end",
        "redis.call('GET', 'long')", "return redis.pcall('GET', 'long')",
        "local _, e = pcall(redis.call, 'GET', 'long') error('failed: ' .. e)",
        "coroutine.wrap(function() return ('x'):rep(1e6) end)()",
        "redis.call('SET', ('k'):rep(70000), 1)", "redis.call('SRANDMEMBER', 's', -2e6)",
        "redis.call('JSON.SET', 'j', '$', ('1'):rep(1100))",
        "redis.call('JSON.SET', 'j', '$', '[]') redis.call('JSON.GET', 'j', '$[?(@=~\"a{2000}\")]')",
        "local s = ('x'):rep(40000) return {s, s, s, s, s}",
        "redis.call('LASTSAVE')", "local t = {} for i = 1, 200 do t = {t} end return t",
    ])
    func `a script that a limit of kvd ends is undone`(ending: String) throws {
        let reply = try kv.script("redis.call('SET', 'k', 1) " + ending)
        #expect(reply.isRollback, "\(reply)")
        #expect(try kv.get("k") == .null)
    }

    @Test(arguments: [
        "redis.call('SETRANGE', 's', 40e6, 'x')", "redis.call('SETBIT', 's', 2^31, 1)",
        "redis.call('BITFIELD', 's', 'SET', 'u8', '#40000000', 1)",
    ])
    func `in version 16, a string above 32 MiB is such a limit`(ending: String) throws {
        kv.version = MachineVersion(16)
        try `a script that a limit of kvd ends is undone`(ending: ending)
    }

    @Test(arguments: [
        "error('mine')", "redis.call('LPUSH', 'k', 1)", "return redis.error_reply('TOOLARGE mine')",
        "error('not enough memory')", "local t = {} t[1] = t return t",
        "redis.call('SETRANGE', 's', 2^29, 'x')",
        "redis.call('SETBIT', 's', 2^32, 1)", "redis.call('SETBIT', 's', -1, 1)",
        "assert(not pcall(string.rep, 'x', 1e6))",
        "assert(redis.pcall('GET', 'long').err) error('mine')",
    ])
    func `writes stay after an error that Redis has too, or that the script handles`(ending: String)
        throws
    {
        #expect(try !kv.script("redis.call('SET', 'k', 1) " + ending).isRollback)
        #expect(try kv.get("k") == .text("1"))
    }

    @Test(.slow) func `removing nearly all of a sorted set takes few steps, and can be undone`()
        throws
    {
        _ = kv.apply(
            try KVCommand(
                "ZADD z".words + (0..<8500).flatMap { ["\($0)".bytes, "job\($0)".bytes] }))
        let text = "redis.call('ZREMRANGEBYRANK', 'z', 1, -300)"
        #expect(try kv.script(text + " while true do end").isRollback)
        #expect(try kv.ask("ZSCORE z job77") == .double(77))
        #expect(try kv.script(text) == .null)
        #expect(
            try kv.ask("ZMSCORE z job0 job77 job8499")
                == .array([.double(0), .null, .double(8499)]))
        kv.store._checkInvariants()
    }

    @Test func `a function is undone like a script`() throws {
        let library = """
            #!lua name=l
            redis.register_function('f', function() redis.call('DEL', 'long') while true do end end)
            """
        try kv.run("FUNCTION LOAD", library.bytes)
        #expect(try kv.run("FCALL f 0").isRollback)
        #expect(try kv.exists("long") == .integer(1))
    }

    @Test(arguments: [(15, 2), (16, 0)] as [(UInt32, Int64)])
    func `from version 16 on, a limit also undoes a transaction without scripts`(
        version: UInt32, keys: Int64
    ) throws {
        kv.version = MachineVersion(version)
        let commands = try ["SET a 1", "SETRANGE long 33554432 x", "SET b 1"].map {
            try KVCommand($0.words)
        }
        let reply = kv.apply(KVCommand(atomically: commands))
        #expect((reply.text?.hasPrefix("EXECABORT") == true) == (keys == 0))
        #expect(try kv.exists("a", "b") == .integer(keys))
    }

    @Test func `the earlier changes and messages of the entry are kept`() throws {
        kv.limitScripts(steps: 2_000_000)
        (kv.countsEntries, kv.store.news.isWatched) = (false, true)
        try kv.run("SET before 1")
        try kv.run("PUBLISH c before")
        let text =
            "local s = ('x'):rep(4000) for i = 1, 1e9 do redis.call('SET', 'k', s .. i) redis.call('PUBLISH', 'c', i) end"
        #expect(try kv.script(text).isRollback)
        let seen = CommandObservation(try KVCommand("SET after 1".words), on: kv, steps: nil)
        #expect(seen.events.map(\.key) == ["before".bytes, "after".bytes])
        #expect(kv.store.news.takeMessages().map(\.text) == ["before".bytes])
    }

    @Test(.slow) func `undoing takes memory for the changes, not for the values or for each write`()
        throws
    {
        kv.limitScripts(steps: 3_000_000)
        try kv.run("SETRANGE long 2000000 x")
        _ = kv.apply(
            try KVCommand(
                "RPUSH list".words
                    + Array(repeating: Array(repeating: 65, count: 1000), count: 2000)))
        let before = kv.store.allocator.usedBytes
        let text = """
            for i = 1, 1e9 do
                redis.call('SETBIT', 'long', 7, i % 2) redis.call('LSET', 'list', 500, i) redis.call('SET', 'k', ('x'):rep(500))
            end
            """
        let context = ApplyContext(
            index: LogIndex(9), term: Term(1), now: ClusterTime(milliseconds: kv.now),
            version: kv.version, steps: 16)
        var (reply, peak) = (kv.store.begin(try KVCommand("EVAL", text, "0"), context), 0)
        while reply == nil {
            peak = max(peak, kv.store.allocator.usedBytes - before)
            reply = kv.store.proceed(16)
        }
        #expect(reply?.isRollback == true && peak > 0 && peak < 300_000, "\(peak)")
        #expect(kv.store.allocator.usedBytes - before < 10_000)
    }

    @Test(.slow, arguments: ["1 a", "2 a b"])
    func `in a sharded cluster, a key outside the declared slots undoes the script`(keys: String)
        throws
    {
        let cluster = try TransactionBench()
        let text =
            "for _, key in ipairs(KEYS) do redis.call('SET', key, 1) end redis.call('GET', 'c')"
        let command = try KVCommand(["EVAL".bytes, text.bytes] + keys.words)
        #expect(try (keys == "1 a" ? cluster["a"].run(command) : cluster.run(command)).isRollback)
        #expect(try cluster.one("GET a") == .null && cluster.one("GET b") == .null)
        #expect(!cluster.hasOpenTransactions)
        cluster.check()
    }

    @Test(.slow, arguments: ["a", "b", "c"], [false, true])
    func `a limit in any group undoes a transaction across groups`(key: String, isCold: Bool) throws
    {
        let cluster = try TransactionBench(isCold: isCold)
        try cluster.run(.multi("APPEND a 1", "APPEND b 1", "APPEND c 1"))
        let reply = try cluster.run(
            .multi(
                "APPEND a 2", "APPEND b 2", "APPEND c 2", "SETRANGE \(key) 17000 x",
                "LCS \(key) \(key)"))
        #expect(reply.isRollback, "\(reply)")
        for key in ["a", "b", "c"] { #expect(try cluster.one("GET \(key)") == .bytes("1".bytes)) }
        #expect(!cluster.hasOpenTransactions)
        cluster.check()
    }

    @Test(arguments: quickSample(["b", "a", "c"]), quickSample([false, true]))
    func `a read that meets a limit undoes the writes in other groups`(key: String, isCold: Bool)
        throws
    {
        let cluster = try TransactionBench(isCold: isCold)
        let long = "{\(key)}long"
        try cluster.run(.multi("SET a 1", "SET c 1", "SETRANGE \(long) 34000 x"))
        let reply = try cluster.run(.multi("SET a 2", "SET c 2", "LCS \(long) \(long)"))
        #expect(reply.isRollback, "\(reply)")
        for key in ["a", "c"] { #expect(try cluster.one("GET \(key)") == .bytes("1".bytes)) }
        #expect(!cluster.hasOpenTransactions)
        cluster.check()
    }
}
