// SPDX-License-Identifier: Apache-2.0

// Linearizable reads that bypass the log, using a read index (dissertation §6.4).
extension RaftCore {
    /// Handles a request for a read index. It is answered at once if possible, and otherwise waits for the next
    /// heartbeat round to confirm the leadership. It is refused if this member does not lead, or too many reads wait.
    mutating func read(
        _ origin: ReadRounds.Origin, at now: MonotonicTime, into effects: inout Effects
    ) {
        guard let waiting = leadership?.reads.waiting.count, waiting < options.waitingReads,
            let started = leadership?.reads.started
        else {
            // Only a local read is refused explicitly. A follower gets no reply, and repeats its request after a
            // timeout.
            if case .local(let id) = origin { effects.add(.readRefused(id)) }
            return
        }
        let needed: LogIndex = readIndex
        assert(usesLeases || leaseEnd(at: now) == nil, "a lease must end when leases are disabled")
        assert(
            leadership?.transfer?.successor == nil || leaseEnd(at: now) == nil,
            "a lease must end when TimeoutNow is sent")
        if hasCommittedInTerm, needed == commitIndex,
            isQuorumWithRequester(origin) || leadership?.lease.holds(at: now) == true
        {
            answer(origin, at: commitIndex, into: &effects)
            return
        }
        let index: LogIndex? = hasCommittedInTerm ? needed : nil
        assert(
            needed >= (leadership?.reads.waiting.last?.index ?? .zero),
            "a later read must not get a lower read index")
        leadership?.reads.waiting.append(
            ReadRounds.Waiting(origin: origin, round: started + 1, index: index))
        startReadRoundIfNeeded(at: now, into: &effects)
    }

    /// True if the leader and the member that asked for a read index are a majority, so that the request itself
    /// confirms the leadership.
    ///
    /// A follower sends its request after the read has arrived, and the request carries the current term. So neither
    /// member had voted in a later term when the read arrived. If the two are a majority, no later leader can have
    /// existed at that time.
    ///
    /// In a group of three voters, the leader and any other voter are a majority. A learner can also ask for a read
    /// index, but it does not count toward a majority.
    private func isQuorumWithRequester(_ origin: ReadRounds.Origin) -> Bool {
        switch origin {
        case .local: configuration.quorumSatisfies { $0 == id }
        case .peer(let member, _): configuration.quorumSatisfies { $0 == id || $0 == member }
        }
    }

    private func answer(
        _ origin: ReadRounds.Origin, at index: LogIndex, into effects: inout Effects
    ) {
        assert(role == .leader, "only a leader may confirm a read")
        assert(index <= commitIndex, "a confirmed read index must be committed")
        assert(
            logContains(LogEnd(term: term, index: index)),
            "a read index must cover all earlier terms")
        switch origin {
        case .local(let id): effects.add(.readable(id, at: index))
        case .peer(let member, let id):
            let reply = ReadIndexReply(term: term, id: id, index: index)
            effects.add(.send(.readIndexReply(reply), to: member))
        }
    }

    /// Starts a heartbeat round if a read waits for one and the previous round has been confirmed.
    private mutating func startReadRoundIfNeeded(
        at now: MonotonicTime, into effects: inout Effects
    ) {
        guard let reads = leadership?.reads, reads.needsRound, reads.started == reads.confirmed
        else { return }
        assert(reads.waiting.last?.round == reads.started + 1, "a read must not skip a round")
        leadership?.reads.started += 1
        if usesLeases || !isMajority(reads.fastestFollowers) {
            broadcastHeartbeat(at: now, into: &effects)
        } else {
            leadership?.reads.broadcastDeadline = now + options.readRoundTimeout
            for member in reads.fastestFollowers { sendHeartbeat(to: member, into: &effects) }
        }
        confirmReads(at: now, into: &effects)
    }

    /// True if `others` and this member together are a majority.
    private func isMajority(_ others: [MemberID]) -> Bool {
        configuration.quorumSatisfies { $0 == id || others.contains($0) }
    }

    /// Adds a voter that has replied to a heartbeat to the fastest followers, which are asked to confirm reads. It does
    /// nothing if the fastest followers and the leader are already a majority.
    mutating func addFastFollower(of member: MemberID) {
        guard let fastestFollowers = leadership?.reads.fastestFollowers,
            !isMajority(fastestFollowers),
            !fastestFollowers.contains(member), configuration.hasVote(member)
        else { return }
        leadership?.reads.fastestFollowers.append(member)
    }

