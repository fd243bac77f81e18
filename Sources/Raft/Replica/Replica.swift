// SPDX-License-Identifier: Apache-2.0

/// One member without I/O: consensus, the log, and the requests that its clients wait for.
///
/// Inputs are method calls with the time as an argument, and results leave as ``ReplicaOutput``. So the same code runs in
/// production and in simulation. The state machine is separate (see ``Applier``), which keeps this type non-generic:
/// ``takeCommitted(maximumBytes:)`` hands out entries, and ``applied(_:own:deadline:at:)`` reports them back.
///
/// The replica passes each input to ``RaftCore`` or to a handler in `Handlers`. A handler owns the state that only its
/// concern needs, gets other state as arguments, and never sees the replica. It requests messages and entries as
/// ``ReplicaAction``s, which the replica performs as soon as the handler has returned.
///
/// An iteration is any number of inputs followed by one ``endTurn(at:)``. Its commands are appended, synced and sent together.
///
/// Do not copy a replica: a copy costs some thirty retains. The type is not `~Copyable`, and neither is ``Member``,
/// because the compiler's move-only checker then needs a third of the module's build time for their many fields.
package struct Replica: Sendable {
    package let identity: Identity
    let secret: UInt64
    package let options: ReplicaOptions

    // State that several handlers use.
    package internal(set) var core: RaftCore
    package internal(set) var log: ReplicaLog
    package internal(set) var timekeeper: Timekeeper
    var applyQueue: ApplyQueue
    var versions: VersionTracker
    var health: HealthMonitor
    var snapshots: SnapshotState
    var disks: MemberDisks = MemberDisks()
    var marks: StateMarks
    var shipper: LogShipper
    var announcer: CommitAnnouncer = CommitAnnouncer()
    var longEntry: LongEntry = LongEntry()

    // Handlers with state of their own.
    var proposals: ProposalHandler
    var reads: ReadHandler
    var replication: ReplicationHandler = ReplicationHandler()
    var membership: MembershipHandler
    var transfers: TransferHandler
    var standby: StandbyHandler = StandbyHandler()
    var containment: ContainmentHandler

    var output = ReplicaOutput()
    var effects = Effects()
    /// Other members' requests and replies for the repair of damaged values, held until `takeNews()` collects them.
    var valueMessages: [(peer: MemberID, message: ValueMessage)] = []

    /// Creates a replica from the state that was recovered from storage.
    /// - Parameters:
    ///   - abilities: The versions that this program can run.
    ///   - isCommand: Checks whether bytes are a valid command for the state machine.
    ///   - crashes: nil if the member records no crashes.
    ///   - random: A random number generator that only this replica uses.
    ///   - secret: The secret that the group adopts if this member becomes its first leader.
    package init(
        _ identity: Identity, options: ReplicaOptions, recovered: RecoveredLog,
        abilities: Abilities = Abilities(), isCommand: @escaping CommandCheck = { _, _ in true },
        inspector: CommandInspector = CommandInspector(), crashes: CrashHistory? = nil,
        random: SplitMix64, secret: UInt64, at now: Moment
    ) {
        let origin = recovered.origin
        self.identity = identity
        self.secret = secret
        snapshots = SnapshotState(
            local: LocalSnapshots(
                newest: recovered.state?.snapshot, logBytes: recovered.byteCount,
                minimumLogBytes: options.snapshotLogBytes,
                extendedLogBytes: options.extendedLogBytes),
            sender: SnapshotSender(partBytes: options.snapshotPartBytes))
        membership = MembershipHandler(
            calls: MembershipCalls(incarnation: recovered.boot), timeout: options.proposalTimeout)
        transfers = TransferHandler(options)
        self.options = options
        applyQueue = ApplyQueue(recovered)
        versions = VersionTracker(abilities: abilities, active: origin.versions)
        marks = StateMarks(
            of: identity.member, every: options.stateCheckInterval, after: origin.time)
        let stream = StreamID(member: identity.member, boot: recovered.boot)
        proposals = ProposalHandler(stream: stream, admissions: Admissions(isCommand: isCommand))
        reads = ReadHandler(pending: PendingReads(boot: recovered.boot))
        timekeeper = Timekeeper(lastStamp: recovered.time)
        log = ReplicaLog(recovered)
        health = HealthMonitor(options.core, at: now.monotonic)
        disks.logBudget.usedBytes = recovered.byteCount
        shipper = LogShipper(decisions: recovered.decisions)
        core = RaftCore(
            id: identity.member, configurations: recovered.configurations, options: options.core,
            hardState: recovered.hardState,
            log: recovered.terms, commit: max(recovered.commit, origin.last.index),
            window: recovered.tail.map { $0.bytes.count },
            random: random, now: now.monotonic)
        core.restoreLeasePromise(lasting: recovered.promise, at: now.monotonic)
        if options.clockStartTimeout > .seconds(0), core.log.lastIndex > .zero {
            timekeeper.limitStart(to: recovered.time, at: now.monotonic)
            core.campaignsFrom = now.monotonic + options.clockStartTimeout
        }
        containment = ContainmentHandler(recovered, crashes: crashes, inspector: inspector, options)
        membership.noteRemoval(through: origin.last.index, core)
        containment.updateGate(
            core, applied: applyQueue.applied, log.window, at: now.monotonic, into: &output)
        performActions(at: now)
    }

    /// This member's id.
    package var member: MemberID { identity.member }
    /// The id of the member's group.
    package var group: GroupID { identity.group }
    /// The id of the member's cluster.
    package var cluster: ClusterID { identity.cluster }
    /// The id under which this member numbers the commands that it proposes until it restarts.
    package var stream: StreamID { proposals.stream }

    var snapshotSending: SnapshotSendHandler {
        SnapshotSendHandler(core, mayShareState: mayShareState)
    }

    var snapshotReceiving: SnapshotReceiveHandler {
        SnapshotReceiveHandler(
            core, applied: applyQueue.applied, resolver: containment.resolver,
            stall: snapshots.stall(after: applyQueue.applied),
            hasLostEntry: health.lostEntry != nil, partBytes: options.snapshotPartBytes)
    }

    /// Takes the output that has accumulated since the last call, for the driver to perform.
    package mutating func takeOutput() -> ReplicaOutput {
        assert(output.actions.isEmpty, "a handler's actions were not performed")
        var taken = ReplicaOutput()
        swap(&taken, &output)
        // Keep the empty array of actions, so that the next event-loop iteration need not allocate one.
        swap(&taken.actions, &output.actions)
        replication.reset()
        return taken
    }

    /// Ends an event-loop iteration: runs the handlers that have work or a due timer, and submits
    /// the collected log writes.
    package mutating func endTurn(at now: Moment) {
        let time: MonotonicTime = now.monotonic
        if time >= core.deadline { step(.deadlinePassed, at: now) }
        if membership.hasWork(core) { runMembership(at: now) }
        runContainment(at: now)
        if disks.takeTransferRequest() { startLeadershipTransfer(at: now) }
        if time >= health.nextCheck {
            HealthHandler.check(
                &health, &core, applied: applyQueue.applied, isDiskStalled: disks.isStalled,
                cluster: identity.cluster, options, at: time, into: &output)
            performActions(at: now)
        }
        if disks.isFull {
            DiskSpaceHandler.limitLog(
                &disks.logBudget, &snapshots.local, applied: applyQueue.applied)
        }
        if !transfers.calls.isEmpty { runTransfers(at: now) }
        if time >= timekeeper.nextCheck {
            timekeeper.checkClocks(core, options, at: now, events: &output.clockEvents)
        }
        ClockHandler.tickIfDue(
            &timekeeper, core, applyQueue, options, at: now, into: &output)
        performActions(at: now)
        if applyQueue.awaitsCopy { installCopyIfDue(at: time) }
        if VersionHandler.mayRaise(versions, core, applied: applyQueue.applied) {
            VersionHandler.raise(&versions, core, at: time, into: &output)
            performActions(at: now)
        }
        runProposals(at: now)
        if !reads.pending.isEmpty { runReads(at: now) }
        if snapshots.sender.isSending {
            SnapshotSendHandler.retransmit(&snapshots.sender, at: time, into: &output)
        }
        if announcer.takeDue(at: time) { announceCommit(at: now) }
        let commit: LogIndex = min(core.commitIndex, core.log.lastIndex)
        if let job = log.closeJob(commit: commit, limit: options.logJobsUnderWay) {
            output.logJobs.append(job)
        }
    }

    /// The earliest timer of the replica, by which ``endTurn(at:)`` has to be called.
    @inline(__always)
    package func deadline(at now: Moment) -> MonotonicTime {
        var deadline = core.deadline
        if let other = proposals.deadline(core, options, isApplying: isApplying) {
            deadline = min(deadline, other)
        }
        if !proposals.large.isEmpty, let other = proposals.large.deadline {
            deadline = min(deadline, other)
        }
        if let other = announcer.deadline { deadline = min(deadline, other) }
        if let other = reads.deadline(core, options) { deadline = min(deadline, other) }
        if let other = ClockHandler.deadline(
            timekeeper, core, applyQueue, options, at: now)
        {
            deadline = min(deadline, other)
        }
        if VersionHandler.mayRaise(versions, core, applied: applyQueue.applied),
            let other = versions.nextQuestion(core)
        {
            deadline = min(deadline, other)
        }
        if let other = snapshots.sender.deadline { deadline = min(deadline, other) }
        if let other = membership.calls.deadline { deadline = min(deadline, other) }
        if let other = containment.deadline { deadline = min(deadline, other) }
        if let other = standby.installAt { deadline = min(deadline, other) }
        for call in transfers.calls { deadline = min(deadline, call.deadline) }
        return deadline
    }

    // Each of the following methods calls a handler in several steps, because a later step depends on the actions of an
    // earlier one.

    private mutating func runProposals(at now: Moment) {
        let time: MonotonicTime = now.monotonic
        if proposals.outbox.hasWithdrawals(at: time) {
            proposals.cancelWithdrawn(at: time, into: &output)
        }
        if !proposals.large.isEmpty { proposals.feedLarge(options, at: time, into: &output) }
        // A halted member submits no commands, because it could not learn their outcomes.
        // During a leadership transfer, commands wait as in an election.
        if !containment.summary.isHalted, proposals.hasCommands(in: core.term) {
            if core.mayAppend {
                appendCommands(at: now)
            } else if core.role != .leader, let leader = core.leader,
                proposals.outbox.maySend(in: core.term)
            {
                proposals.forward(
                    to: leader, in: core.term, forwardBytes: options.forwardBytes, &health,
                    at: time, into: &output)
                performActions(at: now)
            }
        }
        guard !proposals.outbox.isEmpty else { return }
        proposals.expire(
            options, hasLeader: core.leader != nil, isApplying: isApplying, at: time, into: &output)
        if proposals.suspectsLoss(in: core.term, options, at: time) {
            resendCommands(after: 0, at: now)
        } else if proposals.continueResend(core, &health, at: time, into: &output) {
            performActions(at: now)
        }
    }

    private mutating func appendCommands(at now: Moment) {
        while ProposalHandler.hasCapacity(core, applyQueue, options),
            let batch = proposals.takeBatch(
                in: core.term, entryBytes: options.entryBytes, at: now.monotonic)
        {
            append(.commands, commands: batch.parts, count: batch.count, at: now)
            for origin in batch.origins {
                proposals.admissions.placed(origin, at: core.log.lastIndex)
            }
        }
    }

    mutating func resendCommands(after position: UInt64, at now: Moment) {
        proposals.resend(
            after: position, core, options, isApplying: isApplying, &health, at: now.monotonic,
            into: &output)
        performActions(at: now)
    }

    private mutating func runReads(at now: Moment) {
        reads.requestIndexes(core, options, at: now.monotonic, into: &output)
        performActions(at: now)
        reads.release(applyQueue, into: &output)
        let isBusy: Bool =
            (isApplying || applyQueue.holdsReads) && !containment.summary.isHalted
            && snapshots.stall(after: applyQueue.applied) == nil
        reads.expire(
            core, timeout: options.readTimeout, isBusy: isBusy, at: now.monotonic, into: &output)
    }

    @inline(never)
    private mutating func runMembership(at now: Moment) {
        let time: MonotonicTime = now.monotonic
        if !membership.calls.isEmpty {
            membership.sendRequests(core, at: time, into: &output)
            performActions(at: now)
        }
        if core.role == .leader {
            while membership.beginChange(core, at: time, into: &output) { performActions(at: now) }
            membership.continueChange(core, at: time, into: &output)
            performActions(at: now)
        }
        if !membership.calls.isEmpty {
            membership.finishCalls(
                core, identity, lastStamp: timekeeper.lastStamp, versions: versions.active,
                at: time, into: &output)
        }
        if let peers = membership.takePeers(core) {
            output.peers = peers
            snapshots.sender.cancelAll(except: peers)
        }
    }

    @inline(never)
    private mutating func runTransfers(at now: Moment) {
        for var call in transfers.takeCalls() {
            TransferHandler.ask(&call, core, at: now.monotonic, into: &output)
            performActions(at: now)
            transfers.settle(call, core, at: now.monotonic, into: &output)
        }
    }

    @inline(__always)
    private mutating func runContainment(at now: Moment) {
        let time: MonotonicTime = now.monotonic
        if containment.needsHorizon(
            leadsDeparted: core.role == .leader && core.removedFollowerCount != 0)
        {
            containment.trackHorizon(core, &reads.pending, options, at: time, into: &output)
            performActions(at: now)
        }
        guard containment.summary.isActive else { return }
        containment.updateGate(
            core, applied: applyQueue.applied, log.window, at: time, into: &output)
        performActions(at: now)
        guard containment.summary.isHalted else { return }
        let peers: [MemberID] = containment.resolveHalt(
            core, applied: applyQueue.applied, log.window, as: stream,
            isInstalling: snapshots.receiver.hasAllParts, options, at: time, into: &output)
        performActions(at: now)
        for peer in peers { sendHaltReport(to: peer, at: now) }
    }

    @inline(never)
    mutating func sendHaltReport(to peer: MemberID, at now: Moment) {
        containment.sendReport(
            to: peer, core, applied: applyQueue.applied, as: stream,
            isInstalling: snapshots.receiver.hasAllParts, into: &output)
        performActions(at: now)
    }

    @inline(never)
    private mutating func installCopyIfDue(at now: MonotonicTime) {
        let isReady: Bool = !snapshots.local.isInProgress && core.settledIndex >= applyQueue.applied
        guard let copy = standby.takeDueCopy(isReady: isReady, at: now) else { return }
        let origin: Origin = SnapshotHandler.origin(core, applyQueue, versions.active)
        output.readerJobs.append(.snapshot(.shipping(.install(copy, origin, log.map))))
    }
}
