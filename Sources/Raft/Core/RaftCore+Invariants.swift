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
