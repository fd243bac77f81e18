// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Checks that a majority confirms a leader before it answers a follower's read or takes a lease (dissertation §6.4).
struct ReadIndexChecker {
    private struct Key: Hashable {
        let peer: MemberID
        let id: UInt64
    }

    private struct Request {
        /// The last heartbeat round that was sent before the read index request first arrived.
        let round: UInt64
        /// The log index of the configuration that was in force when the read index request first arrived.
        let configuredAt: LogIndex
        var hadLease: Bool
    }

    private let id: MemberID
    private let docket: Docket
    private var term = Term.zero
    private var sentRound: UInt64 = 0
    /// When each heartbeat round of ``term`` was first sent, in ascending order.
    private var sentTimes: [(round: UInt64, time: MonotonicTime)] = []
    private var checkedLeaseEnd = MonotonicTime.zero
    /// The highest heartbeat round that each peer has answered in ``term``. Never iterated.
    private var answeredRounds: [MemberID: UInt64] = [:]
    /// The followers' read index requests. They are kept for the whole term, because a repeated
    /// request is answered again. Never iterated.
    private var requests: [Key: Request] = [:]

    init(_ id: MemberID, docket: Docket) { (self.id, self.docket) = (id, docket) }

    mutating func sent(_ heartbeat: Heartbeat, at now: MonotonicTime) {
        if heartbeat.term > term {
            (term, answeredRounds, requests, sentTimes) = (heartbeat.term, [:], [:], [])
        }
        sentRound = heartbeat.round
        if sentTimes.last?.round != sentRound { sentTimes.append((sentRound, now)) }
    }

    /// Checks that a leader's lease is justified. A majority must have answered a heartbeat that was sent so recently
    /// that their promise not to vote lasts until `end`, at any allowed clock drift.
    mutating func checkLease(
        until end: MonotonicTime, among voters: Configuration, _ options: CoreOptions
    ) {
        guard end != checkedLeaseEnd, !sentTimes.isEmpty else { return }
        checkedLeaseEnd = end
        let drift = Double(options.clockDrift) / 1_000_000
        let timeout = Double(options.electionTimeoutMinimum.nanoseconds)
        let duration = Interval(nanoseconds: UInt64(timeout * (1 - drift) / (1 + drift)) + 1)
        let round = sentTimes.reversed().prefix { $0.time + duration >= end }.last?.round
        if let round, voters.quorumSatisfies({ $0 == id || answeredRounds[$0] ?? 0 >= round }) {
            return
        }
        docket.note(
            "a lease runs from a heartbeat that a majority has answered, less the clock drift",
            found: "\(id) holds a lease until \(end.nanoseconds) ns",
            expected: "an end at most \(duration.nanoseconds) ns after such a heartbeat was sent")
    }

    mutating func received(_ reply: HeartbeatReply, from peer: MemberID) {
        guard reply.term == term else { return }
        answeredRounds[peer] = max(answeredRounds[peer] ?? 0, reply.round)
    }

    mutating func received(
        _ request: ReadIndexRequest, from peer: MemberID, configuredAt: LogIndex, hasLease: Bool
    ) {
        guard request.term == term else { return }
        let key = Key(peer: peer, id: request.id)
        var known =
            requests[key] ?? Request(round: sentRound, configuredAt: configuredAt, hadLease: false)
        known.hadLease = known.hadLease || hasLease
        requests[key] = known
    }

    /// Checks that a read index is an entry of the leader's term, and that a lease or a quorum confirmed the leader.
    /// - Parameters:
    ///   - indexTerm: The term of the entry at the read index.
    ///   - electorate: The leader's current voters.
    func sent(
        _ reply: ReadIndexReply, to peer: MemberID, indexTerm: Term?,
        electorate: LogChecker.Electorate
    ) {
        if indexTerm != reply.term {
            docket.note(
                "a read index is an entry of the leader's own term",
                found: "\(id) answered \(peer) with entry \(reply.index)",
                expected: "an entry of term \(reply.term)")
        }
        guard reply.term == term, let request = requests[Key(peer: peer, id: reply.id)],
            !request.hadLease, request.configuredAt == electorate.index
        else { return }
        func confirms(_ voter: MemberID) -> Bool {
            voter == id || voter == peer || answeredRounds[voter] ?? 0 > request.round
        }
        guard !electorate.decides(confirms) else { return }
        docket.note(
            "a majority confirms the leader after a read has arrived",
            found: "\(id) answered \(peer), confirmed by \(electorate.members.filter(confirms))",
            expected: "a majority of \(electorate.sets)")
    }
}
