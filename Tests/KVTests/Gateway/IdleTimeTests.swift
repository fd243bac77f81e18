// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVGateway
@testable import KVStateMachine
@testable import Raft

@Suite struct `OBJECT IDLETIME` {
    private let harness: GatewayHarness = GatewayHarness()
    private let client: GatewayHarness.Client

    init() {
        harness.node.applier.versions.machine = harness.machineVersion
        client = harness.connect()
        harness.changeStatus { $0.configuration = nil }
        harness.refreshStatus()
        harness.run()
        _ = client.call("SET k v")
        harness.pass(seconds: 12)
    }

    @Test(arguments: ["TTL k", "TYPE k", "EXISTS k", "OBJECT ENCODING k", "MEMORY USAGE k"])
    func `counts the seconds, also while a key is inspected`(command: String) {
        _ = client.call(command)
        #expect(client.call("OBJECT IDLETIME k", "OBJECT IDLETIME none") == ":12|$-1")
    }

    @Test(arguments: ["GET k", "TOUCH k", "SETNX k w", "APPEND k w", "MGET none k"])
    func `starts again at a use of the key, in the order of a pipeline`(command: String) {
        let replies: String = client.call("OBJECT IDLETIME k", command, "OBJECT IDLETIME k")
        #expect(replies.hasPrefix(":12|") && replies.hasSuffix("|:0"))
    }

    @Test func `runs when it is queued in a transaction, until the first write`() {
        #expect(
            client.call("MULTI", "OBJECT IDLETIME k", "SET k w", "EXEC").hasSuffix("*2|:12|+OK"))
        #expect(client.call("MULTI", "SET k x", "OBJECT IDLETIME k", "EXEC").contains("-EXECABORT"))
    }

    @Test func `fails in the log, where it was 0 before machine version 17`() throws {
        let kv: StoreBench = StoreBench()
        kv.version = 16
        try kv.run("SET k v")
        #expect(try kv.run("OBJECT IDLETIME k") == .integer(0))
        kv.version = 17
        let script: [UInt8] = "return redis.call('OBJECT', 'IDLETIME', 'k')".bytes
        let reply: KVReply = try kv.run("EVAL", script, "0".bytes)
        #expect(reply.text?.hasPrefix("ERR OBJECT IDLETIME is not available") == true)
    }
}
