// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct `Who may lead, and on whose word` {
    private let voter = LoneCore.voters[1]

    // Dissertation §4.2.1.
    @Test func `what only learners have is not committed`() {
        var leader = LoneCore()
        leader.elect()
        for learner in LoneCore.learners { leader.hear(learner) }
        #expect(leader.core.commitIndex == LogIndex.zero)
        leader.hear(voter)
        #expect(leader.core.commitIndex == LogIndex(1))
    }

    // §6.4. The other two voters can elect somebody without a learner's knowing.
    @Test func `a read on a learner waits until a voter has confirmed the leader`() {
        var leader = LoneCore()
        leader.elect()
        leader.hear(voter)
        let learner = LoneCore.learners[0]
        let reply = ReadIndexReply(term: Term(1), id: 7, index: LogIndex(1))
        let answer = Effect.send(.readIndexReply(reply), to: learner)
        leader.step(.received(readIndexRequest(term: Term(1), id: 7), from: learner))
        leader.hear(learner)
        #expect(!leader.effects.contains(answer))
        leader.hear(voter)
        #expect(leader.effects.contains(answer))
    }

    // §6.4.1. The order to campaign may still be on its way, and no promise holds against it.
    @Test func `a leader that gives up handing over has no lease for the rest of its term`() {
        var options = CoreOptions()
        options.usesLeases = true
        var leader = LoneCore(options)
        leader.elect()
        leader.hear(voter)
        #expect(leader.core.leaseEnd(at: leader.now) != nil)
        leader.step(.transferLeadership(to: voter))
        #expect(leader.core.isTransferringLeadership)
        for _ in 0..<10 {
            leader.pass(options.heartbeatInterval)
            leader.hear(voter)
            #expect(leader.core.leaseEnd(at: leader.now) == nil)
        }
        #expect(leader.core.mayAppend)
    }

    // §6.4.1. A lease spares the round of heartbeats; it does not say what others have committed.
    @Test func `a lease answers no read before an entry of the leader's term is committed`() {
        var options = CoreOptions()
        options.usesLeases = true
        var leader = LoneCore(options)
        leader.elect()
        let reply = HeartbeatReply(
            term: Term(1), round: leader.core.leadership?.reads.started ?? 0, received: .zero,
            durable: .zero, promise: options.electionTimeoutMinimum)
        leader.step(.received(.heartbeatReply(reply), from: voter))
        leader.step(.read(7))
        #expect(!leader.effects.contains(.readable(7, at: .zero)))
        leader.hear(voter)
        #expect(leader.effects.contains(.readable(7, at: LogIndex(1))))
    }

    // §4.2.2. The remaining voters may lack the entry, and then cannot get the vote of a member that has it.
    @Test func `who loses its vote campaigns until that is committed`() {
        let next = Configuration(
            voters: Array(LoneCore.voters[1...]), learners: [LoneCore.voters[0]])
        let entry = EntryStub(term: Term(1), byteCount: 50, meaning: .configuration(next))
        for (commit, role) in [(LogIndex.zero, Role.preCandidate), (LogIndex(1), Role.follower)] {
            var member = LoneCore()
            let header = AppendHeader(term: Term(1), previous: .zero, commit: commit, attempt: 1)
            member.step(.receivedEntries(header, [entry], from: voter))
            member.pass(.seconds(1))
            #expect(member.core.role == role)
        }
    }

    // §3.10. It would override the promises that the new leader's lease rests on.
    @Test func `a former leader's order to campaign is not obeyed`() {
        var member = LoneCore()
        let heartbeat = Heartbeat(term: Term(2), commit: .zero, round: 0)
        member.step(.received(.heartbeat(heartbeat), from: LoneCore.voters[2]))
        member.step(.received(.timeoutNow(TimeoutNow(term: Term(1))), from: voter))
        #expect(member.core.role == .follower)
    }

    // §6.4.1.
    @Test func `each answer to a heartbeat renews the promise that it speaks of`() {
        var options = CoreOptions()
        options.usesLeases = true
        var member = LoneCore(options)
        member.now = member.now + options.heartbeatInterval
        let heartbeat = Heartbeat(term: Term(1), commit: .zero, round: 1)
        member.step(.received(.heartbeat(heartbeat), from: voter))
        #expect(member.core.promisedUntil == member.now + options.electionTimeoutMinimum)
    }

    // The same member may lead again, and count its attempts from the beginning.
    @Test func `the rejection of an earlier term's append names no attempt`() {
        var member = LoneCore()
        let heartbeat = Heartbeat(term: Term(2), commit: .zero, round: 0)
        member.step(.received(.heartbeat(heartbeat), from: voter))
        let header = AppendHeader(term: Term(1), previous: .zero, commit: .zero, attempt: 5)
        member.step(.receivedEntries(header, [], from: voter))
        var attempts: [UInt64] = []
        for case .send(.appendRejected(let rejection), _) in member.effects {
            attempts.append(rejection.attempt)
        }
        #expect(attempts == [0])
    }

    // Figure 3.1.
    @Test func `who gives its vote leaves the candidate time to win`() {
        var member = LoneCore()
        member.now = member.core.deadline
        let request = VoteRequest(term: Term(1), logEnd: .zero)
        member.step(.receivedPromise(.voteRequest(request), from: voter))
        let earliest = member.now + member.core.options.electionTimeoutMinimum
        #expect(member.core.hardState.vote == voter)
        #expect(member.core.deadline >= earliest)
    }

    // §3.4. Members whose timeouts are equal split the vote again and again.
    @Test func `every election timeout is drawn anew, between the shortest and the longest`() {
        var member = LoneCore()
        let options = member.core.options
        var timeouts: Set<UInt64> = []
        for _ in 0..<20 {
            member.now = member.core.deadline
            member.step(.deadlinePassed)
            let timeout: Interval = member.core.deadline - member.now
            #expect(timeout >= options.electionTimeoutMinimum)
            #expect(timeout <= options.electionTimeoutMaximum)
            timeouts.insert(timeout.nanoseconds)
        }
        #expect(timeouts.count > 10)
    }
}
