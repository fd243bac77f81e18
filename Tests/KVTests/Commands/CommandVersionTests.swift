// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

@Suite struct `GETDEL, which came with machine version 2` {
    let harness = GatewayHarness()
    let client: GatewayHarness.Client

    init() { client = harness.connect() }

    @Test func `it answers the value and leaves no key`() {
        #expect(client.call("SET k v EX 10", "GETDEL k", "GETDEL k") == "+OK|$1|v|$-1")
        #expect(client.call("EXISTS k", "PTTL k") == ":0|:-2")
        harness.node.applier.machine._checkInvariants()
    }

    @Test func `a repeat gets the value again, and deletes nothing`() {
        #expect(client.call("SET k 1", "KV.IDEM t GETDEL k", "SET k 2") == "+OK|$1|1|+OK")
        #expect(client.call("KV.IDEM t GETDEL k", "GET k") == "$1|1|$1|2")
    }

    @Test func `options that came later wait for their own version`() {
        harness.machineVersion = 3
        #expect(client.call("SET k v", "EXPIRE k 10") == "+OK|:1")
        #expect(client.call("EXPIRE k 10 NX").hasPrefix("-ERR 'expire' requires machine version 4"))
        harness.machineVersion = 4
        #expect(client.call("EXPIRE k 10 NX") == ":0")
    }

    @Test func `until all members know it, it is refused and does not get into the log`() {
        harness.machineVersion = 1
        for line in ["GETDEL k", "KV.IDEM t GETDEL k"] {
            client.ask(line)
            harness.turn()
            #expect(harness.writes.isEmpty)
            #expect(
                client.answer
                    == "-ERR 'getdel' requires machine version 2, which some members do not support yet:"
                    + " upgrade the remaining members; not executed")
        }
        harness.machineVersion = 2
        #expect(client.call("GETDEL k") == "$-1")
    }
}
