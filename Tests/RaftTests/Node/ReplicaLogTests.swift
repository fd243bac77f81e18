// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

/// Members that keep nothing in memory that they can read back.
@Suite struct `A log of which little is in memory` {
    private static let frugal = {
        var options = ReplicaOptions()
        options.windowBytes = 0
        return options
    }()

    /// Appends an entry that has been committed.
    private func hearCommand(_ member: inout HearingReplica) throws {
        let next = member.replica.core.logEnd.index.next
        try member.hear(member.append([(.commands, [0])], commit: next.rawValue))
        let commit = member.replica.core.commitIndex
        #expect(commit == next)
    }

    @Test func `what is committed stays in memory until it is on disk`() throws {
        var follower = try HearingReplica.started(isLeader: false, Self.frugal)
        follower.isDiskStuck = true
        for _ in 0..<2 { try hearCommand(&follower) }
        follower.write(1)
        let window = follower.replica.log.window
        #expect(window.first == LogIndex(3) && window.last == LogIndex(3))
    }

    @Test func `what has to be read back to be applied is asked for at once`() throws {
        var follower = try HearingReplica.started(isLeader: false, Self.frugal)
        try hearCommand(&follower)
        let isWaiting = follower.replica.hasCommitted
        let taken = follower.replica.takeCommitted(maximumBytes: .max)
        #expect(isWaiting && taken.isEmpty)
        follower.pass(.milliseconds(1))
        #expect(follower.reads.map(\.purpose) == [.apply])
        #expect(follower.reads.map(\.job.from) == [LogIndex(1)])
    }

    @Test(arguments: [false, true])
    func `what was replaced while it was read is sent to nobody`(isReplaced: Bool) throws {
        var leader = try HearingReplica.started(isLeader: true, Self.frugal)
        for (peer, match) in [(HearingReplica.ids[1], UInt64(2)), (HearingReplica.ids[2], 1)] {
            leader.replica.append(.tick, at: leader.now)
            leader.pass(.milliseconds(1))
            let accepted = AppendAccepted(term: Term(1), match: LogIndex(match))
            try leader.hear(.promise(.appendAccepted(accepted)), from: peer)
        }
        let read = try #require(leader.reads.last)
        #expect(read.purpose == .follower(HearingReplica.ids[2]) && read.job.from == LogIndex(2))
        leader.frames = []
        let entry = LogEntry(
            kind: .tick, group: .first, term: Term(isReplaced ? 0 : 1), index: LogIndex(2),
            time: leader.now.wall)
        leader.replica.logReadDone(read, [entry], at: leader.now)
        leader.pass(.milliseconds(1))
        #expect(leader.frames.contains { $0.channel == .bulk } != isReplaced)
    }
}
