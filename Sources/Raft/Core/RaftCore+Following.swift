// SPDX-License-Identifier: Apache-2.0

// How a follower handles the leader's messages (AppendEntries, dissertation Figure 3.1).
extension RaftCore {
    /// Accepts the sender as the leader and restarts the election timer, unless its term is stale.
    /// - Returns: False if the sender's term is older than this member's. The caller still replies, so that the old
    ///   leader learns the new term and steps down.
    private mutating func acceptLeader(
        _ sender: MemberID, of leaderTerm: Term, at now: MonotonicTime,
        into effects: inout Effects
    ) -> Bool {
        guard leaderTerm >= term else { return false }
        observe(leaderTerm, leader: sender, at: now, into: &effects)
        precondition(role != .leader, "two leaders in term \(term): \(id) and \(sender)")
        if role != .follower || leader == nil {
            becomeFollower(of: sender, at: now, into: &effects)
        }
        precondition(
            leader == sender, "two leaders in term \(term): \(leader.debugDescription), \(sender)")
        (leaderContact, campaignsFrom) = (now, .zero)
        restartElectionTimer(now)
        return true
    }

    mutating func receive(
        _ heartbeat: Heartbeat, from sender: MemberID, at now: MonotonicTime,
        into effects: inout Effects
    ) {
        let isCurrent = acceptLeader(sender, of: heartbeat.term, at: now, into: &effects)
        if isCurrent { follow(commit: heartbeat.commit, into: &effects) }
        var reply = HeartbeatReply(
            term: term, round: isCurrent ? heartbeat.round : 0, received: matched,
            durable: min(matched, durability.durableIndex))
        if isCurrent, usesLeases {
            // A lease promise from before a restart may last longer than the new one, so keep the later end.
            promisedUntil = max(promisedUntil, now + options.electionTimeoutMinimum)
            if isPromiseRecorded { reply.promise = options.electionTimeoutMinimum }
        }
        sendOnceTermIsDurable(.heartbeatReply(reply), to: sender, into: &effects)
    }

    mutating func receive(
        _ header: AppendHeader, _ entries: [EntryStub], from sender: MemberID,
        at now: MonotonicTime, into effects: inout Effects
    ) {
        guard acceptLeader(sender, of: header.term, at: now, into: &effects),
            logContains(header.previous)
        else {
            reject(header, from: sender, into: &effects)
            return
        }
        let end = header.previous.index + entries.count
        store(entries, after: header.previous.index, into: &effects)
        assert(
            logContains(LogEnd(term: entries.last?.term ?? header.previous.term, index: end)),
            "the log must match the leader's through the end of an accepted message")
        matched = max(matched, end)
        follow(commit: header.commit, into: &effects)
        commitSyncedEntries(into: &effects)
        sendOnceDurable(
            .appendAccepted(AppendAccepted(term: term, match: end)), coveringLogTo: end,
            to: sender, into: &effects)
    }

    /// True if the log has an entry with this index and term (the consistency check of AppendEntries).
    ///
    /// A compacted index counts as a match. That entry is committed, so the current leader has the same one.
    func logContains(_ entry: LogEnd) -> Bool {
        switch log.term(at: entry.index) {
        case .term(let term): term == entry.term
        case .compacted: true
        case .beyondEnd: false
        }
    }

    /// Advances the commit index to the leader's, but not beyond the entries known to match the leader's log.
    ///
    /// The leader's index is remembered, so that entries still in flight are committed when they arrive. An index
    /// more than 2^20 entries beyond the log is not remembered: if it were corrupt, it would commit every later entry
    /// on arrival. A follower that really is so far behind gets the index again with every append message.
    mutating func follow(commit index: LogIndex, into effects: inout Effects) {
        if index <= log.lastIndex + (1 << 20) { leaderCommit = max(leaderCommit, index) }
        commit(through: min(max(leaderCommit, index), matched), into: &effects)
    }

    private mutating func reject(
        _ header: AppendHeader, from sender: MemberID, into effects: inout Effects
    ) {
        let common = log.lastIndex(
            upTo: header.previous.index, withTermAtMost: header.previous.term)
        // `common` is the last index at which the two logs can still match. If that entry is compacted, its term is
        // unknown, and the hint has term zero. That happens only if the sender is a deposed leader, which steps down
        // at the higher term of this reply and never uses the hint.
        var hint = LogEnd(term: .zero, index: common)
        if case .term(let term) = log.term(at: common) { hint = LogEnd(term: term, index: common) }
        sendOnceTermIsDurable(
            .appendRejected(
                AppendRejected(
                    term: term, rejected: header.previous.index, hint: hint,
                    attempt: header.term == term ? header.attempt : 0)),
            to: sender, into: &effects)
    }

    /// Appends the entries that the log lacks, after truncating it at the first conflict, if there is one.
    ///
    /// Entries that are already in the log are skipped. So a delayed or duplicated message never truncates entries
    /// that the follower has since acknowledged.
    private mutating func store(
        _ entries: [EntryStub], after previous: LogIndex, into effects: inout Effects
    ) {
        var present = 0
        while present < entries.count,
            logContains(LogEnd(term: entries[present].term, index: previous + (present + 1)))
        { present += 1 }
        guard present < entries.count else { return }
        let first = previous + (present + 1)
        var truncation: LogIndex?
        if first <= log.lastIndex {
            precondition(
                first > commitIndex,
                "entry \(first) is committed up to \(commitIndex) and conflicts with the leader's")
            assert(first > matched, "entries from the current leader must not be truncated")
            log.truncate(from: first)
            sizes.truncate(from: first)
            durability.truncate(from: first)
            configurations.truncate(from: first)
            truncation = first
        }
        for entry in entries[present...] { append(entry) }
        persist(truncateFrom: truncation, appended: first..<log.lastIndex.next, into: &effects)
    }
}
