// SPDX-License-Identifier: Apache-2.0

/// The votes collected in a pre-vote or an election.
struct Campaign: Sendable {
    /// The members that have granted their vote, without duplicates.
    var votes: [MemberID] = []
}

// Leader election (dissertation §3.4). Except in a leadership transfer, a pre-vote comes first (§9.6), so that a member
// that cannot win does not raise its term and depose a working leader.
extension RaftCore {
    /// True if this member must assume that there is a working leader (§6.2, §9.6). It then refuses pre-votes, and
    /// ignores vote requests for a higher term unless they are part of a leadership transfer.
    ///
    /// The result is true if this member is the leader, is bound by a lease promise, or has heard from the leader
    /// within the minimum election timeout and has not lost its connection since. A contact of any age counts until
    /// ``busyUntil``, which is set when this member applies a slow entry. The leader may be applying the same entry,
    /// which delays its heartbeats.
    private func isLeaderAlive(at now: MonotonicTime) -> Bool {
        if role == .leader || now < promisedUntil { return true }
        guard let contact = leaderContact else { return false }
        return now - contact < options.electionTimeoutMinimum || now < busyUntil
    }

    /// True if this member may campaign: it is a voter in the newest or in the committed configuration.
    ///
    /// A member that loses its vote through an uncommitted entry may still be needed as the leader. The remaining
    /// voters may lack that entry, and then cannot get the vote of a member that has it (§4.2.2).
    private var mayCampaign: Bool {
        configuration.hasVote(id)
            || configurations.step(at: commitIndex).configuration.hasVote(id)
    }

    /// Starts a pre-vote, which asks the voters whether this member could win an election, without raising the term.
    mutating func startPreVote(at now: MonotonicTime, into effects: inout Effects) {
        // A campaign includes this member's vote for itself, so postpone it while a lease promise forbids voting. A
        // restarted member may also have to wait until `campaignsFrom`.
        let earliest: MonotonicTime = max(promisedUntil, campaignsFrom)
        guard now >= earliest else {
            let delay = options.electionDelayAfterDisconnect
            electionDeadline = earliest + randomInterval(delay.lowerBound, delay.upperBound)
            return
        }
        restartElectionTimer(now)
        leader = nil
        leaderContact = nil
        if defersCampaigns, skippedCampaigns < 4 { return skippedCampaigns += 1 }
        // The request goes to learners too, and is sent even if this member is not a voter. If this member was removed
        // without knowing it, a receiver that has committed the removal tells it so. The only members left to do that
        // may be ones that were learners when it was removed.
        let request = PreVoteRequest(prospectiveTerm: term.next, logEnd: logEnd)
        for member in configuration.members where member.id != id {
            effects.add(.send(.preVoteRequest(request), to: member.id))
        }
        guard mayCampaign else { return }
        role = .preCandidate
        campaign = Campaign()
        countVote(of: id, as: .preCandidate, at: now, into: &effects)
    }

    /// Lets a newly started member campaign before ``campaignsFrom``. An election that was postponed
    /// until then starts soon.
    mutating func allowCampaigns(at now: MonotonicTime) {
        let end: MonotonicTime = exchange(&campaignsFrom, with: .zero)
        guard now < end, electionDeadline >= end else { return }
        let delay: ClosedRange<Interval> = options.electionDelayAfterDisconnect
        electionDeadline = now + randomInterval(delay.lowerBound, delay.upperBound)
    }

    /// Becomes a candidate: increments the term, votes for itself, and requests the other voters' votes.
    /// - Parameter isTransfer: True if the leader has asked for this election with `TimeoutNow`.
    mutating func startCampaign(
        forTransfer isTransfer: Bool = false, at now: MonotonicTime, into effects: inout Effects
    ) {
        assert(isTransfer || role == .preCandidate, "an election needs a pre-vote or a transfer")
        assert(isTransfer || now >= promisedUntil, "a lease promise forbids campaigning")
        assert(mayCampaign, "only a voter may become a candidate")
        restartElectionTimer(now)
        role = .candidate
        leader = nil
        leaderContact = nil
        campaign = Campaign()
        matched = .zero
        leaderSynced = .zero
        hardState = HardState(term: term.next, vote: id)
        persist(bringing: .term, into: &effects)
        let request = VoteRequest(term: term, logEnd: logEnd, isTransfer: isTransfer)
        for member in configuration.members
        where member.id != id && configuration.hasVote(member.id) {
            sendOnceDurable(
                .voteRequest(request), coveringLogTo: .zero, to: member.id, into: &effects)
        }
        // The candidate's own vote is counted only once it is on disk, like any other vote. See `persisted`.
    }

