// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Testing

@testable import KVStateMachine
@testable import Raft

/// One command with many elements does not load and write a run for each of them.
struct ScatteredWriteTests {
    private let plain = StoreBench()
    private let disk = ValueDisk()
    private let cold: StoreBench

    private static let padding = String(repeating: "x", count: 60)
    private static let long = String(repeating: "x", count: 400)

    init() { cold = StoreBench(on: disk) }

    /// Runs a command in a store without value files and in one without a cache, which must agree.
    /// - Returns: How many times the cold store has written and loaded the size of its data.
    @discardableResult
    private func run(_ words: [[UInt8]]) throws -> (written: Double, loaded: Double) {
        try run(KVCommand(words))
    }

    @discardableResult
    private func run(_ command: KVCommand) throws -> (written: Double, loaded: Double) {
        let cache = try #require(cold.store.allocator.cache)
        cold.settle()
        let (spilled, loads) = (cache.spilledBytes, disk.statistics.loadTimes.count)
        let isSame = cold.apply(command, steps: 64) == plain.apply(command)
        #expect(isSame && cold.stateHash == plain.stateHash)
        cold.settle()
        return (
            Double(cache.spilledBytes - spilled) / Double(cache.coldBytes),
            Double(disk.statistics.loadTimes.count - loads) / Double(max(1, cache.runCount))
        )
    }

    private func transaction(_ lines: [String]) throws -> KVCommand {
        KVCommand(atomically: try lines.map { try KVCommand($0.words) })
    }

    private func scattered(_ numbers: Range<Int>, _ pattern: String = "#") -> [[UInt8]] {
        numbers.flatMap { pattern.replacing("#", with: "\($0 * 7919 % 100_003)").words }
    }

    @Test(.slow, arguments: ["BF.MADD f", "BF.INSERT f ITEMS", "BF.MEXISTS f"])
    func `a command goes through a filter once`(head: String) throws {
        try run("BF.RESERVE f 0.01 300000".words)
        try run("BF.MADD f".words + scattered(0..<1000))
        let cost = try run(head.words + scattered(500..<2000))
        #expect(cost.written < 2 && cost.loaded < 3)
        #expect(disk.statistics.blockingLoads == 0)
    }

    /// Each filter is or becomes large enough for a batch.
    @Test(
        arguments: quickSample([
            ("0.01 20 EXPANSION 1000", 150), ("0.000000000000000001 2000 NONSCALING", 2100),
            ("0.3 9 EXPANSION 90", 1500), ("0.0000001 50 EXPANSION 12", 700),
        ]))
    func `repeated items, new layers and a full filter give the replies and bits of single items`(
        parameters: String, count: Int
    ) throws {
        try run("BF.RESERVE f \(parameters)".words)
        try run("BF.MADD f".words + scattered(0..<15) + scattered(0..<count) + scattered(9..<40))
        try run("BF.MADD f".words + scattered(0..<100))
        try run("BF.MEXISTS f".words + scattered(count - 50..<count + 50))
    }

    @Test(
        .slow,
        arguments: [
            ("HSET k", "# P", "HSET k", "# #"), ("HSET k", "# P", "HDEL k", "#"),
            ("SADD k", "#P", "SADD k", "#new"), ("SADD k", "#P", "SREM k", "#P"),
        ])
    func `a write goes through a hash or a set once`(
        fill: String, element: String, head: String, pattern: String
    ) throws {
        try run(fill.words + scattered(0..<6000, element.replacing("P", with: Self.padding)))
        let words = scattered(0..<1500, pattern.replacing("P", with: Self.padding))
        let cost = try run(head.words + words + words.prefix(100))
        #expect(cost.written < 2 && cost.loaded < 2)
    }

    @Test(.slow) func `the last of equal names wins, and a small hash keeps its order`() throws {
        let fields = scattered(0..<300, "# \(Self.long)#") + scattered(0..<300, "# v")
        try run("HSET small".words + fields)
        try run("HKEYS small".words)
        try run("HSET large".words + scattered(300..<700, "# v") + fields)
        for options in ["", "GT CH", "NX"] {
            let members =
                scattered(0..<700, "# m#\(Self.long)") + scattered(0..<700, "5000 m#\(Self.long)")
            try run("ZADD zset \(options)".words + members)
        }
    }

