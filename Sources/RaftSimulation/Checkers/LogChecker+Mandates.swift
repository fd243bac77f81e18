// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Checks of the votes and acknowledgments that elections and commits rely on. A mistake here does
// harm only together with further faults, so the checker reports the mistake itself.
extension LogChecker {
    /// Checks that a member does not vote for a candidate whose log is older than its own (dissertation §3.6.1).
    ///
    /// Call it after an iteration, before ``sees(_:_:_:of:leads:)``.
    mutating func checkVote(
        _ hardState: HardState, _ log: TermIndex, following leader: MemberID?, of member: Int
    ) {
        guard hardState != ghosts[member].memory.hardState, let candidate = hardState.vote,
            let position = members.firstIndex(of: candidate), position != member,
            let asked = requests[LogEnd(term: hardState.term, index: LogIndex(UInt64(position)))]
        else { return }
        // Skip the check if the leader of this term reached the member in the same iteration. Entries from that leader
        // arrived after the vote, and must not count when the voter's log is compared with the candidate's.
        guard log.lastTerm < hardState.term, leader == nil || leader == candidate else { return }
        let isNewer =
            log.lastTerm.rawValue > asked.term.rawValue
            || log.lastTerm == asked.term && log.lastIndex.rawValue > asked.index.rawValue
        if isNewer {
            fail(
                "a vote is given to a log that is as new as the voter's",
                found: "\(members[member]), whose log ends with entry \(log.lastIndex) of term "
                    + "\(log.lastTerm), votes for \(candidate) in term \(hardState.term)",
                expected:
                    "a candidate whose log ends later than entry \(asked.index) of term \(asked.term)"
            )
        }
    }

    /// Checks that a new leader has the votes of a majority, and that each vote was durable.
    mutating func checkMandate(of member: Int, in term: Term) {
        let own = HardState(term: term, vote: members[member])
        func hasVoted(_ voter: Int) -> Bool {
            voter == member
                ? ghosts[voter].durable.hardState == own
                : votes[LogEnd(term: term, index: LogIndex(UInt64(voter)))] == members[member]
        }
        if !decides(member, hasVoted) {
            fail(
                "a leader has the votes of a majority in its term",
                found: "\(members[member]) leads term \(term) with the votes of "
                    + "\(members.indices.filter(hasVoted).map { members[$0] })",
                expected: "a majority of \(ghosts[member].electorates.last?.sets ?? [])")
        }
    }

    /// Checks that a follower has the leader's log on disk up to the leader's match index for it.
    ///
    /// The check does not apply once the follower has moved to a later term, or has lost its data.
    mutating func checkMatch(
        _ match: LogIndex, of follower: MemberID, leader: Int, in term: Term
    ) {
        guard match > .zero, let position = members.firstIndex(of: follower) else { return }
        let durable = ghosts[position].durable
        guard durable.hardState.term <= term, !ghosts[position].isLost,
            ghosts[position].wiped.log.count == 1
        else { return }
        let mark = ghosts[leader].memory.mark(at: match)
        if mark == nil || durable.mark(at: match) != mark {
            fail(
                "what a leader counts on is on its followers' disks",
                found: "\(members[leader]), leader of term \(term), assumes that \(follower)'s log "
                    + "matches up to \(match)",
                expected:
                    "a lower match index: the log on disk (\(durable.lastIndex) entries) is shorter or differs"
            )
        }
    }
}
