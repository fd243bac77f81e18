// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct `What a member knows by itself` {
    private final class Restored: RestoredState {
        let deadline: ClusterTime?

        init(deadline: ClusterTime) { self.deadline = deadline }
    }

    @Test func `a state from a snapshot is good for reads only until something in it is due`()
        throws
    {
        var member = try HearingReplica.started(isLeader: false)
        let last = member.now.wall
        let state = Restored(deadline: ClusterTime(milliseconds: last.milliseconds + 1))
        try member.restart(restoring: state)
        let settled = member.replica.settledTime
        #expect(settled == last)
    }

    @Test func `a lease answers at once while all is applied and nothing is due`() throws {
        var options = ReplicaOptions()
        options.core.usesLeases = true
        for (isApplied, wait) in [(true, 0), (false, 0), (true, 20)] as [(Bool, UInt64)] {
            var member = try HearingReplica.started(isLeader: true, options)
            let reply = HeartbeatReply(
                term: Term(1), round: member.replica.core.leadership?.reads.started ?? 0,
                received: LogIndex(1), durable: LogIndex(1),
                promise: options.core.electionTimeoutMinimum)
            try member.hear(.message(.heartbeatReply(reply)))
            for entry in member.replica.takeCommitted(maximumBytes: 1000) where isApplied {
                let due = ClusterTime(milliseconds: entry.time.milliseconds + 10)
                _ = member.replica.applied(entry, own: nil, deadline: due, at: member.now)
            }
            member.pass(.milliseconds(wait))
            let admission = member.replica.read(1, at: member.now)
            #expect(admission == (isApplied && wait == 0 ? .readable : .waits))
        }
    }

    @Test func `it believes that it was removed only from who knows newer members`() throws {
        var member = try HearingReplica.started(isLeader: false)
        var writer = ByteWriter()
        member.replica.core.configuration.write(to: &writer)
        try member.hear(member.append([(.configuration, writer.bytes)], commit: 2))
        for index in [LogIndex.zero, LogIndex(2), LogIndex(3)] {
            try member.hear(.membership(.dismissal(since: index)), from: HearingReplica.ids[2])
            let isRemoved = member.replica.memberships.removedSince != nil
            #expect(isRemoved == (index == LogIndex(3)))
        }
    }
}
