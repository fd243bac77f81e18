// SPDX-License-Identifier: Apache-2.0

/// One member without I/O: consensus, log, and what its clients wait for.
///
/// Everything comes in by method calls with the time as an argument, and goes out as
/// ``ReplicaOutput``. The same code runs in production, where lanes carry the output out, and in
/// simulation. The state machine itself stands beside it (see ``Applier``), so that this type is not
/// generic and applying can be anybody's job; committed entries are handed out by
/// ``takeCommitted(maximumBytes:)`` and reported back by ``applied(_:own:deadline:at:)``.
///
/// A *turn* is any number of inputs followed by one ``endTurn(at:)``: what came in together is appended,
/// made durable and sent together.
///
/// Do not copy a replica: a copy costs some thirty retains. The type is not `~Copyable`, and neither is ``Member``,
/// because the compiler's move-only checker then needs a third of the module's build time for their many fields.
package struct Replica: Sendable {
    package let identity: Identity
    let secret: UInt64
    package let options: ReplicaOptions
    /// The stream of this life's commands.
    package let stream: StreamID

    package internal(set) var core: RaftCore
    package internal(set) var log: ReplicaLog
    var output = ReplicaOutput()
    /// The newest append message of the turn: the other followers mostly get the same.
    var lastAppend: EncodedAppend?
    var effects = Effects()

    // Commands and reads.
    var outbox = Outbox()
    var admissions: Admissions
    var announcer: CommitAnnouncer = CommitAnnouncer()
    var applyQueue: ApplyQueue
    var longEntry: LongEntry = LongEntry()
    var reads: PendingReads

    // The group.
    package internal(set) var timekeeper: Timekeeper
    var versions: VersionTracker
    var membership: MembershipState
    var transfers: [TransferCall] = []
    var health: HealthMonitor

    // Stored state.
    var snapshots: SnapshotState
    var disks: MemberDisks = MemberDisks()
    var marks: StateMarks
    var shipper: LogShipper
    var standby: StandbyDuties = StandbyDuties()
    /// What other members have sent about values, until the member takes the news.
    var valueMessages: [(peer: MemberID, message: ValueMessage)] = []

    // Commands that crash members.
    let containment: ContainmentState
    var gating: ContainmentSummary = ContainmentSummary()
    /// nil if the member's driver records no crashes.
    var horizon: HorizonTracker?

    /// An append message, and what it was made of.
    struct EncodedAppend: Sendable {
        let append: AppendHeader
        let last: LogIndex
        let header: FrameHeader
        let head: [UInt8]
        let tail: [UInt8]
    }

    /// A member as recovered from its storage.
    /// - Parameters:
    ///   - abilities: What this program can run.
    ///   - isCommand: Whether bytes are a command of the state machine's.
    ///   - crashes: nil if the member records no crashes.
    ///   - random: A stream of its own.
    ///   - secret: What the group gets if this is its first leader.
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
        membership = MembershipState(calls: MembershipCalls(incarnation: recovered.boot))
        admissions = Admissions(isCommand: isCommand)
        self.options = options
        applyQueue = ApplyQueue(recovered)
        versions = VersionTracker(abilities: abilities, active: origin.versions)
        marks = StateMarks(
            of: identity.member, every: options.stateCheckInterval, after: origin.time)
        stream = StreamID(member: identity.member, boot: recovered.boot)
        reads = PendingReads(boot: recovered.boot)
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
        core.keepEarlierPromise(at: now.monotonic)
        horizon = crashes.map { HorizonTracker($0.horizon) }
        containment = ContainmentState(
            gate: ApplyGate(
                decisions: recovered.decisions, suspects: crashes?.suspects ?? [],
                skipped: recovered.state?.restored.skipped ?? []),
            survey: HaltSurvey(term: .zero, timeout: options.core.electionTimeoutMaximum * 2),
            inspector: inspector)
        noteRemoval(through: origin.last.index)
        updateGate(at: now)
    }

    /// The member itself.
    package var member: MemberID { identity.member }
    /// The group it takes part in.
    package var group: GroupID { identity.group }
    /// Its cluster.
    package var cluster: ClusterID { identity.cluster }

    /// Whether it knows a leader and has applied all that was committed when it learned so.
    mutating func catchesUp() -> Bool {
        guard followsLeader else { return false }
        return applyQueue.catchesUp(with: max(core.commitIndex, core.leaderCommit))
    }

    /// Whether it knows a leader and has applied something of its term.
    var followsLeader: Bool {
        core.leader != nil && core.log.term(at: applyQueue.applied) == .term(core.term)
    }

    /// Takes what is to be done.
    package mutating func takeOutput() -> ReplicaOutput {
        var taken = ReplicaOutput()
        swap(&taken, &output)
        lastAppend = nil
        return taken
    }

    /// Ends a turn: appends or forwards what has gathered, looks at the timers, closes the log job.
    package mutating func endTurn(at now: Moment) {
        if now.monotonic >= core.deadline { step(.deadlinePassed, at: now) }
        manageMembers(at: now)
        contain(at: now)
        if disks.takeTransferRequest() { handOver(at: now) }
        if now.monotonic >= health.nextCheck { checkHealth(at: now) }
        if disks.isFull { limitLog() }
        settleTransfers(at: now)
        if now.monotonic >= timekeeper.nextCheck {
            timekeeper.checkClocks(core, options, at: now, events: &output.clockEvents)
        }
        appendTickIfDue(at: now)
        if applyQueue.awaitsCopy { installCopyIfDue(at: now) }
        raiseVersionIfAllCan(at: now)
        if outbox.hasWithdrawals(at: now.monotonic) { giveUpCommands(at: now) }
        flushCommands(at: now)
        expireCommands(at: now)
        if !reads.isEmpty {
            askForReads(at: now)
            releaseReads()
            expireReads(at: now)
        }
        if snapshots.sender.isSending { sendSnapshotsAgain(at: now) }
        if announcer.takeDue(at: now.monotonic) { announceCommit(at: now) }
        let commit: LogIndex = min(core.commitIndex, core.log.lastIndex)
        if let job = log.closeJob(commit: commit, limit: options.logJobsUnderWay) {
            output.logJobs.append(job)
        }
    }

    /// When ``endTurn(at:)`` has to be called at the latest.
    @inline(__always)
    package func deadline(at now: Moment) -> MonotonicTime {
        var deadline = core.deadline
        if let other = commandDeadline(at: now) { deadline = min(deadline, other) }
        if let other = announcer.deadline { deadline = min(deadline, other) }
        if let other = readDeadline { deadline = min(deadline, other) }
        if let other = tickDeadline(at: now) { deadline = min(deadline, other) }
        if let other = versionDeadline { deadline = min(deadline, other) }
        if let other = snapshots.sender.deadline { deadline = min(deadline, other) }
        if let other = membership.calls.deadline { deadline = min(deadline, other) }
        if gating.isHalted, let other = containment.deadline { deadline = min(deadline, other) }
        if let other = standby.installAt { deadline = min(deadline, other) }
        for call in transfers { deadline = min(deadline, call.deadline) }
        return deadline
    }
}

