// SPDX-License-Identifier: Apache-2.0

// Passes the requests of clients and of the member to the handlers.
extension Replica {
    // MARK: Commands and reads

    /// Accepts commands from this member's clients.
    /// - Parameter deadline: When the caller gives up. The commands may fail earlier, without a leader or a reply.
    /// - Returns: The commands' sequence numbers in ``stream``, or why the commands are rejected.
    package mutating func propose(
        _ batch: consuming ProposalBatch, deadline: MonotonicTime? = nil, at now: Moment
    ) -> Result<Range<UInt64>, RejectedProposal> {
        proposals.accept(
            batch, deadline: deadline, versions, containment, options, at: now.monotonic,
            into: &output)
    }

    /// Cancels a proposed single-command batch at the end of the event-loop iteration.
    /// If the command has already been sent to the leader, its outcome is unknown.
    package mutating func withdraw(_ sequence: UInt64) {
        proposals.withdraw(sequence, into: &output)
    }

    /// Whether proposed commands of this size would go to the leader in this event-loop iteration,
    /// so that no caller could cancel one.
    @inline(never)
    mutating func sendsAtOnce(byteCount: Int) -> Bool {
        !containment.summary.isHalted
            && proposals.sendsAtOnce(byteCount: byteCount, core, applyQueue, options)
    }

    /// Accepts a client's read, and decides whether it may be answered now or must wait.
    /// - Parameter deadline: When the caller gives up. The read may fail earlier, without a reply from the leader.
    package mutating func read(
        _ token: UInt64, _ consistency: ReadConsistency = .linearizable,
        deadline: MonotonicTime? = nil, at now: Moment
    ) -> ReadAdmission {
        reads.admit(
            token, consistency, deadline: deadline, core, applyQueue, timekeeper,
            limit: options.core.waitingReads, at: now)
    }

    /// Cancels a waiting read, so that it is reported neither as readable nor as failed.
    package mutating func withdrawRead(_ token: UInt64) { reads.pending.withdraw(token) }

    /// Makes all reads wait, because an entry is partly applied or the state machine is being read in parts.
    ///
    /// They wait until an entry is reported as applied, or ``releaseHeldReads()`` is called.
    package mutating func holdReads() { applyQueue.holdsReads = true }

    package mutating func releaseHeldReads() { applyQueue.holdsReads = false }

    /// Fails all pending commands, reads, leadership transfers, membership changes and skip requests.
    package mutating func close(_ rejection: ProposalError.Rejection, _ error: ReadError) {
        transfers.close(rejection == .stopped ? .stopped : nil, leader: core.leader, into: &output)
        membership.close(rejection == .stopped ? .stopped : .outcomeUnknown, into: &output)
        containment.endSkipCalls(.outcomeUnknown, into: &output)
        proposals.close(rejection, into: &output)
        reads.close(error, into: &output)
    }

    // MARK: Leadership and membership

    /// Transfers leadership. The result is reported in ``ReplicaOutput/transfers``.
    /// - Parameter successor: nil for the follower that can take over soonest.
    package mutating func transferLeadership(
        to successor: MemberID?, for token: UInt64, at now: Moment
    ) throws(TransferError) {
        try transfers.accept(to: successor, for: token, core.configuration, at: now.monotonic)
    }

    /// Transfers leadership to the follower that can take it soonest, if this member leads.
    ///
    /// Commands wait meanwhile, for at most an election timeout. So let some time pass before you call it again.
    package mutating func startLeadershipTransfer(at now: Moment) {
        guard core.role == .leader, !transfers.hasOwnCall else { return }
        transfers.start(to: nil, at: now.monotonic)
    }

    /// Transfers leadership to a member with free space, if this member's disk is full and a majority has free space.
    mutating func transferToMemberWithSpace(at now: Moment) {
        guard disks.isFull, core.leadership != nil, !transfers.hasOwnCall,
            let successor = disks.successor(core, at: now.monotonic)
        else { return }
        transfers.start(to: successor, at: now.monotonic)
    }

    /// Starts a membership change, whose result is reported in ``ReplicaOutput/memberships``.
    /// - Parameter expected: The index of the configuration that the caller knows. Nothing is done if there is a newer one.
    package mutating func changeMembers(
        _ changes: [MembershipChange], after expected: LogIndex?, for token: UInt64, at now: Moment
    ) throws(MembershipError) {
        try membership.calls.add(
            changes, after: expected, token: token, deadline: now.monotonic + membership.timeout)
    }

    // MARK: Time and standbys

    /// Declares the offset that the application subtracts from cluster time because that time is ahead and cannot go
    /// back. The clock alarm then checks the corrected time. See ``RaftNode/setClockLead(milliseconds:)``.
    package mutating func setClockLead(milliseconds: Int64) {
        let limit: Int64 = FrameHeader.clockRange.upperBound
        timekeeper.lead = min(max(-limit, milliseconds), limit)
    }

