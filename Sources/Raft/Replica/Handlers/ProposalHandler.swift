// SPDX-License-Identifier: Apache-2.0

/// Why a whole batch of commands was rejected before it was queued.
package struct RejectedProposal: Error {
    package let reason: ProposalError.Rejection
}

/// Brings commands into the log: those of this member's clients, and those that followers forward to a leader.
struct ProposalHandler: Sendable {
    /// The commands of one new entry.
    struct Batch {
        var parts: [ArraySlice<UInt8>] = []
        var count: Int = 0
        /// The followers that have forwarded some of the entry's commands.
        var origins: [MemberID] = []
    }

    /// The id under which this member numbers the commands that it proposes until it restarts.
    let stream: StreamID
    var outbox: Outbox = Outbox()
    var admissions: Admissions
    var large: LargeCommandSender = LargeCommandSender()

    /// The total size of this member's commands whose outcome is not known yet, in bytes.
    var byteCount: Int { outbox.byteCount + large.byteCount }

    /// Queues commands of this member's clients, and returns their sequence numbers in ``stream``.
    mutating func accept(
        _ batch: consuming ProposalBatch, deadline: MonotonicTime?, _ versions: VersionTracker,
        _ containment: ContainmentHandler, _ options: ReplicaOptions, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) -> Result<Range<UInt64>, RejectedProposal> {
        let count: Int = batch.count
        guard batch.longestCommand <= options.commandBytes else {
            return acceptLarge(
                batch, deadline: deadline, versions, containment, options, at: now, into: &output)
        }
        guard !batch.isMalformed else { return .failure(RejectedProposal(reason: .malformed)) }
        guard outbox.byteCount + batch.byteCount <= options.outboxBytes || outbox.isEmpty else {
            return .failure(RejectedProposal(reason: .overloaded))
        }
        var chunks: [OutboxChunk] = batch.stamped(stream: stream, first: outbox.nextSequence)
        if versions.hasNewerMachine || containment.hasBan,
            containment.filter(&chunks, active: versions.active.machine, at: now, into: &output)
                == count
        {
            return .failure(RejectedProposal(reason: .malformed))
        }
        for chunk in chunks { outbox.accept(chunk, at: now, deadline: deadline) }
        return .success(outbox.takeSequences(count))
    }

    /// Queues a batch that has a command longer than ``ReplicaOptions/commandBytes``, if it can travel in parts.
    @inline(never)
    private mutating func acceptLarge(
        _ batch: ProposalBatch, deadline: MonotonicTime?, _ versions: VersionTracker,
        _ containment: ContainmentHandler, _ options: ReplicaOptions, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) -> Result<Range<UInt64>, RejectedProposal> {
        guard batch.longestCommand <= options.largeCommandBytes, let command = batch.onlyCommand
        else { return .failure(RejectedProposal(reason: .tooLarge)) }
        guard large.byteCount <= max(options.outboxBytes, options.largeCommandBytes) else {
            return .failure(RejectedProposal(reason: .overloaded))
        }
        guard !batch.isMalformed,
            let label = containment.label(
                of: command, active: versions.active.machine, at: now, into: &output)
        else { return .failure(RejectedProposal(reason: .malformed)) }
        let sequences: Range<UInt64> = outbox.takeSequences(1)
        large.accept(command, as: sequences.lowerBound, label: label, deadline: deadline)
        return .success(sequences)
    }

    /// Queues the next parts of a large command.
    @inline(never)
    mutating func feedLarge(
        _ options: ReplicaOptions, at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        large.feed(&outbox, stream: stream, options, at: now, into: &output)
    }

    /// Records that the commands that this member has proposed, and the parts of its large commands, have been applied
    /// through a sequence number.
    @inline(__always)
    mutating func applied(through sequence: UInt64) {
        outbox.applied(through: sequence)
        if !large.isEmpty { large.applied(through: sequence) }
    }

