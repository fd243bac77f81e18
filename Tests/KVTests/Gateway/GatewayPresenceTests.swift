// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

@Suite struct `A member tells the others of its clients` {
    private let harness: GatewayHarness = GatewayHarness()
    private let client: GatewayHarness.Client
    private let listener: GatewayHarness.Client

    init() {
        harness.node.applier.versions.machine = harness.machineVersion
        (client, listener) = (harness.connect(), harness.connect())
    }

    private var entryCount: UInt64 { harness.node.applier.index.rawValue }

    private func logged(_ channel: String) -> Int {
        harness.node.applier.machine.subscribers.receivers(of: channel.bytes, isSharded: false)
    }

    @Test func `PUBLISH adds the subscribers of other members`() throws {
        var (table, counts): (SubscriberTable, SubscriberCounts) = (.init(), .init())
        counts.set(5, of: "a".bytes, .channel)
        let report: KVCommand? = table.advance(try #require(MemberID(2)), to: counts)
        harness.commitElsewhere(try #require(report))
        _ = listener.call("SUBSCRIBE a")
        #expect(
            client.call("PUBLISH a x", "MULTI", "PUBLISH a y", "EXEC") == ":6|+OK|+QUEUED|*1|:6")
    }

    @Test func `a subscription is confirmed once it is logged, and ends with its connection`() {
        listener.ask("SUBSCRIBE a")
        harness.turn()
        harness.confirm()
        harness.turn()
        #expect(listener.answer == "")
        #expect(listener.call() == "*3|$9|subscribe|$1|a|:1" && logged("a") == 1)
        listener.hangUp()
        harness.run()
        #expect(logged("a") == 0)
    }

    @Test func `a lost report is repeated, and does not fail the subscription`() {
        listener.ask("SUBSCRIBE a")
        harness.turn()
        harness.confirm()
        harness.turn()
        harness.fail(ProposalError.rejected(.malformed))
        #expect(listener.call() == "*3|$9|subscribe|$1|a|:1" && logged("a") == 0)
        harness.pass(seconds: 1)
        #expect(logged("a") == 1)
    }

    @Test func `many subscriptions share log entries, and a script on the member sees them all`() {
        for number in 0..<400 { _ = listener.call("SUBSCRIBE c\(number)") }
        #expect(entryCount < 110)
        #expect(client.call(#"EVAL "return redis.call('PUBLISH', 'c399', 1)" 0"#) == ":1")
    }

    @Test func `counts that the leader has removed are reported again`() throws {
        _ = listener.call("SUBSCRIBE a")
        try harness.commitElsewhere("KV.SUBSCRIBERS 1")
        #expect(logged("a") == 0)
        harness.run()
        #expect(logged("a") == 1)
    }

    @Test func `a restarted member removes its earlier counts`() {
        _ = listener.call("SUBSCRIBE a")
        #expect(logged("a") == 1)
        harness.restart()
        harness.pass(seconds: 1)
        #expect(logged("a") == 0)
    }

    @Test func `nothing is logged until all members are upgraded`() {
        harness.machineVersion = StoreFeature.release3Commands.version
        _ = listener.call("SUBSCRIBE a")
        #expect(entryCount == 0)
        harness.machineVersion = StoreFeature.clusterWideClients.version
        harness.pass(seconds: 1)
        #expect(logged("a") == 1)
    }

    @Test func `a consumer that polls an empty stream is logged once per second`() {
        _ = client.call("XGROUP CREATE s g $ MKSTREAM")
        let before: UInt64 = entryCount
        for _ in 0..<25 {
            _ = listener.call("XREADGROUP GROUP g worker BLOCK 100 STREAMS s >")
            harness.advance(milliseconds: 100)
            #expect(listener.call() == "*-1")
        }
        #expect(entryCount - before == 3)
        #expect(
            client.call("XINFO CONSUMERS s g").hasSuffix(
                "worker|$7|pending|:0|$4|idle|:500|$8|inactive|:-1"))
    }

    @Test func `a consumer gets an entry that arrives during its heartbeat`() throws {
        _ = client.call("XGROUP CREATE s g $ MKSTREAM")
        listener.ask("XREADGROUP GROUP g worker BLOCK 0 STREAMS s >")
        harness.turn()
        harness.confirm()
        harness.turn()
        #expect(harness.writes.count == 1)
        try harness.commitElsewhere("XADD s 1-1 f v")
        #expect(listener.call().contains("1-1"))
    }
}