    /// Sets the latest cluster time at which the group may resume after all members restart, and allows campaigns.
    /// See ``RaftNode/limitClockStart(to:)``.
    package mutating func limitClockStart(to time: ClusterTime?, at now: Moment) {
        timekeeper.limitStart(to: time, at: now.monotonic)
        core.allowCampaigns(at: now.monotonic)
        guard timekeeper.reviseStart(core, options, at: now, events: &output.clockEvents) else {
            return
        }
        output.request(.appendUrgentTick)
        performActions(at: now)
    }

    /// Moves a leader's cluster time forward towards `time`. See ``RaftNode/advanceClock(to:)``.
    package mutating func advanceClock(to time: ClusterTime, at now: Moment) {
        ClockHandler.advance(&timekeeper, to: time, core, at: now, into: &output)
        performActions(at: now)
    }

    /// Moves a leader's cluster time forward to the wall clocks of a majority.
    /// - Parameter sparesTimers: Whether to do nothing while the state machine has a timer, which could fire early.
    package mutating func correctClock(sparingTimers sparesTimers: Bool = false, at now: Moment) {
        ClockHandler.correct(
            &timekeeper, sparingTimers: sparesTimers, core, applyQueue, options, at: now,
            into: &output)
        performActions(at: now)
    }

    /// Appends a step, which changes this standby's record of how far it follows another cluster, to the log.
    /// It does so only if this member leads, and no other step has been applied or appended since the caller made this
    /// one.
    /// - Parameter count: The ``StandbyState/stepCount`` from which the caller has derived the step.
    package mutating func append(
        _ step: StandbyStep, after count: UInt64, to state: StandbyState, at now: Moment
    ) {
        guard followsLeader, state.stepCount == count else { return }
        standby.append(
            step, to: state, group: group, core, applied: applyQueue.applied, &timekeeper, at: now,
            into: &output)
        performActions(at: now)
    }

    // MARK: Snapshots and disk space

    /// Requests a snapshot, however short the log is.
    package mutating func wantSnapshot() { snapshots.local.request() }

    /// Requests a snapshot that covers an index, unless one is in progress or the index has not been applied yet.
    /// - Returns: Whether the snapshot was requested.
    @inline(never)
    mutating func wantSnapshot(covering index: LogIndex) -> Bool {
        guard applyQueue.applied >= min(index, core.log.lastIndex), applyQueue.applied > .zero,
            !snapshots.local.isInProgress
        else { return false }
        wantSnapshot()
        return true
    }

    /// Requests a snapshot if convenient, because the state machine could then free much data from memory.
    package mutating func machineWantsSnapshot() {
        snapshots.local.requestIfConvenient(
            isSending: snapshots.sender.holdsLog, rank: SnapshotHandler.rank(core))
    }

    /// Adds the next captured part to the snapshot. Call it in the event-loop iteration in which the part was captured.
    package mutating func addToSnapshot(_ part: CapturedPart) {
        SnapshotHandler.add(
            part, to: &snapshots.local, core, applyQueue, versions.active, into: &output)
    }

    mutating func prepareSegment(_ part: Range<Int>, isForBulk: Bool = false) {
        DiskSpaceHandler.prepareSegment(
            part, isForBulk: isForBulk, &disks.logBudget, snapshots, into: &output)
    }

    /// Tries to free disk space by taking a snapshot or deleting the older one.
    /// - Returns: Whether space may become free soon; see ``keptOnly(_:at:)``.
    mutating func reclaimDiskSpace(at now: Moment) -> Bool {
        DiskSpaceHandler.reclaim(
            &snapshots.local, applied: applyQueue.applied, at: now.monotonic, into: &output)
    }

    // MARK: Crashing commands and damage

    /// Asks the leader to skip the command at which this member is halted.
    /// The result is reported as a ``ContainmentOutput/skipEnded(_:)``.
    package mutating func skipCommand(at position: CommandPosition, at now: Moment)
        throws(SkipError)
    {
        try containment.requestSkip(
            at: position, timeout: options.proposalTimeout, at: now.monotonic)
    }

    @inline(never)
    mutating func appendSkipAlone(_ command: CommandPosition, at now: Moment) -> Bool {
        defer { performActions(at: now) }
        return RepairHandler.skipAlone(command, core, containment.gate, into: &output)
    }

    @inline(never)
    mutating func requestSnapshot(covering index: LogIndex, from ahead: [MemberID], at now: Moment)
    {
        RepairHandler.requestSnapshot(
            covering: index, from: ahead, &snapshots, core, applied: applyQueue.applied,
            timeout: options.core.electionTimeoutMaximum, at: now.monotonic, into: &output)
        performActions(at: now)
    }

    @inline(never)
    mutating func nextJob(
        of scrub: inout Scrub, isHeld: Bool, isReplacingSnapshot: Bool, at now: Moment
    ) -> ScrubJob? {
        RepairHandler.nextJob(
            of: &scrub, isHeld: isHeld, isTakingSnapshot: isTakingSnapshot || isReplacingSnapshot,
            log.map, applied: applyQueue.applied, &snapshots.local, at: now)
    }
}
