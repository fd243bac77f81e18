// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

@Suite struct `Sharded Pub Sub` {
    let harness = GatewayHarness { $0.maximumPushedBytes = 10_000 }
    let client: GatewayHarness.Client
    let listener: GatewayHarness.Client

    init() throws {
        let versions = Versions(machine: StoreFeature.redis8Commands.version)
        try harness.node.applier.begin(at: Origin(members: [], versions: versions))
        client = harness.connect()
        listener = harness.connect()
    }

    private var heard: String {
        harness.run()
        return listener.answer
    }

    @Test func `shard channels are separate from channels and patterns`() {
        #expect(
            listener.call("SUBSCRIBE a", "PSUBSCRIBE *", "SSUBSCRIBE a b").hasSuffix(
                ":2|*3|$10|ssubscribe|$1|a|:1|*3|$10|ssubscribe|$1|b|:2"))
        #expect(client.call("SPUBLISH a x", "SPUBLISH c x") == ":1|:0")
        #expect(heard == "*3|$8|smessage|$1|a|$1|x")
        #expect(client.call("PUBLISH b y") == ":1")
        #expect(heard == "*4|$8|pmessage|$1|*|$1|b|$1|y")
        #expect(
            client.call("PUBSUB SHARDCHANNELS", "PUBSUB SHARDCHANNELS b*", "PUBSUB CHANNELS")
                == "*2|$1|a|$1|b|*1|$1|b|*1|$1|a")
        #expect(client.call("PUBSUB SHARDNUMSUB b c") == "*4|$1|b|:1|$1|c|:0")
        #expect(client.call("CLIENT LIST").contains("sub=1 psub=1 ssub=2"))
    }

    @Test func `messages come from other members, transactions and scripts`() throws {
        _ = listener.call("SSUBSCRIBE a")
        try harness.commitElsewhere("SPUBLISH a 1")
        #expect(client.call("MULTI", "SPUBLISH a 2", "EXEC") == "+OK|+QUEUED|*1|:1")
        _ = client.call(#"EVAL "redis.call('SPUBLISH', 'a', 3)" 0"#)
        #expect(heard == (1...3).map { "*3|$8|smessage|$1|a|$1|\($0)" }.joined(separator: "|"))
    }

    @Test func `a RESP2 subscriber is restricted until its last subscription ends`() {
        _ = listener.call("SSUBSCRIBE a")
        #expect(listener.call("UNSUBSCRIBE") == "*3|$11|unsubscribe|$-1|:0")
        #expect(listener.call("GET k").hasPrefix("-ERR Can't execute 'get'"))
        #expect(listener.call("SUNSUBSCRIBE", "GET k") == "*3|$12|sunsubscribe|$1|a|:0|$-1")
        #expect(client.call("SPUBLISH a x") == ":0")
    }

    @Test func `subscriptions end with their connection`() {
        _ = listener.call("SSUBSCRIBE a")
        listener.hangUp()
        harness.run()
        #expect(client.call("PUBSUB SHARDCHANNELS") == "*0")
    }

    @Test func `a subscriber is disconnected when it loses the right to its channel`() {
        _ = client.call("ACL SETUSER app on >secret +@all &a")
        _ = listener.call("AUTH app secret", "SSUBSCRIBE a")
        #expect(!listener.isClosed)
        _ = client.call("ACL SETUSER app resetchannels")
        harness.run()
        #expect(listener.isClosed)
    }

    @Test func `a shard channel is not a key`() {
        #expect(
            client.call("COMMAND GETKEYS SPUBLISH a x") == "-ERR The command has no key arguments")
        #expect(client.call("COMMAND INFO SPUBLISH").contains("not_key"))
    }
}
