// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Checks how a new leader finds where a follower's log diverges from its own (dissertation §3.5). A slow search, or
// resending entries that the follower has, is safe. But with a large gap it makes the follower useless for minutes.
extension LogChecker {
    /// The progress of one leader's search for the point where one follower's log diverges.
    struct Search {
        var term = Term.zero
        /// The log index at which the leader last probed whether the follower's log matches.
        var previous = LogIndex.zero
        /// The number of log indexes at which the leader has probed the follower so far.
        var count: UInt64 = 0
        /// The lowest index up to which the leader's and the follower's logs have matched at any time since the leader
        /// began to probe that follower.
        var common = LogIndex.zero
    }

    /// Checks that each probe of a leader skips a whole term, and never goes below the point where the logs diverge.
    /// - Returns: A coverage point if the search has just begun, and the logs differ by many entries.
    mutating func checkSearch(
        _ progress: Progress, leader: Int, in term: Term
    ) -> SimulationMark? {
        guard case .probe = progress.mode, progress.match == .zero,
            let follower = members.firstIndex(of: progress.member), !ghosts[follower].isLost
        else { return nil }
        let slot = leader * members.count + follower
        let previous = progress.next.previous
        let isNew = searches[slot].term != term
        guard isNew || searches[slot].previous != previous else { return nil }
        let common = commonIndex(leader, follower)
        if isNew { searches[slot] = Search(term: term, common: common) }
        // Count only the probes that move back. The leader may move forward again, to the start of its log, if it has
        // compacted the entries before that.
        if isNew || previous < searches[slot].previous { searches[slot].count += 1 }
        searches[slot].previous = previous
        searches[slot].common = min(searches[slot].common, common)
        if previous < searches[slot].common {
            fail(
                "a leader sends again nothing that it could know to be there",
                found: "\(members[leader]), leader of term \(term), goes back to entry \(previous) "
                    + "for \(progress.member)",
                expected: "at least \(searches[slot].common), up to which their logs agree")
        }
        // Each rejected probe must take the leader back a whole term. So allow the first probe, one per term, and one
        // for the position before the first entry.
        if searches[slot].count > term.rawValue + 2 {
            fail(
                "a leader finds where logs part with one question a term",
                found: "\(members[leader]), leader of term \(term), probes \(progress.member) at "
                    + "\(searches[slot].count) entries",
                expected: "at most \(term.rawValue + 2)")
        }
        guard isNew else { return nil }
        if ghosts[follower].memory.lastIndex - common > Self.longTail { return .longTail }
        return ghosts[leader].memory.lastIndex - common > Self.longGap ? .longGap : nil
    }

    /// A coverage point is reached if a follower lacks more than `longGap` of the leader's entries, or has more than
    /// `longTail` entries that the leader lacks.
    private static var longGap: Int { 100 }
    private static var longTail: Int { 20 }

    /// The last index up to which a follower's log matches the leader's, both on disk and in memory.
    private func commonIndex(_ leader: Int, _ follower: Int) -> LogIndex {
        let log = ghosts[leader].memory.log
        return [ghosts[follower].memory.log, ghosts[follower].durable.log].map { other in
            // Find the end of the common prefix by binary search. That works because each entry's `chain` hash covers
            // all earlier entries too.
            var (low, high) = (0, min(log.count, other.count))
            while high - low > 1 {
                let middle = (low + high) / 2
                if log[middle].chain == other[middle].chain { low = middle } else { high = middle }
            }
            return LogIndex(UInt64(low))
        }.min() ?? .zero
    }
}
