// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct `What a member knows by itself` {
    private final class Restored: RestoredState {
        let skipped: [CommandPosition] = []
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
        let settled = member.replica.applyQueue.settledTime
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

    @Test func `the answer to what a former life asked settles nothing`() throws {
        var member = try HearingReplica.started(isLeader: false)
        var ids: [UInt64] = []
        for life in 0..<2 {
            if life > 0 { try member.restart() }
            try member.hear(member.append([], commit: 1))
            try member.replica.changeMembers(
                [.remove(HearingReplica.ids[2])], after: nil, for: 1, at: member.now)
            member.frames = []
            member.pass(.milliseconds(1))
            for frame in member.frames {
                if case .membership(.request(let request)) = try WireMessage.decode(frame.bytes).1 {
                    ids.append(request.id)
                }
            }
        }
        try #require(ids.count == 2)
        for (id, waiting) in zip(ids, [true, false]) {
            let reply = MembershipReply(term: Term(1), id: id, result: .failure(.overloaded))
            try member.hear(.membership(.reply(reply)))
            let isWaiting = !member.replica.membership.calls.isEmpty
            #expect(isWaiting == waiting)
        }
    }

    @Test func `at its end it does not call a change undone that a leader was asked for`() throws {
        var member = try HearingReplica.started(isLeader: false)
        let changes = [MembershipChange.remove(HearingReplica.ids[2])]
        try member.replica.changeMembers(changes, after: nil, for: 1, at: member.now)
        member.pass(.milliseconds(1))
        try member.replica.changeMembers(changes, after: nil, for: 2, at: member.now)
        member.replica.close(.stopped, .stopped)
        var errors: [MembershipError] = []
        for (_, result) in member.replica.takeOutput().memberships {
            if case .failure(let error) = result { errors.append(error) }
        }
        #expect(errors == [.outcomeUnknown, .stopped])
    }

    @Test func `members whose entry was replaced do not come back with a restart`() throws {
        var member = try HearingReplica.started(isLeader: false)
        var writer = ByteWriter()
        member.replica.core.configuration.write(to: &writer)
        let previous = member.replica.core.logEnd
        try member.hear(member.append([(.configuration, writer.bytes)], commit: 1))
        let header = AppendHeader(
            term: Term(2), previous: previous, commit: LogIndex(1), attempt: 1)
        let other = LogEntry(
            kind: .termStart, group: .first, term: Term(2), index: LogIndex(2),
            time: member.now.wall, commands: [[]])
        try member.hear(.entries(header, [other]), from: HearingReplica.ids[2])
        try member.restart()
        let index = member.replica.core.configurations.newest.index
        #expect(index == .zero)
    }

    @Test func `entries that are replaced in the same turn are not written as committed`() throws {
        var member = try HearingReplica.started(isLeader: false)
        let header = AppendHeader(
            term: Term(2), previous: member.replica.core.logEnd, commit: LogIndex(2), attempt: 1)
        let other = LogEntry(
            kind: .termStart, group: .first, term: Term(2), index: LogIndex(2),
            time: member.now.wall, commands: [[]])
        let messages = [member.append([(.tick, [])], commit: 1), .entries(header, [other])]
        for (message, peer) in zip(messages, HearingReplica.ids[1...]) {
            let frame = Frame(peer: peer, channel: .bulk, bytes: message.encoded(member.header))
            try member.replica.receive(frame, at: member.now)
        }
        member.replica.endTurn(at: member.now)
        let commits = member.replica.takeOutput().logJobs.map(\.commit)
        #expect(commits == [LogIndex(1), LogIndex(2)])
    }

    @Test func `a leader's reads go by its own clock, whatever a follower's shows`() throws {
        let leader = try HearingReplica.started(isLeader: true)
        let own = leader.replica.clusterTime(at: leader.now)
        let time = ClockHandler.leaderTime(
            ClusterTime(milliseconds: 5), leader.replica.timekeeper, leader.replica.core,
            at: leader.now)
        #expect(time == own)
    }

    @Test func `it believes that it was removed only from who knows newer members`() throws {
        var member = try HearingReplica.started(isLeader: false)
        var writer = ByteWriter()
        member.replica.core.configuration.write(to: &writer)
        try member.hear(member.append([(.configuration, writer.bytes)], commit: 2))
        for index in [LogIndex.zero, LogIndex(2), LogIndex(3)] {
            try member.hear(.membership(.dismissal(since: index)), from: HearingReplica.ids[2])
            let isRemoved = member.replica.membership.removal.take() != nil
            #expect(isRemoved == (index == LogIndex(3)))
        }
    }
}