    /// Counts a vote or pre-vote, and with a majority starts the election or becomes the leader.
    /// - Parameter asked: The role in which the vote was requested. If the role has changed since, the vote is stale.
    mutating func countVote(
        of voter: MemberID, as asked: Role, at now: MonotonicTime, into effects: inout Effects
    ) {
        guard role == asked, var campaign, !campaign.votes.contains(voter) else { return }
        // Vote requests leave only once the term is on disk, so a vote that arrives before then answers none of them.
        guard asked != .candidate || durability.isTermDurable else { return }
        campaign.votes.append(voter)
        self.campaign = campaign
        guard configuration.quorumSatisfies({ campaign.votes.contains($0) }) else { return }
        switch asked {
        case .preCandidate: startCampaign(at: now, into: &effects)
        case .candidate: becomeLeader(at: now, into: &effects)
        case .follower, .leader: break
        }
    }

    mutating func receive(
        _ request: PreVoteRequest, from sender: MemberID, at now: MonotonicTime,
        into effects: inout Effects
    ) {
        // A pre-vote changes no state here, whether or not it is granted.
        // The logs are compared as for a real vote. Otherwise a member that cannot win would keep starting elections.
        // A refusal carries this member's term. Otherwise a member with the most up-to-date log but a lower term
        // would never learn the higher term, and could never win.
        let isGranted =
            request.prospectiveTerm > term && request.logEnd >= logEnd && !isLeaderAlive(at: now)
        if isGranted {
            let reply = PreVoteReply(term: request.prospectiveTerm, isGranted: true)
            effects.add(.send(.preVoteReply(reply), to: sender))
        } else {
            sendOnceTermIsDurable(
                .preVoteReply(PreVoteReply(term: term, isGranted: false)), to: sender,
                into: &effects)
        }
    }

    mutating func receive(
        _ reply: PreVoteReply, from sender: MemberID, at now: MonotonicTime,
        into effects: inout Effects
    ) {
        if !reply.isGranted {
            observe(reply.term, at: now, into: &effects)
        } else if reply.term == term.next {
            countVote(of: sender, as: .preCandidate, at: now, into: &effects)
        }
    }

    mutating func receive(
        _ request: VoteRequest, from sender: MemberID, at now: MonotonicTime,
        into effects: inout Effects
    ) {
        // While the leader is alive, ignore the request and its term, so that a candidate that is cut off from the
        // leader cannot depose it (§4.2.3). If the candidate's term really is higher, the leader learns that once the
        // candidate replies to a heartbeat.
        // The successor in a leadership transfer is exempt, unless its log is behind. In that case its request is
        // late: the leader has given up the transfer and appended more entries.
        if request.term > term, isLeaderAlive(at: now),
            !request.isTransfer || request.logEnd < logEnd
        {
            return
        }
        guard now >= promisedUntil || request.isTransfer else { return }
        observe(request.term, at: now, into: &effects)
        let hasVote = hardState.vote == nil || hardState.vote == sender
        guard request.term == term, hasVote, leader == nil, request.logEnd >= logEnd else {
            sendOnceTermIsDurable(.voteRefused(VoteRefused(term: term)), to: sender, into: &effects)
            return
        }
        if hardState.vote == nil {
            hardState.vote = sender
            persist(bringing: .vote, into: &effects)
            assert(role == .follower || role == .preCandidate, "a candidate has voted for itself")
        }
        // Granting a vote ends this member's own pre-vote, if any, and restarts its election timer.
        becomeFollower(of: nil, at: now, into: &effects)
        sendOnceDurable(
            .voteGranted(VoteGranted(term: term)), coveringLogTo: .zero, to: sender, into: &effects)
    }

    /// Shortens the election timeout when the leader's connection breaks, because the leader has probably crashed.
    ///
    /// If the leader is alive and a majority still hears from it, the pre-vote fails and the leader stays.
    mutating func disconnected(_ member: MemberID, at now: MonotonicTime) {
        guard role == .follower, member == leader else { return }
        leaderContact = nil
        let delay = options.electionDelayAfterDisconnect
        electionDeadline = min(
            electionDeadline, now + randomInterval(delay.lowerBound, delay.upperBound))
    }
}
