// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

@Suite struct `A member that may have missed a change of users` {
    private let harness: GatewayHarness
    private let bob: GatewayHarness.Client

    init() {
        harness = GatewayHarness()
        bob = harness.user("~* +@all -@dangerous")
        harness.backEnd.fence.lease.isEnabled = true
        harness.advance(milliseconds: 2000)
        harness.turn()
    }

    private func confirmState() {
        _ = harness.node.probes.removeFirst().answer(
            harness.node.applier.machine, harness.node.applier.index)
    }

    private func restrictBob(_ rule: String) throws {
        try harness.commitElsewhere("KV.SETUSER bob \(rule)")
    }

    @Test func `confirms its state only before the first write after a pause`() {
        bob.ask("SET a 1")
        harness.turn()
        #expect(harness.writes.isEmpty && harness.probes.count == 1)
        confirmState()
        harness.run()
        for _ in 0..<3 {
            harness.advance(milliseconds: 1500)
            bob.ask("SET a 2")
            harness.turn()
            #expect(harness.probes.isEmpty && harness.writes.count == 1)
            harness.run()
        }
        #expect(bob.answer == "+OK|+OK|+OK|+OK")
    }

    @Test func `serves a whole pipeline after one slow confirmation`() {
        bob.ask("SET a 1", "SET b 2")
        harness.turn()
        harness.advance(milliseconds: 5000)
        harness.turn()
        confirmState()
        harness.turn()
        #expect(harness.probes.isEmpty && harness.writes.first?.batch.count == 2)
    }

    @Test func `refuses the writes that are no longer permitted when it has caught up`() throws {
        bob.ask("DEL a", "SET b 2")
        harness.turn()
        try restrictBob("-del")
        confirmState()
        harness.run()
        #expect(bob.answer == "-\(ErrorText.permissionsChanged)|+OK")
    }

    @Test func `refuses the reads that are no longer permitted when it has caught up`() throws {
        bob.ask("GET a", "EXISTS a")
        harness.turn()
        try restrictBob("-get")
        harness.confirm()
        harness.run()
        #expect(bob.answer == "-\(ErrorText.permissionsChanged)|:0")
    }

    @Test func `says that writes were not executed if no leader confirms its state`() {
        bob.ask("SET a 1", "SET b 2")
        harness.turn()
        harness.node.probes.removeFirst().fail(.unavailable)
        harness.turn()
        let error = ProposalError.rejected(.noLeader).replyText(isQuery: false)
        #expect(bob.answer == "-\(error)|-\(error)")
        #expect(harness.writes.isEmpty && harness.probes.isEmpty)
    }

    @Test func `keeps a write waiting while it applies long commands`() {
        bob.ask("SET a 1")
        harness.turn()
        harness.advance(milliseconds: 5000)
        harness.turn()
        harness.node.probes.removeFirst().fail(.overloaded)
        harness.turn()
        confirmState()
        harness.run()
        #expect(bob.answer == "+OK")
    }
}
