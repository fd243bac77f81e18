// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVGateway
@testable import KVRouting
@testable import KVStateMachine
@testable import Raft

@Suite struct LockQueueTests {
    let harness = GatewayHarness()

    /// An aborted transaction may still have locks in later groups, for which the other one may be waiting.
    @Test(arguments: [false, true])
    func `a decide waits for another transaction's lock, unless its home has aborted it`(
        isAborted: Bool
    ) throws {
        let cluster = try TransactionBench()
        var first = try cluster.attempt(.multi("INCR b", "INCR a"))
        let second = try cluster.attempt(.multi("INCR b", "INCR a"))
        try first.prepare()
        if isAborted {
            try first.send(first.plan.prepare(0, first.id, waits: true), to: 0)
            try first.abort(0)
        }
        try second.send(second.plan.prepare(0, second.id, waits: true), to: 0)

        let queue = LockQueue(harness.backEnd.member)
        queue.table = cluster[first.plan.parts[0].group].leader.store.transactions
        let decide = try KVCommand(
            first.plan.decide(first.id, waits: true, first.participants, as: .none))
        let ticket = try anyTicket()
        let logged = LogCommand(
            id: decide.id, makesDataGrow: false, expands: false, hasScripts: false)
        let request = Request(
            reply: ticket.reply, version: ticket.version, bytes: decide.encoded.indices,
            body: .log(logged))
        let step = decide.encoded.withUnsafeBytes { queue.admit(request, nil, $0, ticket) }
        #expect(step == (isAborted ? nil : .wait))
    }

    private func anyTicket() throws -> Ticket {
        var finished: Ticket?
        harness.backEnd.writes.observeOutcome = { ticket, _ in finished = ticket }
        #expect(harness.connect().call("SET a 1") == "+OK")
        return try #require(finished)
    }
}
