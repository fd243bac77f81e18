// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Testing

@testable import KVStateMachine
@testable import Raft

/// Commands that go through a cold collection load and evict it slice by slice.
struct ColdSliceTests {
    @Test(arguments: quickSample(CommandScenarios.groups))
    func `evictions between short slices change no result`(group: String) throws {
        let size = ScenarioBench.Size(count: 40, padding: 900)
        let plain = try ScenarioBench(size, stepsAtOnce: 8)
        let tiered = try ScenarioBench(size, stepsAtOnce: 8, on: StoreBench(on: ValueDisk()))
        for (line, _) in CommandScenarios.inGroup(group) {
            let command = try KVCommand(try plain.prepare(line, in: 1), database: 1)
            _ = try tiered.prepare(line, in: 1)
            tiered.bench.settle()
            #expect(tiered.bench.apply(command, steps: 8) == plain.bench.apply(command), "\(line)")
            #expect(tiered.bench.stateHash == plain.bench.stateHash, "\(line)")
        }
    }

    private static let scans = [
        ["LRANGE list 0 -1", "LPOS list none", "LPOP list {n-1}", "LREM list 0 {last}"],
        ["HGETALL hash", "HRANDFIELD hash -{n}", "HTTL hash FIELDS {n} {names}"],
        ["SINTERCARD 2 set half", "SUNIONSTORE new set half", "SDIFF set half"],
        ["ZREVRANGE zset 0 -1", "ZPOPMIN zset 300", "ZRANGESTORE new zset 0 -1"],
        ["ZUNIONSTORE new 1 zset", "ZREMRANGEBYRANK zset 1 300"],
        [
            "XREAD STREAMS stream 0", "XREADGROUP GROUP fresh c STREAMS stream >",
            "XTRIM stream MAXLEN 1 DELREF",
        ],
    ]

    @Test(.slow, arguments: scans)
    func `a long command holds a fraction of its collection, and never blocks`(lines: [String])
        throws
    {
        let (disk, size) = (ValueDisk(), ScenarioBench.Size(count: 400, padding: 2000))
        let scenarios = try ScenarioBench(size, stepsAtOnce: 8, on: StoreBench(on: disk))
        let cache = try #require(scenarios.bench.store.allocator.cache)
        for line in lines {
            let command = try KVCommand(try scenarios.prepare(line))
            scenarios.bench.settle()
            var peak = 0
            disk.afterJobs = { peak = max(peak, cache.cachedBytes) }
            let blockingLoads = disk.statistics.blockingLoads
            if case .error(let error) = scenarios.bench.apply(command, steps: 4) { throw error }
            #expect((1..<size.count * size.padding / 3).contains(peak), "\(line)")
            #expect(disk.statistics.blockingLoads == blockingLoads, "\(line)")
        }
    }

    @Test(arguments: quickSample(scans))
    func `waiting between slices costs a script no steps`(lines: [String]) throws {
        let size = ScenarioBench.Size(count: 320, padding: 200)
        let benches = try [StoreBench(), StoreBench(on: ValueDisk())].map {
            try ScenarioBench(size, stepsAtOnce: 8, on: $0)
        }
        for line in lines {
            let outcomes = try benches.map { scenarios in
                let (words, bench) = (
                    try scenarios.prepare("EVAL {script} 0 \(line)"), scenarios.bench
                )
                bench.settle()
                bench.store.scripting.transactionSteps = 0
                return (
                    reply: bench.apply(try KVCommand(words), steps: 256),
                    steps: bench.store.scripting.transactionSteps ?? 0
                )
            }
            #expect(outcomes[0] == outcomes[1] && outcomes[0].steps > 1000, "\(line)")
        }
    }

    @Test(arguments: [0, 500, -500])
    func `a list may shrink between the slices of a removal`(most: Int) throws {
        let bench = StoreBench(on: ValueDisk())
        let value = String(repeating: "x", count: 200)
        try bench.run("RPUSH list" + String(repeating: " \(value) other", count: 100))
        bench.settle()
        let removal = try KVCommand("LREM list \(most) other".words)
        #expect(bench.apply(removal, steps: 4) == .integer(100))
        #expect(try bench.ask("LLEN list") == .integer(100))
    }

    @Test func `a script that loops over cold keys keeps the collections that it changes`() throws {
        let (disk, count) = (ValueDisk(), 1000)
        let benches = [StoreBench(), StoreBench(on: disk)]
        func run(_ body: String) throws -> [KVReply] {
            let script = "for i = 1, \(count) do \(body) end return redis.call('LLEN', 'waiting')"
            return try benches.map { bench in
                defer { bench.settle() }
                return bench.apply(
                    try KVCommand(["EVAL", script, "0"].map { Array($0.utf8) }), steps: 256)
            }
        }
        _ = try run("redis.call('HSET', 'job' .. i, 'delay', 1)")
        let before = disk.statistics.loadTimes.count
        let replies = try run(
            "redis.call('LPUSH', 'waiting', redis.call('HGET', 'job' .. i, 'delay')) redis.call('HSET', 'job' .. i, 'delay', 0)"
        )
        #expect(replies == [.integer(1000), .integer(1000)])
        #expect(benches[0].stateHash == benches[1].stateHash)
        #expect((count..<count + 100).contains(Int(disk.statistics.loadTimes.count - before)))
        #expect(benches[1].store.allocator.cache?.cachedBytes == 0)
    }

    @Test func `a union in random order does not read its result once per member`() throws {
        let (disk, count) = (ValueDisk(), 2000)
        let bench = StoreBench(on: disk)
        let padding = String(repeating: "x", count: 40)
        try bench.run(
            "ZADD zset " + (0..<count).map { "\($0 % 7) \($0)\(padding)" }.joined(separator: " "))
        bench.settle()
        let before = disk.statistics.loadTimes.count
        let reply = bench.apply(try KVCommand("ZUNIONSTORE new 2 zset zset".words), steps: 8)
        #expect(reply == .integer(Int64(count)))
        #expect(disk.statistics.loadTimes.count - before < count / 2)
    }

    @Test func `a small input stays in memory while a large one is evicted`() throws {
        let replies = try [StoreBench(), StoreBench(on: ValueDisk())].map { bench in
            let members = (0..<600).map { "member\($0)" }
            try bench.run("SADD large \(members.joined(separator: " "))")
            try bench.run("SADD small \(members.prefix(100).joined(separator: " "))")
            return bench.apply(try KVCommand("SDIFFSTORE new large small".words), steps: 16)
        }
        #expect(replies == [.integer(500), .integer(500)])
    }
}
