// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import RaftSimulation
import Testing

@testable import KVStateMachine
@testable import Raft

/// The value files of a store: what is written, read, compacted and deleted, and what happens when they are damaged.
struct ValueFileTests {
    let disk: ValueDisk
    let bench: StoreBench

    init() throws {
        disk = ValueDisk(cacheBytes: 16 << 10)
        bench = StoreBench(on: disk)
        try fill(0..<200)
    }

    private func value(_ number: Int, _ round: Int = 0) -> [UInt8] {
        Array(String(repeating: "\(number)-\(round);", count: 400).utf8.prefix(1000))
    }

    private func fill(_ numbers: some Sequence<Int>, round: Int = 0) throws {
        for number in numbers {
            _ = bench.apply(
                try KVCommand(["SET".bytes, "k\(number)".bytes, value(number, round)]), steps: 256)
        }
        bench.settle()
    }

    private func get(_ number: Int) throws -> KVReply { try bench.read("GET k\(number)".words) }

    @Test func `values beyond the allowance leave memory, and one load brings each back`() throws {
        #expect(disk.statistics.usage.cachedBytes <= 16 << 10)
        #expect(bench.store.statistics.allocatedBytes < 60_000)
        #expect(try get(3) == .bytes(value(3)))
        #expect(try get(3) == .bytes(value(3)))
        #expect(disk.statistics.loadTimes.count == 1 && disk.statistics.blockingLoads == 0)
    }

