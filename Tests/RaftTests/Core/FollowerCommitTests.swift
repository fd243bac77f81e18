// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct `A follower commits what it and the leader have synced` {
    private let writer = LoneCore.voters[1]
    private let other = LoneCore.voters[2]

    /// A leader that has committed entry 1, has synced entry 2, and was asked to announce that.
    private func leader(_ prepare: (inout RaftCore) -> Void = { _ in }) -> LoneCore {
        var leader = LoneCore()
        leader.elect()
        leader.hear(writer)
        prepare(&leader.core)
        leader.step(.append([EntryStub(term: Term(1), byteCount: 100)]))
        leader.step(.announceSync(to: writer, through: LogIndex(2)))
        return leader
    }

    private func reply(
        _ leader: inout LoneCore, from member: MemberID, received: UInt64, durable: UInt64
    ) {
        let reply = HeartbeatReply(
            term: Term(1), round: leader.core.leadership?.reads.started ?? 0,
            received: LogIndex(received), durable: LogIndex(durable))
        leader.step(.received(.heartbeatReply(reply), from: member))
    }

    private func readIndexes(_ leader: LoneCore) -> [UInt64] {
        leader.effects.compactMap {
            if case .readable(_, let index) = $0 { index.rawValue } else { nil }
        }
    }

    @Test func `not before its own sync`() throws {
        var follower = try HearingReplica.started(isLeader: false)
        follower.isDiskStuck = true
        try follower.hear(follower.append([(.tick, []), (.tick, [])], commit: 1))
        try follower.hear(.message(.syncNotice(SyncNotice(term: Term(1), index: LogIndex(2)))))
        #expect(follower.replica.core.commitIndex == LogIndex(1))
        follower.write(10)
        #expect(follower.replica.core.commitIndex == LogIndex(2))
    }

    @Test func `not with leases, with an older member, or as a learner`() {
        var plain = leader()
        plain.step(.announceSync(to: LoneCore.learners[0], through: LogIndex(2)))
        #expect(plain.core.readIndex == LogIndex(2))
        #expect(plain.core.leadership?.announcements[LoneCore.learners[0]] == .zero)
        #expect(leader { $0.setUsesLeases(true) }.core.readIndex == LogIndex(1))
        #expect(leader { $0.note(other, takesSyncNotices: false) }.core.readIndex == LogIndex(1))
    }

    @Test func `a read waits for an announced entry, also if the follower has restarted`() {
        var leader = leader()
        leader.step(.read(1))
        reply(&leader, from: other, received: 2, durable: 1)
        reply(&leader, from: writer, received: 0, durable: 0)
        #expect(readIndexes(leader) == [])
        leader.step(
            .receivedPromise(
                .appendAccepted(AppendAccepted(term: Term(1), match: LogIndex(2))), from: other))
        #expect(readIndexes(leader) == [2])
    }

    @Test func `a read does not wait for a follower whose disk is stalled`() {
        var leader = leader()
        leader.step(.read(1))
        reply(&leader, from: writer, received: 2, durable: 1)
        #expect(readIndexes(leader) == [1])
    }

    @Test func `a member that restarts without leases keeps an earlier promise`() throws {
        var follower = try HearingReplica.started(isLeader: false)
        try follower.restart()
        #expect(
            follower.replica.core.promisedUntil == follower.now.monotonic
                + CoreOptions().electionTimeoutMinimum)
    }
}
