// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

@Suite struct `PUBLISH and SUBSCRIBE` {
    let harness = GatewayHarness { $0.maximumPushedBytes = 10_000 }
    let client: GatewayHarness.Client
    let listener: GatewayHarness.Client

    init() {
        client = harness.connect()
        listener = harness.connect()
    }

    /// What the listener has got since it was last asked for.
    private var heard: String {
        harness.run()
        return listener.answer
    }

    @Test func `a message reaches all who have subscribed, and its sender learns how many`() {
        #expect(
            listener.call("SUBSCRIBE a b a")
                == "*3|$9|subscribe|$1|a|:1|*3|$9|subscribe|$1|b|:2|*3|$9|subscribe|$1|a|:2")
        #expect(client.call("PUBLISH a hello", "PUBLISH c hello", "PUBLISH b \"\"") == ":1|:0|:1")
        #expect(heard == "*3|$7|message|$1|a|$5|hello|*3|$7|message|$1|b|$0|")
        let other = harness.connect()
        _ = other.call("SUBSCRIBE a")
        #expect(client.call("PUBLISH a 1") == ":2")
        #expect(heard == "*3|$7|message|$1|a|$1|1")
        #expect(other.answer == "*3|$7|message|$1|a|$1|1")
    }

    @Test func `a pattern stands for all channels that it describes`() {
        #expect(
            listener.call("PSUBSCRIBE n.* n.?", "SUBSCRIBE n.1")
                == "*3|$10|psubscribe|$3|n.*|:1|*3|$10|psubscribe|$3|n.?|:2|*3|$9|subscribe|$3|n.1|:3"
        )
        #expect(client.call("PUBLISH n.1 x", "PUBLISH n.10 y", "PUBLISH N.1 z") == ":3|:1|:0")
        #expect(
            heard == "*3|$7|message|$3|n.1|$1|x|*4|$8|pmessage|$3|n.*|$3|n.1|$1|x"
                + "|*4|$8|pmessage|$3|n.?|$3|n.1|$1|x|*4|$8|pmessage|$3|n.*|$4|n.10|$1|y")
    }

    @Test func `who unsubscribes gets no more`() {
        _ = listener.call("SUBSCRIBE a b c", "PSUBSCRIBE *")
        #expect(
            listener.call("UNSUBSCRIBE b x")
                == "*3|$11|unsubscribe|$1|b|:3|*3|$11|unsubscribe|$1|x|:3")
        #expect(listener.call("PUNSUBSCRIBE") == "*3|$12|punsubscribe|$1|*|:2")
        #expect(client.call("PUBLISH b 1") == ":0")
        #expect(
            listener.call("UNSUBSCRIBE") == "*3|$11|unsubscribe|$1|a|:1|*3|$11|unsubscribe|$1|c|:0")
        #expect(listener.call("UNSUBSCRIBE", "GET k") == "*3|$11|unsubscribe|$-1|:0|$-1")
        #expect(client.call("PUBLISH a 1") == ":0")
        #expect(harness.collectedBytes == 0)
    }

    @Test func `messages of other members' clients come as well, in the order of the log`() throws {
        _ = listener.call("SUBSCRIBE a")
        client.ask("PUBLISH a 1", "PUBLISH a 2")
        harness.turn()
        try harness.commitElsewhere("PUBLISH a 0")
        #expect(heard == (0...2).map { "*3|$7|message|$1|a|$1|\($0)" }.joined(separator: "|"))
    }

    /// As Celery tells of a result.
    @Test func `who gets a message can read what was written with it`() throws {
        #expect(
            listener.call("HELLO 3", "READONLY", "SUBSCRIBE done").hasSuffix(
                ">3|$9|subscribe|$4|done|:1"))
        #expect(
            client.call("MULTI", "SETEX result 60 42", "PUBLISH done result", "PING", "EXEC")
                == "+OK|+QUEUED|+QUEUED|+QUEUED|*3|+OK|:1|+PONG")
        #expect(heard == ">3|$7|message|$4|done|$6|result")
        #expect(listener.call("GET result") == "$2|42")
    }

    @Test
    func `what was published before somebody subscribes does not come, however late it is applied`()
        throws
    {
        listener.ask("SUBSCRIBE a")
        harness.turn()
        // Committed before the leader is asked where the log is, and applied here only now.
        try harness.commitElsewhere("PUBLISH a old")
        harness.confirm()
        try harness.commitElsewhere("PUBLISH a new")
        #expect(heard == "*3|$9|subscribe|$1|a|:1|*3|$7|message|$1|a|$3|new")
    }

    @Test func `without a leader one can subscribe all the same`() {
        listener.ask("SUBSCRIBE a")
        harness.turn()
        harness.fail(.unavailable)
        #expect(heard == "*3|$9|subscribe|$1|a|:1")
        #expect(client.call("PUBLISH a 1") == ":1")
    }

    @Test func `by RESP2 a client that has subscribed can say little else`() {
        // The second waits until it is known whether the first makes it a mistake.
        listener.ask("SUBSCRIBE a", "GET k", "PING", "PING x")
        #expect(
            heard == "*3|$9|subscribe|$1|a|:1|-ERR Can't execute 'get': only (P|S)SUBSCRIBE /"
                + " (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"
                + "|*2|$4|pong|$0||*2|$4|pong|$1|x")
        #expect(listener.call("RESET", "GET k", "PING") == "+RESET|$-1|+PONG")
        #expect(client.call("PUBLISH a 1") == ":0")
        _ = listener.call("SUBSCRIBE a")
        #expect(listener.call("QUIT") == "+OK")
        #expect(listener.isClosed)
        #expect(client.call("PUBSUB NUMSUB a") == "*2|$1|a|:0")
    }

    @Test func `by RESP3 it can say all, and messages come between the replies`() {
        _ = listener.call("HELLO 3", "SUBSCRIBE a")
        #expect(
            listener.call("SET k 1", "PUBLISH a x", "GET k", "PING")
                == "+OK|:1|$1|1|+PONG|>3|$7|message|$1|a|$1|x")
        // A reply that is still owed holds up no message.
        listener.ask("SET k 2")
        harness.turn()
        let write = harness.writes.removeFirst()
        #expect(client.call("PUBLISH a y") == ":1")
        #expect(listener.answer == ">3|$7|message|$1|a|$1|y")
        harness.writes.append(write)
        #expect(heard == "+OK")
    }

    @Test func `a client gets the reply to EXEC before the messages that it has published`() {
        _ = listener.call("HELLO 3", "SUBSCRIBE a", "MULTI", "PUBLISH a x", "PUBLISH a y")
        #expect(listener.call("EXEC") == "*2|:1|:1|>3|$7|message|$1|a|$1|x|>3|$7|message|$1|a|$1|y")
    }

    @Test func `PUBSUB tells who listens on this member`() {
        _ = listener.call("SUBSCRIBE b ab", "PSUBSCRIBE x* y*")
        let other = harness.connect()
        _ = other.call("SUBSCRIBE b", "PSUBSCRIBE x*")
        #expect(client.call("PUBSUB CHANNELS") == "*2|$2|ab|$1|b")
        #expect(client.call("PUBSUB CHANNELS a*") == "*1|$2|ab")
        #expect(client.call("PUBSUB NUMSUB b c") == "*4|$1|b|:2|$1|c|:0")
        #expect(client.call("PUBSUB NUMPAT") == ":2")
        #expect(
            client.call("PUBSUB NUMPAT x")
                == "-ERR wrong number of arguments for 'pubsub|numpat' command")
        #expect(
            client.call("PUBSUB NOBODY") == "-ERR unknown subcommand 'NOBODY'. Try PUBSUB HELP.")
        #expect(client.call("CLIENT LIST").contains("flags=P db=0 sub=2 psub=2"))
        other.hangUp()
        listener.hangUp()
        #expect(client.call("PUBSUB CHANNELS", "PUBSUB NUMPAT") == "*0|:0")
        #expect(harness.collectedBytes == 0)
    }

    @Test func `a repeat is answered, and sends nothing again`() {
        _ = listener.call("SUBSCRIBE a")
        #expect(client.call("KV.IDEM t PUBLISH a x") == ":1")
        #expect(client.call("KV.IDEM t PUBLISH a x") == ":0")
        #expect(heard == "*3|$7|message|$1|a|$1|x")
    }

    @Test func `who leaves more than a bound untaken is sent away, and nobody else`() {
        let other = harness.connect()
        _ = listener.call("SUBSCRIBE a")
        _ = other.call("SUBSCRIBE a")
        listener.take(0)
        let text = String(repeating: "x", count: 4_000)
        for _ in 0..<2 { #expect(client.call("PUBLISH a \(text)") == ":2") }
        #expect(client.call("PUBLISH a \(text)") == ":1")
        #expect(listener.isClosed && !other.isClosed)
        #expect(harness.statistics.connectionsEvicted == 1)
        #expect(client.call("PUBLISH a x") == ":1")
        #expect(harness.collectedBytes == 98 - 1)
    }

    /// With 80 KB there is not room for all of it.
    @Test(arguments: [(10, 1_000), (1, 8_000)])
    func `what waits for clients to take it has one bound for all`(messages: Int, bytes: Int) {
        let harness = GatewayHarness {
            $0.clientMemory = 100_000
            $0.assuredBytes = 1_000
        }
        let listeners = (0..<10).map { _ in harness.connect() }
        for listener in listeners {
            _ = listener.call("SUBSCRIBE a")
            listener.take(0)
        }
        let client = harness.connect()
        for _ in 0..<messages {
            _ = client.call("PUBLISH a \(String(repeating: "x", count: bytes))")
        }
        #expect(harness.heldBytes <= 60_000)
        #expect(listeners.contains { $0.isClosed } && listeners.contains { !$0.isClosed })
    }

    @Test func `of many patterns those are found that describe a name`() {
        let patterns = [
            "", "*", "*b", "a*", "ab?", "[ab]*", "a\\*", "abc", "abc*", "abcd", "\\abc", "x*",
        ].map { Array($0.utf8) }
        let names = ["", "a", "a*", "abc", "abcd", "xb"].map { Array($0.utf8) }
        var index = PatternIndex()
        for pattern in patterns { index.insert(pattern) }
        for count in patterns.indices.reversed() {
            for name in names {
                let expected = patterns[...count].filter { GlobPattern.matches(name, $0) }
                #expect(Set(index.patterns(matching: name)) == Set(expected))
            }
            index.remove(patterns[count])
        }
    }

    @Test func `who has missed messages because the member was sent a state learns it by the end`()
    {
        _ = listener.call("SUBSCRIBE a")
        harness.backEnd.applied(harness.node.applier.machine, at: LogIndex(1000))
        harness.run()
        #expect(listener.isClosed && !client.isClosed)
    }

    @Test func `a message is no part of the state`() throws {
        let (bench, other) = (StoreBench(), StoreBench())
        #expect(try bench.run("PUBLISH a x") == .published(0))
        try other.run("DEL a")
        #expect(bench.store.stateHash == other.store.stateHash)
        #expect(bench.captured == other.captured)
    }
}
