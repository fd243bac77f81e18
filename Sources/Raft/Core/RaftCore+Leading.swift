// SPDX-License-Identifier: Apache-2.0

// The leader's side of log replication and commitment (dissertation §3.5, §3.6.2).
extension RaftCore {
    mutating func becomeLeader(at now: MonotonicTime, into effects: inout Effects) {
        precondition(durability.isTermDurable, "leader of a term that is not durable")
        assert(role == .candidate && hardState.vote == id, "only a candidate may become the leader")
        assert(log.lastTerm < term, "a new leader must have no entry of its own term")
        assert(durability.durableIndex == log.lastIndex, "a new leader's log must be on disk")
        role = .leader
        leader = id
        campaign = nil
        leaderContact = nil
        leadership = Leadership(heartbeatDeadline: options.heartbeatDeadline(after: now))
        trackNewMembers(next: log.lastIndex.next, at: now)
        // Append a no-op entry. Entries of earlier terms are committed only together with one of this term (§3.6.2).
        let index = log.lastIndex.next
        effects.add(.startTerm(term, at: index))
        appendAsLeader(
            [EntryStub(term: term, byteCount: LogEntry.termStartLength(at: index))], at: now,
            into: &effects)
        broadcastHeartbeat(at: now, into: &effects)
    }

    /// Appends new entries to the leader's log, and writes and replicates them in parallel (§10.2.1).
    mutating func appendAsLeader(
        _ entries: [EntryStub], at now: MonotonicTime, into effects: inout Effects
    ) {
        precondition(mayAppend, "only a leader that means to go on appends entries of its own")
        let first = log.lastIndex.next
        for entry in entries {
            precondition(entry.term == term, "an entry of term \(entry.term) in term \(term)")
            guard entry.meaning != nil else {
                append(entry)
                continue
            }
            precondition(mayChangeMembers, "members changed before the last change is committed")
            append(entry)
            trackNewMembers(next: first, at: now)
        }
        persist(appended: first..<log.lastIndex.next, into: &effects)
        replicateToAll(at: now, into: &effects)
    }

    /// Handles the leader's timer: checks the quorum, continues or abandons a leadership transfer, and sends
    /// heartbeats.
    mutating func leaderDeadlinePassed(at now: MonotonicTime, into effects: inout Effects) {
        guard let leadership else { return }
        guard now >= leadership.heartbeatDeadline else {
            // The fastest followers have not confirmed the leadership for a read in time, so ask all followers.
            return broadcastHeartbeat(at: now, into: &effects)
        }
        let heard = configuration.reachedByQuorum { member in
            member == id
                ? now
                : leadership.position(of: member).map { leadership.progress[$0].lastContact }
                    ?? .zero
        }
        // CheckQuorum: step down if a majority has not replied within the maximum election timeout (§6.2),
        // unless they may be applying a slow entry.
        if now - heard >= options.electionTimeoutMaximum, now >= busyUntil {
            becomeFollower(of: nil, at: now, into: &effects)
            return
        }
        abortTransferIfExpired(at: now)
        sendTimeoutNowIfReady(at: now, into: &effects)
        pruneRemovedFollowers(at: now)
        for position in self.leadership?.progress.indices ?? 0..<0 {
            self.leadership?.progress[position].heartbeatIntervalPassed()
        }
        // Only the periodic heartbeat moves this deadline. If heartbeats that confirm reads moved it too, a steady
        // stream of reads would postpone the leader's quorum check and other periodic work indefinitely.
        self.leadership?.heartbeatDeadline = options.heartbeatDeadline(after: now)
        broadcastHeartbeat(at: now, into: &effects)
    }

    /// Starts to track the progress of any new members in the current configuration.
    /// - Parameter next: The initial next index of the new members.
    private mutating func trackNewMembers(next: LogIndex, at now: MonotonicTime) {
        let others = configuration.members.map(\.id).filter { $0 != id }
        leadership?.admit(others, next: next, now: now)
        // End the lease, because the voters that granted it may not be a majority of the new configuration.
        leadership?.lease.expire()
    }

    /// Stops replicating to removed members that have disconnected or no longer reply.
    ///
    /// Until then, a removed member keeps getting entries. That lets it learn of its removal, and finish the requests
    /// that its clients are waiting for.
    private mutating func pruneRemovedFollowers(at now: MonotonicTime) {
        guard let progress = leadership?.progress, progress.count >= configuration.members.count
        else { return }
        let served = progress.filter { other in
            configuration.contains(other.member) || isRecentlyActive(other, at: now)
        }
        leadership?.progress = served
        assert(
            configuration.members.allSatisfy { $0.id == id || served.position(of: $0.id) != nil },
            "the leader must track every member of the configuration")
    }

    /// The number of removed members that the leader still replicates to, plus one if it is removed itself.
    package var removedFollowerCount: Int {
        guard let count = leadership?.progress.count else { return 0 }
        return max(0, count + 1 - configuration.members.count)
    }

