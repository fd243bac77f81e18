// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Checks of leadership transfers (dissertation §3.10).
extension LogChecker {
    /// Checks that a leader appends nothing during a transfer. Call it before ``sees(_:_:_:of:leads:)``.
    mutating func checkTransfer(_ glance: Replica.Glance, of member: Int) {
        let before = ghosts[member].transferDeadline
        ghosts[member].transferDeadline = glance.transferDeadline
        // Check only if the same leadership transfer lasted through the iteration. One may end and the next begin
        // within an iteration, and the deadline tells them apart.
        guard before != nil, glance.transferDeadline == before,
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

    /// Records that a leader has sent TimeoutNow, and checks that the successor has the leader's whole log on disk.
    mutating func told(_ successor: MemberID, by leader: Int, in term: Term) {
        successorsTold += 1
        ghosts[leader].toldSuccessorIn = term
        // Skip the check if the transfer has already ended in this iteration, because the leader may have appended
        // entries since it sent TimeoutNow.
        guard ghosts[leader].transferDeadline != nil else { return }
        checkMatch(ghosts[leader].memory.lastIndex, of: successor, leader: leader, in: term)
    }
}
