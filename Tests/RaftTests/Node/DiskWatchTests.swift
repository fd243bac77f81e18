// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

/// When a word is said about a disk that does not answer.
@Suite struct `A disk that does not answer` {
    private let start = MonotonicTime(nanoseconds: 7_000_000_000)

    @Test func `it is told of once when it is silent for half a second, and when it answers`() {
        var watch = DiskWatch()
        #expect(watch.silence(at: start) == nil)
        watch.asked(1, at: start)
        watch.asked(2, at: start + .milliseconds(300))
        let early = watch.takeStall(at: start + .milliseconds(499))
        let first = watch.takeStall(at: start + .milliseconds(500))
        let again = watch.takeStall(at: start + .milliseconds(900))
        #expect(early == nil && first == .milliseconds(500) && again == nil)
        let answer = watch.answered(through: 2, at: start + .milliseconds(1000))
        #expect(answer == .milliseconds(1000))
        #expect(watch.silence(at: start + .seconds(9)) == nil)
    }

    @Test func `one that answers in time is not told of, however much it is asked`() {
        var watch = DiskWatch()
        for number in UInt64(1)...20 {
            let now = start + .milliseconds(400 * number)
            watch.asked(number + 1, at: now)
            let silence = watch.takeStall(at: now + .milliseconds(399))
            let answer = watch.answered(through: number, at: now + .milliseconds(399))
            #expect(silence == nil && answer == nil)
        }
    }
}

/// A leader whose disk does not answer, while its followers answer to every entry or to all at once.
@Suite struct `A leader with a silent disk` {
    private func isTransferringLeadership(after commits: Int) throws -> Bool {
        var leader = try HearingReplica.started(isLeader: true)
        leader.isDiskStuck = true
        leader.replica.disks.isStalled = true
        for number in 1...8 {
            var batch = ProposalBatch()
            batch.append(Int64(1))
            _ = leader.replica.propose(batch, at: leader.now)
            leader.pass(.milliseconds(1))
            guard number > 8 - commits else { continue }
            let end = leader.replica.core.logEnd.index
            let accepted = AppendAccepted(term: Term(1), match: end)
            for follower in HearingReplica.ids.dropFirst() {
                try leader.hear(.promise(.appendAccepted(accepted)), from: follower)
            }
            #expect(leader.replica.core.commitIndex == end)
        }
        return leader.replica.core.isTransferringLeadership
    }

    @Test func `it hands over if the disks of others go on, not if they are as slow`() throws {
        #expect(try isTransferringLeadership(after: 8))
        #expect(try !isTransferringLeadership(after: 2))
    }
}

@Suite struct `A leader with a full disk` {
    @Test(arguments: [1, 2]) func `it chooses a successor that is not degraded`(degraded: Int)
        throws
    {
        var leader = try HearingReplica.started(isLeader: true)
        let ids = HearingReplica.ids
        let accepted = AppendAccepted(term: Term(1), match: LogIndex(1))
        try leader.hear(.promise(.appendAccepted(accepted)), from: ids[2])
        leader.replica.core.degradedMembers = [ids[degraded]]
        let successor = MemberDisks().successor(leader.replica.core, at: leader.now.monotonic)
        #expect(successor == ids[3 - degraded])
    }

    /// The leader has heard from both followers, and only member 3 has used up its log budget.
    private func logSpace(isFull: Bool, shortFor time: Interval) throws -> LogSpace {
        var leader = try HearingReplica.started(isLeader: true)
        let ids = HearingReplica.ids
        let accepted = AppendAccepted(term: Term(1), match: LogIndex(1))
        try leader.hear(.promise(.appendAccepted(accepted)), from: ids[2])
        let now = leader.now.monotonic + time
        for place in 0..<2 { leader.replica.core.leadership?.progress[place].lastContact = now }
        var disks = MemberDisks()
        disks.isFull = isFull
        _ = disks.heard(from: ids[1], isFull: isFull, .sufficient, at: now)
        _ = disks.heard(from: ids[2], isFull: true, .low, at: leader.now.monotonic)
        _ = disks.heard(from: ids[2], isFull: true, .critical, at: now)
        return disks.logSpace(leader.replica.core, at: now)
    }