    private func fillSortedSet() throws {
        try run("ZADD k".words + scattered(0..<3000, "# #\(Self.padding)"))
    }

    @Test(
        .slow,
        arguments: [
            ("ZADD k", "# new#"), ("ZADD k CH", "-# #P"), ("ZADD k", "7 #P"), ("ZREM k", "#P"),
            ("GEOADD k", "1.# 2.# #P"),
        ])
    func `a write goes through both trees of a sorted set once`(head: String, pattern: String)
        throws
    {
        try fillSortedSet()
        let cost = try run(
            head.words + scattered(0..<700, pattern.replacing("P", with: Self.padding)))
        #expect(cost.written < 1.5 && cost.loaded < 2)
        cold.store._checkInvariants()
    }

    @Test(.slow) func `members may repeat, all move or all go, and watchers see one change`() throws
    {
        try fillSortedSet()
        (plain.store.news.isWatched, cold.store.news.isWatched) = (true, true)
        let (moved, back) = ("-# #\(Self.padding)", "# #\(Self.padding)")
        for words in [
            "ZADD k CH".words + scattered(0..<700, moved) + scattered(100..<800, back),
            "ZADD k".words + scattered(0..<3000, "1# #\(Self.padding)"),
            "ZREM k".words + scattered(3..<3000, "#\(Self.padding)"),
        ] {
            try run(words)
            let expected = try #require(plain.store.news.takeChanges()?.bytes)
            #expect(cold.store.news.takeChanges()?.bytes == expected)
            cold.store._checkInvariants()
            try run("ZRANGE k 0 2 WITHSCORES".words)
        }
    }

    @Test(.slow, arguments: [700, 3000])
    func `SPOP goes through a set in order, and replies as without cold values`(count: Int) throws {
        try run("SADD k".words + scattered(0..<3000, "#\(Self.padding)"))
        try run("SADD other".words + scattered(0..<3000, "#\(Self.padding)"))
        let cost = try run("SPOP k \(count)".words)
        // The costs are relative to the data that remains, which is at least half.
        #expect(cost.written < 1 && cost.loaded < 5)
    }

    @Test(
        .slow,
        arguments: [
            ("HEXPIRE k 100 NX", "#"), ("HGETDEL k", "#"), ("HGETEX k EX 100", "#"),
            ("HSETEX k EX 100", "# v#"), ("HSETEX k KEEPTTL", "# v#"), ("HPERSIST k", "#"),
        ])
    func `a write with a FIELDS clause goes through a hash once`(head: String, pattern: String)
        throws
    {
        // Only a few of the named fields have long values, which move to the tree of TTLs.
        try run("HSET k".words + scattered(0..<2000, "# \(Self.padding)\(Self.padding)"))
        try run("HSET k".words + scattered(2000..<2700, "# #"))
        try run("HEXPIRE k 500 FIELDS 20".words + scattered(2100..<2120))
        let fields = scattered(1990..<2750, pattern) + scattered(2000..<2040, pattern)
        let cost = try run("\(head) FIELDS 800".words + fields)
        #expect(cost.written < 2.5)
    }

    @Test(.slow) func `fields that lose their TTLs keep their order in a small hash`() throws {
        try run("HSETEX k EX 100 FIELDS 600".words + scattered(0..<600, "# \(Self.long)"))
        try run("HPERSIST k FIELDS 600".words + scattered(0..<20) + scattered(1000..<1580))
        try run("HKEYS k".words)
    }

    @Test(.slow, arguments: [true, false])
    func `a collection stays in memory once an entry has written its size, if it fits`(fits: Bool)
        throws
    {
        try fillSortedSet()
        try run("KV.KEYLIMIT \(fits ? 2 << 20 : 256 << 10) 1".words)
        let cost = try run(transaction((0..<600).map { "ZADD k \($0 * 7919 % 100_003) \($0)" }))
        #expect((cost.written < 3) == fits)
    }

    @Test(arguments: quickSample(["SETBIT k # 1", "SETRANGE k # x", "APPEND k #"]))
    func `an entry that changes a large string many times writes it twice`(line: String) throws {
        try run("SETRANGE k 300000 x".words)
        let cost = try run(transaction((1..<10).map { line.replacing("#", with: "\($0)000") }))
        #expect(cost.written < 2.5)
    }
}
