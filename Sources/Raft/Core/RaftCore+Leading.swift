// SPDX-License-Identifier: Apache-2.0

// What a leader does: replicate, count, commit (dissertation §3.5, §3.6.2).
extension RaftCore {
    mutating func becomeLeader(at now: MonotonicTime, into effects: inout Effects) {
        precondition(durability.isTermDurable, "leader of a term that is not durable")
        role = .leader
        leader = id
        campaign = nil
        leaderContact = nil
        leadership = Leadership(heartbeatDeadline: options.heartbeatDeadline(after: now))
        admitMembers(next: log.lastIndex.next, at: now)
        // The first entry of the term: only with it do older entries count as committed (§3.6.2).
        let index = log.lastIndex.next
        effects.add(.startTerm(term, at: index))
        appendOwn(
            [EntryStub(term: term, byteCount: LogEntry.termStartLength(at: index))], at: now,
            into: &effects)
        broadcastHeartbeat(at: now, into: &effects)
    }

    mutating func appendOwn(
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
            admitMembers(next: first, at: now)
        }
        persist(appended: first..<log.lastIndex.next, into: &effects)
        replicateToAll(at: now, into: &effects)
    }

    mutating func leaderDeadlinePassed(at now: MonotonicTime, into effects: inout Effects) {
        guard let leadership else { return }
        guard now >= leadership.heartbeatDeadline else {
            // Whoever was asked alone whether this member still leads does not say.
            return broadcastHeartbeat(at: now, into: &effects)
        }
        let heard = configuration.reachedByQuorum { member in
            member == id
                ? now
                : leadership.position(of: member).map { leadership.progress[$0].lastContact }
                    ?? .zero
        }
        // CheckQuorum: a leader that nobody hears must not go on believing in itself (§6.2).
        if now - heard >= options.electionTimeoutMaximum, now >= busyUntil {
            becomeFollower(of: nil, at: now, into: &effects)
            return
        }
        giveUpTransfer(at: now)
        tellSuccessor(at: now, into: &effects)
        forgetDeparted(at: now)
        for position in self.leadership?.progress.indices ?? 0..<0 {
            self.leadership?.progress[position].heartbeatIntervalPassed()
        }
        // Not whenever reads have it say so: they would put off all that is done here.
        self.leadership?.heartbeatDeadline = options.heartbeatDeadline(after: now)
        broadcastHeartbeat(at: now, into: &effects)
    }

    /// Follows up with all members from now on.
    /// - Parameter next: The first entry that those may lack who are new.
    private mutating func admitMembers(next: LogIndex, at now: MonotonicTime) {
        let others = configuration.members.map(\.id).filter { $0 != id }
        leadership?.admit(others, next: next, now: now)
        // Those who have promised something may decide nothing any more.
        leadership?.lease.forget()
    }

    /// Whoever is no member any more is served as before until it has gone: so it learns of it, and can finish what
    /// its clients wait for.
    private mutating func forgetDeparted(at now: MonotonicTime) {
        guard let progress = leadership?.progress, progress.count >= configuration.members.count
        else { return }
        let served = progress.filter { other in
            configuration.contains(other.member) || isHeard(other, at: now)
        }
        leadership?.progress = served
    }

    /// How many are served that have left and not gone yet.
    package var departedCount: Int {
        guard let count = leadership?.progress.count else { return 0 }
        return max(0, count + 1 - configuration.members.count)
    }

    /// Whether a follower was heard of late, and its connection is there.
    package func isHeard(_ progress: Progress, at now: MonotonicTime) -> Bool {
        !progress.isDisconnected && now - progress.lastContact < options.electionTimeoutMinimum
    }

    /// Says "I lead" to everybody, with the number of the newest read round.
    mutating func broadcastHeartbeat(at now: MonotonicTime, into effects: inout Effects) {
        guard var leadership else { return }
        if usesLeases {
            leadership.reads.started += 1
            leadership.lease.sending(leadership.reads.started, at: now)
        }
        leadership.reads.quickest.removeAll(keepingCapacity: true)
        leadership.reads.patienceEnd = nil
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

    /// Sends a follower what it lacks, as far as its window allows.
    private mutating func replicate(
        to position: Int, at now: MonotonicTime, into effects: inout Effects
    ) {
        // Moved out, so that none of its arrays is copied.
        guard var leadership = leadership.take() else { return }
        replicate(to: &leadership.progress[position], at: now, into: &effects)
        self.leadership = leadership
    }

    private mutating func replicate(
        to progress: inout Progress, at now: MonotonicTime, into effects: inout Effects
    ) {
        guard progress.next > log.base.index else {
            // What it lacks first is compacted: entries cannot help it on.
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
            // A probe of a follower that lacks nothing has no entries: it asks whether the logs agree.
            let previousBytes = sizes.byteCount(after: previous)
            send(
                through, byteCount: previousBytes - sizes.byteCount(after: through),
                to: &progress, at: now, into: &effects)
        }
    }

    // Mutating only so that the core is not copied for it.
    private mutating func send(
        _ through: LogIndex, byteCount: Int, to progress: inout Progress,
        at now: MonotonicTime, into effects: inout Effects
    ) {
        let previous = progress.next.previous
        guard case .term(let previousTerm) = log.term(at: previous) else {
            preconditionFailure(
                "next \(progress.next) of a log from \(log.base.index) to \(log.lastIndex)")
        }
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
        // What comes before may have been compacted since they were asked for.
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
        tellSuccessor(at: now, into: &effects)
    }

    mutating func receive(
        _ rejection: AppendRejected, from sender: MemberID, at now: MonotonicTime,
        into effects: inout Effects
    ) {
        guard let position = leadership?.position(of: sender) else { return }
        leadership?.progress[position].lastContact = now
        let common = log.lastIndex(
            upTo: rejection.hint.index, withTermAtMost: rejection.hint.term)
        let isNews =
            leadership?.progress[position]
            .rejected(rejection.rejected, in: rejection.attempt, resumingAt: common.next) ?? false
        if isNews { replicate(to: position, at: now, into: &effects) }
    }

    mutating func receive(
        _ reply: HeartbeatReply, from sender: MemberID, at now: MonotonicTime,
        into effects: inout Effects
    ) {
        guard let position = leadership?.position(of: sender) else { return }
        leadership?.progress[position].lastContact = now
        if reply.durable > leadership?.progress[position].match ?? .zero {
            // Says what a lost acceptance said.
            accepted(reply.durable, at: position, now, into: &effects)
        }
        leadership?.progress[position].heardReceived(
            reply.received, interval: options.heartbeatInterval, at: now)
        if isWriting(reply) { leadership?.progress[position].arrived(through: reply.received) }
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
        noteQuickness(of: sender)
        confirmReads(at: now, into: &effects)
        replicate(to: position, at: now, into: &effects)
    }

    /// Whether a follower's disk owes so little that it may be sent more than it has written.
    ///
    /// So a disk that hangs keeps its member neither from applying what others have on theirs nor from reading.
    private func isWriting(_ reply: HeartbeatReply) -> Bool {
        guard reply.durable.next >= sizes.first else { return false }
        let unsynced = sizes.byteCount(after: reply.durable)
        return unsynced - sizes.byteCount(after: reply.received) < options.unwrittenBytes
    }

    /// A new connection: whatever was under way may be lost.
    mutating func connected(
        _ member: MemberID, at now: MonotonicTime, into effects: inout Effects
    ) {
        guard let position = leadership?.position(of: member) else { return }
        leadership?.progress[position].connected()
        replicate(to: position, at: now, into: &effects)
    }

    /// Commits what a majority has on disk, if the last of it is of the own term (§3.6.2).
    mutating func advanceCommit(at now: MonotonicTime, into effects: inout Effects) {
        guard let progress = leadership?.progress else { return }
        let (id, durable): (MemberID, LogIndex) = (id, durability.durableIndex)
        let reached = configuration.reachedByQuorum { member in
            member == id
                ? durable : progress.position(of: member).map { progress[$0].match } ?? .zero
        }
        guard reached > commitIndex, log.term(at: reached) == .term(term) else { return }
        let isFirstOfTerm = !hasCommittedInTerm
        let readsAwaitCommit: Bool = readIndex > commitIndex
        commit(through: reached, into: &effects)
        if isFirstOfTerm { releaseEarlyReads(at: now, into: &effects) }
        if readsAwaitCommit { confirmReads(at: now, into: &effects) }
    }
}