    /// True if the follower is connected and has replied within the minimum election timeout. A follower counts as
    /// having replied at the time at which the leader began to track it.
    package func isRecentlyActive(_ progress: Progress, at now: MonotonicTime) -> Bool {
        !progress.isDisconnected && now - progress.lastContact < options.electionTimeoutMinimum
    }

    /// Sends every follower a heartbeat with the newest round number, which confirms leadership for reads.
    ///
    /// With leases, each broadcast starts a new round, whose replies renew the lease.
    mutating func broadcastHeartbeat(at now: MonotonicTime, into effects: inout Effects) {
        guard var leadership else { return }
        if usesLeases {
            leadership.reads.started += 1
            leadership.lease.sending(leadership.reads.started, at: now)
        }
        leadership.reads.fastestFollowers.removeAll(keepingCapacity: true)
        leadership.reads.broadcastDeadline = nil
        self.leadership = leadership
        for progress in leadership.progress { sendHeartbeat(to: progress.member, into: &effects) }
    }

    func sendHeartbeat(to member: MemberID, into effects: inout Effects) {
        let heartbeat = Heartbeat(
            term: term, commit: commitIndex, round: leadership?.reads.started ?? 0)
        effects.add(.send(.heartbeat(heartbeat), to: member))
    }

    mutating func announceCommit(to member: MemberID, into effects: inout Effects) {
        guard role == .leader else { return }
        let notice = CommitNotice(term: term, commit: commitIndex)
        effects.add(.send(.commitNotice(notice), to: member))
    }

    mutating func replicateToAll(at now: MonotonicTime, into effects: inout Effects) {
        guard let count = leadership?.progress.count else { return }
        for position in 0..<count { replicate(to: position, at: now, into: &effects) }
    }

    /// Sends a follower the entries that it lacks, as far as flow control allows.
    private mutating func replicate(
        to position: Int, at now: MonotonicTime, into effects: inout Effects
    ) {
        // Move the value out of `self`, so that mutating it does not copy its arrays.
        guard var leadership = leadership.take() else { return }
        replicate(to: &leadership.progress[position], at: now, into: &effects)
        self.leadership = leadership
    }

    private mutating func replicate(
        to progress: inout Progress, at now: MonotonicTime, into effects: inout Effects
    ) {
        guard progress.next > log.base.index else {
            // The follower's next entry has been compacted, so it needs a snapshot.
            if progress.startSnapshot() { effects.add(.sendSnapshot(to: progress.member)) }
            return
        }
        while progress.canSend(options) {
            let previous = progress.next.previous
            var through = previous
            if progress.next <= log.lastIndex {
                guard progress.next >= sizes.first else {
                    progress.isFetching = true
                    effects.add(.fetch(from: progress.next, for: progress.member))
                    return
                }
                through = sizes.last(from: progress.next, fitting: options.appendBytes)
            } else if progress.mode == .replicate {
                return
            }
            // Send the entries after `previous`, up to and including `through`. Their size is the difference between
            // the bytes that follow each of the two indexes. If the next index is past the end of the log, there are no
            // entries, and the message is an empty probe that only checks whether the logs match.
            let previousBytes = sizes.byteCount(after: previous)
            send(
                through, byteCount: previousBytes - sizes.byteCount(after: through),
                to: &progress, at: now, into: &effects)
        }
    }

    // This method is mutating only to keep the compiler from copying the core for the call.
    private mutating func send(
        _ through: LogIndex, byteCount: Int, to progress: inout Progress,
        at now: MonotonicTime, into effects: inout Effects
    ) {
        let previous = progress.next.previous
        guard case .term(let previousTerm) = log.term(at: previous) else {
            preconditionFailure(
                "next \(progress.next) of a log from \(log.base.index) to \(log.lastIndex)")
        }
        assert(role == .leader, "only a leader may send entries")
        assert(previous <= through && through <= log.lastIndex, "sent entries must be in the log")
        let header = AppendHeader(
            term: term, previous: LogEnd(term: previousTerm, index: previous), commit: commitIndex,
            attempt: progress.attempt)
        effects.add(.sendEntries(header, through: through, to: progress.member))
        progress.sent(through: through, byteCount: byteCount, at: now)
    }

    mutating func fetched(
        _ first: LogIndex, _ last: LogIndex, byteCount: Int, for member: MemberID,
        at now: MonotonicTime, into effects: inout Effects
    ) {
        guard var leadership, let position = leadership.position(of: member),
            leadership.progress[position].isFetching
        else { return }
        leadership.progress[position].isFetching = false
        // While the entries were being read, the next index may have moved, or the log may have been compacted past
        // them.
        if leadership.progress[position].next == first, first > log.base.index, last >= first,
            last <= log.lastIndex
        {
            send(
                last, byteCount: byteCount, to: &leadership.progress[position], at: now,
                into: &effects)
        }
        self.leadership = leadership
        replicate(to: position, at: now, into: &effects)
    }

    mutating func snapshotSent(
        to member: MemberID, through last: LogEnd, at now: MonotonicTime,
        into effects: inout Effects
    ) {
        guard let position = leadership?.position(of: member) else { return }
        leadership?.progress[position].snapshotSent(through: last.index)
        replicate(to: position, at: now, into: &effects)
    }

