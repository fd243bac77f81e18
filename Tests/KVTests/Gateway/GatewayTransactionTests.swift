// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

@Suite struct `MULTI and EXEC` {
    let harness = GatewayHarness()
    let client: GatewayHarness.Client

    init() { client = harness.connect() }

    @Test func `commands wait for EXEC, go into the log as one, and are answered by one array`() {
        client.ask("MULTI", "SET k 1", "INCR k", "GET k", "DEL k")
        harness.turn()
        #expect(client.answer == "+OK|+QUEUED|+QUEUED|+QUEUED|+QUEUED")
        #expect(harness.writes.isEmpty && harness.reads.isEmpty)
        client.ask("EXEC")
        harness.turn()
        #expect(harness.writes.map(\.batch.count) == [1])
        #expect(harness.reads.isEmpty)
        harness.run()
        #expect(client.answer == "*4|+OK|:2|$1|2|:1")
        #expect(client.call("EXISTS k", "MULTI", "EXEC") == ":0|+OK|*0")
    }

    @Test func `a whole transaction in one piece, between other commands, is answered in order`() {
        #expect(
            client.call("SET a 1|MULTI|INCR a|EXEC|GET a|MULTI|INCR a|EXEC".lines)
                == "+OK|+OK|+QUEUED|*1|:2|$1|2|+OK|+QUEUED|*1|:3")
    }

    @Test func `one that only reads costs no entry of the log, and sees one state`() {
        let other = harness.connect()
        #expect(client.call("MSET a 1 b 1") == "+OK")
        client.ask("MULTI", "GET a", "GET b", "EXEC")
        harness.turn()
        #expect(harness.writes.isEmpty)
        #expect(other.answer == "")
        other.ask("MSET a 2 b 2")
        harness.turn()
        harness.commit()
        harness.run()
        #expect(client.answer == "+OK|+QUEUED|+QUEUED|*2|$1|2|$1|2")
        // Behind writes that are under way it goes with them.
        #expect(client.call("SET a 3|MULTI|GET a|EXEC".lines) == "+OK|+OK|+QUEUED|*1|$1|3")
    }

    /// The reply to the first was merged with what was put aside for the second, and that trapped.
    @Test func `a number that was used for another transaction gets the reply to that one`() {
        #expect(client.call("KV.SESSION NEW") == ":1")
        #expect(
            client.call("MULTI|SET a 1|KV.ONCE 1 1 EXEC".lines) == "+OK|+QUEUED|*1|+OK")
        #expect(
            client.call("MULTI|SET a 2|SET b 2|PING|KV.ONCE 1 1 EXEC".lines)
                == "+OK|+QUEUED|+QUEUED|+QUEUED|*1|+OK")
        #expect(client.call("MGET a b") == "*2|$1|1|$-1")
    }

    /// The first one's outcome ended the second, and its SELECT was lost.
    @Test func `each of two transactions in one piece decides on its own database`() {
        #expect(client.call("WATCH k") == "+OK")
        #expect(harness.connect().call("SET k x") == "+OK")
        #expect(
            client.call(
                "MULTI|PING|EXEC|MULTI|SELECT 3|SET b 1|EXEC|SET c 1".lines)
                == "+OK|+QUEUED|*-1|+OK|+QUEUED|+QUEUED|*2|+OK|+OK|+OK")
        #expect(client.call("EXISTS b c", "SELECT 0", "EXISTS b c") == ":2|+OK|:0")
        // What is refused waits for the outcome, too.
        #expect(
            client.call("MULTI|SELECT 3|EXEC|EXEC x|EXISTS c".lines)
                == "+OK|+QUEUED|*1|+OK|-EXECABORT Transaction discarded because of: wrong number"
                + " of arguments for 'exec' command|:1")
    }

    @Test func `a command that fails stands in the array, and stops no other`() {
        #expect(client.call("SET k text") == "+OK")
        #expect(
            client.call("MULTI", "INCR k", "SET k 7 EX never", "MSET a 1 b", "SET k 8", "EXEC")
                == "+OK|+QUEUED|+QUEUED|+QUEUED|+QUEUED|*4"
                + "|-ERR value is not an integer or out of range"
                + "|-ERR value is not an integer or out of range"
                + "|-ERR wrong number of arguments for 'mset' command|+OK")
        #expect(client.call("GET k") == "$1|8")
    }

    @Test(arguments: [
        ("GET", "-ERR wrong number of arguments for 'get' command"),
        ("NONE", "-ERR unknown command 'NONE', with args beginning with: "),
        ("KV.SESSION NEW", "-ERR Command not allowed inside a transaction"),
        ("KV.IDEM t SET k 2", "-ERR Command not allowed inside a transaction"),
        ("SAVE", "-ERR Command not allowed inside a transaction"),
    ])
    func `if a command is refused, none is carried out`(line: String, refusal: String) {
        #expect(
            client.call("MULTI", "SET k 1", line, "SET k 3") == "+OK|+QUEUED|\(refusal)|+QUEUED")
        #expect(
            client.call("EXEC", "GET k")
                == "-EXECABORT Transaction discarded because of previous errors.|$-1")
    }

    @Test func `what makes no sense is refused, and changes nothing`() {
        #expect(
            client.call("EXEC", "DISCARD") == "-ERR EXEC without MULTI|-ERR DISCARD without MULTI")
        #expect(
            client.call("MULTI", "MULTI", "WATCH k", "SET k 1", "EXEC")
                == "+OK|-ERR MULTI calls can not be nested|-ERR WATCH inside MULTI is not allowed"
                + "|+QUEUED|*1|+OK")
    }

    @Test func `what is discarded does not take effect`() {
        #expect(client.call("MULTI", "SET k 1", "DISCARD", "GET k") == "+OK|+QUEUED|+OK|$-1")
        #expect(client.call("MULTI", "SET k 1", "RESET", "GET k") == "+OK|+QUEUED|+RESET|$-1")
    }

    @Test func `commands of the connection are answered in their places`() {
        #expect(
            client.call("MULTI", "PING", "SET k 1", "ECHO hi", "GET k", "UNWATCH", "EXEC")
                == "+OK|+QUEUED|+QUEUED|+QUEUED|+QUEUED|+QUEUED|*5|+PONG|+OK|$2|hi|$1|1|+OK")
        #expect(client.call("MULTI", "PING", "EXEC", "PING") == "+OK|+QUEUED|*1|+PONG|+PONG")
    }

    @Test func `it has one outcome, known or not`() {
        for (error, text) in [
            (ProposalError.outcomeUnknown, "-INDOUBT the write may or may not take effect"),
            (
                .rejected(.noLeader),
                "-CLUSTERDOWN no leader: retry, and check that a majority of members is reachable; not executed"
            ),
        ] {
            client.ask("MULTI", "SET k 1", "PING", "EXEC")
            harness.turn()
            harness.fail(error)
            harness.turn()
            #expect(client.answer.hasPrefix("+OK|+QUEUED|+QUEUED|" + text))
        }
        #expect(client.call("GET k") == "$-1")
    }

    @Test func `with a token it takes effect once, and a repeat gets the same answer`() {
        let lines = ["MULTI", "INCR k", "PING", "INCR k", "KV.IDEM t EXEC"]
        let answer = "+OK|+QUEUED|+QUEUED|+QUEUED|*3|:1|+PONG|:2"
        #expect(client.call(lines) == answer)
        #expect(harness.connect().call(lines) == answer)
        #expect(client.call("GET k", "KV.IDEM u EXEC") == "$1|2|-ERR EXEC without MULTI")
        let session = client.call("KV.SESSION NEW").dropFirst()
        for _ in 0..<2 {
            let answer = client.call("MULTI", "INCR k", "KV.ONCE \(session) 1 EXEC")
            #expect(answer == "+OK|+QUEUED|*1|:3")
        }
    }

    @Test func `until all members know it, none is carried out, not even in parts`() {
        harness.machineVersion = 1
        #expect(client.call("MULTI", "SET k 1") == "+OK|+QUEUED")
        #expect(
            client.call("EXEC").hasPrefix(
                "-EXECABORT Transaction discarded because of: 'exec' requires"))
        #expect(client.call("GET k") == "$-1")
    }

    @Test func `what is collected has a bound, and is given back`() {
        let harness = GatewayHarness { $0.maximumCollectedBytes = 200 }
        let (client, other) = (harness.connect(), harness.connect())
        let value = String(repeating: "v", count: 60)
        let refusal =
            "-BUSY the memory limit for queued transactions and watched keys is reached: retry later, or use a smaller transaction; not executed"
        #expect(client.call("MULTI", "SET k \(value)") == "+OK|+QUEUED")
        #expect(
            other.call("MULTI", "SET l \(value)", "EXEC").hasPrefix("+OK|\(refusal)|-EXECABORT"))
        #expect(other.call("WATCH \(value + value)") == refusal)
        client.hangUp()
        #expect(other.call("MULTI", "EXEC").hasPrefix("+OK|-EXECABORT"))
        #expect(other.call("MULTI", "SET l \(value)", "EXEC") == "+OK|+QUEUED|*1|+OK")
        #expect(harness.collectedBytes == 0)
    }
}

