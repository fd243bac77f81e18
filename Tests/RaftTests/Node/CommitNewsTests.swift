// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct `A follower does not wait for a heartbeat to hear of a commit` {
    private func propose(to leader: inout HearingReplica) {
        var batch = ProposalBatch()
        batch.append { $0.write(UInt64(1)) }
        _ = leader.replica.propose(batch, at: leader.now)
        leader.pass(.milliseconds(0))
    }

    /// A leader that has just committed entry 2.
    private func leader() throws -> HearingReplica {
        var leader = try HearingReplica.started(isLeader: true)
        propose(to: &leader)
        try leader.hear(
            .promise(.appendAccepted(AppendAccepted(term: Term(1), match: LogIndex(2)))))
        #expect(leader.replica.core.commitIndex == LogIndex(2))
        leader.frames = []
        return leader
    }

    private func told(by frames: [Frame]) throws -> [MemberID] {
        try frames.compactMap { frame in
            guard case .message(.commitNotice(let notice)) = try WireMessage.decode(frame.bytes).1
            else { return nil }
            return notice.commit == LogIndex(2) ? frame.peer : nil
        }
    }

    @Test func `all are told, once, if no entry follows within two milliseconds`() throws {
        var leader = try leader()
        let deadline = leader.replica.deadline(at: leader.now)
        #expect(deadline == leader.now.monotonic + .milliseconds(2))
        leader.pass(.milliseconds(1))
        #expect(try told(by: leader.frames) == [])
        leader.pass(.milliseconds(1))
        leader.pass(.milliseconds(2))
        #expect(try told(by: leader.frames) == Array(HearingReplica.ids[1...]))
    }

    @Test func `the next entry is all the news that it takes`() throws {
        var leader = try leader()
        propose(to: &leader)
        leader.pass(.milliseconds(2))
        #expect(try told(by: leader.frames) == [])
    }

    @Test func `a read index tells it, as far as it has the leader's log`() throws {
        var follower = try HearingReplica.started(isLeader: false)
        try follower.hear(follower.append([(.tick, [])], commit: 1))
        let reply = ReadIndexReply(term: Term(1), id: 1, index: LogIndex(3))
        try follower.hear(.message(.readIndexReply(reply)))
        #expect(follower.replica.core.commitIndex == LogIndex(2))
    }
}
