// SPDX-License-Identifier: Apache-2.0

import KVGateway
import KVStateMachine
import Raft
import Testing

@Suite struct GatewayCommandSizeTests {
    let harness = GatewayHarness { $0.maximumCollectedBytes = 2000 }

    @Test func `the caller's name counts towards the size of a script call`() {
        harness.machineVersion = MachineVersion(16)
        let client = harness.user("+@all ~k")
        harness.machineVersion = StoreFeature.logHolds.version
        let size = (KVStore.maximumCommandBytes - 30) / 2
        let half = "$\(size)\r\n".bytes + [UInt8](repeating: 0, count: size) + "\r\n".bytes
        client.send("*5\r\n$4\r\nEVAL\r\n$8\r\nreturn 1\r\n$1\r\n0\r\n".bytes + half + half)
        #expect(client.call().hasPrefix("-TOOLARGE command exceeds"))
    }

    @Test func `a transaction is charged for all that it puts into the log`() {
        let client = harness.user("+@all ~k", String(repeating: "u", count: 1000))
        #expect(client.call("MULTI", "EVAL return 0") == "+OK|+QUEUED")
        #expect(client.call("EVAL return 0", "DISCARD").hasPrefix("-"))
        #expect(client.call("WATCH" + String(repeating: " k", count: 200)).hasPrefix("-"))
    }

    @Test(arguments: ["KV.IDEM t EXEC", "DISCARD", "RESET"])
    func `a transaction that has used up the budget can still end`(line: String) {
        let client = harness.connect()
        #expect(
            client.call("MULTI", "SET k " + String(repeating: "v", count: 1930)) == "+OK|+QUEUED")
        #expect(!client.call(line).hasPrefix("-"))
        #expect(client.call("PING") == "+PONG")
    }

    @Test(arguments: [
        ("KV.IDEM t PX 0 EXEC", "+PONG"), ("KV.ONCE 0 0 EXEC", "+PONG"),
        ("KV.IDEM t SET k EXEC", "+QUEUED"),
    ])
    func `a refused wrapper ends the transaction only if it carries EXEC`(
        line: String, next: String
    ) {
        let client = harness.connect()
        #expect(client.call("MULTI", line).hasPrefix("+OK|-"))
        #expect(client.call("PING") == next)
    }

    @Test func `overlong ACL rules are refused before they are parsed, but a long password is not`()
    {
        let client = harness.connect()
        let patterns = (0..<4000).map { "~\($0)" }.joined(separator: " ")
        #expect(client.call("ACL SETUSER u (+nosuch \(patterns))").hasPrefix("-TOOLARGE"))
        #expect(client.call("ACL SETUSER u >" + String(repeating: "p", count: 20_000)) == "+OK")
    }
}