@Suite struct `WATCH` {
    let harness = GatewayHarness()
    let client: GatewayHarness.Client
    let other: GatewayHarness.Client

    init() {
        client = harness.connect()
        other = harness.connect()
    }

    @Test func `EXEC takes effect if nothing that is watched has changed`() {
        #expect(other.call("MSET k 1 l 1") == "+OK")
        #expect(client.call("WATCH k none", "GET k") == "+OK|$1|1")
        #expect(other.call("SET l 2") == "+OK")
        #expect(client.call("MULTI", "INCR k", "EXEC") == "+OK|+QUEUED|*1|:2")
    }

    @Test(arguments: [
        "SET k 1", "INCR k", "APPEND k 1", "MSET l 1 k 1", "DEL k", "EXPIRE k 100", "PERSIST t",
        "SET none 1", "FLUSHALL", "GETDEL k", "SETRANGE k 0 2", "SETBIT k 0 1",
    ])
    func `EXEC does nothing if a watched key was touched`(line: String) {
        #expect(other.call("SET k 1", "SET t 1 EX 100") == "+OK|+OK")
        #expect(client.call("WATCH k t none") == "+OK")
        _ = other.call(line)
        #expect(client.call("MULTI", "SET done 1", "EXEC") == "+OK|+QUEUED|*-1")
        #expect(client.call("EXISTS done") == ":0")
        // It is watched no more.
        #expect(client.call("MULTI", "SET done 1", "EXEC") == "+OK|+QUEUED|*1|+OK")
    }

