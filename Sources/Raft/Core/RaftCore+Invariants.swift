// SPDX-License-Identifier: Apache-2.0

extension RaftCore {
    /// A description of the first invariant that does not hold; nil if all hold.
    ///
    /// Debug builds check this after every event. The simulator checks it after every event-loop iteration.
    package var invariantViolation: String? {
        if commitIndex > log.lastIndex { return "commit \(commitIndex) beyond \(log.lastIndex)" }
        if matched > log.lastIndex { return "matched \(matched) beyond \(log.lastIndex)" }
        if durability.durableIndex > log.lastIndex {
            return "durable \(durability.durableIndex) beyond \(log.lastIndex)"
        }
        if log.lastTerm > term { return "log term \(log.lastTerm) beyond term \(term)" }
        if sizes.last != log.lastIndex {
            return "sizes end at \(sizes.last), the log at \(log.lastIndex)"
        }
        if (leadership != nil) != (role == .leader) { return "\(role) with a leader's state" }
        if (campaign != nil) != (role == .preCandidate || role == .candidate) {
            return "\(role) with a candidate's state"
        }
        if role == .leader, leader != id { return "leader without knowing it" }
        if role == .leader, hardState.vote != id { return "leader without its own vote" }
        if commitIndex < log.base.index {
            return "commit \(commitIndex) before the log's base \(log.base.index)"
        }
        if configurations.newest.index > log.lastIndex {
            return "a configuration at \(configurations.newest.index), beyond the log"
        }
        if role == .candidate, hardState.vote != id { return "candidate without its own vote" }
        if role != .leader, leader == id { return "\(role) that takes itself for the leader" }
        if campaign != nil, leader != nil { return "\(role) that follows a leader" }
        if role == .leader, log.lastTerm != term { return "leader without an entry of its term" }
        if let reads = leadership?.reads, reads.confirmed > reads.started {
            return "read round \(reads.confirmed) confirmed before it started"
        }
        for progress in leadership?.progress ?? [] {
            if progress.match >= progress.next {
                return "match \(progress.match) not below next \(progress.next)"
            }
            if progress.match > log.lastIndex {
                return "member \(progress.member) matches beyond the log"
            }
        }
        return nil
    }
}

// Rules for how one event may change the state. Only debug builds check them.
extension RaftCore {
    /// The values before an event that ``assertTransition(from:)`` needs. It holds no references, so release builds
    /// optimize it away.
    struct SafetyState {
        let hardState: HardState
        let role: Role
        let lastIndex: LogIndex
        let commitIndex: LogIndex
        let matched: LogIndex
        let promisedUntil: MonotonicTime
    }

    @inline(__always)
    var safetyState: SafetyState {
        SafetyState(
            hardState: hardState, role: role, lastIndex: log.lastIndex, commitIndex: commitIndex,
            matched: matched, promisedUntil: promisedUntil)
    }

    @inline(__always)
    func assertTransition(from old: SafetyState) {
        assert(hardState.follows(old.hardState), "the term must not fall, nor a vote change")
        assert(commitIndex >= old.commitIndex, "the commit index must not decrease")
        assert(promisedUntil >= old.promisedUntil, "a lease promise must not be shortened")
        assert(
            term != old.hardState.term || matched >= old.matched,
            "the matching prefix must not shrink within a term")
        assert(
            role != .leader || term == old.hardState.term,
            "a member must persist a term before it leads in it")
        assert(
            old.role != .leader || role != .leader || log.lastIndex >= old.lastIndex,
            "a leader must not truncate its log")
        assert(
            term == old.hardState.term || !durability.isTermDurable,
            "a new term must wait for a disk write")
        assert(
            hardState == old.hardState || !durability.isHardStateDurable,
            "a new vote must wait for a disk write")
        assert(
            log.lastIndex == old.lastIndex || durability.durableIndex < log.lastIndex,
            "new entries must wait for a disk write")
        assert(
            durability.durableIndex == log.lastIndex
                || durability.persistedToken < durability.lastToken,
            "every entry must be on disk or in a pending write")
    }

    /// True if the state that a vote request, vote or acknowledgment reports to `receiver` is on disk.
    func isDurable(_ promise: Promise, for receiver: MemberID) -> Bool {
        guard promise.term == term, durability.isTermDurable else { return false }
        switch promise {
        case .voteRequest: return durability.isHardStateDurable && hardState.vote == id
        case .voteGranted: return durability.isHardStateDurable && hardState.vote == receiver
        case .appendAccepted(let acceptance): return acceptance.match <= durability.durableIndex
        }
    }
}
