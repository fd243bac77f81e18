// SPDX-License-Identifier: Apache-2.0

/// The life cycle of one member of a group, from start to shutdown, without I/O.
///
/// A member loads its data directory, bootstraps its group or recovers its log, serves, finishes its pending
/// requests, and closes. A *driver* performs the I/O: ``RaftNode`` in production, and the simulator in tests. All
/// decisions are made here, so both run the same logic.
///
/// In each event-loop iteration, the driver does the following:
///
/// 1. It passes in the inputs from the disk threads, the transport and the callers, and calls `endTurn`.
/// 2. It performs each ``nextAction()`` until there is none, and then the result of ``takeOutput(at:)``.
/// 3. It applies the entries from ``takeCommitted()``, now or later.
/// 4. It reports each with ``applied(_:own:deadline:at:)``, or calls ``Replica/holdReads()`` if one is unfinished.
/// 5. It calls `endTurn` again.
package struct Member: Sendable {
    /// The stages of a member's life cycle.
    package enum Phase: Sendable {
        /// The member is locking its data directory and reading its identity.
        case loading
        /// The member is bootstrapping a new group.
        ///
        /// The large payloads of the phases are indirect, because the phase is read very often.
        indirect case bootstrapping(Bootstrap)
        /// The member is reading its snapshot and log, after a start or after receiving a snapshot.
        indirect case recovering(Founding)
        /// The member cannot rebuild its state from its own disk, and waits for a snapshot or entries from its peers.
        indirect case repairing(Mending)
        /// The member takes part in consensus and serves clients.
        case serving
        /// The member takes part in consensus but refuses new requests. Pending ones may finish until the deadline.
        case draining(until: MonotonicTime)
        /// The disk threads are finishing their work.
        case closing
        case ended
    }

    /// An action for the driver to perform, in addition to the replica's ``ReplicaOutput``.
    package enum Action: Sendable {
        /// Start listening, and connect to the peers. Report a failure with ``couldNotStartTransport(_:)``.
        case startTransport(as: Introduction, peers: [Peer])
        case introduce(as: Introduction)
        /// Connect to these peers, for a member that has no replica to do so. See ``Transport/connect(to:)``.
        case connect(to: [Peer])
        case stopTransport
        /// Set the address that the transport gives to peers. See ``AddressedTransport/advertise(_:)``.
        case advertise(String)
        case send(Frame)
        /// Close the connection on which this frame arrived. See ``Transport/refuse(_:because:)``.
        case refuse(Frame, because: String)
        case write(LogWriter.Job)
        case read(LogReader.Job)
        /// Start the reader thread, which reads old entries, and writes and receives snapshots.
        case openReader(Identity)
        /// Set up the state machine: use the one restored from a snapshot if there is one. Otherwise create a new one,
        /// which starts at the log position and cluster time in the given snapshot metadata.
        case begin(Origin, (any RestoredState)?)
        /// Free the current state machine before a recovery, so that it is not in memory together with the new one that
        /// ``begin(_:_:)`` sets up afterwards.
        case discardState
        /// Tell a disk-backed state machine that its snapshot is now on disk, so that it can read its data from there
        /// instead of keeping it in memory.
        case rest(on: StoredState)
        case tell(NodeEvent)
        case report(GroupHealth)
        /// Move cluster time forward to the members' wall clocks with ``Replica/correctClock(sparingTimers:at:)``,
        /// unless the state has sessions or idempotency tokens.
        case correctClock
        case carryOut(ReplicaOutput)
        /// Shut down the disk threads, then call ``closed(because:)``.
        ///
        /// The reader thread drops its queued jobs. The log thread finishes its jobs, writes the sync watermark, and
        /// unlocks the data directory.
        case close
        /// The member has stopped. The error is nil if the stop was requested and clean.
        case end(RaftError?)
    }

    package let configuration: NodeConfiguration
    /// An optional callback that returns the highest machine version that this member may activate as a leader. An
    /// application sets it if programs outside the group read the group's outputs, and may not support a newer version.
    package var versionLimit: (@Sendable () -> MachineVersion)? {
        didSet { replica?.versions.limit = versionLimit }
    }
    /// Whether leases are enabled. The initial value is ``CoreOptions/usesLeases``.
    package var usesLeases: Bool {
        didSet { updateLeases() }
    }
    package internal(set) var phase: Phase = .loading {
        didSet { assert(phase.mayFollow(oldValue), "the life cycle must allow a change of phase") }
    }
    /// The replica; nil until the log has been recovered, during a repair, and after the member has ended.
    package var replica: Replica?
    /// True once the member has known a leader and caught up with it.
    package private(set) var isReady = false
    /// The commands at which earlier runs have crashed; nil if the driver records no crashes. Set it
    /// before the log is recovered.
    package var crashes: CrashHistory?
    package var inspector: CommandInspector = CommandInspector()
    /// The machine and framework versions that this program supports.
    package let abilities: Abilities
    /// The member's bootstrap record; nil until the log has first been recovered.
    var founding: Founding?
    let isCommand: CommandCheck
    let logOptions: WriteAheadLog.Options
    /// The name of the data directory, for messages.
    let location: String
    var random: SplitMix64
    let secret: UInt64
    var actions = Queue<Action>()
    var isTransportStarted = false
    /// The peers that report another cluster id. It is not used once the member has been ready.
    var foreignMembers = ForeignMembers()
    var lastMissing: [MemberID] = []
    /// The last members recorded in the data directory. The list is kept only until the transport starts.
    var knownMembers: [Peer]?
    /// The address that the transport has been told to advertise, if any.
    package var advertisedAddress: String?
    /// When the last log write completed; nil unless a sync watermark still has to record the log's end as durable.
    var watermarkPendingSince: MonotonicTime?
    var disk = DiskWatch()
    var room = DiskRoom()
    let diskShare: LogRetentionBudget.Share
    var failure: RaftError?
    /// When the member stops because it was removed from the group.
    var removalDeadline: MonotonicTime?
    /// If set, the next recovery does not use snapshots after this index, because their state may be wrong.
    var lastTrusted: LogIndex?
    /// True if the state is about to be rebuilt because it is wrong, and other members have the right one. Only then
    /// may the driver give up a durable state machine's files without comparing them with the snapshot and the log.
    var isStateWrong: Bool = false
    var rebuildLimit: RebuildLimit = RebuildLimit()
    var damage: DamageState = DamageState()
    var scrub: Scrub
    var retention: RetentionSchedule = RetentionSchedule()
    var promises: PromiseRecorder

    /// Creates a member that is about to load its data directory.
    /// - Parameters:
    ///   - abilities: The versions that this program supports.
    ///   - isCommand: Checks whether bytes are a valid command of the state machine.
    ///   - location: The name of the data directory, for messages.
    ///   - random: A generator for this member alone, with a different seed in each incarnation.
    ///   - secret: The group's secret, used if this member becomes its first leader. It must not come from `random`:
    ///     that generator's output can be predicted from public values such as the cluster id.
    package init(
        _ configuration: NodeConfiguration, abilities: Abilities,
        isCommand: @escaping CommandCheck = { _, _ in true },
        logOptions: WriteAheadLog.Options, location: String, random: SplitMix64,
        secret: UInt64
    ) {
        self.configuration = configuration
        diskShare = configuration.logRetentionBudget.makeShare()
        usesLeases = configuration.options.core.usesLeases
        self.abilities = abilities
        self.isCommand = isCommand
        self.logOptions = logOptions
        self.location = location
        self.random = random
        self.secret = secret
        scrub = Scrub(configuration)
        promises = PromiseRecorder(length: configuration.options.core.electionTimeoutMinimum)
        actions.append(.write(.load))
    }

    mutating func updateLeases() {
        if usesLeases { promises.prepare() }
        replica?.core.setUsesLeases(usesLeases)
        replica?.core.isPromiseRecorded = promises.mayPromise
    }
}