    /// Whether proposed commands of this size would go to the leader in this event-loop iteration,
    /// so that no caller could cancel one.
    func sendsAtOnce(
        byteCount: Int, _ core: RaftCore, _ queue: ApplyQueue, _ options: ReplicaOptions
    ) -> Bool {
        !outbox.hasQueued && outbox.maySend(in: core.term)
            && (core.role == .leader
                ? core.mayAppend && Self.hasCapacity(core, queue, options) : core.leader != nil)
            && outbox.byteCount + byteCount
                <= min(
                    options.outboxBytes, options.forwardBytes, options.unappliedBytes,
                    options.commandBytes)
    }

    // MARK: On the leader

    /// Whether the leader's backlog of entries that are not applied or not durable permits more entries.
    @inline(__always)
    static func hasCapacity(_ core: RaftCore, _ queue: ApplyQueue, _ options: ReplicaOptions)
        -> Bool
    {
        let done: LogIndex = min(queue.applied, core.durability.durableIndex)
        // If part of the backlog has been evicted from memory, its size is unknown but large, so there is no capacity.
        return !queue.isBackedUp && done.next >= core.sizes.first
            && core.sizes.byteCount(after: done) < options.unappliedBytes
    }

    @inline(__always)
    func hasCommands(in term: Term) -> Bool { admissions.hasNext || outbox.maySend(in: term) }

    /// Takes the waiting commands for the leader's next entry, those forwarded by followers first; nil if none wait.
    @inline(__always)
    mutating func takeBatch(in term: Term, entryBytes: Int, at now: MonotonicTime) -> Batch? {
        var batch: Batch = Batch()
        var byteCount: Int = 0
        while byteCount < entryBytes, let next = admissions.takeNext() {
            batch.parts.append(next.bytes[...])
            batch.count += next.count
            byteCount += next.bytes.count
            batch.origins.append(next.member)
        }
        while byteCount < entryBytes, outbox.maySend(in: term),
            let (chunk, _) = outbox.send(in: term, at: now)
        {
            batch.parts.append(chunk.bytes[...])
            batch.count += chunk.count
            byteCount += chunk.bytes.count
        }
        return batch.count > 0 ? batch : nil
    }

    /// Queues the commands that a follower has forwarded, for this leader to append.
    /// - Returns: True if one of them cannot be decoded.
    mutating func receive(
        _ forward: Forward, from peer: MemberID, _ core: RaftCore, _ queue: ApplyQueue,
        _ options: ReplicaOptions
    ) throws(DecodingFailure) -> Bool {
        guard core.role == .leader, forward.term == core.term,
            Self.hasCapacity(core, queue, options)
        else { return false }
        return try admissions.receive(forward, from: peer)
    }

    // MARK: On a follower

    mutating func forward(
        to leader: MemberID, in term: Term, forwardBytes: Int, _ health: inout HealthMonitor,
        at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        while outbox.sentBytes < forwardBytes,
            let (chunk, position) = outbox.send(in: term, at: now)
        {
            output.send(message(chunk, position, in: term, &health, at: now), to: leader)
        }
    }

    /// Resends to the leader the forwarded commands that have no outcome yet, from the message after number `position`
    /// on. The leader ignores duplicates.
    mutating func resend(
        after position: UInt64, _ core: RaftCore, _ options: ReplicaOptions, isApplying: Bool,
        _ health: inout HealthMonitor, at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        guard let leader = core.leader, leader != stream.member, outbox.sentTerm == core.term
        else { return }
        let again = outbox.takeForResend(after: position, byteCount: options.forwardBytes, at: now)
        if !again.isEmpty, !isApplying { health.suspectNetwork() }
        for (chunk, position) in again {
            output.send(message(chunk, position, in: core.term, &health, at: now), to: leader)
        }
    }

    /// Sends the next message of a resend again, now that those before it are applied.
    /// - Returns: False if there is none.
    @inline(__always)
    mutating func continueResend(
        _ core: RaftCore, _ health: inout HealthMonitor, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) -> Bool {
        guard let (chunk, position) = outbox.takeNextOfResend(at: now),
            outbox.sentTerm == core.term, let leader = core.leader, leader != stream.member
        else { return false }
        output.send(message(chunk, position, in: core.term, &health, at: now), to: leader)
        return true
    }

