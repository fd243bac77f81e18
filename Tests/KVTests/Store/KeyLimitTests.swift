// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVGateway
@testable import KVStateMachine
@testable import Raft

@Suite struct `The limit on keys` {
    /// Eleven keys such as `k10` with a value of one byte take 1,012 bytes.
    private let harness = GatewayHarness { $0.dataset.maximumKeyBytes = 1000 }
    private let refusal = "-" + ErrorText.keysDoNotFit

    private var recorded: MemberLimits.Table { harness.node.applier.machine.memberLimits.keys }

    private func fill(_ count: Int) throws {
        for number in 10..<10 + count { try harness.commitElsewhere("SET k\(number) v") }
        harness.refreshStatus()
        harness.run()
    }

    @Test func `refuses new keys, until some are deleted`() throws {
        try fill(10)
        let client = harness.connect()
        #expect(client.call("SET k20 v") == "+OK")
        for line in ["SET new v", "MSET k10 v new v", "RPUSH new a", "COPY k10 k11 DB 1"] {
            #expect(client.call(line) == refusal)
        }
        #expect(client.call("DEL k10") == ":1")
        #expect(client.call("SET new v") == "+OK")
    }

    @Test func `lets existing keys change`() throws {
        try fill(11)
        let client = harness.connect()
        #expect(client.call("SET k10 w", "MSET k10 a k11 b", "APPEND k12 c") == "+OK|+OK|:2")
        #expect(client.call("SELECT 1", "SET k10 w") == "+OK|\(refusal)")
    }

    @Test func `refuses all growth an eighth beyond the limit`() throws {
        try fill(13)
        #expect(harness.connect().call("SET k10 w", "GET k10") == "\(refusal)|$1|v")
    }

    @Test func `discards a transaction only if it adds a key`() throws {
        try fill(11)
        let client = harness.connect()
        #expect(client.call("MULTI", "SET k10 w", "DEL none", "EXEC").hasSuffix("*2|+OK|:0"))
        #expect(client.call("MULTI", "DEL k10", "SET new v", "EXEC").contains("|-EXECABORT "))
        #expect(client.call("DBSIZE") == ":11")
    }

    @Test func `lets a script delete keys but not add any`() throws {
        try fill(11)
        let client = harness.connect()
        #expect(client.call("EVAL \"return redis.call('set','new','v')\" 0").hasPrefix("-OOM "))
        #expect(client.call("EVAL \"return redis.call('del','k10')\" 0") == ":1")
    }

    @Test func `is the smallest of all members`() throws {
        try harness.commitElsewhere("KV.KEYLIMIT 180 2")
        try fill(2)
        let client = harness.connect()
        #expect(client.call("SET new v") == refusal)
        #expect(
            client.call("INFO memory").contains("|resident_key_bytes:184|resident_key_limit:180|"))
        try harness.commitElsewhere("KV.KEYLIMIT 0 2")
        #expect(client.call("SET new v") == "+OK")
    }

    @Test func `is recorded in the log from machine version 13 on`() {
        harness.machineVersion = 12
        harness.refreshStatus()
        harness.run()
        #expect(recorded.members.isEmpty)
        harness.machineVersion = 13
        harness.pass(seconds: 2)
        harness.refreshStatus()
        harness.run()
        #expect(recorded.smallest() == 1000)
    }

    @Test func `holds commands back that could take the keys far beyond it`() {
        let limit = KeyLimit(own: 3200, usedBytes: 3000)
        #expect(limit.verdict(inFlightBytes: 75) == .admit)
        #expect(limit.verdict(inFlightBytes: 76) == .wait)
    }

    @Test func `counts names, short values, TTLs and the index of a large collection`() throws {
        let kv = StoreBench()
        func cost(_ line: String) throws -> Int {
            _ = try kv.run("FLUSHALL")
            _ = try kv.run(line)
            return kv.store.keyBytes
        }
        #expect(try cost("SET key \(String(repeating: "x", count: 32))") == 88 + 3 + 32)
        #expect(try cost("SET key \(String(repeating: "x", count: 33))") == 88 + 3)
        #expect(try cost("SET key v EX 100") == 88 + 3 + 1 + 32)
        let list: Int = try cost("RPUSH key a \(String(repeating: "x", count: 64_000))")
        #expect((1499...1510).contains(list))
        let restored: Int = try StoreBench(restoring: kv.captured).store.keyBytes
        _ = try kv.run("DEL key")
        let left: Int = kv.store.keyBytes
        #expect(restored == list && left == 0)
    }

    @Test func `is kept in a snapshot, apart from the limit on data`() throws {
        let kv = StoreBench()
        _ = try kv.run("KV.KEYLIMIT 500 1")
        _ = try kv.run("KV.DATALIMIT 900 2")
        let restored = try StoreBench(restoring: kv.captured)
        let (limits, dataLimit) = (restored.store.memberLimits, restored.store.dataLimit)
        #expect(limits.keys.smallest() == 500 && limits.data.smallest() == 900 && dataLimit == 900)
    }

    @Test func `leaves a snapshot of machine version 12 as it is`() throws {
        // The store's part of a backup from `kvd --max-memory 1mi` at version 12.
        let digits: [Character] = Array(
            "344cab86b7a20100000300000000000000afad056c7350241800000000000000000100"
                + "0000000000000003000000080000006772656574696e670500000068656c6c6f000000"
                + "1000000000000100000001000000000000000000100000000000e17afa79cc1ec59c")
        let bytes: [UInt8] = stride(from: 0, to: digits.count, by: 2).compactMap {
            UInt8(String(digits[$0...$0 + 1]), radix: 16)
        }
        let kv = try StoreBench(restoring: bytes)
        let limits: MemberLimits = kv.store.memberLimits
        #expect(limits.data.smallest() == 1 << 20 && limits.keys.members.isEmpty)
        #expect(kv.captured == bytes)
    }
}
