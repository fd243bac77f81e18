// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Checks when one member votes and campaigns, against its own record of what that member has received.
///
/// All times are readings of the member's boot clock.
struct ElectionChecker {
    /// The part of a member's state that determines how it votes.
    struct Voter {
        let hardState: HardState
        let role: Role
        let leader: MemberID?
        let logEnd: LogEnd

        init(_ glance: Replica.Glance) {
            (hardState, role, leader) = (glance.hardState, glance.role, glance.leader)
            logEnd = LogEnd(term: glance.log.lastTerm, index: glance.log.lastIndex)
        }
    }

    private let id: MemberID
    private let options: CoreOptions
    private let docket: Docket
    /// The last heartbeat that the member accepted; nil once the connection from its sender has broken.
    private var contact: (leader: MemberID, term: Term, until: MonotonicTime)?
    /// Until when the member has promised to vote for no other candidate. A leader's lease may rely on that promise.
    private var promisedUntil = MonotonicTime.zero
    /// Until when the member must not campaign, so that the candidate that it voted for has time to win.
    private var waitsUntil = MonotonicTime.zero
    /// The peers from which the member has just received a pre-vote request that it is allowed to grant. The list is
    /// cleared once the member's replies have been checked.
    private var mayGrant: [MemberID] = []

    /// - Parameter now: When the member began to serve. It may have made a promise just before it restarted.
    init(_ id: MemberID, options: CoreOptions, at now: MonotonicTime, docket: Docket) {
        (self.id, self.options, self.docket) = (id, options, docket)
        if options.usesLeases { promisedUntil = now + options.electionTimeoutMinimum }
    }

    mutating func acceptedHeartbeat(from leader: MemberID, in term: Term, at now: MonotonicTime) {
        contact = (leader, term, now + options.electionTimeoutMinimum)
    }

    mutating func promised(at now: MonotonicTime) {
        promisedUntil = now + options.electionTimeoutMinimum
    }

    mutating func disconnected(from peer: MemberID) {
        if contact?.leader == peer { contact = nil }
        waitsUntil = .zero
    }

    private func hasLiveLeader(in term: Term, at now: MonotonicTime) -> Bool {
        now < promisedUntil || contact.map { $0.term == term && now < $0.until } ?? false
    }

    mutating func received(
        _ request: VoteRequest, from peer: MemberID, before: Voter, after: Voter,
        at now: MonotonicTime
    ) {
        let isLed = before.role == .leader || hasLiveLeader(in: before.hardState.term, at: now)
        let isUpToDate = request.logEnd >= before.logEnd
        // A member that is or has a live leader must ignore a vote request, unless it comes from the target of a
        // leadership transfer whose log is up to date. A late request from such a target may still raise the term of a
        // member that hears no leader.
        if isLed, !(request.isTransfer && isUpToDate), after.hardState != before.hardState {
            docket.note(
                "a member that hears a live leader keeps its term and vote",
                found: "\(id) has \(after.hardState) after a vote request from \(peer)",
                expected: "\(before.hardState)")
        }
        if after.hardState.vote == peer, after.hardState != before.hardState {
            waitsUntil = now + options.electionTimeoutMinimum
        }
        if !isLed, isUpToDate, after.leader == nil, after.hardState == HardState(term: request.term)
        {
            docket.note(
                "a member that is free to vote grants its vote to an up-to-date candidate",
                found: "\(id) refused \(peer) in term \(request.term)", expected: "a vote")
        }
    }

    mutating func received(
        _ request: PreVoteRequest, from peer: MemberID, before: Voter, after: Voter,
        at now: MonotonicTime
    ) {
        if before.role != .leader, !hasLiveLeader(in: before.hardState.term, at: now),
            request.logEnd >= before.logEnd
        {
            mayGrant.append(peer)
        }
        guard after.hardState != before.hardState || after.role != before.role else { return }
        docket.note(
            "a pre-vote request changes nothing",
            found: "\(id) is \(after.role) with \(after.hardState) after a request from \(peer)",
            expected: "\(before.role) with \(before.hardState)")
    }

    func received(_ order: TimeoutNow, from peer: MemberID, before: Voter, after: Voter) {
        guard after.role == .candidate, after.hardState != before.hardState,
            order.term != before.hardState.term || peer != before.leader
        else { return }
        docket.note(
            "only the current leader can tell a member to campaign",
            found: "\(id) left term \(before.hardState.term) on an order of term \(order.term)",
            expected: "the order is ignored")
    }

    func grantedPreVote(to peer: MemberID) {
        guard !mayGrant.contains(peer) else { return }
        docket.note(
            "a pre-vote is granted only to an up-to-date log, and only without a live leader",
            found: "\(id) granted a pre-vote to \(peer)", expected: "a refusal")
    }

    func startedPreVote(_ core: borrowing RaftCore, at now: MonotonicTime) {
        if hasLiveLeader(in: core.term, at: now) || now < waitsUntil {
            docket.note(
                "a member waits an election timeout after a heartbeat or a vote",
                found: "\(id) started a pre-vote in term \(core.term)", expected: "no pre-vote yet")
        }
        let committed = core.configurations.step(at: core.commitIndex).configuration
        let mayLead = core.configuration.hasVote(id) || committed.hasVote(id)
        guard mayLead == (core.role == .follower) else { return }
        docket.note(
            "a member campaigns if it is a voter in its newest or its committed configuration",
            found: "\(id) is \(core.role) after its election timeout, with \(core.configuration)",
            expected: mayLead ? "a candidate" : "a follower")
    }

    /// Forgets which pre-votes the member may grant. Call it after all frames of an output have been checked.
    mutating func finishedOutput() { mayGrant.removeAll(keepingCapacity: true) }

    /// Checks that the member refuses other candidates for at least as long as it has promised for a leader's lease.
    /// - Parameter end: The time until which the member itself considers its promise binding.
    func checkPromise(endingAt end: MonotonicTime, at now: MonotonicTime) {
        guard now < promisedUntil, end < promisedUntil else { return }
        docket.note(
            "a member keeps the promise that a lease rests on",
            found: "\(id) is free to vote at \(end.nanoseconds) ns",
            expected: "not before \(promisedUntil.nanoseconds) ns")
    }
}
