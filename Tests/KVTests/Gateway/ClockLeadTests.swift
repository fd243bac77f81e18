// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

/// Cluster time is 1,000 s, and the clients' time is 400 s.
@Suite struct `A store whose log time is ahead` {
    private let kv: StoreBench = StoreBench()

    init() throws {
        #expect(try kv.run("SET earlier 1 EX 60") == .ok)
        #expect(kv.apply(ClockSetting(lead: 600_000).command) == .ok)
    }

    @Test func `keeps the remaining time of a TTL`() throws {
        #expect(try kv.ttl("earlier") == .integer(60))
        #expect(try kv.ask("EXPIRETIME earlier") == .integer(460))
    }

    @Test(arguments: [
        "SET k 1 EXAT 410", "SET k 1 PXAT 410000", "EXPIREAT k 410", "PEXPIREAT k 410000",
        "GETEX k EXAT 410", "MSETEX 1 k 1 EXAT 410",
    ])
    func `reads an absolute expiry in the clients' time`(line: String) throws {
        _ = try kv.run("SET k 1")
        _ = try kv.run(line)
        #expect(try kv.ttl("k") == .integer(10))
        kv.pass(10_001)
        #expect(try kv.exists("k") == .integer(0))
    }

    @Test func `does so for hash fields`() throws {
        _ = try kv.run("HSETEX h EXAT 410 FIELDS 1 f v")
        #expect(try kv.ask("HTTL h FIELDS 1 f") == .array([.integer(10)]))
        #expect(try kv.ask("HEXPIRETIME h FIELDS 1 f") == .array([.integer(410)]))
    }

    @Test func `gives stream ids and scripts the clients' time`() throws {
        #expect(try kv.run("XADD s * f v") == .text("400000-0"))
        #expect(try kv.run("EVAL return(redis.call('TIME')[1]) 0") == .text("400"))
    }

    @Test func `keeps the lead in a snapshot`() throws {
        let restored: StoreBench = try StoreBench(restoring: kv.captured)
        #expect(try restored.ask("EXPIRETIME earlier") == .integer(460))
        // The hash includes the log index, which is not in the store's snapshot.
        restored.index = kv.index
        #expect(try restored.run("SET k 1 EXAT 410") == kv.run("SET k 1 EXAT 410"))
        #expect(restored.stateHash == kv.stateHash)
    }
}

/// The store's time is 1,000 s, and the clients' time and the log's are an hour ahead.
@Suite struct `A store whose time was corrected forward` {
    private let kv: StoreBench = StoreBench()

    init() throws {
        #expect(try kv.run("SET lock 1 EX 60") == .ok)
        #expect(kv.apply(ClockSetting(lead: -3_600_000, skipped: 3_600_000).command) == .ok)
        #expect(kv.store.clusterTime.milliseconds == 4_600_000)
        kv.pass(3_600_000)
    }

    @Test func `keeps the remaining time of a TTL, and ends it on time`() throws {
        #expect(try kv.run("TTL lock") == .integer(60))
        #expect(try kv.run("EXPIRETIME lock") == .integer(4660))
        #expect(kv.store.nextDeadline?.milliseconds == 4_660_000)
        kv.pass(59_999)
        #expect(try kv.exists("lock") == .integer(1))
        kv.pass(1)
        #expect(try kv.exists("lock") == .integer(0))
    }

    @Test func `does not overflow on the earliest and latest times`() throws {
        _ = try kv.run("PEXPIRE lock 9223372036853000000")
        #expect(try kv.run("PEXPIRETIME lock") == .integer(.max - 1))
        _ = try kv.run("PEXPIREAT lock -9223372036854775808")
        #expect(try kv.exists("lock") == .integer(0))
    }

    @Test func `shows and restores the times of consumers in the clients' time`() throws {
        for line in ["XADD s 1-1 f v", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >"] {
            _ = try kv.run(line)
        }
        let report = try kv.run("XINFO STREAM s FULL")
        #expect("\(report)".contains("4600000"))
        guard case .bytes(let payload) = try kv.run("DUMP s") else { throw KVError("no payload") }
        #expect(kv.apply(try KVCommand("RESTORE s 0".words + [payload, "REPLACE".bytes])) == .ok)
        #expect(try kv.run("XINFO STREAM s FULL") == report)
    }

    @Test func `keeps the setting in a snapshot`() throws {
        let restored: StoreBench = try StoreBench(restoring: kv.captured)
        #expect(restored.store.clockSetting == kv.store.clockSetting)
        #expect(restored.store.clusterTime == kv.store.clusterTime)
    }

    @Test func `never lets the store's time jump by taking a skip back`() {
        #expect(kv.apply(ClockSetting(lead: 5).command) == .ok)
        #expect(kv.store.clockSetting == ClockSetting(lead: 5, skipped: 3_600_000))
    }
}

/// The store's time is 1,000 s. The standby's log is an hour ahead, and 10 s have passed since the source's last entry.
@Suite struct `A promoted store whose log has another time` {
    private let kv: StoreBench = StoreBench()

    private func timeLeft(version: MachineVersion, logTime: Int64 = 4_610_000) throws -> KVReply {
        #expect(try kv.run("SET lock 1 EX 60") == .ok)
        var promotion = Promotion(epoch: 2, isForced: true, groups: [0])
        promotion.storeTime = 1_010_000
        let context = ApplyContext(
            index: LogIndex(kv.index), term: Term(1), now: ClusterTime(milliseconds: logTime),
            version: version, steps: 1)
        kv.store.becomePrimary(.encoding(promotion), context)
        kv.pass(.init(logTime - 1_000_000))
        return try kv.run("TTL lock")
    }

    @Test func `counts only the time that has passed`() throws {
        #expect(try timeLeft(version: kv.version) == .integer(50))
    }

    @Test func `counts that time too if its log has not passed it`() throws {
        #expect(try timeLeft(version: kv.version, logTime: 1_000_000) == .integer(50))
    }

    @Test func `uses the log's time under machine version 16`() throws {
        #expect(try timeLeft(version: StoreFeature.release4Commands.version) == .integer(-2))
    }
}
