// SPDX-License-Identifier: Apache-2.0

import KVGateway
import Raft
import Testing

@Suite struct `Changes of the members at the gateway` {
    @Test(arguments: [
        (MembershipError.outcomeUnknown, "-INDOUBT "), (.noLeader, "-CLUSTERDOWN "),
        (.stopped, "-CLUSTERDOWN "), (.overloaded, "-BUSY "), (.noVoterLeft, "-ERR "),
    ])
    func `are told as unknown, to be tried again, or refused`(
        error: MembershipError, code: String
    ) throws {
        let harness = GatewayHarness()
        let client = harness.connect()
        client.ask("KV.MEMBER REMOVE 2")
        harness.turn()
        let round = try #require(harness.memberChanges.first)
        round.finish(.failure(error))
        harness.turn()
        #expect(client.answer.hasPrefix(code))
    }

    @Test(arguments: [
        ("kvd-4.kvd:7379", true), ("[::1]:7379", true), ("10.0.0.4:7379", true), (":7379", false),
        ("[:7379", false), ("[]:7379", false), ("a:07379", false), ("a:+7379", false),
        ("a:0", false), ("a\u{1}b:7379", false), ("ä:7379", false),
    ])
    func `take only addresses that can be dialed, each written in one way`(
        address: String, isTaken: Bool
    ) {
        let harness = GatewayHarness()
        harness.connect().ask("KV.MEMBER ADD \(address)")
        harness.turn()
        #expect(harness.memberChanges.count == (isTaken ? 1 : 0))
    }
}
