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
        #expect(leader.core.isHandingOver)
        for _ in 0..<10 {
            leader.pass(options.heartbeatInterval)
            leader.hear(voter)
            #expect(leader.core.leaseEnd(at: leader.now) == nil)
        }
        #expect(leader.core.mayAppend)
    }

    // §4.2.2, pitfall 24. Those who stay may lack the entry, and can't win against who has it.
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
}