// Event-loop iterations.
extension Member {
    /// Ends an event-loop iteration: processes its inputs as one batch, and runs the timers that are due.
    package mutating func endTurn(at now: Moment) {
        switch phase {
        case .bootstrapping: perform(bootstrap { $0.deadlinePassed(at: now.monotonic) }, at: now)
        case .repairing: requestRepairIfDue(at: now)
        case .serving, .draining:
            replica?.endTurn(at: now)
            if let news = replica?.takeNews() { take(news, at: now) }
            if let removalDeadline, now.monotonic >= removalDeadline { stop(at: now) }
            if !room.lacksNothing { retryFailedWrites(at: now) }
            if isParticipating { maintainFiles(at: now) }
            if let due = retention.deadline, now.monotonic >= due, isParticipating {
                reviewRetention()
            }
            if promises.takeWrite(at: now.monotonic), isParticipating {
                actions.append(.write(.recordPromise(promises.length)))
            }
            if let silence = disk.takeStall(at: now.monotonic) {
                actions.append(.tell(.diskSilent(silence)))
                replica?.disks.isStalled = true
            }
            if let since = watermarkPendingSince, now.monotonic >= since + configuration.markDelay {
                watermarkPendingSince = nil
                actions.append(.write(.mark))
            }
            if case .draining(let until) = phase,
                now.monotonic >= until || replica?.isIdle() ?? true
            {
                close()
            }
        case .recovering: retryFailedWrites(at: now)
        case .loading, .closing, .ended: break
        }
        assert(invariantViolation() == nil, invariantViolation() ?? "")
    }

