// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

private let hour: Int64 = 3_600_000

extension GroupBench {
    /// Gives the group a clock that is so far ahead of the directory's.
    fileprivate func setClock(ahead offset: Int64, ofTime now: Int64) throws {
        leader.now = now + offset
        try require(ClockSetting(lead: offset, offset: offset).command)
    }
}

@Suite struct `A move between groups with different times` {
    private let now: Int64 = 10 * hour

    /// The absolute times that clients see.
    private func times(in group: GroupBench) throws -> [KVReply] {
        let fields = (0..<300).map { "f\($0)" }.joined(separator: " ")
        return try [
            "PEXPIRETIME lock", "PEXPIRETIME plain", "HPEXPIRETIME h FIELDS 300 \(fields)",
            "HGET h f7",
            "XINFO STREAM s FULL COUNT 0",
        ].map { try group.run($0) }
    }

    private func fill(_ group: GroupBench) throws {
        try group.run("SET lock a PX 60000")
        try group.run("SET plain a")
        try group.run("HSET h lasting 1")
        try group.run("XGROUP CREATE s g 0 MKSTREAM")
        for number in 0..<300 {
            try group.run(
                "HSETEX h PX \(60_000 + number % 17 * 100) FIELDS 1 f\(number) value-\(number)-of-some-length"
            )
        }
        for number in 1...40 {
            try group.run("XADD s \(number)-1 job \(number)")
            try group.run("XREADGROUP GROUP g c\(number % 3) COUNT 1 CLAIM 900000 STREAMS s >")
        }
        try group.run("XNACK s g FAIL IDS 1 5-1")
    }

    @Test(arguments: [(hour, 0), (0, hour), (-hour, 2 * hour)] as [(Int64, Int64)], [false, true])
    func `keeps deadlines and idle times`(offsets: (source: Int64, target: Int64), isCold: Bool)
        throws
    {
        let source = try GroupBench.owningAll()
        let disk = ValueDisk(cacheBytes: 0)
        let target = GroupBench(follower: isCold ? StoreBench(on: disk) : StoreBench())
        try target.require(KVCommand(MoveStep.initialize(group: 2, secret: 0)))
        if !isCold { target.disturbance = .capture }
        try source.setClock(ahead: offsets.source, ofTime: now)
        try fill(source)
        let (before, revision) = (try times(in: source), source.revision(of: "h"))

        try target.setClock(ahead: offsets.target, ofTime: source.leader.now - offsets.source)
        try MoveBench(from: source, to: target).finish()

        #expect(try times(in: target) == before)
        #expect(target.revision(of: "h") == revision)
        #expect(disk.statistics.blockingLoads == 0)
        guard case .integer(let left) = try target.run("PTTL lock") else { throw KVError("no TTL") }
        #expect(50_000..<60_000 ~= left)
        target.check()
    }

    @Test func `does not end the target's own TTLs, even if the offsets are wrong`() throws {
        let (source, target) = (try GroupBench.owningAll(), try GroupBench.dataGroup(2))
        (source.leader.now, target.leader.now) = (now + hour, now)
        try source.run("SET lock a PX 60000")
        try source.run("SET gone a PX 20")
        try MoveBench(from: source, to: target).finish()
        #expect(target.leader.store.storeTime < now + 2000)
        #expect(try target.run("TTL lock") == .integer(60))
        #expect(try target.run("EXISTS gone") == .integer(0))
    }
}

/// The keys `b`, `c` and `a` are in groups 1, 2 and 3.
@Suite struct `A transaction across groups with different times` {
    private let bench: TransactionBench

    init() throws {
        bench = try TransactionBench()
        try bench.setClocks(ahead: [hour, 0, 2 * hour])
    }

    private func script(_ body: String, _ keys: String...) throws -> KVReply {
        try bench.run(
            KVCommand(["EVAL".bytes, body.bytes, "\(keys.count)".bytes] + keys.map(\.bytes)))
    }

    @Test func `does not take a lock that is held in a group whose time is behind`() throws {
        try bench.one("SET c owner EX 28")
        #expect(
            try script("return redis.call('SET', KEYS[2], 'thief', 'NX', 'EX', 28)", "b", "c")
                == .null)
        #expect(try bench.one("GET c") == .text("owner"))
    }

    @Test(arguments: ["a", "c"]) func `sets the TTL that was asked for`(key: String) throws {
        _ = try script("return redis.call('SET', KEYS[2], 'owner', 'EX', 28)", "b", key)
        #expect(try bench.one("TTL \(key)") == .integer(28))
        _ = try script("return redis.call('PEXPIREAT', KEYS[2], 2050000)", "b", key)
        #expect(try bench.one("PEXPIRETIME \(key)") == .integer(2_050_000))
    }

    @Test func `keeps the deadlines of a key that it renames`() throws {
        try bench.one("HSETEX c PXAT 2030000 FIELDS 1 f v")
        try bench.one("PEXPIREAT c 2060000")
        for (old, new) in [("c", "a"), ("a", "b"), ("b", "c")] {
            #expect(try bench.run(.line("RENAME \(old) \(new)")) == .ok)
            #expect(try bench.one("PEXPIRETIME \(new)") == .integer(2_060_000))
            #expect(
                try bench.one("HPEXPIRETIME \(new) FIELDS 1 f") == .array([.integer(2_030_000)]))
        }
        bench.check()
    }

    @Test(arguments: ["a", "c"]) func `runs calls on a large value at the time of its group`(
        key: String
    ) throws {
        for number in 0..<60 {
            try bench.one("HSETEX \(key) EX 100 FIELDS 1 field-\(number) a-long-value")
        }
        try bench.one("EXPIRE \(key) 200")
        let body = """
            redis.call('HSETEX', KEYS[2], 'EX', 30, 'FIELDS', 1, 'new', 1)
            return {redis.call('TTL', KEYS[2]), redis.call('HTTL', KEYS[2], 'FIELDS', 1, 'field-7')[1]}
            """
        #expect(try script(body, "b", key) == .array([.integer(200), .integer(100)]))
        #expect(bench.decisionCount > 1)
        #expect(try bench.one("HTTL \(key) FIELDS 1 new") == .array([.integer(30)]))
    }
}