// Inputs from the transport.
extension Replica {
    /// A frame arrived.
    /// - Throws: If it is nothing that a sane member says. It has had no effect, and the connection that brought
    ///   it is to end.
    package mutating func receive(_ frame: Frame, at now: Moment) throws(DecodingFailure) {
        let (header, message) = try WireMessage.decode(frame.head, frame.tail)
        guard header.group == group else { return }
        let event = message.event(from: frame.peer)
        if core.matched < core.commitIndex { try checkCommittedEntries(in: message) }
        if let event, let expected = core.objection(to: event) {
            throw DecodingFailure(expected, at: FrameHeader.length)
        }
        try timekeeper.check(header, message, hasLeader: core.leader != nil, at: now)
        timekeeper.heard(
            header, from: frame.peer, at: now.monotonic,
            keeping: options.core.electionTimeoutMaximum)
        hear(header, from: frame.peer)
        health.heard(frame, takesReports: header.takesHealthReports, at: now.monotonic)
        if health.ignored?.leader == frame.peer, ignores(message) { return }
        // There may be room for one answer only. Where a leader is known the other one would be a refusal.
        let isDismissedFirst = core.leader != nil
        if isDismissedFirst, case .message(.preVoteRequest) = message {
            dismissIfRemoved(frame.peer, at: now)
        }
        if let event {
            core.note(frame.peer, takesSyncNotices: header.takesSyncNotices)
            step(event, with: Attachment(message, header), at: now)
        }
        switch message {
        case .message(.preVoteRequest):
            if !isDismissedFirst { dismissIfRemoved(frame.peer, at: now) }
        case .message(.syncNotice(let notice)):
            guard notice.readID != 0, notice.term == core.term, frame.peer == core.leader else {
                break
            }
            reads.offer(notice.index, to: notice.readID, clock: leaderTime(header.clock, at: now))
        case .message(let message):
            if gating.isHalted {
                noteContact(message, header, from: frame.peer, at: now)
            }
        case .promise, .entries: break
        case .health(let message): health.receive(message, from: frame.peer, at: now.monotonic)
        case .logRepair(let message): receive(message, from: frame.peer, at: now)
        case .haltReport(let report): receive(report, from: frame.peer, at: now)
        case .value(let message):
            if core.configuration.members.contains(where: { $0.id == frame.peer }) {
                valueMessages.append((frame.peer, message))
            }
        case .forward(let forward):
            core.note(frame.peer, takesSyncNotices: header.takesSyncNotices)
            try receive(forward, from: frame.peer, at: now)
        case .forwardAdmitted(let admitted): receive(admitted, from: frame.peer, at: now)
        case .bootstrap(let message): answer(message, from: frame.peer, at: now)
        case .versionQuestion(let question): receive(question, from: frame.peer, at: now)
        case .versionAnswer(let answer): receive(answer, from: frame.peer)
        case .snapshotPart(let part): receive(part, from: frame.peer, at: now)
        case .difference(let message): receive(message, from: frame.peer, at: now)
        case .snapshotReceipt(let receipt): receive(receipt, from: frame.peer, at: now)
        case .snapshotRequest(let request):
            dismissIfRemoved(frame.peer, at: now)
            receive(request, from: frame.peer, at: now)
        case .stateMark(let mark):
            marks.heard(translate(mark), from: frame.peer, among: core.configuration)
        case .membership(let message): receive(message, from: frame.peer, at: now)
        }
        if snapshots.sender.tracksContact { resumeSnapshot(to: frame.peer, at: now) }
        if frame.peer == core.leader, let time = header.clock {
            timekeeper.follow(time, at: now.monotonic)
        }
    }