    /// Whether the leader's acknowledgment shows that forwarded commands were lost.
    func showsLoss(
        _ receipt: ForwardAdmitted, from peer: MemberID, _ core: RaftCore,
        _ options: ReplicaOptions, at now: MonotonicTime
    ) -> Bool {
        guard receipt.term == core.term, peer == core.leader, receipt.stream == stream,
            let sent = outbox.lastSent(after: receipt.position)
        else { return false }
        return now - sent > options.core.heartbeatInterval * 2
    }

    /// Whether forwarded commands have waited so long that both they and the leader's acknowledgments may have been lost.
    @inline(__always)
    func suspectsLoss(in term: Term, _ options: ReplicaOptions, at now: MonotonicTime) -> Bool {
        guard outbox.hasSent, outbox.sentTerm == term, let sent = outbox.lastSent(after: 0) else {
            return false
        }
        return now - sent > options.core.electionTimeoutMaximum
    }

    private func message(
        _ chunk: OutboxChunk, _ position: UInt64, in term: Term, _ health: inout HealthMonitor,
        at now: MonotonicTime
    ) -> WireMessage {
        if chunk.bytes.count > 1 << 19 { health.sending(byteCount: chunk.bytes.count, at: now) }
        return .forward(
            Forward(
                term: term, stream: stream, position: position, count: UInt32(chunk.count),
                bytes: chunk.bytes))
    }

    // MARK: Cancellation and timeouts

    /// Records that a caller has cancelled the batch that begins with a sequence number.
    mutating func withdraw(_ sequence: UInt64, into output: inout ReplicaOutput) {
        outbox.withdraw(sequence)
        large.withdraw(sequence, from: &outbox, into: &output)
    }

    /// Fails the commands that callers have withdrawn, or whose deadlines have passed.
    mutating func cancelWithdrawn(at now: MonotonicTime, into output: inout ReplicaOutput) {
        let cancelled = outbox.failWithdrawn()
        for sequences in cancelled.rejected { output.rejected.append((sequences, .cancelled)) }
        if !cancelled.unknown.isEmpty {
            cover(.proposalWithdrawnInDoubt)
            output.unknown += cancelled.unknown
        }
        let overdue = outbox.failOverdue(at: now)
        for sequences in overdue.rejected {
            output.rejected.append((sequences, .deadlineExceeded))
        }
        if !overdue.unknown.isEmpty {
            cover(.proposalOverdueInDoubt)
            output.unknown += overdue.unknown
        }
        large.noteFailures(in: &output)
    }

    /// Fails the commands that have waited too long for a leader or for their outcome.
    mutating func expire(
        _ options: ReplicaOptions, hasLeader: Bool, isApplying: Bool, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) {
        let expired = outbox.expire(
            queuedBefore: now.minus(options.leaderWait),
            sentBefore: isApplying ? nil : now.minus(options.proposalTimeout))
        let reason: ProposalError.Rejection = hasLeader ? .leaderBehind : .noLeader
        for sequences in expired.rejected { output.rejected.append((sequences, reason)) }
        if !expired.unknown.isEmpty {
            cover(.proposalTimedOutInDoubt)
            output.unknown += expired.unknown
        }
        if !large.isEmpty { large.noteFailures(in: &output) }
    }

    mutating func close(_ rejection: ProposalError.Rejection, into output: inout ReplicaOutput) {
        let (rejected, unknown) = outbox.close()
        output.rejected += rejected.map { ($0, rejection) }
        if !unknown.isEmpty { cover(.proposalClosedInDoubt) }
        output.unknown += unknown
        large.close(rejection, into: &output)
    }

    @inline(__always)
    func deadline(_ core: RaftCore, _ options: ReplicaOptions, isApplying: Bool) -> MonotonicTime? {
        guard
            let expiry = outbox.nextExpiry(
                queuedFor: options.leaderWait, sentFor: isApplying ? nil : options.proposalTimeout)
        else { return nil }
        guard outbox.hasSent, let leader = core.leader, leader != stream.member,
            outbox.sentTerm == core.term, let sent = outbox.lastSent(after: 0)
        else { return expiry }
        // Wake up one nanosecond after the election timeout, because `suspectsLoss`, which triggers the resending of
        // forwarded commands, is true only once that timeout is exceeded.
        return min(expiry, sent + options.core.electionTimeoutMaximum + Interval(nanoseconds: 1))
    }
}
