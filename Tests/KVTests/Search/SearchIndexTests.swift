// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftSearch
import Testing

@testable import KVStateMachine

@Suite(.largeStack) struct `An index` {
    let kv = StoreBench()

    private func fill(_ count: Int, on bench: StoreBench, ttl: Int? = nil) throws {
        let expire = ttl.map { "redis.call('PEXPIRE','d:'..i,\($0))" } ?? ""
        _ = try bench.show(
            "EVAL", "for i=1,\(count) do redis.call('HSET','d:'..i,'n',i) \(expire) end", "0")
    }

    private func exhaustBuildBudget() throws {
        let definition = try kv.store.search.catalog.definition(named: "i".bytes)
        kv.store.search.index(of: definition)?.buildBudget = 0
    }

    @Test func `is built in slices, shows its progress, and never answers partially`() throws {
        try fill(600, on: kv)
        try kv.run("FT.CREATE i SCHEMA n NUMERIC")
        try exhaustBuildBudget()
        var refusals: Set<String> = []
        while kv.store.hasLeftovers {
            refusals.insert(try kv.show("FT.SEARCH i * LIMIT 0 0"))
            #expect(try kv.show("FT.INFO i").contains("indexing 1 percent_indexed"))
            _ = kv.store.proceed(100)
        }
        #expect(
            refusals.count > 5 && refusals.allSatisfy { $0.hasPrefix("-LOADING the index 'i' is") })
        #expect(try kv.show("FT.SEARCH i * LIMIT 0 0") == "(600)")
        #expect(try kv.show("FT.INFO i").contains("indexing 0 percent_indexed 1.0"))
    }

    @Test func `is completed for a script, whose reply is the same on all members`() throws {
        try fill(300, on: kv)
        try kv.run("FT.CREATE i SCHEMA n NUMERIC")
        try exhaustBuildBudget()
        #expect(
            try kv.show("EVAL", "return redis.call('FT.SEARCH','i','*','LIMIT',0,0)", "0")
                == "(300)")
    }

    @Test func `is up to date when a write is answered`() throws {
        try kv.run("FT.CREATE i SCHEMA n NUMERIC")
        for steps in [nil, 1, 256] {
            let before = kv.store.search.byteCount
            _ = kv.apply(try KVCommand("HSET", "d:\(before)", "n", "1"), steps: steps)
            _ = kv.apply(
                try KVCommand("EVAL", "redis.call('HSET','e:\(before)','n',1)", "0"), steps: steps)
            let isPending = kv.store.search.hasChanges
            #expect(!isPending && kv.store.search.byteCount > before)
        }
    }

    @Test func `hides keys that are due but not purged yet`() throws {
        try kv.run("FT.CREATE i SCHEMA n NUMERIC")
        try kv.run("FT.INFO i")
        try fill(KVStore.purgeBound + 200, on: kv, ttl: 50)
        try kv.run("HSET stays n 1")
        kv.pass(50)
        #expect(kv.store.statistics.keys > 100)
        let reply = kv.store.answer(try KVCommand("FT.SEARCH", "i", "*", "NOCONTENT"))
        #expect(StoreBench.show(reply) == "(1 stays)")
    }

    @Test func `counts towards the limit on memory, and gives its memory back`() throws {
        try fill(200, on: kv)
        let plain = kv.store.datasetBytes
        try kv.run("FT.CREATE i SCHEMA n NUMERIC n AS g TAG")
        try kv.run("FT.INFO i")
        #expect(kv.store.datasetBytes > plain + 200 * 100)
        try kv.run("FT.DROPINDEX i")
        #expect(kv.store.datasetBytes == plain)
        let isListening = kv.store.databases.first.hook.isListening
        #expect(!isListening)
    }

    @Test func `stops building when there is no memory`() throws {
        try fill(600, on: kv)
        kv.store.limits.margin = 0
        try kv.run("KV.DATALIMIT \(kv.store.datasetBytes + 5000)")
        try kv.run("FT.CREATE i SCHEMA n NUMERIC")
        while kv.store.hasLeftovers { _ = kv.store.proceed(50) }
        #expect(try kv.show("FT.SEARCH i *").hasPrefix("-OOM the index 'i' is"))
        try kv.run("KV.DATALIMIT 0")
        #expect(try kv.show("FT.SEARCH i * LIMIT 0 0") == "(600)")
    }

    @Test func `is not built beyond the limit for a script, on any member`() throws {
        let built = StoreBench()
        for bench in [kv, built] {
            try fill(2000, on: bench)
            bench.store.limits.margin = 0
            try bench.run("FT.CREATE i SCHEMA n NUMERIC")
        }
        try built.run("FT.INFO i")
        for bench in [kv, built] {
            try bench.run("KV.DATALIMIT 20000")
            let reply = try bench.show("EVAL", "return redis.pcall('FT.INFO','i')", "0")
            #expect(reply.hasPrefix("-OOM the index 'i' exceeds"))
        }
    }

    @Test func `counts for the keys that eviction chooses`() throws {
        try kv.run(
            "FT.CREATE i SCHEMA " + (0..<30).map { "n AS g\($0) TAG" }.joined(separator: " "))
        try fill(300, on: kv)
        var random = SplitMix64(seed: 1)
        let eviction = EvictionSample.command(
            freeing: kv.store.datasetBytes / 10, from: kv.store, by: .allKeysLRU, using: &random)
        let before = kv.store.datasetBytes
        _ = kv.apply(try #require(eviction?.command))
        #expect(abs(before - kv.store.datasetBytes - (eviction?.freedBytes ?? 0)) < before / 50)
        #expect((265...272).contains(kv.store.databases.visibleData.keys))
    }

    @Test func `shares its keys with at most 31 others`() throws {
        for number in 0..<32 { try kv.run("FT.CREATE i\(number) PREFIX 1 a: SCHEMA n TAG") }
        #expect(try kv.show("FT.CREATE j SCHEMA n TAG").hasPrefix("-TOOLARGE at most 32"))
        #expect(try kv.show("FT.CREATE j PREFIX 1 a:b SCHEMA n TAG").hasPrefix("-TOOLARGE"))
        #expect(try !kv.show("FT.CREATE j PREFIX 1 b: SCHEMA n TAG").hasPrefix("-"))
    }

    @Test func `charges a script once for a key, and lets it catch a query that is too deep`()
        throws
    {
        try kv.run("FT.CREATE i SCHEMA n NUMERIC")
        _ = try kv.show("HSET", "d", "b", String(repeating: "x", count: 1 << 20))
        let script = """
            for i=1,100 do redis.call('HINCRBY','d','n',1) end
            redis.pcall('FT.SEARCH','i',string.rep('(',70)..'a')
            return redis.call('FT.SEARCH','i','@n:[100 100]','LIMIT',0,0)
            """
        #expect(try kv.show("EVAL", script, "0") == "(1)")
    }

    /// The filter nearly uses up the limit on work without a pause, and the last slice of loading the row must not count towards it.
    @Test func `refuses the same rows as too much work, however its slices fall`() throws {
        try kv.run("FT.CREATE i SCHEMA n NUMERIC")
        try kv.run("HSET d n 1 " + (0..<330).map { "f\($0) v" }.joined(separator: " "))
        _ = try kv.show("HSET", "d", "b", String(repeating: "x", count: 65536))
        _ = try kv.show("HSET", "d", "c", String(repeating: "x", count: 2 << 20))
        func fits(_ length: Int, steps: Int) throws -> Bool {
            // After a script that was too large, the next ones are stopped early for a while.
            kv.pass(3_600_000)
            let filter = String(repeating: "strlen(@b)+", count: 965) + "strlen($p)<0"
            let words =
                "FT.AGGREGATE i * LOAD 2 c b LOAD * DIALECT 2 FILTER \(filter) PARAMS 2 p".words
                + [[UInt8](repeating: 0x79, count: 8 * length)]
            let context = ApplyContext(
                index: LogIndex(9), term: Term(1), now: kv.store.clusterTime, version: kv.version,
                steps: steps)
            var reply = kv.store.begin(try SearchCorpus.script(words), context)
            while reply == nil { reply = kv.store.proceed(steps) }
            return reply.map(StoreBench.show) == "(0)"
        }
        var (low, high) = (131_072, 147_456)
        try #require(try fits(low, steps: 1) && !fits(high, steps: 1))
        while high - low > 1024 {
            let middle = (low + high) / 2
            if try fits(middle, steps: 1) { low = middle } else { high = middle }
        }
        #expect(try fits(low, steps: 100_000) && !fits(high, steps: 100_000))
    }

    @Test func `leaves out a document whose value does not fit, and says so`() throws {
        try kv.run("FT.CREATE i SCHEMA n NUMERIC")
        try kv.run("HSET d n many")
        #expect(try kv.show("FT.SEARCH i *") == "(0)")
        #expect(try kv.show("FT.INFO i").contains("field 'n': 'many' is not a number"))
        try kv.run("HSET d n 1")
        #expect(try kv.show("FT.INFO i").contains("hash_indexing_failures 0"))
    }

    @Test func `keeps its fields and aliases in a snapshot, and goes with a flush`() throws {
        for line in [
            "FT.CREATE i SCHEMA n NUMERIC", "HSET d g x", "FT.ALTER i SCHEMA ADD g TAG",
            "FT.ALIASADD a i",
        ] {
            try kv.run(line)
        }
        let restored = try StoreBench(restoring: kv.captured)
        #expect(try restored.show("FT.SEARCH a @g:{x}") == "(1 d (g x))")
        #expect(try restored.show("FT.CREATE a SCHEMA n TAG") == "-ERR Index already exists")
        try restored.run("FLUSHALL")
        #expect(try restored.show("FT.SEARCH a *").contains("no such index"))
    }

    @Test func `takes its keys along with DD, and only those`() throws {
        try fill(300, on: kv)
        for line in [
            "SET d:string 1", "HSET other n 1", "FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC",
        ] {
            try kv.run(line)
        }
        #expect(kv.apply(try KVCommand("FT.DROPINDEX", "i", "DD"), steps: 3) == .ok)
        #expect(try kv.show("DBSIZE") == "2")
    }

    @Test func `is built from cold values without waiting for the disk`() throws {
        let disk = ValueDisk()
        let cold = StoreBench(on: disk)
        try fill(300, on: cold)
        cold.settle()
        let before = disk.statistics.blockingLoads
        try cold.run("FT.CREATE i SCHEMA n NUMERIC")
        cold.settle()
        let isBuilt = cold.store.search.unbuilt == nil
        let reply = cold.apply(
            try KVCommand("FT.AGGREGATE i * GROUPBY 0 REDUCE SUM 1 n AS s".words), steps: 9)
        #expect(isBuilt && StoreBench.show(reply) == "(1 (s 45150))")
        #expect(disk.statistics.blockingLoads == before)
    }

    @Test func `pauses within a long query, and ends it at its timeout`() throws {
        try kv.run("FT.CREATE i SCHEMA n NUMERIC")
        try fill(600, on: kv)
        let query = (0..<100).map { "-(@n:[-\($0) 0] @n:[0 9])" }.joined(separator: " ")
        let context = ApplyContext(
            index: LogIndex(9), term: Term(1), now: kv.store.clusterTime, version: kv.version,
            steps: 64)
        var (reply, slices) = (
            kv.store.begin(try KVCommand("FT.SEARCH", "i", query, "LIMIT", "0", "0"), context), 1
        )
        while reply == nil { (reply, slices) = (kv.store.proceed(64), slices + 1) }
        #expect(reply.map(StoreBench.show) == "(600)" && slices > 50)
        #expect(try kv.show("FT.SEARCH i", query, "TIMEOUT", "1").hasPrefix("-TOOLARGE"))
    }

    @Test(arguments: [
        ("~d:*", "FT.SEARCH i * LIMIT 0 0", "(0)"), ("~d:1*", "FT.SEARCH i *", "-NOPERM"),
        ("~* -@all +ft.search|i", "FT.SEARCH i * LIMIT 0 0", "(0)"),
        ("%W~*", "FT.AGGREGATE i *", "-NOPERM"), ("~e:*", "FT.INFO i", "-NOPERM"),
        ("%R~d:*", "FT.DROPINDEX i DD", "-NOPERM"), ("~d:*", "FT.CREATE j SCHEMA n TAG", "-NOPERM"),
        ("~e:*", "EVAL return(redis.pcall('FT.SEARCH','i','*')) 0", "-NOPERM"),
    ])
    func `serves only users who may use all of its keys`(rule: String, line: String, start: String)
        throws
    {
        try kv.run("FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC")
        try kv.run("KV.SETUSER app on +@all \(rule)")
        let user = try #require(kv.store.users.user(named: "app".bytes))
        let reply = kv.apply(try KVCommand(line.words).adding(caller: user))
        #expect(StoreBench.show(reply).hasPrefix(start))
    }
}
