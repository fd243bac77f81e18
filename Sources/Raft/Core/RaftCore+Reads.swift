// SPDX-License-Identifier: Apache-2.0

// Linearizable reads without log writes (dissertation §6.4).
extension RaftCore {
    mutating func read(
        _ origin: ReadRounds.Origin, at now: MonotonicTime, into effects: inout Effects
    ) {
        guard let waiting = leadership?.reads.waiting.count, waiting < options.waitingReads,
            let started = leadership?.reads.started
        else {
            // A peer asks again by itself; it is told nothing rather than something wrong.
            if case .local(let id) = origin { effects.add(.readRefused(id)) }
            return
        }
        let needed: LogIndex = readIndex
        if hasCommittedInTerm, needed == commitIndex,
            isAttested(origin) || leadership?.lease.holds(at: now) == true
        {
            answer(origin, at: commitIndex, into: &effects)
            return
        }
        let index: LogIndex? = hasCommittedInTerm ? needed : nil
        leadership?.reads.waiting.append(
            ReadRounds.Waiting(origin: origin, round: started + 1, index: index))
        startReadRoundIfNeeded(at: now, into: &effects)
    }

    /// Whether those who took part in asking are a majority already.
    ///
    /// A follower asked after the read had arrived there, in this term: whoever might have been elected
    /// since would have needed its vote or this member's. In a group of three no round is needed.
    private func isAttested(_ origin: ReadRounds.Origin) -> Bool {
        switch origin {
        case .local: configuration.quorumSatisfies { $0 == id }
        case .peer(let member, _): configuration.quorumSatisfies { $0 == id || $0 == member }
        }
    }

    private func answer(
        _ origin: ReadRounds.Origin, at index: LogIndex, into effects: inout Effects
    ) {
        switch origin {
        case .local(let id): effects.add(.readable(id, at: index))
        case .peer(let member, let id):
            let reply = ReadIndexReply(term: term, id: id, index: index)
            effects.add(.send(.readIndexReply(reply), to: member))
        }
    }

    private mutating func startReadRoundIfNeeded(
        at now: MonotonicTime, into effects: inout Effects
    ) {
        guard let reads = leadership?.reads, reads.needsRound, reads.started == reads.confirmed
        else { return }
        leadership?.reads.started += 1
        if usesLeases || !isMajority(reads.quickest) {
            broadcastHeartbeat(at: now, into: &effects)
        } else {
            leadership?.reads.patienceEnd = now + options.readPatience
            for member in reads.quickest { sendHeartbeat(to: member, into: &effects) }
        }
        confirmReads(at: now, into: &effects)
    }

    /// Whether others are a majority together with this member.
    private func isMajority(_ others: [MemberID]) -> Bool {
        configuration.quorumSatisfies { $0 == id || others.contains($0) }
    }

    /// Notes who has answered, as long as it takes more to make a majority.
    mutating func noteQuickness(of member: MemberID) {
        guard let quickest = leadership?.reads.quickest, !isMajority(quickest),
            !quickest.contains(member), configuration.hasVote(member)
        else { return }
        leadership?.reads.quickest.append(member)
    }

    /// The connection from a member broke: it may not answer any more.
    mutating func forgetQuickness(
        of member: MemberID, at now: MonotonicTime, into effects: inout Effects
    ) {
        guard let reads = leadership?.reads, reads.quickest.contains(member) else { return }
        if reads.patienceEnd == nil {
            leadership?.reads.quickest.removeAll { $0 == member }
        } else {
            broadcastHeartbeat(at: now, into: &effects)
        }
    }

    /// Until when this member certainly is the only leader; nil if it would have to ask.
    package func leaseEnd(at now: MonotonicTime) -> MonotonicTime? {
        leadership.flatMap { $0.lease.holds(at: now) ? $0.lease.end : nil }
    }

    /// Turns leases on or off. A promise that this member has made still runs to its end.
    mutating func setUsesLeases(_ isOn: Bool) {
        usesLeases = isOn
        if !isOn { leadership?.lease.forget() }
    }

    /// Keeps a promise that this member may have made before its restart, when leases may have been on.
    /// - Parameter length: The recorded length of its promises. Releases before 0.5.0 recorded none.
    mutating func keepEarlierPromise(lasting length: Interval, at now: MonotonicTime) {
        guard term > .zero, configuration.voters != [id] else { return }
        promisedUntil = now + max(length, options.electionTimeoutMinimum)
    }

    /// A follower has promised something: perhaps a majority has by now.
    mutating func renewLease() {
        guard usesLeases, let leadership else { return }
        let round = configuration.reachedByQuorum { member in
            member == id
                ? leadership.reads.started
                : leadership.position(of: member).map { leadership.progress[$0].promisedRound } ?? 0
        }
        self.leadership?.lease.renew(through: round, for: options.leaseDuration)
    }

    /// Answers the reads whose round a majority has confirmed.
    mutating func confirmReads(at now: MonotonicTime, into effects: inout Effects) {
        // Moved out, so that none of its arrays is copied.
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
            leadership.reads.patienceEnd = nil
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

    /// The first entry of the own term is committed: what had to wait for it now has an index.
    mutating func releaseEarlyReads(at now: MonotonicTime, into effects: inout Effects) {
        guard var leadership, hasCommittedInTerm else { return }
        for position in 0..<leadership.reads.waiting.count
        where leadership.reads.waiting[position].index == nil {
            leadership.reads.waiting[position].index = commitIndex
        }
        self.leadership = leadership
        confirmReads(at: now, into: &effects)
    }
}
