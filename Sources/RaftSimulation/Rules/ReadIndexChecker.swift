// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Checks that a leader confirms its leadership before it answers a follower's read (dissertation §6.4).
struct ReadIndexChecker {
    private struct Key: Hashable {
        let peer: MemberID
        let id: UInt64
    }

    private struct Request {
        /// The last heartbeat round that was sent before the request first arrived.
        let round: UInt64
        /// The index of the configuration at that time.
        let configuredAt: LogIndex
        var hadLease: Bool
    }

    private let id: MemberID
    private let docket: Docket
    private var term = Term.zero
    private var sentRound: UInt64 = 0
    /// The highest round that each peer has answered in ``term``. Never iterated.
    private var answeredRounds: [MemberID: UInt64] = [:]
    /// Kept for the whole term, because a repeated request is answered again. Never iterated.
    private var requests: [Key: Request] = [:]

    init(_ id: MemberID, docket: Docket) { (self.id, self.docket) = (id, docket) }

    mutating func sent(_ heartbeat: Heartbeat) {
        if heartbeat.term > term { (term, answeredRounds, requests) = (heartbeat.term, [:], [:]) }
        sentRound = heartbeat.round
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

    /// - Parameters:
    ///   - indexTerm: The term of the entry at the read index.
    ///   - electorate: The leader's current voters.
    func sent(
        _ reply: ReadIndexReply, to peer: MemberID, indexTerm: Term?,
        electorate: LogJudge.Electorate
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