    /// A connection for sending to a member was made anew.
    package mutating func connected(
        _ peer: MemberID, _ channel: Frame.Channel, at now: Moment
    ) {
        versions.connectionChanged(peer)
        health.connected(peer)
        guard channel == .bulk else { return }
        step(.connected(peer), at: now)
        if peer == core.leader { sendAgain(after: 0, at: now) }
    }

    /// A member's connection to this one broke.
    package mutating func disconnected(_ peer: MemberID, at now: Moment) {
        versions.connectionChanged(peer)
        health.disconnected(peer)
        step(.disconnected(peer), at: now)
    }

    /// Answers a member that is still founding the cluster which exists here already.
    private mutating func answer(
        _ message: BootstrapMessage, from peer: MemberID, at now: Moment
    ) {
        switch message {
        case .hello: send(.bootstrap(.established(cluster)), to: peer, at: now)
        case .offer(let offered, _, _):
            let reply: BootstrapMessage =
                offered == cluster ? .accepted(cluster) : .established(cluster)
            send(.bootstrap(reply), to: peer, at: now)
        case .accepted(let accepted):
            if accepted == cluster { send(.bootstrap(.begin(cluster)), to: peer, at: now) }
        case .established: health.greeted(by: peer, at: now.monotonic)
        case .begin: break
        }
    }

    mutating func send(_ message: WireMessage, to peer: MemberID, at now: Moment) {
        output.frames.append(
            Frame(
                peer: peer, channel: message.channel,
                bytes: message.encoded(frameHeader(at: now))))
    }
}
