// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct `The pacing of ticks` {
    enum Reader: CaseIterable { case leader, follower }

    /// A leader that has just committed and applied a tick, after which the next timer is due so much later.
    private func leader(nextTimerIn delay: Int64) throws -> HearingReplica {
        var options = ReplicaOptions()
        options.idleTickInterval = .milliseconds(100)
        var member = try HearingReplica.started(isLeader: true, options)
        apply(in: &member, nextTimerIn: 1)
        member.pass(.milliseconds(1))
        #expect(lastIndex(member) == 2)
        try member.hear(
            .promise(.appendAccepted(AppendAccepted(term: Term(1), match: LogIndex(2)))))
        apply(in: &member, nextTimerIn: delay)
        return member
    }

    private func apply(in member: inout HearingReplica, nextTimerIn delay: Int64) {
        for entry in member.replica.takeCommitted(maximumBytes: 1000) {
            let due = ClusterTime(milliseconds: entry.time.milliseconds + delay)
            _ = member.replica.applied(entry, own: nil, deadline: due, at: member.now)
        }
    }

    private func lastIndex(_ member: borrowing HearingReplica) -> UInt64 {
        member.replica.core.log.lastIndex.rawValue
    }

    /// The milliseconds until the leader appends another tick.
    private func waitForTick(_ member: inout HearingReplica) -> Int {
        var waited = 0
        while lastIndex(member) == 2, waited < 200 {
            member.pass(.milliseconds(1))
            waited += 1
        }
        return waited
    }

    @Test func `a timer that nothing waits for fires after the idle interval`() throws {
        var member = try leader(nextTimerIn: 5)
        let waited = waitForTick(&member)
        #expect(waited == 100)
    }

    @Test func `work that is spread over several entries continues after the short interval`()
        throws
    {
        var member = try leader(nextTimerIn: 0)
        let waited = waitForTick(&member)
        #expect(waited == 10)
    }

    @Test(arguments: Reader.allCases, [(20, 0), (50, 70)])
    func `a read hastens the tick only if the timer is due`(
        reader: Reader, times: (timer: Int64, wait: Int)
    ) throws {
        var member = try leader(nextTimerIn: times.timer)
        member.pass(.milliseconds(30))
        switch reader {
        case .follower:
            try member.hear(.message(.readIndexRequest(ReadIndexRequest(term: Term(1), id: 1))))
        case .leader:
            _ = member.replica.read(1, at: member.now)
            member.pass(.milliseconds(0))
            let reply = HeartbeatReply(
                term: Term(1), round: member.replica.core.leadership?.reads.started ?? 0,
                received: LogIndex(2), durable: LogIndex(2), promise: .milliseconds(0))
            try member.hear(.message(.heartbeatReply(reply)))
        }
        let waited = waitForTick(&member)
        #expect(waited == times.wait)
    }
}