    mutating func receive(
        _ acceptance: AppendAccepted, from sender: MemberID, at now: MonotonicTime,
        into effects: inout Effects
    ) {
        guard let position = leadership?.position(of: sender) else { return }
        accepted(acceptance.match, at: position, now, into: &effects)
        replicate(to: position, at: now, into: &effects)
    }

    private mutating func accepted(
        _ match: LogIndex, at position: Int, _ now: MonotonicTime, into effects: inout Effects
    ) {
        precondition(
            match <= log.lastIndex, "a follower has \(match), the leader \(log.lastIndex)")
        leadership?.progress[position].lastContact = now
        let isNew = leadership?.progress[position].accepted(match) ?? false
        guard isNew else { return }
        advanceCommit(at: now, into: &effects)
        sendTimeoutNowIfReady(at: now, into: &effects)
    }

    mutating func receive(
        _ rejection: AppendRejected, from sender: MemberID, at now: MonotonicTime,
        into effects: inout Effects
    ) {
        guard let position = leadership?.position(of: sender) else { return }
        leadership?.progress[position].lastContact = now
        let common = log.lastIndex(
            upTo: rejection.hint.index, withTermAtMost: rejection.hint.term)
        let isNew =
            leadership?.progress[position]
            .rejected(rejection.rejected, in: rejection.attempt, resumingAt: common.next) ?? false
        if isNew { replicate(to: position, at: now, into: &effects) }
    }

    mutating func receive(
        _ reply: HeartbeatReply, from sender: MemberID, at now: MonotonicTime,
        into effects: inout Effects
    ) {
        guard let position = leadership?.position(of: sender) else { return }
        leadership?.progress[position].lastContact = now
        if reply.durable > leadership?.progress[position].match ?? .zero {
            // The heartbeat reply reports synced entries whose acknowledgment has not arrived and may be lost, so treat
            // the reply as that acknowledgment.
            accepted(reply.durable, at: position, now, into: &effects)
        }
        leadership?.progress[position].recordReceived(
            reply.received, interval: options.heartbeatInterval, at: now)
        if hasSmallSyncBacklog(reply) {
            leadership?.progress[position].arrived(through: reply.received)
        }
        let round = leadership?.progress[position].confirmedRound ?? 0
        leadership?.progress[position].confirmedRound = max(round, reply.round)
        if reply.received > reply.durable, reply.round >= round {
            leadership?.progress[position].unsyncedRound = reply.round
        }
        if reply.promise >= options.electionTimeoutMinimum {
            let promised = leadership?.progress[position].promisedRound ?? 0
            leadership?.progress[position].promisedRound = max(promised, reply.round)
            renewLease()
        }
        addFastFollower(of: sender)
        confirmReads(at: now, into: &effects)
        replicate(to: position, at: now, into: &effects)
    }

    /// True if the follower's backlog of received but unsynced entries is small enough for it to be sent more.
    ///
    /// Flow control then counts entries as delivered when they are received, not when they are synced. So a follower
    /// whose disk hangs can still apply the entries that the others have committed, and serve reads.
    private func hasSmallSyncBacklog(_ reply: HeartbeatReply) -> Bool {
        guard reply.durable.next >= sizes.first else { return false }
        let unsynced = sizes.byteCount(after: reply.durable)
        return unsynced - sizes.byteCount(after: reply.received) < options.unwrittenBytes
    }

    /// Probes a follower again after a reconnect, because the messages in flight may have been lost.
    mutating func connected(
        _ member: MemberID, at now: MonotonicTime, into effects: inout Effects
    ) {
        guard let position = leadership?.position(of: member) else { return }
        leadership?.progress[position].connected()
        replicate(to: position, at: now, into: &effects)
    }

    /// Advances the commit index to the highest index that a majority has on disk, if that entry is of the current
    /// term.
    ///
    /// An entry of an earlier term is never committed by counting replicas, because a later leader could still
    /// overwrite it (§3.6.2, Figure 3.7). The leader counts itself only for the entries that it has synced (§10.2.1).
    mutating func advanceCommit(at now: MonotonicTime, into effects: inout Effects) {
        guard let progress = leadership?.progress else { return }
        let (id, durable): (MemberID, LogIndex) = (id, durability.durableIndex)
        let reached = configuration.reachedByQuorum { member in
            member == id
                ? durable : progress.position(of: member).map { progress[$0].match } ?? .zero
        }
        guard reached > commitIndex, log.term(at: reached) == .term(term) else { return }
        assert(
            configuration.quorumSatisfies { member in
                member == id
                    ? durable >= reached
                    : progress.contains { $0.member == member && $0.match >= reached }
            }, "a majority must have synced a committed entry")
        let isFirstOfTerm = !hasCommittedInTerm
        let readsAwaitCommit: Bool = readIndex > commitIndex
        commit(through: reached, into: &effects)
        if isFirstOfTerm { releaseEarlyReads(at: now, into: &effects) }
        if readsAwaitCommit { confirmReads(at: now, into: &effects) }
    }
}
