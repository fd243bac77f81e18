// SPDX-License-Identifier: Apache-2.0

// Validation of incoming messages. The caller runs it before `step`, and drops the messages that fail it. The checks
// look for messages that no correct member could have sent, and that could crash this process or make it persist state
// that would prevent its next start. This is not Byzantine fault tolerance: a peer that sends plausible lies can still
// do harm.
extension RaftCore {
    /// The most by which a peer's term may plausibly exceed this member's. Such a gap would take years of back-to-back
    /// elections, so a message with a larger gap is rejected as corrupt.
    static let maximumTermGap: UInt64 = 1 << 32
    /// The most by which a peer's index may plausibly exceed this member's last index. Such a gap would
    /// take decades of writes.
    static let maximumIndexGap: UInt64 = 1 << 48

    /// Checks an incoming message against this member's state.
    /// - Returns: A description of what was expected instead, or nil if the message is plausible.
    package func objection(to event: Event) -> String? {
        switch event {
        case .received(let message, let sender): objection(to: message, from: sender)
        case .receivedPromise(let promise, _): objection(to: promise)
        case .receivedEntries(let header, let entries, let sender):
            objection(to: header.term) ?? objection(to: header.commit)
                ?? objection(to: header.previous.index)
                ?? objection(toLeader: sender, of: header.term)
                ?? objection(to: entries, after: header)
        case .deadlinePassed, .persisted, .append, .read, .fetched, .snapshotSent, .compacted,
            .evicted, .transferLeadership, .resign, .announceCommit, .announceSync, .connected,
            .disconnected:
            nil
        }
    }

    private func objection(to message: Message, from sender: MemberID) -> String? {
        if let objection = objection(to: message.term) { return objection }
        switch message {
        case .preVoteRequest(let request):
            return objection(to: request.logEnd, ofCandidateIn: request.prospectiveTerm)
        case .heartbeat(let heartbeat):
            return objection(to: heartbeat.commit)
                ?? objection(toLeader: sender, of: heartbeat.term)
        case .heartbeatReply(let reply):
            guard let leadership, reply.term == term else { return nil }
            guard reply.round <= leadership.reads.started else {
                return "a heartbeat round up to \(leadership.reads.started), not \(reply.round)"
            }
            return objection(toMatch: max(reply.received, reply.durable))
        case .commitNotice(let notice): return objection(to: notice.commit)
        case .syncNotice(let notice): return objection(to: notice.index)
        case .readIndexReply(let reply): return objection(to: reply.index)
        case .preVoteReply, .voteRefused, .appendRejected, .readIndexRequest, .transferRequest,
            .timeoutNow:
            return nil
        }
    }

    private func objection(to promise: Promise) -> String? {
        if let objection = objection(to: promise.term) { return objection }
        switch promise {
        case .voteRequest(let request):
            return objection(to: request.logEnd, ofCandidateIn: request.term)
        case .voteGranted: return nil
        case .appendAccepted(let acceptance):
            guard leadership != nil, acceptance.term == term else { return nil }
            return objection(toMatch: acceptance.match)
        }
    }

    private func objection(to theirs: Term) -> String? {
        guard theirs > term, theirs.rawValue - term.rawValue > Self.maximumTermGap else {
            return nil
        }
        return "a term near \(term), not \(theirs)"
    }

    private func objection(to index: LogIndex) -> String? {
        let last = log.lastIndex
        guard index > last, index.rawValue - last.rawValue > Self.maximumIndexGap else {
            return nil
        }
        return "an index near the last log index \(last), not \(index)"
    }

    private func objection(to logEnd: LogEnd, ofCandidateIn term: Term) -> String? {
        guard logEnd.term >= term else { return objection(to: logEnd.index) }
        return "a log that ends before term \(term), not in term \(logEnd.term)"
    }

    /// Returns the index of a committed entry that a leader's append message contradicts; nil if none is found, or if
    /// the message's term is stale.
    ///
    /// Terms never decrease along a log. So an entry at or before the commit index with a higher term than the last
    /// committed entry is a contradiction too, even if the local entry has been compacted.
    func lostEntry(by header: AppendHeader, _ entries: [LogEntry]) -> LogIndex? {
        guard header.term >= term, case .term(let committed) = log.term(at: commitIndex) else {
            return nil
        }
        let claims: [LogEnd] =
            [header.previous] + entries.map { LogEnd(term: $0.term, index: $0.index) }
        return claims.first {
            $0.index <= commitIndex && ($0.term > committed || !logContains($0))
        }?.index
    }

    /// Rejects a second leader in the current term (Election Safety, dissertation Figure 3.2).
    private func objection(toLeader sender: MemberID, of theirs: Term) -> String? {
        guard theirs == term, let leader, leader != sender else { return nil }
        return "no leader of term \(term) besides \(leader)"
    }

    /// Rejects a follower's claim to match the leader's log beyond the end of that log.
    private func objection(toMatch index: LogIndex) -> String? {
        guard index > log.lastIndex else { return nil }
        return "entries up to \(log.lastIndex), not \(index)"
    }

    /// Rejects entries that conflict with a committed entry, or with one that the same leader sent earlier.
    ///
    /// Every later leader has all committed entries (Leader Completeness), and a leader never overwrites its own log
    /// (Leader Append-Only).
    private func objection(to entries: [EntryStub], after header: AppendHeader) -> String? {
        let settled = header.term == term ? max(commitIndex, matched) : commitIndex
        guard header.term >= term, header.previous.index < settled, logContains(header.previous)
        else {
            return nil
        }
        for (offset, entry) in entries.enumerated() {
            let index = header.previous.index + (offset + 1)
            guard index <= settled else { return nil }
            if !logContains(LogEnd(term: entry.term, index: index)) {
                return "entry \(index) to match the local log, not to have term \(entry.term)"
            }
        }
        return nil
    }
}