    @Test func `the client's own writes touch a key, too; what fails does not`() {
        #expect(client.call("SET k text", "WATCH k", "INCR k").hasPrefix("+OK|+OK|-ERR"))
        #expect(client.call("SETNX k 2", "MULTI", "GET k", "EXEC") == ":0|+OK|+QUEUED|*1|$4|text")
        #expect(
            client.call("WATCH k", "SET k 1", "MULTI", "GET k", "EXEC") == "+OK|+OK|+OK|+QUEUED|*-1"
        )
    }

    @Test func `a key that expires has changed`() {
        #expect(client.call("SET k 1 PX 100", "WATCH k") == "+OK|+OK")
        harness.tick(milliseconds: 100)
        #expect(client.call("MULTI", "SET k 2", "EXEC") == "+OK|+QUEUED|*-1")
    }

    @Test func `UNWATCH, DISCARD and RESET forget it`() {
        for lines in [["UNWATCH"], ["MULTI", "DISCARD"], ["RESET"]] {
            #expect(client.call("WATCH k") == "+OK")
            #expect(other.call("INCR k").hasPrefix(":"))
            _ = client.call(lines)
            #expect(client.call("MULTI", "PING", "EXEC") == "+OK|+QUEUED|*1|+PONG")
        }
    }

    @Test func `in one piece with what follows, it is as if each was sent alone`() {
        #expect(
            client.call("SET k 1|WATCH k|GET k|MULTI|INCR k|EXEC|UNWATCH|GET k".lines)
                == "+OK|+OK|$1|1|+OK|+QUEUED|*1|:2|+OK|$1|2")
        #expect(
            client.call("WATCH k|INCR k|MULTI|INCR k|EXEC|GET k".lines)
                == "+OK|:3|+OK|+QUEUED|*-1|$1|3")
        #expect(
            client.call("HELLO 3", "WATCH k", "INCR k", "MULTI", "PING", "EXEC").hasSuffix(
                "+QUEUED|_"))
    }

    @Test func `a WATCH that fails aborts the next transaction`() {
        client.ask("WATCH k")
        harness.turn()
        harness.fail(ReadError.unavailable)
        harness.turn()
        #expect(
            client.answer
                == "-CLUSTERDOWN no leader confirmed the read: retry, or send READONLY to allow stale reads; not executed"
        )
        #expect(client.call("MULTI", "SET k 1", "EXEC").hasPrefix("+OK|+QUEUED|-EXECABORT"))
        #expect(client.call("MULTI", "GET k", "EXEC") == "+OK|+QUEUED|*1|$-1")
    }

    @Test(arguments: [("WATCH k", true), ("UNWATCH", true), ("WATCH other", false)])
    func `a failed WATCH is forgotten when it is repeated or withdrawn`(next: String, runs: Bool) {
        client.ask("WATCH k")
        harness.turn()
        harness.fail(ReadError.unavailable)
        #expect(client.call(next, "MULTI", "SET k 1", "EXEC").hasSuffix("*1|+OK") == runs)
    }
}

extension String {
    var lines: [String] { split(separator: "|").map(String.init) }
}

extension GatewayHarness.Client {
    /// Sends commands in one piece and has everything done.
    func call(_ lines: [String]) -> String { call(lines.joined(separator: "\r\n")) }
}
