// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Leadership that is handed over (dissertation §3.10).
extension LogJudge {
    /// Where a member stands after a turn; to be called before ``sees(_:_:_:of:leads:)``.
    mutating func checkTransfer(_ glance: Replica.Glance, of member: Int) {
        let before = ghosts[member].handOverEnd
        ghosts[member].handOverEnd = glance.handOverEnd
        // One may end and the next begin in the same turn.
        guard before != nil, glance.handOverEnd == before,
            glance.hardState.term == ghosts[member].memory.hardState.term,
            glance.log.lastIndex > ghosts[member].memory.lastIndex
        else { return }
        fail(
            "a leader that hands over appends nothing",
            found: "\(members[member]) has entry \(glance.log.lastIndex)",
            expected: "its log up to \(ghosts[member].memory.lastIndex)")
    }

    /// Whether the leader of a term has sent TimeoutNow.
    func hasToldSuccessor(in term: Term) -> Bool {
        ghosts.contains { $0.toldSuccessorIn == term }
    }

    /// A leader has a member campaign: one that has all of its log on disk.
    mutating func told(_ successor: MemberID, by leader: Int, in term: Term) {
        successorsTold += 1
        ghosts[leader].toldSuccessorIn = term
        // It may have gone on meanwhile, in the same turn.
        guard ghosts[leader].handOverEnd != nil else { return }
        checkMatch(ghosts[leader].memory.lastIndex, of: successor, leader: leader, in: term)
    }
}