    @Test func `it waits for a slow member's snapshot, but not for ever`() throws {
        #expect(try logSpace(isFull: true, shortFor: .seconds(29)) == .critical)
        #expect(try logSpace(isFull: true, shortFor: .seconds(30)) == .sufficient)
    }

    @Test func `a group with space does not wait for one full member`() throws {
        #expect(try logSpace(isFull: false, shortFor: .seconds(1)) == .sufficient)
    }
}

@Suite struct `Nodes on one disk` {
    @Test func `each leaves the space that the others claim, while they exist`() {
        let reserves = LogRetentionBudget()
        let own = reserves.makeShare()
        do {
            let others = [reserves.makeShare(), reserves.makeShare()]
            for bytes in [500, 20] { for other in others { _ = other.claim(bytes) } }
            withExtendedLifetime(others) { #expect(own.claim(7) == 40) }
        }
        #expect(own.claim(7) == 0)
    }
}

/// Reads that may be a little old.
@Suite struct `A state that was the newest lately` {
    @Test func `it is good enough for who says so, until too long ago`() throws {
        var leader = try HearingReplica.started(isLeader: true)
        for entry in leader.replica.takeNext(maximumBytes: 1000).entries {
            _ = leader.replica.applied(entry, own: nil, deadline: nil, at: leader.now)
        }
        let limit = Interval.milliseconds(20)
        #expect(leader.replica.stateAge(at: leader.now) == nil)
        #expect(leader.replica.read(1, .recent(within: limit), at: leader.now) == .waits)
        leader.pass(.milliseconds(1))
        let round = try #require(leader.replica.core.leadership?.reads.started)
        let confirmed = HeartbeatReply(
            term: Term(1), round: round, received: .zero, durable: .zero)
        try leader.hear(.message(.heartbeatReply(confirmed)))
        #expect(leader.replica.stateAge(at: leader.now) == .milliseconds(1))
        #expect(leader.replica.read(2, .recent(within: limit), at: leader.now) == .readable)
        #expect(leader.replica.read(3, at: leader.now) == .waits)
        // What others wait for is none of its business.
        #expect(leader.replica.read(4, .recent(within: limit), at: leader.now) == .readable)
        leader.replica.withdrawRead(3)
        leader.pass(.milliseconds(30))
        #expect(leader.replica.read(5, .recent(within: limit), at: leader.now) == .waits)
    }
}

/// Requests that a node keeps until it has known a leader.
@Suite struct `What waits for the first leader` {
    private let start = MonotonicTime(nanoseconds: 7_000_000_000)

    @Test func `it is bounded in bytes, and one request always fits`() {
        var early = EarlyRequests<Int>()
        let taken = [(1, 500), (2, 1), (3, 0)].map { request, byteCount in
            early.keep(request, until: nil, byteCount: byteCount, limit: 100)
        }
        #expect(taken == [true, false, false])
        #expect(early.takeAll() == [1])
        let after = [(4, 60), (5, 40), (6, 1)].map { request, byteCount in
            early.keep(request, until: nil, byteCount: byteCount, limit: 100)
        }
        #expect(after == [true, true, false])
    }

    @Test func `who waits no longer is given up in time, and makes room`() {
        var early = EarlyRequests<Int>()
        let soon = start + .milliseconds(10)
        _ = early.keep(1, until: start + .seconds(1), byteCount: 50, limit: 100)
        _ = early.keep(2, until: soon, byteCount: 50, limit: 100)
        #expect(early.deadline == soon)
        let before = early.takeOverdue(at: start)
        let overdue = early.takeOverdue(at: soon)
        #expect(before.isEmpty && overdue == [2])
        #expect(early.deadline == start + .seconds(1))
        let fits = early.keep(3, until: nil, byteCount: 50, limit: 100)
        #expect(fits && early.takeAll() == [1, 3])
        #expect(early.deadline == nil)
    }
}
