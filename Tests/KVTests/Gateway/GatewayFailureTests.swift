// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVGateway
@testable import Raft

/// What a client learns when something did not work: above all, whether its command was executed.
@Suite struct `Commands without an outcome` {
    let harness = GatewayHarness()

    @Test(arguments: [
        (
            ProposalError.outcomeUnknown,
            "-INDOUBT the write may or may not take effect: check its result before you retry, or send writes with KV.IDEM to make retries safe"
        ),
        (
            .rejected(.noLeader),
            "-CLUSTERDOWN no leader: retry, and check that a majority of members is reachable; not executed"
        ),
        (
            .rejected(.stopped),
            "-CLUSTERDOWN this member is shutting down: use another member; not executed"
        ),
        (
            .rejected(.overloaded),
            "-BUSY this member's write queue is full: retry later; not executed"
        ),
        (
            .rejected(.leaderBehind),
            "-BUSY the leader's write queue is full because its disk or the network is slow: retry later; not executed"
        ),
        (
            .rejected(.tooLarge),
            "-TOOLARGE the command exceeds the maximum size of a log entry: split it into smaller commands; not executed"
        ),
    ]) func `a write says whether it may take effect`(error: ProposalError, reply: String) {
        let client = harness.connect()
        client.ask("SET k v")
        harness.turn()
        harness.fail(error)
        harness.turn()
        #expect(client.answer == reply)
        #expect(!client.isClosed)
    }

    @Test func `a read in the log is never in doubt`() {
        let client = harness.connect()
        client.ask("SET k v", "GET k")
        harness.turn()
        harness.fail(ProposalError.outcomeUnknown)
        harness.turn()
        #expect(
            client.answer.hasSuffix(
                "|-CLUSTERDOWN the read timed out: retry, and check that a majority of members is reachable; not executed"
            ))
        #expect(harness.statistics.writesInDoubt == 1)
    }

    @Test(arguments: [
        (
            ReadError.unavailable,
            "-CLUSTERDOWN no leader confirmed the read: retry, or send READONLY to allow stale reads; not executed"
        ),
        (
            .overloaded,
            "-BUSY this member is busy with long commands or too many reads: retry later; not executed"
        ),
        (.stopped, "-CLUSTERDOWN this member is shutting down: use another member; not executed"),
    ]) func `a read that can't be confirmed was not executed`(error: ReadError, reply: String) {
        let client = harness.connect()
        client.ask("GET k", "INFO raft")
        harness.turn()
        // The round on local state is taken first, and fails like the other.
        harness.fail(error)
        harness.fail(error)
        harness.turn()
        #expect(client.answer == "\(reply)|\(reply)")
    }

    @Test func `a failed read lets the write behind it begin`() {
        let client = harness.connect()
        client.ask("GET k")
        harness.turn()
        client.ask("SET k v")
        harness.turn()
        harness.fail(ReadError.unavailable)
        harness.run()
        #expect(client.answer.hasSuffix("|+OK"))
    }

    @Test func `a read that failed may still be answered with a later one, once`() {
        let client = harness.connect()
        client.ask("GET k")
        harness.turn()
        client.ask("GET k")
        harness.turn()
        let first = harness.reads[0]
        harness.confirm(1)
        first.fail(.unavailable)
        harness.turn()
        #expect(client.answer == "$-1|$-1")
    }
}
