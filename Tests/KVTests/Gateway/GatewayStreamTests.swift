// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

@Suite struct `Waiting for entries of streams` {
    let harness = GatewayHarness()
    let client: GatewayHarness.Client
    let other: GatewayHarness.Client
    let third: GatewayHarness.Client

    init() {
        client = harness.connect()
        other = harness.connect()
        third = harness.connect()
    }

    private func useRedis8Version() throws {
        let versions = Versions(machine: StoreFeature.redis8Commands.version)
        try harness.node.applier.begin(at: Origin(members: [], versions: versions))
    }

    private static func entry(_ key: String, _ id: String) -> String {
        "*1|*2|$1|\(key)|*1|*2|$3|\(id)|*2|$1|f|$1|v"
    }

    @Test func `XREAD gets what is there at once, and the next entry when it comes`() throws {
        _ = third.call("XADD a 1 f v")
        #expect(client.call("XREAD BLOCK 0 STREAMS a 0") == Self.entry("a", "1-0"))
        #expect(client.call("XREAD BLOCK 0 STREAMS a b $ $") == "")
        _ = other.call("HELLO 3")
        #expect(other.call("XREAD BLOCK 0 STREAMS b 0") == "")
        _ = third.call("XADD b 5 f v")
        #expect(client.answer == Self.entry("b", "5-0"))
        #expect(other.answer == "%1|$1|b|*1|*2|$3|5-0|*2|$1|f|$1|v")
        #expect(client.call("XREAD BLOCK 0 STREAMS a 1") == "")
        try harness.commitElsewhere("XADD a 2 f v")
        harness.run()
        #expect(client.answer == Self.entry("a", "2-0"))
        #expect(harness.backEnd.isIdle && harness.collectedBytes == 0)
    }

    @Test func `reading writes nothing to the log, and ends in time`() {
        #expect(client.call("XREAD BLOCK 1500 STREAMS a $", "PING") == "")
        harness.pass(seconds: 1)
        #expect(client.answer == "")
        harness.pass(seconds: 1)
        #expect(client.answer == "*-1|+PONG")
        #expect(harness.statistics.writeRounds == 0)
    }

    @Test func `an entry that is gone before it was read is none`() throws {
        _ = client.call("XREAD BLOCK 0 STREAMS a $")
        try harness.commitElsewhere("XADD a 1 f v")
        harness.turn()
        try harness.commitElsewhere("XDEL a 1")
        harness.run()
        #expect(client.answer == "")
        _ = third.call("XADD a 2 f v")
        #expect(client.answer == Self.entry("a", "2-0"))
    }

    @Test func `who waits in a group gets an entry that nobody else gets`() {
        _ = third.call("XGROUP CREATE a g $ MKSTREAM")
        #expect(client.call("XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS a >") == "")
        #expect(other.call("XREADGROUP GROUP g d COUNT 1 BLOCK 0 STREAMS a >") == "")
        let before = harness.statistics.writeRounds
        #expect(third.call("XADD a 1 f v") == "$3|1-0")
        #expect(client.answer == Self.entry("a", "1-0") && other.answer == "")
        #expect(harness.statistics.writeRounds == before + 2)
        #expect(third.call("XADD a 2 f v") == "$3|2-0")
        #expect(other.answer == Self.entry("a", "2-0"))
        #expect(third.call("XACK a g 1 2") == ":2")
        // What a consumer has already is told at once, and so is that there is nothing.
        #expect(client.call("XREADGROUP GROUP g c BLOCK 0 STREAMS a 0") == "*1|*2|$1|a|*0")
    }

    @Test func `XREAD with + gets the last entry, or waits for one`() {
        #expect(client.call("XREAD BLOCK 0 STREAMS a +") == "")
        _ = third.call("XADD a 1 f v")
        #expect(client.answer == Self.entry("a", "1-0"))
        _ = third.call("XADD a 2 f v")
        #expect(client.call("XREAD BLOCK 0 STREAMS a +") == Self.entry("a", "2-0"))
    }

