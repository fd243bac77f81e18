// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVControl
@testable import KVGateway
@testable import Raft

@Suite struct `BLPOP and its sisters` {
    let harness = GatewayHarness()
    let client: GatewayHarness.Client
    let other: GatewayHarness.Client
    let third: GatewayHarness.Client

    init() {
        client = harness.connect()
        other = harness.connect()
        third = harness.connect()
    }

    @Test func `take what is there, from the first key that has something`() {
        _ = client.call("RPUSH b 1 2 3", "RPUSH c 4", "ZADD z 1 x 2 y 3.5 w")
        #expect(client.call("BLPOP a b c 0") == "*2|$1|b|$1|1")
        #expect(client.call("BRPOP a b c 0") == "*2|$1|b|$1|3")
        #expect(client.call("BLMOVE b c LEFT RIGHT 0", "BRPOPLPUSH c d 0") == "$1|2|$1|2")
        #expect(client.call("LRANGE d 0 -1", "EXISTS b") == "*1|$1|2|:0")
        #expect(client.call("BZPOPMIN a z 0") == "*3|$1|z|$1|x|$1|1")
        #expect(client.call("HELLO 3", "BZPOPMAX z 0").hasSuffix("*3|$1|z|$1|w|,3.5"))
        harness.node.applier.machine._checkInvariants()
    }

    @Test func `take what has come with a state that their member has taken over`() throws {
        #expect(client.call("BLPOP a 0") == "")
        let elsewhere = GatewayHarness()
        for _ in 0..<5 { try elsewhere.commitElsewhere("RPUSH a 1") }
        swap(&elsewhere.node.applier, &harness.node.applier)
        harness.backEnd.applied(harness.node.applier.machine, at: harness.node.applier.index)
        harness.run()
        #expect(client.answer == "*2|$1|a|$1|1")
    }

    @Test(arguments: [
        "COPY q q DB 1", "MOVE q 1", "SWAPDB 0 1",
        "EVAL redis.call(unpack(ARGV)) 0 COPY q q DB 1",
    ])
    func `take what a command brings from another database`(line: String) throws {
        let versions = Versions(machine: StoreFeature.boundedWork.version)
        try harness.node.applier.begin(at: Origin(members: [], versions: versions))
        _ = other.call("RPUSH q 1")
        #expect(client.call("SELECT 1", "BLPOP q 0") == "+OK")
        _ = other.call(line)
        #expect(client.answer == "*2|$1|q|$1|1")
    }

