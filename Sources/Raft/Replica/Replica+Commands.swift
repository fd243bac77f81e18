// SPDX-License-Identifier: Apache-2.0

// Commands on their way into the log, from here and from members that forward.
extension Replica {
    /// Accepts commands from this member's clients.
    /// - Parameter deadline: When the caller gives them up, if not earlier for want of a leader or an answer.
    /// - Returns: Their sequences in this life's stream, or why they are rejected.
    package mutating func propose(
        _ batch: consuming ProposalBatch, deadline: MonotonicTime? = nil, at now: Moment
    ) -> Result<Range<UInt64>, RejectedProposal> {
        let count = batch.count
        guard batch.longestCommand <= options.commandBytes else {
            return .failure(RejectedProposal(reason: .tooLarge))
        }
        guard !batch.isMalformed else { return .failure(RejectedProposal(reason: .malformed)) }
        guard outbox.byteCount + batch.byteCount <= options.outboxBytes || outbox.isEmpty else {
            return .failure(RejectedProposal(reason: .overloaded))
        }
        var chunks: [OutboxChunk] = batch.stamped(stream: stream, first: outbox.nextSequence)
        if versions.hasNewerMachine || containment.filter.hasBan {
            let (rejected, reason): (Int, ContainmentEvent.Kind?) = containment.filter.apply(
                to: &chunks, active: versions.active.machine, containment.inspector,
                at: now.monotonic)
            if let reason { reportRejection(reason, at: now) }
            if rejected == count { return .failure(RejectedProposal(reason: .malformed)) }
        }
        for chunk in chunks { outbox.accept(chunk, at: now.monotonic, deadline: deadline) }
        return .success(outbox.takeSequences(count))
    }

    /// Gives up a command of a batch of one, at the end of the turn: it is rejected as cancelled if it
    /// was not sent yet; otherwise its outcome is unknown, unless that is known already.
    package mutating func withdraw(_ sequence: UInt64) { outbox.withdraw(sequence) }

    /// Why a whole batch was turned away at the door.
    package struct RejectedProposal: Error {
        package let reason: ProposalError.Rejection
    }

    /// Gives up all that callers wait for.
    package mutating func close(_ rejection: ProposalError.Rejection, _ error: ReadError) {
        closeTransfers(rejection == .stopped ? .stopped : nil)
        closeMembershipCalls(rejection == .stopped ? .stopped : .outcomeUnknown)
        endSkipCalls(.outcomeUnknown)
        let (rejected, unknown) = outbox.close()
        output.rejected += rejected.map { ($0, rejection) }
        output.unknown += unknown
        output.unreadable += reads.close().map { ($0, error) }
    }

    /// Whether nothing that a client waits for is under way, nor a hand-over.
    package var isQuiet: Bool { outbox.isEmpty && reads.isEmpty && transfers.isEmpty }

    mutating func flushCommands(at now: Moment) {
        // A halted member could not learn their outcomes.
        guard !gating.isHalted else { return }
        if core.role == .leader {
            // While leadership is handed over they wait, as they do in an election.
            if core.mayAppend, admissions.hasNext || outbox.maySend(in: core.term) {
                appendCommands(at: now)
            }
        } else if let leader = core.leader, outbox.maySend(in: core.term) {
            forwardCommands(to: leader, at: now)
        }
    }

    /// Whether a leader's backlog, not applied yet or not on its own disk yet, leaves room for more.
    @inline(__always)
    private var hasRoom: Bool {
        let done = min(applyQueue.applied, core.durability.durableIndex)
        // What is not even in memory any more is a backlog of unknown size, and a large one.
        return !applyQueue.isBackedUp && done.next >= core.sizes.first
            && core.sizes.byteCount(after: done) < options.unappliedBytes
    }

    /// Whether commands of this size would go to the leader in this iteration, so that no caller could withdraw one.
    @inline(never)
    mutating func sendsAtOnce(byteCount: Int) -> Bool {
        !gating.isHalted && !outbox.hasQueued && outbox.maySend(in: core.term)
            && (core.role == .leader ? core.mayAppend && hasRoom : core.leader != nil)
            && outbox.byteCount + byteCount
                <= min(
                    options.outboxBytes, options.forwardBytes, options.unappliedBytes,
                    options.commandBytes)
    }

    private mutating func appendCommands(at now: Moment) {
        while hasRoom {
            var parts: [ArraySlice<UInt8>] = []
            var count = 0
            var byteCount = 0
            var origins: [MemberID] = []
            while byteCount < options.entryBytes, let next = admissions.takeNext() {
                parts.append(next.bytes[...])
                count += next.count
                byteCount += next.bytes.count
                origins.append(next.member)
            }
            while byteCount < options.entryBytes, outbox.maySend(in: core.term),
                let (chunk, _) = outbox.send(in: core.term, at: now.monotonic)
            {
                parts.append(chunk.bytes[...])
                count += chunk.count
                byteCount += chunk.bytes.count
            }
            guard count > 0 else { return }
            append(.commands, commands: parts, count: count, at: now)
            for origin in origins { admissions.placed(origin, at: core.log.lastIndex) }
        }
    }

