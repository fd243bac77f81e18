// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

@Suite struct `A pipeline at the limit on data` {
    private static let limit: Int = 10_000
    private let harness: GatewayHarness = GatewayHarness { $0.dataset.maximumBytes = Self.limit }

    init() { harness.node.applier.versions.machine = harness.machineVersion }

    private var usedBytes: Int { harness.backEnd.dataLimit.usedBytes }

    /// Sends a command many times, with its number in place of `#`, and returns how many were refused.
    private func refusals(of pattern: String, count: Int) -> Int {
        let client = harness.connect()
        for number in 100..<100 + count { client.ask(pattern.replacing("#", with: "\(number)")) }
        harness.run()
        return client.answer.split(separator: "|").count { $0.contains("OOM") }
    }

    private func expectOneCommandTooMany(_ pattern: String) {
        let empty: Int = usedBytes
        _ = harness.connect().call(pattern.replacing("#", with: "999"))
        let one: Int = usedBytes - empty
        #expect(refusals(of: pattern, count: 2 * Self.limit / one) > 0)
        #expect((Self.limit - 200...Self.limit + one).contains(usedBytes))
    }

    @Test func `of SET stops within one command of it`() { expectOneCommandTooMany("SET # v") }

    @Test(
        .slow,
        arguments: [
            "SET # v EX 100", "INCR #", "MSET a# 1 b# 1 c# 1 d# 1", "RPUSH # v", "SADD # v",
            "HSETEX # EX 100 FIELDS 3 a 1 b 1 c 1", "ZADD # 1 v", "XADD # * f v", "PFADD # v",
            "BF.ADD # v", "JSON.SET # $ 1", "KV.IDEM t# SET # v",
            "MULTI\r\nINCR a#\r\nINCR b#\r\nINCR c#\r\nEXEC",
            "EVAL \"for i = 1, 9 do redis.call('SET', ARGV[1] .. i, 1) end\" 0 #",
        ])
    func `of other writes stops within one command of it`(pattern: String) {
        expectOneCommandTooMany(pattern)
    }

    @Test(.slow) func `counts what an index adds`() {
        #expect(harness.connect().call("FT.CREATE i SCHEMA t TEXT") == "+OK")
        expectOneCommandTooMany("HSET # t \"a# b# c# d#\"")
    }

    @Test func `is not refused while it replaces values`() {
        #expect(refusals(of: "SET k #", count: 200) == 0)
    }

    @Test func `goes through the log together while there is room`() {
        let client = harness.connect()
        for number in 0..<50 { client.ask("SET \(number) v") }
        harness.turn()
        #expect(harness.writes.map(\.batch.count) == [50])
    }

    @Test func `gets the room of commands that have failed`() {
        let client = harness.connect()
        for number in 0..<100 { client.ask("SET \(number) v") }
        harness.turn()
        let first: Int = harness.writes[0].batch.count
        harness.fail(.outcomeUnknown)
        harness.turn()
        #expect(first < 100 && harness.writes.map(\.batch.count) == [100 - first])
    }
}