    @Test func `take as many as are asked for, or wait for the first`() {
        _ = client.call("RPUSH b 1 2 3", "ZADD z 1 x 2 y")
        #expect(client.call("LMPOP 2 a b RIGHT COUNT 2") == "*2|$1|b|*2|$1|3|$1|2")
        #expect(client.call("ZMPOP 1 z MAX") == "*2|$1|z|*1|*2|$1|y|$1|2")
        #expect(client.call("LMPOP 1 a LEFT", "BLMPOP 0 2 a b LEFT") == "*-1|*2|$1|b|*1|$1|1")
        #expect(client.call("BLMPOP 0 2 a LEFT RIGHT COUNT 9") == "")
        #expect(other.call("BZMPOP 1.5 1 q MIN") == "")
        #expect(third.call("RPUSH LEFT 7 8") == ":2")
        #expect(client.answer == "*2|$4|LEFT|*2|$1|8|$1|7")
        harness.pass(seconds: 2)
        #expect(other.answer == "*-1")
        #expect(
            client.call("BLMPOP 0 0 a LEFT", "ZMPOP 1 a LEFT", "LMPOP 1 a LEFT COUNT 0")
                == "-ERR numkeys should be greater than 0|-ERR syntax error"
                + "|-ERR count should be greater than 0")
    }

    @Test func `end when another client says so`() {
        #expect(client.call("CLIENT ID", "BLPOP q 0", "PING") == ":1")
        #expect(other.call("CLIENT UNBLOCK 1", "CLIENT UNBLOCK 1") == ":1|:0")
        #expect(client.answer == "*-1|+PONG")
        // Also while it is looked whether there is something.
        client.ask("BLPOP q 0")
        other.ask("CLIENT UNBLOCK 1 TIMEOUT")
        harness.run()
        #expect(client.answer == "*-1" && other.answer == ":1")
        _ = client.call("BLPOP q 0")
        #expect(other.call("CLIENT UNBLOCK 1 ERROR") == ":1")
        #expect(other.call("RPUSH q 1") == ":1")
        #expect(client.answer == "-UNBLOCKED client unblocked via CLIENT UNBLOCK")
        #expect(client.call("BLPOP q 0") == "*2|$1|q|$1|1")
    }

    @Test func `wait for what comes, through whatever member, while others go on`() throws {
        #expect(client.call("BLPOP a b 0") == "")
        #expect(other.call("BZPOPMAX z 0") == "")
        #expect(third.call("SET x 1", "RPUSH b 1") == "+OK|:1")
        #expect(client.answer == "*2|$1|b|$1|1")
        #expect(third.call("EXISTS b") == ":0")
        try harness.commitElsewhere("ZADD z 1 m")
        harness.run()
        #expect(other.answer == "*3|$1|z|$1|m|$1|1")
    }

    @Test func `serve as many as there are elements, in one batch, and who came first first`() {
        let clients = (0..<4).map { _ in harness.connect() }
        for client in clients { #expect(client.call("BLPOP q 0") == "") }
        let before = harness.statistics.writeRounds
        #expect(client.call("RPUSH q a b c") == ":3")
        #expect(
            clients.map(\.answer) == ["*2|$1|q|$1|a", "*2|$1|q|$1|b", "*2|$1|q|$1|c", ""])
        // One round for the push, and one for all pops.
        #expect(harness.statistics.writeRounds == before + 2)
        #expect(client.call("RPUSH q d") == ":1")
        #expect(clients[3].answer == "*2|$1|q|$1|d")
    }

    @Test func `miss nothing that comes while it is looked whether there is something`() throws {
        client.ask("BLPOP q 0")
        other.ask("BLPOP q 0")
        harness.turn()
        #expect(harness.reads.count == 1)
        try harness.commitElsewhere("RPUSH q 1")
        harness.confirm()
        try harness.commitElsewhere("RPUSH q 2")
        harness.run()
        #expect(client.answer == "*2|$1|q|$1|1" && other.answer == "*2|$1|q|$1|2")
        _ = third.call("RPUSH q 3")
        #expect(client.call("BLPOP q 0") == "*2|$1|q|$1|3")
    }

    @Test func `write nothing to the log as long as there is nothing`() {
        for _ in 0..<3 {
            #expect(client.call("BRPOP q 1") == "")
            harness.pass(seconds: 1)
            #expect(client.answer == "*-1")
        }
        #expect(harness.statistics.writeRounds == 0)
    }

    @Test func `who finds that somebody elsewhere was faster waits on, in its place`() throws {
        _ = client.call("BLPOP q 0")
        _ = other.call("BLPOP q 0")
        try harness.commitElsewhere("RPUSH q 1")
        harness.turn()
        #expect(harness.writes.map(\.batch.count) == [1])
        try harness.commitElsewhere("LPOP q")
        harness.run()
        #expect(client.answer == "" && other.answer == "")
        _ = third.call("RPUSH q 2")
        #expect(client.answer == "*2|$1|q|$1|2" && other.answer == "")
    }

    @Test func `answer nil when the time is over, to the millisecond`() {
        _ = client.call("BLPOP q 1.5")
        _ = other.call("HELLO 3", "BLMOVE q r LEFT LEFT 2")
        _ = third.call("BLPOP q 0")
        #expect(harness.gateway.nextDeadline == MonotonicTime(nanoseconds: 1_500_000_000))
        harness.advance(milliseconds: 1499)
        harness.run()
        #expect(client.answer == "")
        harness.advance(milliseconds: 1)
        harness.run()
        #expect(client.answer == "*-1")
        harness.pass(seconds: 100)
        #expect(other.answer == "_" && third.answer == "")
        #expect(harness.gateway.nextDeadline == nil)
        #expect(client.call("RPUSH q 1", "PING") == ":1|+PONG")
        #expect(third.answer == "*2|$1|q|$1|1")
    }

    @Test func `what is being taken when the time is over still comes`() throws {
        _ = client.call("BLPOP q 1")
        try harness.commitElsewhere("RPUSH q 1")
        harness.turn()
        harness.advance(milliseconds: 2000)
        harness.turn()
        #expect(client.answer == "")
        harness.run()
        #expect(client.answer == "*2|$1|q|$1|1")
        // Nor is it forgotten that it was over, if there is nothing after all.
        _ = client.call("BLPOP q 1")
        try harness.commitElsewhere("RPUSH q 1")
        harness.turn()
        try harness.commitElsewhere("DEL q")
        harness.advance(milliseconds: 2000)
        harness.run()
        #expect(client.answer == "*-1")
    }

    @Test func `what the client has sent behind it waits too`() {
        #expect(client.call("SET k 0", "BLPOP q 0", "GET k", "BLPOP q 0", "GET k") == "+OK")
        _ = other.call("SET k 1", "RPUSH q x")
        #expect(client.answer == "*2|$1|q|$1|x|$1|1")
        _ = other.call("SET k 2", "RPUSH q y")
        #expect(client.answer == "*2|$1|q|$1|y|$1|2")
    }

    @Test func `a degraded member pops only after it has caught up`() throws {
        _ = client.call("BLPOP q 0")
        harness.changeStatus {
            $0.health.degradedMembers = [DegradedMember(member: $0.member, cause: .applying)]
        }
        try harness.commitElsewhere("RPUSH q 1")
        harness.turn()
        #expect(harness.writes.isEmpty)
        harness.run()
        #expect(client.answer == "*2|$1|q|$1|1")
    }

    @Test func `a degraded member serves the first of more clients than there are elements`() throws
    {
        _ = client.call("BLPOP q 0")
        _ = other.call("BLPOP q 0")
        harness.changeStatus {
            $0.health.degradedMembers = [DegradedMember(member: $0.member, cause: .applying)]
        }
        try harness.commitElsewhere("RPUSH q 1")
        for _ in 0..<3 {
            harness.turn()
            _ = harness.confirmAll()
        }
        #expect(!harness.writes.isEmpty)
    }

    @Test func `a client that has gone takes nothing`() {
        _ = client.call("BLPOP q 0")
        _ = other.call("BLPOP q 0", "PING")
        client.hangUp()
        other.endInput()
        #expect(third.call("RPUSH q 1", "LLEN q") == ":1|:1")
        #expect(other.isClosed && harness.collectedBytes == 0)
        #expect(harness.backEnd.isIdle)
    }

    @Test func `in a transaction, or under a name, they don't wait`() {
        #expect(
            client.call("MULTI", "BLPOP q 0", "BRPOPLPUSH q r 0", "BZPOPMIN z 0", "EXEC")
                == "+OK|+QUEUED|+QUEUED|+QUEUED|*3|*-1|$-1|*-1")
        #expect(client.call("KV.IDEM t BLPOP q 0", "RPUSH q 1") == "*-1|:1")
        #expect(
            client.call("KV.IDEM u BLPOP q 0", "KV.IDEM u BLPOP q 0")
                == "*2|$1|q|$1|1|*2|$1|q|$1|1")
    }

    @Test func `refuse what can't be meant, as Redis does`() {
        _ = client.call("SET s x")
        let wrongType = "-WRONGTYPE Operation against a key holding the wrong kind of value"
        #expect(client.call("BLPOP none s 0", "BZPOPMIN s 0") == "\(wrongType)|\(wrongType)")
        #expect(
            client.call("BLPOP q x", "BLPOP q -1", "BLPOP q inf", "BLMOVE q r UP LEFT 0", "BLPOP q")
                == "-ERR timeout is not a float or out of range|-ERR timeout is negative"
                + "|-ERR timeout is out of range|-ERR syntax error"
                + "|-ERR wrong number of arguments for 'blpop' command")
        #expect(client.call("PING") == "+PONG")
    }

    @Test func `a key that gets another type is nothing to take`() {
        _ = client.call("BLPOP q 0")
        _ = other.call("BZPOPMIN q 0")
        _ = third.call("SET q 1", "DEL q", "SADD q 1", "DEL q", "ZADD q 1 a")
        #expect(client.answer == "" && other.answer == "*3|$1|q|$1|a|$1|1")
        _ = third.call("RPUSH q 1")
        #expect(client.answer == "*2|$1|q|$1|1")
    }

    @Test func `a key may be filled in any way`() {
        _ = client.call("BLPOP q 0")
        _ = third.call("RPUSH a 1 2", "RENAME a q")
        #expect(client.answer == "*2|$1|q|$1|1")
        _ = third.call("DEL q")
        _ = client.call("BLPOP q 0")
        _ = third.call("SELECT 1", "RPUSH q 3")
        #expect(client.answer == "")
        _ = third.call("SWAPDB 0 1")
        #expect(client.answer == "*2|$1|q|$1|3")
        _ = client.call("BLPOP q 0")
        let elsewhere = GatewayHarness()
        _ = elsewhere.connect().call("RPUSH q 1")
        // The member was sent a state.
        harness.backEnd.applied(elsewhere.node.applier.machine, at: LogIndex(1000))
        harness.turn()
        #expect(harness.writes.count == 1)
    }

    @Test func `an outcome that nobody knows is told, and the next one's turn has come`() throws {
        _ = client.call("BLPOP q 0")
        _ = other.call("BLPOP q 0")
        try harness.commitElsewhere("RPUSH q 1")
        harness.turn()
        harness.fail(ProposalError.outcomeUnknown)
        harness.run()
        #expect(client.answer.hasPrefix("-INDOUBT "))
        #expect(other.answer == "*2|$1|q|$1|1")
        #expect(client.call("PING") == "+PONG")
    }

    @Test func `without a leader a client does not begin to wait`() {
        client.ask("BLPOP q 0")
        harness.turn()
        harness.fail(ReadError.unavailable)
        #expect(
            client.call("PING")
                == "-CLUSTERDOWN no leader confirmed the read: retry, or send READONLY to allow stale reads; not executed|+PONG"
        )
        #expect(harness.backEnd.isIdle)
    }

    @Test func `a member that ends sends its clients away`() {
        _ = client.call("BLPOP q 10")
        _ = other.call("BLPOP q 0")
        harness.backEnd.retire()
        harness.run()
        #expect(client.answer == "*-1" && client.endsWithAnswer && client.isClosed)
        #expect(other.answer == "" && other.isClosed)
        #expect(!third.isClosed && harness.isIdle)
    }

    @Test func `who waits is counted, and there is a bound`() {
        _ = client.call("BLPOP q 0")
        #expect(other.call("CLIENT LIST").contains("flags=b"))
        #expect(other.call("INFO clients").contains("blocked_clients:1"))
        #expect(other.call("INFO clients").contains("total_blocking_keys_on_nokey:0"))
        let harness = GatewayHarness { $0.maximumCollectedBytes = 1000 }
        let name = String(repeating: "q", count: 1000)
        #expect(
            harness.connect().call("BLPOP \(name) 0")
                == "-BUSY the memory limit for the keys of blocked clients is reached: retry later, or block on fewer keys; not executed"
        )
        #expect(harness.collectedBytes == 0)
    }
}
