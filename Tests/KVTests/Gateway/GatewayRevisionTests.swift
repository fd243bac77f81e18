// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVGateway

@Suite struct `KV.REVISION` {
    let harness = GatewayHarness()
    let client: GatewayHarness.Client

    init() { client = harness.connect() }

    @Test func `a key has another one after each change, and 0 if it is not there`() {
        #expect(client.call("KV.REVISION k") == ":0")
        let revisions = ["SET k 1", "SET k 1", "EXPIRE k 10", "SET other 1"].map { line in
            _ = client.call(line)
            return client.call("KV.REVISION k")
        }
        #expect(revisions == [":1", ":2", ":3", ":3"])
        #expect(client.call("SELECT 1", "KV.REVISION k") == "+OK|:0")
    }

    @Test func `a transaction does nothing if a key has another one than expected`() {
        _ = client.call("SET k 1")
        let expecting = "MULTI|KV.REVISION k 1|INCR k|EXEC"
        #expect(client.call(expecting.lines) == "+OK|+QUEUED|+QUEUED|*2|+OK|:2")
        #expect(harness.connect().call(expecting.lines) == "+OK|+QUEUED|+QUEUED|*-1")
        #expect(
            client.call("MULTI|KV.REVISION new 0|SET new 1|EXEC".lines)
                == "+OK|+QUEUED|+QUEUED|*2|+OK|+OK")
        #expect(client.call("MGET k new") == "*2|$1|2|$1|1")
    }

    @Test
    func `two changes that expect the same one are not both made, though they share an entry`() {
        let other = harness.connect()
        client.ask("MULTI", "KV.REVISION k 0", "SET k mine", "EXEC")
        other.ask("MULTI", "KV.REVISION k 0", "SET k theirs", "EXEC")
        harness.turn()
        #expect(harness.writes.count == 1)
        harness.run()
        #expect(client.answer == "+OK|+QUEUED|+QUEUED|*2|+OK|+OK")
        #expect(other.answer == "+OK|+QUEUED|+QUEUED|*-1")
    }

    @Test func `it is told when the writes before it are done, never from the middle of an entry`()
    {
        client.ask("SET k 1", "KV.REVISION k")
        harness.turn()
        #expect(harness.writes.map(\.batch.count) == [1])
        #expect(harness.reads.isEmpty)
        harness.run()
        #expect(client.answer == "+OK|:1")
    }

    @Test(arguments: [
        ("KV.REVISION k", "-ERR wrong number of arguments for 'kv.revision' command"),
        ("KV.REVISION k x", "-ERR value is not an integer or out of range"),
        ("KV.REVISION k -1", "-ERR value is not an integer or out of range"),
    ])
    func `a condition that is not understood has nothing carried out`(line: String, why: String) {
        #expect(client.call("MULTI", line, "SET k 1") == "+OK|\(why)|+QUEUED")
        #expect(
            client.call("EXEC", "GET k")
                == "-EXECABORT Transaction discarded because of previous errors.|$-1")
    }

    @Test func `a condition stands before all else, and in a transaction`() {
        #expect(client.call("KV.REVISION k 1").contains("send MULTI first"))
        #expect(
            client.call("MULTI", "SET k 1", "KV.REVISION k 0", "EXEC").hasPrefix(
                "+OK|+QUEUED|-ERR KV.REVISION key revision must come directly after"))
        #expect(client.call("EXISTS k") == ":0")
    }
}