    package mutating func append(
        _ kind: LogEntry.Kind, commands: [ArraySlice<UInt8>] = [], count: Int = 0,
        at now: Moment
    ) {
        let entry = LogEntry(
            kind: kind, group: group, term: core.term, index: core.log.lastIndex.next,
            time: timekeeper.stamp(at: now), commandCount: UInt32(count), commands: commands)
        appendToWindow(entry)
        step(.append([entry.stub]), at: now)
    }

    private mutating func forwardCommands(to leader: MemberID, at now: Moment) {
        while outbox.sentBytes < options.forwardBytes,
            let (chunk, position) = outbox.send(in: core.term, at: now.monotonic)
        {
            forward(chunk, at: position, to: leader, at: now)
        }
    }

    private mutating func forward(
        _ chunk: OutboxChunk, at position: UInt64, to leader: MemberID, at now: Moment
    ) {
        let forward = Forward(
            term: core.term, stream: stream, position: position, count: UInt32(chunk.count),
            bytes: chunk.bytes)
        if chunk.bytes.count > 1 << 19 {
            health.sending(byteCount: chunk.bytes.count, at: now.monotonic)
        }
        send(.forward(forward), to: leader, at: now)
    }

    /// Sends again what the leader does not have yet; it takes every message once, however often it comes.
    mutating func sendAgain(after position: UInt64, at now: Moment) {
        guard let leader = core.leader, leader != member, outbox.sentTerm == core.term else {
            return
        }
        let again = outbox.sentAgain(
            after: position, byteCount: options.forwardBytes, at: now.monotonic)
        if !again.isEmpty, !isApplying { health.suspectNetwork() }
        for (chunk, position) in again { forward(chunk, at: position, to: leader, at: now) }
    }

    mutating func receive(
        _ forward: Forward, from peer: MemberID, at now: Moment
    ) throws(DecodingFailure) {
        guard core.role == .leader, forward.term == core.term, hasRoom, !gating.isHalted
        else { return }
        if try admissions.receive(forward, from: peer) {
            reportRejection(.undecodable(from: peer), at: now)
        }
    }

    mutating func receive(_ admitted: ForwardAdmitted, from peer: MemberID, at now: Moment) {
        guard admitted.term == core.term, peer == core.leader, admitted.stream == stream,
            let sent = outbox.lastSent(after: admitted.position),
            now.monotonic - sent > options.core.heartbeatInterval * 2
        else { return }
        sendAgain(after: admitted.position, at: now)
    }

    mutating func sayAdmitted(to peer: MemberID, at now: Moment) {
        guard let admitted = admissions.receipt(for: peer, in: core.term) else { return }
        send(.forwardAdmitted(admitted), to: peer, at: now)
    }

    /// Gives up what callers want no more, before any of it is sent.
    mutating func giveUpCommands(at now: Moment) {
        let cancelled = outbox.giveUpWithdrawn()
        for sequences in cancelled.rejected { output.rejected.append((sequences, .cancelled)) }
        if !cancelled.unknown.isEmpty { output.unknown += cancelled.unknown }
        let overdue = outbox.giveUpOverdue(at: now.monotonic)
        for sequences in overdue.rejected {
            output.rejected.append((sequences, .deadlineExceeded))
        }
        if !overdue.unknown.isEmpty { output.unknown += overdue.unknown }
    }

    mutating func expireCommands(at now: Moment) {
        guard !outbox.isEmpty else { return }
        let time = now.monotonic
        let expired = outbox.expire(
            queuedBefore: time.minus(options.leaderWait),
            sentBefore: isApplying ? nil : time.minus(options.proposalTimeout))
        let reason: ProposalError.Rejection = core.leader == nil ? .noLeader : .leaderBehind
        for sequences in expired.rejected { output.rejected.append((sequences, reason)) }
        if !expired.unknown.isEmpty { output.unknown += expired.unknown }
        // A forward whose every copy was lost, the note of it too, is sent again on suspicion.
        if outbox.hasSent, outbox.sentTerm == core.term,
            let sent = outbox.lastSent(after: 0), time - sent > options.core.electionTimeoutMaximum
        {
            sendAgain(after: 0, at: now)
        }
    }

    @inline(__always)
    func commandDeadline(at now: Moment) -> MonotonicTime? {
        guard
            let expiry = outbox.nextExpiry(
                queuedFor: options.leaderWait, sentFor: isApplying ? nil : options.proposalTimeout)
        else { return nil }
        // Without a leader to send to there is no point in waking up for it.
        guard outbox.hasSent, let leader = core.leader, leader != member,
            outbox.sentTerm == core.term
        else { return expiry }
        guard let sent = outbox.lastSent(after: 0) else { return expiry }
        // One nanosecond more, so that "longer than" holds when the deadline comes.
        let resend = sent + options.core.electionTimeoutMaximum
        return min(expiry, resend + Interval(nanoseconds: 1))
    }
}
