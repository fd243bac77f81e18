// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVGateway
@testable import KVStateMachine
@testable import Raft

@Suite struct `Short commands that add much data` {
    private let harness = GatewayHarness { $0.dataset.maximumBytes = 5000 }
    private let client: GatewayHarness.Client
    private let refusal = "-" + KVError.outOfMemory.message

    init() {
        harness.node.applier.machine.limits.margin = 5000
        client = harness.connect()
    }

    @Test(arguments: [
        "SETRANGE c 9 x", "SETBIT c 9 1", "BITFIELD c SET u8 9 1", "BITOP NOT c a", "COPY a c",
        "SUNIONSTORE c s", "ZUNIONSTORE c 1 s", "SORT s STORE c", "PFADD c x",
    ])
    func `a pipeline adds none beyond the limit and its margin`(line: String) {
        // With this much room, the commands enter the log together.
        #expect(client.call("CONFIG SET maxmemory 15000") == "+OK")
        let answer = client.call("SETRANGE a 10999 x", "SETRANGE b 10999 x", line, "DEL a b c")
        #expect(answer == ":11000|:11000|\(refusal)|:2")
    }

    @Test func `nor does a transaction, in whichever database`() {
        let answer = client.call("SELECT 1", "MULTI", "SETRANGE a 10999 x", "COPY a b", "EXEC")
        #expect(answer.hasSuffix("*2|:11000|\(refusal)"))
    }

    @Test func `nor does a script by any command, but one may make room`() {
        let fill = "for i = 1, 9 do redis.call('SET', i, string.rep('x', 6000)) end"
        #expect(client.call("EVAL \"\(fill)\" 0").hasPrefix(refusal))
        #expect(client.call("EVAL \"return redis.call('DEL', 1, 2, 3)\" 0") == ":2")
    }

    @Test func `the limit goes into the log once, and nothing waits for it`() {
        for count in [3, 2] {
            client.ask("SETBIT a 1 0", "SETBIT a 2 0")
            harness.turn()
            #expect(harness.writes.map(\.batch.count) == [count])
            harness.run()
            #expect(client.answer == ":0|:0")
        }
    }

    @Test func `a limit that was lifted stops nothing`() {
        #expect(client.call("SETRANGE a 10999 x") == ":11000")
        #expect(client.call("CONFIG SET maxmemory 0", "COPY a b") == "+OK|:1")
    }

    @Test func `the limit stays out of the log until all members know of such`() {
        harness.machineVersion = 7
        #expect(client.call("SETRANGE a 10999 x", "COPY a b") == ":11000|:1")
    }

    @Test func `a member that starts from a snapshot refuses the same`() throws {
        let kv = StoreBench()
        try kv.run("KV.DATALIMIT 100")
        try kv.run("SETRANGE a 200 x")
        let restored = try StoreBench(restoring: kv.captured)
        restored.store.limits.margin = 0
        #expect(try restored.run("COPY a b") == .error(.outOfMemory))
    }

    @Test func `none is carried out key by key, which members would stop at different keys`() {
        for command in CommandID.all where command.expands {
            #expect(!command.isLong(1 << 20, steps: 1), "\(command.name)")
        }
    }

    @Test func `the limit of an entry ends with that entry`() throws {
        let kv = StoreBench()
        kv.store.limits.margin = 0
        try kv.run("KV.DATALIMIT 1000 1")
        try kv.run("SETRANGE a 200 x")
        try kv.run("KV.DATALIMIT 100 ENTRY")
        kv.index -= 1
        #expect(try kv.run("COPY a b") == .error(.outOfMemory))
        #expect(try kv.run("COPY a b") == .integer(1))
    }
}