    @Test func `a value that is read often stays in memory while cold ones pass through`() throws {
        for number in 1..<150 {
            for key in [0, number] { #expect(try get(key) == .bytes(value(key))) }
        }
        #expect(disk.statistics.loadTimes.count <= 150)
    }

    @Test(arguments: [
        "SET k1 new", "DEL k1", "EXISTS k1", "TTL k1", "STRLEN k1", "TYPE k1", "FLUSHALL",
    ])
    func `a command that does not need the value loads nothing`(line: String) throws {
        _ = bench.apply(try KVCommand(line.words), steps: 256)
        #expect(disk.statistics.loadTimes.count == 0 && disk.statistics.blockingLoads == 0)
    }

    @Test func `a script pauses at a key that it has not declared`() throws {
        let script = try KVCommand(
            ["EVAL", "return redis.call('GET', 'k' .. 7)", "0"].map(\.bytes))
        let context = ApplyContext(
            index: LogIndex(999), term: Term(1), now: bench.store.clusterTime,
            version: bench.version)
        #expect(bench.store.begin(script, context) == nil)
        #expect(bench.store.proceed(256) == nil)
        #expect(disk.service.holds(LogIndex(999)))
        disk.runJobs()
        #expect(!disk.service.holds(LogIndex(999)))
        #expect(bench.store.proceed(256) == .bytes(value(7)))
        #expect(disk.statistics.blockingLoads == 0)
    }

    @Test func `without a cache, a long command does not load its values for every slice`() throws {
        let disk = ValueDisk(cacheBytes: 0)
        let bench = StoreBench(on: disk)
        let members = (0..<500).map { "a member that has the number \($0)".bytes }
        _ = bench.apply(try KVCommand(["SADD".bytes, "s".bytes] + members), steps: 256)
        bench.settle()
        #expect(bench.apply(try KVCommand("SUNIONSTORE d s s s".words), steps: 2) == .integer(500))
        #expect(disk.statistics.loadTimes.count < 150)
    }

    @Test func `writes wait when the disk is behind`() throws {
        var context = ApplyContext(
            index: LogIndex(999), term: Term(1), now: bench.store.clusterTime,
            version: bench.version)
        var count = 0
        while count < 1000,
            bench.store.begin(
                try KVCommand(["SET".bytes, "n\(count)".bytes, value(count)]), context) != nil
        {
            count += 1
            context = ApplyContext(
                index: context.index.next, term: Term(1), now: context.now, version: bench.version)
        }
        #expect(count < 100 && disk.service.holds(context.index))
    }

    @Test func `a snapshot writes only the values that have changed, and a restart reads none`()
        throws
    {
        try bench.takeSnapshot(to: disk)
        let before = disk.fileBytes
        try fill([5], round: 1)
        let snapshot = try bench.takeSnapshot(to: disk)
        #expect(disk.fileBytes == before + 1000)
        #expect(try #require(snapshot.manifestBytes) < snapshot.byteCount / 15)
        for name in disk.fileNames { disk.disk.makeUnreadable("values/\(name)", 0..<1 << 20) }
        let hash = bench.stateHash
        try disk.load(into: bench)
        #expect(bench.stateHash == hash)
    }

    @Test(.slow) func `a manifest opens without a budget, and a plain snapshot with one`() throws {
        for line in ["ZADD z", "HSET h", "RPUSH l"] {
            let pairs = (0..<1500).flatMap { ["\($0)".bytes, Array(value($0).prefix(150))] }
            _ = bench.apply(try KVCommand(line.words + pairs), steps: 256)
        }
        let captured = bench.captured
        try bench.takeSnapshot(to: disk, steps: 256)
        let (plain, other) = (StoreBench(), ValueDisk(cacheBytes: 16 << 10))
        try disk.load(into: plain, isTiered: false)
        #expect(plain.captured == captured)
        try plain.takeSnapshot(to: other, steps: 256)
        try other.load(into: bench)
        #expect(bench.store.statistics.allocatedBytes < 200_000)
        #expect(other.wait(), "the member wants a manifest")
        #expect(try bench.read("ZSCORE z".words + [Array(value(77).prefix(150))]) == .double(77))
        #expect(bench.captured == captured)
        bench.store._checkInvariants()
    }

    @Test(.slow) func `compaction keeps the files below twice the data`() throws {
        var random = SplitMix64(seed: 1)
        var rounds = [Int](repeating: 0, count: 200)
        for round in 1...30 {
            let numbers = (0..<40).map { _ in random.place(below: 200) }
            try fill(numbers, round: round)
            for number in numbers { rounds[number] = round }
            bench.compact()
            try bench.takeSnapshot(to: disk, steps: 256)
            #expect(disk.fileBytes < 2 * 200_000)
        }
        #expect(disk.statistics.compactedBytes > 0)
        try disk.load(into: bench)
        for number in 0..<200 { #expect(try get(number) == .bytes(value(number, rounds[number]))) }
    }

    @Test func `a file is deleted only when no kept snapshot and no open one names it`() throws {
        let first = try bench.takeSnapshot(to: disk)
        let (names, content) = (disk.fileNames, try disk.content(of: first))
        try fill(0..<20, round: 1)
        try bench.takeSnapshot(to: disk)
        #expect(names.allSatisfy(disk.fileNames.contains))
        var download = try disk.snapshots.lend(first.last.index, from: 0, count: 100)
        try bench.run("FLUSHALL")
        bench.settle()
        #expect(disk.wait(), "the member wants a snapshot to free the space")
        try bench.takeSnapshot(to: disk)
        download += try disk.snapshots.lend(first.last.index, from: 100, count: 1 << 20)
        #expect(download == content)
        try bench.run("SET a b")
        try bench.takeSnapshot(to: disk)
        #expect(disk.fileNames.isEmpty)
    }

    @Test func `a small change to a large string in memory does not cause a snapshot`() throws {
        let disk = ValueDisk(cacheBytes: 1 << 24)
        let bench = StoreBench(on: disk)
        try bench.run("SETRANGE s 500000 x")
        try bench.takeSnapshot(to: disk)
        try bench.run("APPEND s x")
        bench.settle()
        #expect(!disk.wait(logBytes: 100))
        #expect(disk.wait(logBytes: 600_000), "the log has grown by as much as a snapshot writes")
        try bench.run("DEL s")
        bench.settle()
        #expect(disk.wait(logBytes: 100), "a snapshot would write nothing")
    }

    @Test(arguments: [
        "GET k0", "EVAL return(redis.call('GET','k0')) 0", "APPEND k0 x", "SORT l BY k*",
    ])
    func `a damaged value fails the state, and the snapshot that names it`(line: String) throws {
        try bench.run("RPUSH l 0")
        try bench.takeSnapshot(to: disk)
        let address = try #require(
            "k0".bytes.withUnsafeBytes {
                bench.store.databases.first.entry(of: Key(ByteView($0)))?.cell.address
            })
        disk.disk.flipBit(ValueDirectory.path(address.file), at: Int(address.offset) + 500)
        if line.hasPrefix("GET") {
            #expect(try bench.read(line.words) == .error(.valueUnreadable))
        } else {
            let context = ApplyContext(
                index: LogIndex(999), term: Term(1), now: bench.store.clusterTime,
                version: bench.version)
            var reply = bench.store.begin(try KVCommand(line.words), context)
            while reply == nil, disk.runJobs(), !disk.service.holds(context.index) {
                reply = bench.store.proceed(256)
            }
            #expect(disk.service.holds(context.index))
        }
        #expect(disk.files.failure?.code == .logDamaged)
        let restarted = ValueDisk(on: disk.disk)
        let error = #expect(throws: RaftError.self) { try restarted.load(into: StoreBench()) }
        #expect(error?.message.contains(ValueDirectory.path(address.file)) == true)
    }

    @Test(arguments: [false, true])
    func `a cancelled transfer lets go of its files, unless a backup reads them`(isLent: Bool)
        throws
    {
        let sent = try bench.takeSnapshot(to: disk)
        let names = disk.fileNames
        for _ in 0..<2 {
            if isLent { _ = try disk.snapshots.lend(sent.last.index, from: 0, count: 100) }
            _ = try disk.snapshots.read(sent, from: 0, count: 100)
            try fill(0..<200, round: 1)
            try bench.takeSnapshot(to: disk)
        }
        #expect(names.allSatisfy(disk.fileNames.contains))
        disk.snapshots.close(sent.last.index)
        #expect(names.contains(where: disk.fileNames.contains) == isLent)
    }

    @Test func `a missing value file is noticed at the start`() throws {
        try bench.takeSnapshot(to: disk)
        try disk.disk.remove("values/\(disk.fileNames[1])")
        let error = #expect(throws: RaftError.self) {
            try ValueDisk(on: disk.disk).load(into: StoreBench())
        }
        #expect(error?.code == .logDamaged)
    }