    /// Returns the latest time for the next event-loop iteration; nil if the member only waits for input.
    package mutating func nextDeadline(at now: Moment) -> MonotonicTime? {
        switch phase {
        case .bootstrapping(let bootstrap): return bootstrap.deadline
        case .repairing(let mending): return mending.deadline
        case .serving, .draining:
            guard var deadline = replica?.nextDeadline(at: now) else { return nil }
            if let since = watermarkPendingSince {
                deadline = min(deadline, since + configuration.markDelay)
            }
            if case .draining(let until) = phase { deadline = min(deadline, until) }
            if case .serving = phase, let removalDeadline {
                deadline = min(deadline, removalDeadline)
            }
            if !room.lacksNothing, let next = room.nextAttempt { deadline = min(deadline, next) }
            if let next = fileDeadline { deadline = min(deadline, next) }
            if let next = retention.deadline { deadline = min(deadline, next) }
            if let next = promises.deadline { deadline = min(deadline, next) }
            return deadline
        case .recovering: return room.nextAttempt
        case .loading, .closing, .ended: return nil
        }
    }

    /// True while the member is not ready yet and is not stopping. Requests have to wait during that time.
    package var isStarting: Bool { !isReady && !isStopping }

    /// Returns how long the disk has made no progress on pending log writes; nil if none are pending.
    package func diskSilence(at now: Moment) -> Interval? { disk.silence(at: now.monotonic) }

    /// True if a write lacks disk space, and no space can be freed right away.
    package var isDiskFull: Bool { room.isFull }

    /// Whether the disk is full, or about to be.
    var isLowOnSpace: Bool { room.isFull || room.isScarce }

    /// True if an action is waiting for the driver.
    package var hasActions: Bool { !actions.isEmpty }

    /// Removes and returns the next action for the driver.
    package mutating func nextAction() -> Action? {
        actions.popFirst()
    }

    /// True if the replica may have output for the driver, or readiness has yet to be reported. If false, the driver
    /// can skip ``takeOutput(at:)``.
    package mutating func hasOutput() -> Bool { !isReady || replica?.hasOutput() == true }

    /// Takes the replica's pending output; nil if there is no replica.
    package mutating func takeOutput(at now: Moment) -> ReplicaOutput? {
        guard var output = replica?.takeOutput() else { return nil }
        // Drop the reader thread's jobs from the last output of a replica that has been closed. Their reads are no
        // longer needed, and preallocating the next log segment would interfere with a recovery of the log.
        if !isParticipating { output.readerJobs.removeAll() }
        if let last = output.logJobs.last {
            watermarkPendingSince = nil
            disk.asked(last.sequence, at: now.monotonic)
        }
        // Readiness is reported here, so that the event follows the role change that caused it.
        if !isReady, isParticipating, replica?.catchesUp() == true {
            isReady = true
            actions.append(.tell(.ready))
            moveIfAlone(at: now)
        }
        if !output.containment.isEmpty {
            for case .horizon(let index) in output.containment { crashes?.horizon = index }
        }
        return output
    }

