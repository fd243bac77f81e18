// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVStateMachine

/// Cluster time is 1,000 s, and the clients' time is 400 s.
@Suite struct `A store whose log time is ahead` {
    private let kv: StoreBench = StoreBench()

    init() throws {
        #expect(try kv.run("SET earlier 1 EX 60") == .ok)
        #expect(kv.apply(ClockLead.command(600_000)) == .ok)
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
