// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

@Suite("Moving large strings, long elements and hashes with field TTLs")
struct LargeKeyMoveTests {
    let source: GroupBench
    private static let text = String(repeating: "x", count: 200)
    private static let chunkBytes = 8000

    init() throws { source = try .directory() }

    private func start(to target: GroupBench? = nil) throws -> MoveBench {
        let move = try MoveBench(from: source, to: try target ?? .dataGroup(1))
        move.chunkBytes = Self.chunkBytes
        move.target.leader.now = source.leader.now
        return move
    }

    /// Sends a pass, in which no record may be much larger than a chunk.
    private func pass(_ move: MoveBench, afterChunk: () throws -> Void = {}) throws {
        if move.export.isPassComplete { move.export.beginPass(isFinal: false) }
        try move.finishPass {
            let waiting = move.target.leader.store.sharding?.partialRecord.count ?? 0
            try #require(waiting <= Self.chunkBytes)
            try afterChunk()
        }
    }

    private func finish(_ move: MoveBench) throws {
        try move.freeze()
        let expected = source.contents()
        try move.target.require(KVCommand(MoveStep.own(id: move.id, try move.release())))
        let isSame = move.target.contents() == expected
        #expect(isSame && move.target.stagedCount == 0)
        move.target.check()
    }

    private func fillHash(persistent: Int, expiring: Int) throws {
        for (head, numbers) in [
            ("HSET k", 0..<persistent),
            ("HSETEX k EX 9000 FIELDS \(expiring)", persistent..<persistent + expiring),
        ] where !numbers.isEmpty {
            try source.run(head + numbers.map { " \($0) \(Self.text)" }.joined())
        }
    }

    @Test(arguments: quickSample([(0, 300), (600, 1), (20, 300), (600, 300), (300, 0)]))
    func `a hash arrives in pieces, and later passes send only what has changed`(
        persistent: Int, expiring: Int
    ) throws {
        try fillHash(persistent: persistent, expiring: expiring)
        let move = try start()
        move.target.disturbance = .restore
        try pass(move) { move.target.follower.store._checkInvariants() }
        for line in [
            "HEXPIRE k 5000 FIELDS 2 0 7", "HPERSIST k FIELDS 1 0", "HDEL k 8", "HSET k new 1",
            "HPEXPIRE k 1 FIELDS 1 9", "HLEN k", "EXPIRE k 1000",
        ] {
            try source.run(line)
            try pass(move)
            #expect(move.export.passBytes < 12_000, "\(line)")
        }
        try finish(move)
    }

    @Test(.slow) func `fields may expire during every pass, including the frozen one`() throws {
        for number in 0..<300 {
            try source.run("HSETEX k PX \(2200 - 6 * number) FIELDS 1 \(number) \(Self.text)")
        }
        let move = try start()
        try pass(move) { try source.run("PUBLISH tick x") }
        try source.require(KVCommand(MoveStep.freeze(id: move.id)))
        move.export.beginPass(isFinal: true)
        try move.finishPass { try source.run("PUBLISH tick x") }
        let verify = MoveStep.verify(
            id: move.id, chunks: move.chunks.count, digest: move.export.digest)
        try move.target.require(KVCommand(verify))
        try move.target.require(KVCommand(MoveStep.own(id: move.id, try move.release())))
        guard case .integer(let count) = try move.target.run("HLEN k") else {
            throw KVError("HLEN")
        }
        #expect(1..<300 ~= count)
        move.target.check()
    }

    @Test(.slow) func `an index can read a hash of which only a part has arrived`() throws {
        try fillHash(persistent: 0, expiring: 300)
        let target = try GroupBench.dataGroup(1)
        try source.run("FT.CREATE index SCHEMA 7 TEXT")
        try target.require(Definitions(of: source.leader.store, at: .zero).update)
        #expect(target.leader.store.indexCount == 1)
        try finish(try start(to: target))
    }

    @Test func `of a string that is being written, the frozen pass sends only the changes`() throws
    {
        try source.run("SETRANGE k 100000 end")
        let move = try start()
        move.target.disturbance = .restore
        var offset = 0
        try pass(move) {
            offset += 1
            try source.run("SETRANGE k \(offset * 37_003 % 100_000) \(offset)")
        }
        try pass(move)
        for line in ["APPEND k more", "SETBIT k 400000 1", "EXPIRE k 1000"] { try source.run(line) }
        try finish(move)
        #expect(1000..<3000 ~= move.export.passBytes)
    }

    @Test func `a change that keeps the CRC of a string's block is sent`() throws {
        func record(_ text: String) -> [UInt8] {
            var writer = ByteWriter(text.bytes)
            writer.write(CRC32C.checksum(text.bytes, in: 0..<text.utf8.count))
            return writer.bytes
        }
        let (old, new) = (record("old"), record("new"))
        try #require(CRC32C.checksum(old, in: 0..<7) == CRC32C.checksum(new, in: 0..<7))
        try source.run("SETRANGE k 20000 end")
        try source.run("SETRANGE k 5000", old)
        let move = try start()
        try pass(move)
        try source.run("SETRANGE k 5000", new)
        try finish(move)
    }