    /// Returns the next committed entries to apply, in order, and the jobs that read further ones from disk.
    package mutating func takeCommitted() -> (entries: [LogEntry], reads: [LogReader.Job]) {
        guard isParticipating else { return ([], []) }
        return replica?.takeNext(maximumBytes: configuration.applySliceBytes) ?? ([], [])
    }

    /// True if ``takeCommitted()`` has more entries for the state machine.
    package mutating func hasBacklog() -> Bool {
        isParticipating && replica?.hasBacklog() ?? false
    }

    /// Records that an entry was applied. See ``Replica/applied(_:own:deadline:at:)``.
    /// - Parameter digest: Computes the checksum of the current state, and is rarely called. See
    ///   ``Applier/digest(mayTakeLong:)``.
    /// - Returns: The machine version that is now active.
    @discardableResult
    package mutating func applied(
        _ entry: LogEntry, own: UInt64?, deadline: ClusterTime?,
        digest: (_ mayTakeLong: Bool) -> StateDigest?, at now: Moment
    ) -> MachineVersion? {
        let version = replica?.applied(entry, own: own, deadline: deadline, at: now)
        replica?.compareState(after: entry, digest, at: now)
        if entry.kind == .versions, let version {
            actions.append(.tell(.machineVersionRose(version, at: entry.index)))
        }
        if entry.kind == .configuration, let members = try? entry.configuration() {
            actions.append(.tell(.membersChanged(members, at: entry.index)))
        }
        return version
    }

    /// True while the member takes part in consensus. Otherwise it applies no entries, and its replica gets no
    /// messages.
    package var isParticipating: Bool {
        switch phase {
        case .serving, .draining: true
        case .loading, .bootstrapping, .recovering, .repairing, .closing, .ended: false
        }
    }
}

// Requests from callers.
extension Member {
    /// Proposes a batch of commands, or rejects it unless the member is serving. See
    /// ``Replica/propose(_:deadline:at:)``.
    package mutating func propose(
        _ batch: consuming ProposalBatch, deadline: MonotonicTime?, at now: Moment
    ) -> Result<Range<UInt64>, RejectedProposal> {
        guard case .serving = phase else {
            return .failure(.init(reason: isStopping ? .stopped : .noLeader))
        }
        return replica?.propose(batch, deadline: deadline, at: now)
            ?? .failure(.init(reason: .stopped))
    }

    /// Requests a leadership transfer. See ``Replica/transferLeadership(to:for:at:)``.
    package mutating func transferLeadership(
        to successor: MemberID?, for token: UInt64, at now: Moment
    ) throws(TransferError) {
        guard case .serving = phase else {
            throw isStopping ? .stopped : .notTakenOver(by: successor, leader: nil)
        }
        try replica?.transferLeadership(to: successor, for: token, at: now)
    }

    /// Requests a membership change. See ``Replica/changeMembers(_:after:for:at:)``.
    package mutating func changeMembers(
        _ changes: [MembershipChange], after expected: LogIndex?, for token: UInt64, at now: Moment
    ) throws(MembershipError) {
        guard case .serving = phase else { throw isStopping ? .stopped : .noLeader }
        try replica?.changeMembers(changes, after: expected, for: token, at: now)
    }

    /// Asks the leader to skip a command at which this member keeps crashing. See ``Replica/skipCommand(at:at:)``.
    package mutating func skipCommand(at position: CommandPosition, at now: Moment)
        throws(SkipError)
    {
        guard case .serving = phase else { throw .notHalted }
        try replica?.skipCommand(at: position, at: now)
    }

    /// The error for any read in the current phase, even a stale one; nil if the member accepts reads.
    package var readRefusal: ReadError? {
        if case .serving = phase { return nil }
        return isStopping ? .stopped : .unavailable
    }

    var isStopping: Bool {
        switch phase {
        case .loading, .bootstrapping, .recovering, .repairing, .serving: false
        case .draining, .closing, .ended: true
        }
    }
}
