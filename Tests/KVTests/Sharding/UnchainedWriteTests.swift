// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import KVRouting
@testable import Raft

@Suite struct UnchainedWriteTests {
    let harness = GatewayHarness()

    @Test(arguments: [(14, true, false), (15, false, false), (15, true, true)])
    func `a write that meets a lock is retried only if it was logged with a chain`(
        version: Int, hasChain: Bool, isRetried: Bool
    ) throws {
        let client = harness.connect()
        harness.machineVersion = .init(UInt32(version))
        let ticket = try routedTicket(of: client)
        if hasChain { LockQueue(harness.backEnd.member).beginChain(of: ticket.client) }
        let command = LogCommand(
            id: Transaction.command, readConsistency: nil, makesDataGrow: false, expands: false,
            hasScripts: false)
        [UInt8]().withUnsafeBytes {
            harness.backEnd.writes.append(command, nil, $0, header: nil, .init(), ticket)
        }
        harness.turn()

        harness.machineVersion = 15
        let outcome = Applied(output: KVReply.locked, index: LogIndex(9))
        harness.writes.removeFirst().finish([ProposalResult(ordinal: 0, result: .success(outcome))])
        harness.turn()
        #expect(ticket.client.chain.isBroken == isRetried)
        #expect((client.answer == "-" + ErrorText.locked(home: nil)) == !isRetried)
    }

    /// The harness has no router, so this takes over the reply to a plain write.
    private func routedTicket(of client: GatewayHarness.Client) throws -> Ticket {
        var finished: Ticket?
        harness.backEnd.writes.observeOutcome = { ticket, _ in finished = ticket }
        #expect(client.call("SET a 1") == "+OK")
        client.ask("SET a 2")
        harness.turn()
        harness.writes.removeAll()
        let first = try #require(finished)
        return Ticket(
            client: first.client, reply: first.reply + 1, version: first.version,
            route: SlotRoute(slot: 0, epoch: 1))
    }
}