    @Test func `a read with CLAIM wakes when an entry has been idle for long enough`() throws {
        try useRedis8Version()
        _ = third.call(
            "XADD a 1 f v", "XGROUP CREATE a g 0", "XREADGROUP GROUP g gone STREAMS a >")
        #expect(client.call("XREADGROUP GROUP g c BLOCK 0 CLAIM 2500 STREAMS a >") == "")
        let rounds = harness.statistics.writeRounds
        harness.pass(seconds: 2)
        #expect(client.answer == "" && harness.statistics.writeRounds == rounds)
        #expect(harness.backEnd.nextDeadline != nil)
        harness.pass(seconds: 1)
        #expect(client.answer == "*1|*2|$1|a|*1|*4|$3|1-0|*2|$1|f|$1|v|:3000|:1")
        #expect(harness.backEnd.isIdle)
    }

    @Test func `a read with CLAIM wakes for a released entry, and sleeps through a deleted one`()
        throws
    {
        try useRedis8Version()
        _ = third.call(
            "XADD a 1 f v", "XADD a 2 f v", "XGROUP CREATE a g 0",
            "XREADGROUP GROUP g gone STREAMS a >", "XNACK a g FAIL IDS 1 1", "XDEL a 1")
        #expect(client.call("XREADGROUP GROUP g c BLOCK 0 CLAIM 60000 STREAMS a >") == "")
        let rounds = harness.statistics.writeRounds
        harness.pass(seconds: 2)
        #expect(client.answer == "" && harness.statistics.writeRounds == rounds)
        #expect(third.call("XNACK a g FAIL IDS 1 2") == ":1")
        #expect(client.answer.hasPrefix("*1|*2|$1|a|*1|*4|$3|2-0|"))
    }

    @Test func `who waits in a group that is removed is told so`() {
        #expect(
            client.call("XREADGROUP GROUP g c BLOCK 0 STREAMS a >")
                == "-NOGROUP No such key 'a' or consumer group 'g' in XREADGROUP with GROUP option")
        _ = third.call("XGROUP CREATE a g $ MKSTREAM", "XGROUP CREATE b g $ MKSTREAM")
        _ = client.call("XREADGROUP GROUP g c BLOCK 0 STREAMS a >")
        _ = other.call("XREADGROUP GROUP g c BLOCK 0 STREAMS b >")
        _ = third.call("XGROUP DESTROY a g", "DEL b")
        #expect(client.answer.hasPrefix("-NOGROUP ") && other.answer.hasPrefix("-NOGROUP "))
        _ = third.call("XGROUP CREATE a g $")
        #expect(client.call("XREADGROUP GROUP g c BLOCK 0 STREAMS a >") == "")
        _ = third.call("SET a 1")
        #expect(client.answer.hasPrefix("-WRONGTYPE "))
        #expect(harness.backEnd.isIdle)
    }

    @Test func `in a transaction nobody waits`() {
        _ = third.call("XGROUP CREATE a g $ MKSTREAM")
        #expect(
            client.call(
                "MULTI", "XREAD BLOCK 0 STREAMS a $", "XREADGROUP GROUP g c BLOCK 0 STREAMS a >",
                "EXEC") == "+OK|+QUEUED|+QUEUED|*2|*-1|*-1")
    }

    @Test(.slow) func `very many entries are read in parts`() throws {
        var line = ""
        for id in 1...5000 { line += "XADD a \(id) f v\r\n" }
        third.send(line + "XADD b 1 f v\r\n")
        harness.run()
        let all = client.call("XREAD STREAMS a b 0 0")
        #expect(all.hasPrefix("*2|*2|$1|a|*5000|*2|$3|1-0|*2|$1|f|$1|v|*2|$3|2-0|"))
        #expect(all.hasSuffix("*2|$6|5000-0|*2|$1|f|$1|v|*2|$1|b|*1|*2|$3|1-0|*2|$1|f|$1|v"))
        #expect(client.call("XRANGE a - +").hasPrefix("*5000|*2|$3|1-0|*2|$1|f|$1|v|*2|$3|2-0|"))
    }

    @Test func `until all members know them, streams are refused`() {
        harness.machineVersion = 4
        #expect(client.call("XADD a * f v").hasPrefix("-ERR 'xadd' requires machine version 5,"))
    }

    @Test func `clients can ask where the keys are`() {
        #expect(
            client.call("COMMAND GETKEYS XREADGROUP GROUP g c COUNT 2 STREAMS a b > >")
                == "*2|$1|a|$1|b")
        #expect(
            client.call("COMMAND GETKEYS MSET a 1 b 2", "COMMAND GETKEYS PING")
                == "*2|$1|a|$1|b|-ERR The command has no key arguments")
    }
}
