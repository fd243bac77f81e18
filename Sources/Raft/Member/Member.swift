// SPDX-License-Identifier: Apache-2.0

/// One member of a group, from the start of its process to the end, without I/O.
///
/// Owns what a member is at and in which order things come: its directory is looked at, its group founded or its
/// log read, it serves, finishes what clients wait for, closes. A *shell* hands in what comes from lanes, transport
/// and callers, ends the turn, and carries out what this wants done: ``nextAction()`` until there is none, then
/// ``takeOutput(at:)``, then what ``takeCommitted()`` gives is applied, now or later, and reported by
/// ``applied(_:own:deadline:at:)``, or if an entry is not done yet, ``Replica/holdReads()`` is called; after that
/// the turn is ended once more. ``RaftNode`` is one shell, the simulated world another: there is nothing else that
/// either of them decides.
package struct Member: Sendable {
    /// What a member is at.
    package enum Phase: Sendable {
        /// Its directory is locked and looked at.
        case loading
        /// Boxed: the phase is looked at all the time, and these are large.
        indirect case founding(Bootstrap)
        /// Its snapshot and its log are read; also when it has been sent another state.
        indirect case recovering(Founding)
        /// It has lost what its state was made of, and waits for another one.
        indirect case mending(Mending)
        /// It takes part.
        case serving
        /// It takes part, and takes nothing new from clients; what they wait for is finished until the deadline.
        case draining(until: MonotonicTime)
        /// Its lanes finish what they have been given.
        case closing
        case ended
    }

    /// Something that its shell has to do, besides a replica's ``ReplicaOutput``.
    package enum Action: Sendable {
        /// Listen, and connect to the others; if that fails, say so by ``couldNotStartTransport(_:)``.
        case startTransport(as: Introduction, peers: [Peer])
        case introduce(as: Introduction)
        /// See ``Transport/connect(to:)``; for a member that has no replica.
        case connect(to: [Peer])
        case stopTransport
        /// See ``AddressedTransport/advertise(_:)``.
        case advertise(String)
        case send(Frame)
        /// End the connection that has brought this, see ``Transport/refuse(_:because:)``.
        case refuse(Frame, because: String)
        case write(LogWriter.Job)
        case read(LogReader.Job)
        /// There is something to read, write and receive beside the log from here on.
        case openReader(Identity)
        /// The member takes part from here on; its state machine begins at the origin, or is the one that was restored.
        case begin(Origin, (any RestoredState)?)
        /// Free the state machine, so that it is not in memory beside the one that ``begin(_:_:)`` will bring.
        case discardState
        /// The state machine's capture lies on disk, to be read there.
        case rest(on: StoredState)
        case tell(NodeEvent)
        case report(GroupHealth)
        /// Call ``Replica/correctClock(sparingTimers:at:)``, unless the state has sessions or tokens.
        case correctClock
        case carryOut(ReplicaOutput)
        /// Let the reader lane drop what it has, and the log lane finish it, mark the log's end and give the
        /// directory back; then call ``closed(because:)``.
        case close
        /// All is over; this is why, if it was not asked for.
        case end(RaftError?)
    }

    package let configuration: NodeConfiguration
    /// Returns the highest machine version that this member may activate as a leader, if programs outside the group read its outputs.
    package var versionLimit: (@Sendable () -> MachineVersion)? {
        didSet { replica?.versions.limit = versionLimit }
    }
    /// Starts as ``CoreOptions/usesLeases``.
    package var usesLeases: Bool {
        didSet { updateLeases() }
    }
    package internal(set) var phase = Phase.loading
    /// There from the moment it has its log until the end.
    package var replica: Replica?
    /// Whether it has known a leader and caught up with it.
    package private(set) var isReady = false
    /// Where earlier runs have died; nil if the driver records no crashes. Set it before the log is recovered.
    package var crashes: CrashHistory?
    package var inspector: CommandInspector = CommandInspector()
    /// What this program can run.
    package let abilities: Abilities
    /// How its group began, as soon as it takes part.
    var founding: Founding?
    let isCommand: CommandCheck
    let logOptions: WriteAheadLog.Options
    /// The directory, as a person would name it.
    let location: String
    var random: SplitMix64
    let secret: UInt64
    var actions = Queue<Action>()
    var isTransportStarted = false
    /// Of no interest any more once the member was ready.
    var foreignMembers = ForeignMembers()
    var lastMissing: [MemberID] = []
    /// The members that the directory last knew, until the transport starts.
    var knownMembers: [Peer]?
    /// The address that the transport has been told to advertise, if any.
    package var advertisedAddress: String?
    /// When the log was last written, as long as its end is not marked.
    var unmarkedSince: MonotonicTime?
    var disk = DiskWatch()
    var room = DiskRoom()
    let diskShare: LogRetentionBudget.Share
    var failure: RaftError?
    /// When it ends by itself, as it was removed.
    var departure: MonotonicTime?
    /// Snapshots of later states than this are not to be trusted.
    var lastTrusted: LogIndex?
    var rebuildLimit: RebuildLimit = RebuildLimit()
    var damage: DamageState = DamageState()
    var scrub: Scrub
    var retention: RetentionSchedule = RetentionSchedule()
    var promises: PromiseRecorder

    /// A member whose process begins.
    /// - Parameters:
    ///   - abilities: What its program can run.
    ///   - isCommand: Whether bytes are a command of its state machine's.
    ///   - location: The directory, as a person would name it.
    ///   - random: A stream of its own, another in each life.
    ///   - secret: Drawn for the state machine, in case that this is its group's first leader. Not from `random`: who
    ///     sees what is drawn from there, as everybody does the cluster's id, can tell the rest.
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

// Turns.
extension Member {
    /// Ends a turn: what has come in is worked on together.
    package mutating func endTurn(at now: Moment) {
        switch phase {
        case .founding: perform(bootstrap { $0.deadlinePassed(at: now.monotonic) }, at: now)
        case .mending: askForState(at: now)
        case .serving, .draining:
            replica?.endTurn(at: now)
            if let news = replica?.takeNews() { take(news, at: now) }
            if let departure, now.monotonic >= departure { stop(at: now) }
            if !room.lacksNothing { lookForRoom(at: now) }
            if takesPart { maintainFiles(at: now) }
            if let due = retention.deadline, now.monotonic >= due, takesPart { reviewRetention() }
            if promises.takeWrite(at: now.monotonic), takesPart {
                actions.append(.write(.recordPromise(promises.length)))
            }
            if let silence = disk.takeSilence(at: now.monotonic) {
                actions.append(.tell(.diskSilent(silence)))
                replica?.disks.isStalled = true
            }
            if let since = unmarkedSince, now.monotonic >= since + configuration.markDelay {
                unmarkedSince = nil
                actions.append(.write(.mark))
            }
            if case .draining(let until) = phase,
                now.monotonic >= until || replica?.glanceAtQuiet() ?? true
            {
                close()
            }
        case .recovering: lookForRoom(at: now)
        case .loading, .closing, .ended: break
        }
        assert(invariantViolation() == nil, invariantViolation() ?? "")
    }

    /// When the next turn has to come at the latest; nil if only an input can bring the member on.
    package mutating func nextDeadline(at now: Moment) -> MonotonicTime? {
        switch phase {
        case .founding(let bootstrap): return bootstrap.deadline
        case .mending(let mending): return mending.deadline
        case .serving, .draining:
            guard var deadline = replica?.nextDeadline(at: now) else { return nil }
            if let since = unmarkedSince {
                deadline = min(deadline, since + configuration.markDelay)
            }
            if case .draining(let until) = phase { deadline = min(deadline, until) }
            if case .serving = phase, let departure { deadline = min(deadline, departure) }
            if !room.lacksNothing, let next = room.nextAttempt { deadline = min(deadline, next) }
            if let next = fileDeadline { deadline = min(deadline, next) }
            if let next = retention.deadline { deadline = min(deadline, next) }
            if let next = promises.deadline { deadline = min(deadline, next) }
            return deadline
        case .recovering: return room.nextAttempt
        case .loading, .closing, .ended: return nil
        }
    }

    /// Whether it has not known a leader yet, but may: who asks for something has to wait.
    package var hasYetToServe: Bool { !isReady && !isEnding }

    /// How long the disk has owed an answer; nil if it owes none.
    package func diskSilence(at now: Moment) -> Interval? { disk.silence(at: now.monotonic) }

    /// Whether the disk has no room for what is to be written.
    package var isDiskFull: Bool { room.isFull }

    /// Whether the disk is full, or about to be.
    var isShortOfRoom: Bool { room.isFull || room.isScarce }

    /// Whether there is something to do.
    package var hasActions: Bool { !actions.isEmpty }

    /// Takes the next thing to do.
    package mutating func nextAction() -> Action? {
        actions.popFirst()
    }

    /// False if ``takeOutput(at:)`` would have no effect.
    mutating func hasOutput() -> Bool { !isReady || replica?.glanceAtOutput() == true }

    /// Takes what the replica wants done; nil if there is none yet.
    package mutating func takeOutput(at now: Moment) -> ReplicaOutput? {
        guard var output = replica?.takeOutput() else { return nil }
        // Its last words; what they would have read is of no use, and a spare segment would be in the way.
        if !takesPart { output.readerJobs.removeAll() }
        if let last = output.logJobs.last {
            unmarkedSince = nil
            disk.asked(last.sequence, at: now.monotonic)
        }
        // Told after the change of role that brought it.
        if !isReady, takesPart, replica?.catchesUp() == true {
            isReady = true
            actions.append(.tell(.ready))
            moveIfAlone(at: now)
        }
        if !output.containment.isEmpty {
            for case .horizon(let index) in output.containment { crashes?.horizon = index }
        }
        return output
    }

    /// Hands out the next committed entries to be applied, in order, and the reads that this takes.
    package mutating func takeCommitted() -> (entries: [LogEntry], reads: [LogReader.Job]) {
        guard takesPart else { return ([], []) }
        return replica?.takeNext(maximumBytes: configuration.applySliceBytes) ?? ([], [])
    }

    /// Whether ``takeCommitted()`` would bring the state machine on.
    package mutating func hasBacklog() -> Bool {
        takesPart && replica?.glanceAtBacklog() ?? false
    }

    /// An entry was applied, see ``Replica/applied(_:own:deadline:at:)``.
    /// - Parameter digest: What the state is now, see ``Applier/digest(mayTakeLong:)``; seldom asked for.
    /// - Returns: The machine version that is in force now.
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

    /// Whether it has a part in its group now: if not, nothing is applied any more, nor heard.
    package var takesPart: Bool {
        switch phase {
        case .serving, .draining: true
        case .loading, .founding, .recovering, .mending, .closing, .ended: false
        }
    }
}

// What callers ask for.
extension Member {
    /// Accepts commands, see ``Replica/propose(_:deadline:at:)``.
    package mutating func propose(
        _ batch: consuming ProposalBatch, deadline: MonotonicTime?, at now: Moment
    ) -> Result<Range<UInt64>, RejectedProposal> {
        guard case .serving = phase else {
            return .failure(.init(reason: isEnding ? .stopped : .noLeader))
        }
        return replica?.propose(batch, deadline: deadline, at: now)
            ?? .failure(.init(reason: .stopped))
    }

    /// Has another member lead, see ``Replica/transferLeadership(to:for:at:)``.
    package mutating func transferLeadership(
        to successor: MemberID?, for token: UInt64, at now: Moment
    ) throws(TransferError) {
        guard case .serving = phase else {
            throw isEnding ? .stopped : .notTakenOver(by: successor, leader: nil)
        }
        try replica?.transferLeadership(to: successor, for: token, at: now)
    }

    /// Has the members changed, see ``Replica/changeMembers(_:after:for:at:)``.
    package mutating func changeMembers(
        _ changes: [MembershipChange], after expected: LogIndex?, for token: UInt64, at now: Moment
    ) throws(MembershipError) {
        guard case .serving = phase else { throw isEnding ? .stopped : .noLeader }
        try replica?.changeMembers(changes, after: expected, for: token, at: now)
    }

    /// Asks the leader to skip a command, see ``Replica/skipCommand(at:at:)``.
    package mutating func skipCommand(at position: CommandPosition, at now: Moment)
        throws(SkipError)
    {
        guard case .serving = phase else { throw .notHalted }
        try replica?.skipCommand(at: position, at: now)
    }

    /// Why no read can be taken now, not even a stale one; nil if it can.
    package var readRefusal: ReadError? {
        if case .serving = phase { return nil }
        return isEnding ? .stopped : .unavailable
    }

    var isEnding: Bool {
        switch phase {
        case .loading, .founding, .recovering, .mending, .serving: false
        case .draining, .closing, .ended: true
        }
    }
}
