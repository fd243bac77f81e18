// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

@Suite struct `Collections at the gateway` {
    let harness = GatewayHarness()
    let client: GatewayHarness.Client

    init() { client = harness.connect() }

    @Test func `RESP2 has lists for everything, and numbers as text`() {
        #expect(client.call("HSET h a 1", "HGETALL h") == ":1|*2|$1|a|$1|1")
        #expect(client.call("SADD s a", "SMEMBERS s") == ":1|*1|$1|a")
        #expect(client.call("ZADD z 1.5 a", "ZSCORE z a") == ":1|$3|1.5")
        #expect(client.call("ZRANGE z 0 -1 WITHSCORES") == "*2|$1|a|$3|1.5")
        #expect(client.call("LPOP none 1", "LPOP none") == "*-1|$-1")
    }

    @Test(arguments: ["ZMSCORE", "GEOHASH"])
    func `a long read has one item for each member, whatever they are called`(name: String) {
        _ = client.call("GEOADD z 1 1 CH")
        let members = String(repeating: " a", count: 1499)
        let reply = client.call("\(name) z CH\(members)")
        #expect(
            reply.hasPrefix("*1500|$") && reply.hasSuffix(String(repeating: "|$-1", count: 1499)))
    }

    @Test func `a long read without members has an empty list`() {
        #expect(client.call("GEOPOS " + String(repeating: "k", count: 6000)) == "*0")
    }

    @Test func `RESP3 has maps, sets, pairs and numbers`() {
        _ = client.call("HELLO 3")
        #expect(client.call("HSET h a 1", "HGETALL h") == ":1|%1|$1|a|$1|1")
        #expect(client.call("SADD s a", "SMEMBERS s") == ":1|~1|$1|a")
        #expect(client.call("ZADD z 1.5 a 2 b", "ZSCORE z a") == ":2|,1.5")
        #expect(client.call("ZRANGE z 0 -1 WITHSCORES") == "*2|*2|$1|a|,1.5|*2|$1|b|,2")
        #expect(client.call("ZPOPMIN z") == "*2|$1|a|,1.5")
        #expect(client.call("ZPOPMIN z 1") == "*1|*2|$1|b|,2")
        #expect(client.call("LPOP none 1", "LPOP none") == "_|_")
    }

    @Test func `a transaction answers the same`() {
        #expect(
            client.call("MULTI", "HSET h a 1", "HGETALL h", "ZADD z 1 a", "ZPOPMIN z 1", "EXEC")
                == "+OK|+QUEUED|+QUEUED|+QUEUED|+QUEUED|*4|:1|*2|$1|a|$1|1|:1|*2|$1|a|$1|1")
    }

    @Test func `until all members know them, they are refused and do not get into the log`() {
        harness.machineVersion = 2
        client.ask("HSET h a 1")
        harness.turn()
        #expect(harness.writes.isEmpty)
        #expect(client.answer.hasPrefix("-ERR 'hset' requires machine version 3"))
    }

    @Test func `WATCH sees changes of elements, and none where nothing has changed`() {
        let other = harness.connect()
        _ = client.call("SADD s a", "WATCH s", "MULTI", "PING")
        _ = other.call("SADD s a", "SREM s x")
        #expect(client.call("EXEC") == "*1|+PONG")
        _ = client.call("WATCH s", "MULTI", "PING")
        _ = other.call("SADD s b")
        #expect(client.call("EXEC") == "*-1")
    }

    @Test(.slow) func `very many elements are written in several turns`() {
        for start in stride(from: 0, to: 40_000, by: 400) {
            _ = client.call(
                "RPUSH l " + (start..<start + 400).map(String.init).joined(separator: " "))
        }
        client.ask("LRANGE l 0 -1", "LLEN l")
        harness.turn()
        let turns = harness.confirmAll()
        #expect(turns >= 3)
        harness.run()
        client.takeAll(20)
        let answer = client.answer
        #expect(answer.hasPrefix("*40000|$1|0|$1|1|"))
        #expect(answer.hasSuffix("|$5|39999|:40000"))
    }

    @Test func `a long field is not taken for the string that a key has`() {
        let value = String(repeating: "v", count: 200_000)
        client.send("*4\r\n$4\r\nHSET\r\n$1\r\nh\r\n$1\r\nf\r\n$200000\r\n\(value)\r\n")
        harness.run()
        #expect(client.answer == ":1")
        client.ask("HGET h f")
        client.takeAll(8)
        #expect(client.answer == "$200000|\(value)")
    }
}

@Suite struct `Answers that take long to find` {
    @Test func `start again when the state that they are about goes`() {
        let harness = GatewayHarness()
        let client = harness.connect()
        _ = client.call("MSET " + (0..<4000).map(String.init).joined(separator: " "))
        client.ask("KEYS *")
        harness.turn()
        harness.confirm()
        harness.backEnd.applied(harness.node.applier.machine, at: harness.node.applier.index)
        harness.turn()
        #expect(harness.node.reads.map(\.consistency) == [.linearizable] && client.answer == "")
        #expect(client.call().hasPrefix("*2000|"))
    }

    @Test(.slow, arguments: ["SUNION a b", "ZUNION 2 a b", "SINTER a a", "KEYS *"])
    func `are worked on in several turns, and are the same through the log`(line: String) {
        let harness = GatewayHarness()
        let client = harness.connect()
        for start in stride(from: 0, to: 20_000, by: 400) {
            let names = (start..<start + 400).map(String.init).joined(separator: " ")
            _ = client.call(
                "SADD a " + names, "SADD b x" + names, "MSET " + names)
        }
        client.ask(line)
        harness.turn()
        let turns = harness.confirmAll()
        #expect(turns > 1)
        harness.run()
        let answer = client.answer
        #expect(answer.utf8.count > 10_000)
        let logged = client.call("MULTI", "DEL none", line, "EXEC")
        #expect(logged == "+OK|+QUEUED|+QUEUED|*2|:0|" + answer)
    }
}
