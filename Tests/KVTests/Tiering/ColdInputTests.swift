// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Testing

@testable import KVStateMachine
@testable import Raft

/// Commands whose inputs or results are larger than memory hold only a part of them in the cache.
struct ColdInputTests {
    private static let count = 300
    private static let valueBytes = 4000

    private static func keys(_ prefix: String) -> String {
        (0..<count).map { "\(prefix)\($0)" }.joined(separator: " ")
    }

    private func filled(_ bench: StoreBench, for line: String) throws -> StoreBench {
        bench.store.lookups.stepsAtOnce = 8
        for number in 0..<Self.count {
            let value = "\(number * 7919 % 1000)".bytes + repeatElement(120, count: Self.valueBytes)
            try bench.run("SET s\(number)", value)
            try bench.run("RPUSH ids \(number)")
            if line.contains(" list") { try bench.run("RPUSH list", value) }
            if line.contains(" hash") { try bench.run("HSET hash \(number)", value) }
            if line.contains(" geo") {
                try bench.run("GEOADD geo 1 \(Double(number) / 100)", value)
            }
            if line.contains(" h0") { try bench.run("PFADD h\(number) \(Self.keys("\(number)."))") }
        }
        bench.settle()
        return bench
    }

    /// Runs `body` on a store without value files and on one without a cache, and compares what they give.
    private func check(_ line: String, _ body: (StoreBench) throws -> KVReply) throws {
        let disk = ValueDisk()
        let (plain, tiered) = (
            try filled(StoreBench(), for: line), try filled(StoreBench(on: disk), for: line)
        )
        let cache = try #require(tiered.store.allocator.cache)
        var peak = 0
        disk.afterJobs = { peak = max(peak, cache.cachedBytes) }
        let blockingLoads = disk.statistics.blockingLoads
        let (expected, found) = (try body(plain), try body(tiered))
        #expect(expected.text == nil && found == expected && tiered.stateHash == plain.stateHash)
        #expect((1..<Self.count * Self.valueBytes / 4).contains(peak))
        #expect(disk.statistics.blockingLoads == blockingLoads)
    }

    @Test(
        .slow,
        arguments: [
            "BITOP XOR new {s}", "BITOP DIFF new {s}", "PFMERGE new {h}", "PFCOUNT {h}",
            "DUMP list",
            "DUMP hash", "SORT list ALPHA", "SORT list ALPHA DESC STORE new",
            "SORT ids BY s* ALPHA",
            "SORT ids DESC GET s* STORE new", "SORT_RO ids GET # GET s*", "LREM list 0 none",
            "GEOSEARCH geo FROMLONLAT 1 1 BYRADIUS 900 km ASC",
            "GEOSEARCHSTORE new geo FROMLONLAT 1 1 BYRADIUS 900 km COUNT 3",
        ])
    func `in the log`(line: String) throws {
        let line = Self.expanded(line)
        try check(line) { $0.apply(try KVCommand(line.words), steps: 256) }
    }

    @Test(
        .slow,
        arguments: [
            "PFCOUNT {h}", "DUMP list", "DUMP hash", "SORT_RO list ALPHA LIMIT 5 5",
            "SORT_RO ids BY s* ALPHA GET s*",
            "GEOSEARCH geo FROMLONLAT 1 1 BYRADIUS 900 km COUNT 3",
        ])
    func `beside the log`(line: String) throws {
        let line = Self.expanded(line)
        try check(line) { try $0.read(line.words) }
    }

    @Test(.slow) func `a restored list goes to disk while it is built`() throws {
        guard case .bytes(let payload) = try filled(StoreBench(), for: " list").run("DUMP list")
        else { throw KVError("no payload") }
        try check("") { $0.apply(try KVCommand("RESTORE new 0".words + [payload]), steps: 16) }
    }

    @Test(.slow)
    func `a transaction that only reads lets go of the values that it has answered with`()
        throws
    {
        let reads = (0..<Self.count).map { $0 % 50 == 0 ? "DUMP ids" : "GETRANGE s\($0) 0 9" }
        let transaction = try `Transactions as commands of the store`.transaction(
            [], reads + ["LRANGE list 0 -1", "GET s1", "MGET ids none \(Self.keys("s"))", "GET s2"])
        try check(" list") { try $0.read(transaction) }
        let (plain, tiered) = (StoreBench(), StoreBench(on: ValueDisk()))
        let whole = try [plain, tiered].map {
            try filled($0, for: " list").store.answer(transaction)
        }
        #expect(whole[0] == whole[1])
    }

    private static func expanded(_ line: String) -> String {
        line.split(separator: " ").map {
            $0 == "{s}" ? keys("s") : $0 == "{h}" ? keys("h") : String($0)
        }.joined(separator: " ")
    }
}