    @Test func `damage to a copy of a value that is in memory is repaired without a peer`() throws {
        let snapshot = try bench.takeSnapshot(to: disk)
        let content = try disk.content(of: snapshot)
        for _ in 0..<3 { _ = try get(0) }
        let address = try #require(
            "k0".bytes.withUnsafeBytes {
                bench.store.databases.first.entry(of: Key(ByteView($0)))?.cell.address
            })
        disk.disk.flipBit(ValueDirectory.path(address.file), at: Int(address.offset))
        #expect(throws: RaftError.self) { try disk.content(of: snapshot) }
        #expect(!disk.service.canBeginSnapshot)
        bench.compact()
        #expect(disk.service.canBeginSnapshot && !disk.files.hasFailed)
        #expect(try disk.content(of: bench.takeSnapshot(to: disk)) == content)
    }

    @Test func `on a full disk commands go on, and the values are written when there is space`()
        throws
    {
        disk.disk.fill(FullDisk.allCases[0])
        try fill(200..<400)
        #expect(disk.files.isDiskFull && !disk.files.hasFailed)
        #expect(try get(201) == .bytes(value(201)))
        disk.disk.fill(nil)
        bench.compact()
        #expect(!disk.files.isDiskFull && bench.store.allocator.cache?.isOverAllowance == false)
        for number in 0..<400 { #expect(try get(number) == .bytes(value(number))) }
    }

    @Test(.slow) func `a list that is larger than the cache is searched in bounded memory`() throws
    {
        let elements = (0..<12_000).map { "element-\($0)".bytes }
        _ = bench.apply(try KVCommand("RPUSH l".words + elements), steps: 256)
        bench.settle()
        #expect(
            bench.apply(try KVCommand("LREM l 1 element-11990".words), steps: 256) == .integer(1))
        #expect(disk.statistics.blockingLoads == 0)
        #expect(try #require(bench.store.allocator.cache).coldBytes > 30_000)
    }
}