    @Test func `a target keeps a string in memory only until the next key arrives`() throws {
        try #require("b".slot < "next".slot)
        try source.run("SETRANGE b 40000 x")
        try source.run("SET next x")
        let cold = StoreBench(on: ValueDisk())
        let target = GroupBench(follower: cold)
        try target.require(KVCommand(MoveStep.initialize(group: 1, secret: 0)))
        try pass(try start(to: target)) { cold.settle() }
        let cache = try #require(cold.store.allocator.cache)
        #expect(cache.cachedBytes == 0 && cache.spilledBytes < 50_000)
    }

    @Test(
        arguments: quickSample([
            "DEL k", "SET k short", "RENAME k other", "PEXPIRE k 1", "FLUSHALL",
            "COPY list k REPLACE",
            "COPY shorter k REPLACE", "COPY longer k REPLACE",
        ]))
    func `a string may be replaced while it is being sent`(line: String) throws {
        for setup in [
            "SETRANGE k 40000 x", "SETRANGE shorter 9000 y", "SETRANGE longer 41000 z",
            "RPUSH list a",
        ] {
            try source.run(setup)
        }
        let move = try start()
        var isReplaced = false
        try pass(move) {
            let staged = move.target.leader.store.databases.read(Databases.staging) { staging in
                "k".bytes.withView { staging.storedEntry(Key($0))?.valueLength }
            }
            guard staged != nil, !exchange(&isReplaced, with: true) else { return }
            try source.run(line)
            try source.run("EXISTS k")
        }
        #expect(isReplaced)
        try finish(move)
    }

    @Test(
        arguments: quickSample([
            "RPUSH k", "SADD k", "HSET k f#", "HSETEX k EX 9000 FIELDS 1 f#", "ZADD k #",
            "XADD k #-1 f",
        ]))
    func `a long element arrives in pieces`(line: String) throws {
        func add(_ number: Int, length: Int) throws {
            let element = "\(number)".bytes + [UInt8](repeating: 120, count: length)
            try source.run(line.replacing("#", with: "\(number)"), element)
        }
        for (number, length) in [40_000, 10, 30_000].enumerated() {
            try add(number, length: length)
        }
        let move = try start()
        move.target.disturbance = .restore
        try pass(move)
        try add(3, length: 20_000)
        try pass(move)
        try finish(move)
    }

    @Test(.slow) func `a target with cold values writes a sorted set about once`() throws {
        try source.run("ZADD k" + (0..<3000).map { " \($0) \($0)\(Self.text.prefix(60))" }.joined())
        let cold = StoreBench(on: ValueDisk())
        let target = GroupBench(follower: cold)
        try target.require(KVCommand(MoveStep.initialize(group: 1, secret: 0)))
        let move = try start(to: target)
        try pass(move) { cold.settle() }
        let cache = try #require(cold.store.allocator.cache)
        #expect(cache.spilledBytes < 2 * cache.coldBytes)
        try source.run("ZADD k 7.5 new")
        try finish(move)
        #expect(try target.run("ZRANK k new") == .integer(8))
    }

    @Test func `a source before machine version 17 sends only the records of that version`() throws
    {
        (source.leader.version, source.follower.version) = (16, 16)
        try fillHash(persistent: 0, expiring: 200)
        try source.run("SETRANGE string 40000 x")
        try source.run("RPUSH list", [UInt8](repeating: 1, count: 40_000), [2])
        let move = try start()
        try move.finishPass()
        (source.leader.version, source.follower.version) = (17, 17)
        for line in ["HDEL k 1", "APPEND string x", "RPUSH list x"] { try source.run(line) }
        try finish(move)
        var (reader, kinds) = (ByteReader(Array(move.chunks.joined())), Set<UInt8>())
        while reader.remaining > 0 {
            kinds.insert(try reader.read())
            _ = try reader.skip(Int(try reader.read(UInt64.self)))
        }
        #expect(kinds == Set([MoveRecord.key, .removal, .retries, .plainEdit].map(\.rawValue)))
    }

    @Test(.slow, arguments: 0..<UInt64(testSize(quick: 3, full: 60)))
    func `random writes all arrive, also in a target with cold values`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        try fillHash(persistent: seed % 2 == 0 ? 500 : 0, expiring: 200)
        try source.run("SETRANGE s 50000 x")
        let disk = ValueDisk()
        let target = GroupBench(follower: seed % 3 == 0 ? StoreBench(on: disk) : StoreBench())
        try target.require(KVCommand(MoveStep.initialize(group: 1, secret: 0)))
        target.disturbance = [.none, .restore, .capture][Int(seed % 3)]
        let move = try start(to: target)
        let lines = [
            "HSET k # v", "HSET k # \(String(repeating: "y", count: 9000))", "HDEL k #",
            "HPEXPIRE k 1#0 FIELDS 1 #", "HEXPIRE k 7000 FIELDS 1 #", "HPERSIST k FIELDS 1 #",
            "SETRANGE s #0 #", "APPEND s #", "SETBIT s #00 1", "PEXPIRE s 9#000", "PERSIST s",
        ]
        for _ in 0..<4 {
            try pass(move) {
                if seed % 3 == 0 {
                    try target.follower.takeSnapshot(to: disk)
                    try disk.load(into: target.follower)
                }
                for _ in 0..<2 {
                    let line = lines[Int(random.next() % UInt64(lines.count))]
                    try source.run(line.replacing("#", with: "\(random.next() % 750)"))
                }
            }
        }
        try finish(move)
    }
}
