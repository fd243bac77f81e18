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

    init() { cold = StoreBench(on: disk) }

    /// Runs a command in a store without value files and in one without a cache, which must agree.
    /// - Returns: How many times the cold store has written and loaded the size of its data.
    @discardableResult
    private func run(_ words: [[UInt8]]) throws -> (written: Double, loaded: Double) {
        let cache = try #require(cold.store.allocator.cache)
        let command = try KVCommand(words)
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
        let padding = String(repeating: "x", count: 60)
        try run(fill.words + scattered(0..<6000, element.replacing("P", with: padding)))
        let words = scattered(0..<1500, pattern.replacing("P", with: padding))
        let cost = try run(head.words + words + words.prefix(100))
        #expect(cost.written < 2 && cost.loaded < 2)
    }

    @Test(.slow) func `the last of equal names wins, and a small hash keeps its order`() throws {
        let padding = String(repeating: "x", count: 400)
        let fields = scattered(0..<300, "# \(padding)#") + scattered(0..<300, "# v")
        try run("HSET small".words + fields)
        try run("HKEYS small".words)
        try run("HSET large".words + scattered(300..<700, "# v") + fields)
        for options in ["", "GT CH", "NX"] {
            let members =
                scattered(0..<700, "# m#\(padding)") + scattered(0..<700, "5000 m#\(padding)")
            try run("ZADD zset \(options)".words + members)
        }
    }

    @Test(.slow, arguments: [true, false])
    func `a collection stays in memory once a command has written its size, if it fits`(fits: Bool)
        throws
    {
        try run("ZADD k".words + scattered(0..<6000, "# #" + String(repeating: "x", count: 30)))
        try run("KV.KEYLIMIT \(fits ? 2 << 20 : 256 << 10) 1".words)
        let cost = try run("ZADD k".words + scattered(6000..<9000, "# #"))
        #expect((cost.written < 3) == fits)
    }
}