    /// Stops relying on a disconnected member to confirm reads. If a read is waiting for it, all followers are asked.
    mutating func removeFastFollower(
        of member: MemberID, at now: MonotonicTime, into effects: inout Effects
    ) {
        guard let reads = leadership?.reads, reads.fastestFollowers.contains(member) else { return }
        if reads.broadcastDeadline == nil {
            leadership?.reads.fastestFollowers.removeAll { $0 == member }
        } else {
            broadcastHeartbeat(at: now, into: &effects)
        }
    }

    /// Returns the end of this leader's lease; nil if it holds none at `now`.
    package func leaseEnd(at now: MonotonicTime) -> MonotonicTime? {
        leadership.flatMap { $0.lease.holds(at: now) ? $0.lease.end : nil }
    }

    /// Turns leader leases on or off. A lease promise that this member has made as a follower still runs to its end.
    mutating func setUsesLeases(_ isOn: Bool) {
        usesLeases = isOn
        if !isOn { leadership?.lease.expire() }
    }

    /// Keeps this member from voting, except in a leadership transfer, while a lease promise that it may have made
    /// before its restart could still run.
    ///
    /// The member waits for `length` or the minimum election timeout, whichever is longer. This method does nothing for
    /// a sole voter, or for a member in term zero, which has never had a leader. If ``CoreOptions/usesLeases`` is set,
    /// those members still wait for the minimum election timeout, because the initializer sets that wait.
    /// - Parameter length: The length of its lease promises as recorded on disk, or zero if none is recorded. Releases
    ///   before 0.5.0 made promises without recording their length.
    mutating func restoreLeasePromise(lasting length: Interval, at now: MonotonicTime) {
        guard term > .zero, configuration.voters != [id] else { return }
        promisedUntil = now + max(length, options.electionTimeoutMinimum)
    }

    /// Extends the leader lease to the newest heartbeat round that a majority has answered with a lease promise.
    mutating func renewLease() {
        guard usesLeases, let leadership else { return }
        let round = configuration.reachedByQuorum { member in
            member == id
                ? leadership.reads.started
                : leadership.position(of: member).map { leadership.progress[$0].promisedRound } ?? 0
        }
        assert(round <= leadership.reads.started, "a lease must rest on a round that was sent")
        self.leadership?.lease.renew(through: round, for: options.leaseDuration)
    }

    /// Answers the reads whose heartbeat round a majority has confirmed.
    ///
    /// A read whose index is not committed yet keeps waiting, unless the replies prove that no follower can have
    /// committed beyond the leader's commit index. In that case, the read gets the commit index.
    mutating func confirmReads(at now: MonotonicTime, into effects: inout Effects) {
        // Move the value out of `self`, so that mutating it does not copy its arrays.
        guard
            leadership?.reads.waiting.isEmpty == false
                || leadership?.reads.confirmed != leadership?.reads.started,
            var leadership = leadership.take()
        else { return }
        let (id, started, progress): (MemberID, UInt64, [Progress]) = (
            id, leadership.reads.started, leadership.progress
        )
        leadership.reads.confirmed = configuration.reachedByQuorum { member in
            member == id
                ? started : progress.position(of: member).map { progress[$0].confirmedRound } ?? 0
        }
        if leadership.reads.confirmed == leadership.reads.started {
            leadership.reads.broadcastDeadline = nil
        }
        while let read = leadership.reads.waiting.first,
            read.round <= leadership.reads.confirmed, let index = read.index
        {
            guard
                index <= commitIndex
                    || leadership.announcements.areUnused(
                        beyond: commitIndex, in: read.round, progress)
            else { break }
            leadership.reads.waiting.removeFirst(1)
            answer(read.origin, at: min(index, commitIndex), into: &effects)
        }
        self.leadership = consume leadership
        startReadRoundIfNeeded(at: now, into: &effects)
    }

    /// Gives a read index to the reads that arrived before the leader had committed an entry of its own term.
    mutating func releaseEarlyReads(at now: MonotonicTime, into effects: inout Effects) {
        guard var leadership, hasCommittedInTerm else { return }
        assert(readIndex == commitIndex, "no sync may be announced before the term's first commit")
        for position in 0..<leadership.reads.waiting.count
        where leadership.reads.waiting[position].index == nil {
            leadership.reads.waiting[position].index = commitIndex
        }
        self.leadership = leadership
        confirmReads(at: now, into: &effects)
    }
}
