// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// A result that one of a node's disk threads reports to its event loop.
enum LaneReport: Sendable {
    case log(LogWriter.Done)
    indirect case reader(LogReader.Done)
    indirect case values(ValueJob.Done)
    indirect case crashes(CrashHistory, CrashRecorder?)
}

/// The part of a node that runs on its event loop: it drives the ``Member`` and the state machine,
/// and answers callers.
///
/// It is confined to the event loop's thread. The exceptions are ``request(_:)`` and the mailboxes
/// through which the disk threads and the transport deliver their events.
final class NodeLane<Machine: StateMachine & ~Copyable>: TurnTaker, @unchecked Sendable {
    typealias Completion = ProposalCallers<Machine.Output>.Completion
    typealias SessionCompletion = ProposalCallers<Machine.Output>.SessionCompletion
    typealias TransferCompletion = @Sendable (Result<MemberID, TransferError>) -> Void
    typealias MembershipCompletion =
        @Sendable (Result<MembershipOutcome, MembershipError>) -> Void
    typealias Watcher = StateObservers<Machine>.Watcher

    /// A request that the node's public API queues for the event loop.
    enum Request: Sendable {
        case submit(ProposalBatch, Patience, Completion)
        case operate(SessionOperation, Patience, SessionCompletion)
        case read(ReadConsistency, Patience, Reader)
        case withdrawProposal(any RevocableCall)
        case withdrawRead(any RevocableCall)
        case status(@Sendable (NodeStatus) -> Void)
        case watch(Watcher)
        case unwatch(ObjectIdentifier)
        case recordCommands
        case snapshot
        case scrub
        case readSnapshot(SnapshotRead)
        case ship(ShippingRequest, @Sendable (ShippingWork.Answer) -> Void)
        case hold(LogHoldChange)
        case step(StandbyStep, after: UInt64)
        case transfer(MemberID?, TransferCompletion)
        case changeMembers([MembershipChange], after: LogIndex?, MembershipCompletion)
        case skipCommand(CommandPosition, ContainmentDriver.Completion)
    }

    /// The two ways in which a request can end early: its caller's deadline, and the async call that the caller may
    /// cancel.
    struct Patience: Sendable {
        var deadline: MonotonicTime?
        var call: (any RevocableCall)?
    }

    let transport: any Transport
    /// The node's `transport`, if it is of a kind that accepts a member only at its configured address.
    let addressed: (any AddressedTransport)?
    let healthObserver: Locked<(@Sendable (GroupHealth) -> Void)?> = Locked(nil)
    let loop: EventLoop
    let disk: DiskWorkers
    var lostEntryMarker: LostEntryMarker
    let observe: @Sendable (NodeEvent) -> Void
    let logFeed: LogEventFeed = LogEventFeed()

    let inbox: NodeInbox<Request> = NodeInbox()
    var early = EarlyRequests<Request>()

    var member: Member
    let slot: MachineSlot<Machine>
    /// The owner of the state machine. With a ``blocking`` state machine, only the state machine's thread may use it.
    @safe var applier: Applier<Machine> {
        @inline(__always) unsafeAddress { unsafe UnsafePointer(slot.address) }
        @inline(__always) unsafeMutableAddress { unsafe slot.address }
    }
    /// Runs the state machine on its own thread. Set by `start` for ``ApplyScheduling/blocking``, and otherwise nil.
    private(set) var blocking: BlockingDriver<Machine>?
    let isBlocking: Bool = Machine.applyScheduling == .blocking
    /// Limits how long the event loop applies entries at a time. Set by `start` for
    /// ``ApplyScheduling/timed``, and otherwise nil.
    private(set) var timer: SliceTimer?
    let commands: CommandCalls = CommandCalls()
    /// The log-shipping requests that wait for the member's first snapshot.
    var waitingShipments:
        [(request: ShippingRequest, completion: @Sendable (ShippingWork.Answer) -> Void)] = []
    var lifecycle: MachineLifecycle
    let containment: ContainmentDriver = ContainmentDriver()
    /// The recently executed commands. Consumers read it from any thread.
    let history: CommandHistory
    /// The committed entries that wait to be applied. The first may be partly applied.
    var applying = Queue<LogEntry>()
    var capturePace = CapturePace()
    var precedence = LogPrecedence()

    // The callers that wait for proposals, reads, state changes, leadership transfers and membership changes.
    var pending = ProposalCallers<Machine.Output>()
    var readers: StateReaders<Reader> = StateReaders()
    var observers: StateObservers<Machine> = StateObservers()
    var transfers: CallTable<TransferCompletion> = CallTable()
    var memberships: CallTable<MembershipCompletion> = CallTable()

    /// The time that the node has spent in each event-loop iteration.
    private(set) var turnTimes = DurationHistogram()
    var proposalTimes = ProposalTimes()
    /// The number of the last event-loop iteration in which the node ran.
    private var lastTurn: UInt64 = 0
    /// The status that is reported after the node has stopped.
    let lastStatus: Locked<NodeStatus>
    private var end: (@Sendable (RaftError?) -> Void)?

    struct Reader: Sendable {
        /// Reads the state, and returns whether the read is complete.
        let body: @Sendable (borrowing Machine, ReadContext) -> Bool
        let failure: @Sendable (ReadError) -> Void
    }

    init(
        _ configuration: NodeConfiguration, environment: Machine.Environment,
        transport: any Transport, fileSystem: any FileSystem, loop: EventLoop,
        diskPools: DiskPools?,
        observe: @escaping @Sendable (NodeEvent) -> Void
    ) {
        self.transport = transport
        addressed = transport.addressed
        self.loop = loop
        self.observe = { [logFeed] event in
            logFeed.publish { RaftLogEvent(event.logLevel, event.record) }
            observe(event)
        }
        lostEntryMarker = LostEntryMarker(in: fileSystem)
        let values: ValueDirectory = ValueDirectory(
            fileSystem, options: configuration.memoryBudget.map(ValueOptions.init))
        slot = MachineSlot(environment)
        history = CommandHistory(byteLimit: configuration.commandHistoryBytes)
        lifecycle = MachineLifecycle(recordsCommands: configuration.recordsCommandsFromStart)
        var configuration = configuration.fitting(fileSystem.space()?.capacity)
        if configuration.bootstrapDelay == nil {
            configuration.bootstrapDelay = addressed?.redialInterval
        }
        lastStatus = Locked(
            NodeStatus(
                member: configuration.member, cluster: nil, role: .follower, isLearner: false,
                term: .zero, leader: nil, commitIndex: .zero, appliedIndex: .zero,
                stateHash: nil, lastIndex: .zero, snapshotIndex: .zero, isTakingSnapshot: false,
                logBytes: 0, voters: [], learners: [], diskSilence: nil, clusterTime: .zero,
                wallClockOffsetMilliseconds: nil, clockAlarm: nil, machineVersion: nil,
                machineVersions: Machine.machineVersions))
        let logOptions: WriteAheadLog.Options = WriteAheadLog.Options(configuration)
        disk = DiskWorkers(fileSystem, values: values, logOptions: logOptions, pools: diskPools)
        member = Member(
            configuration, abilities: Abilities(machine: Machine.machineVersions),
            isCommand: Applier<Machine>.commandCheck, logOptions: logOptions,
            location: fileSystem.location, random: SplitMix64(seed: SystemRandom.uint64()),
            secret: SystemRandom.uint64())
        member.inspector = CommandInspector(Machine.self)
        member.isDurable = Machine._durable != nil
        member.advertisedAddress = addressed?.advertisedAddress
    }

    /// Queues a request for the event loop. Any thread may call it.
    func request(_ request: Request) {
        if inbox.requests.append(request) { wake() }
        if inbox.isClosed { refuseRequests() }
    }

    /// Fails the requests that arrived after the inbox was closed. Any thread may call it.
    func refuseRequests() {
        for request in inbox.takeLateRequests() { refuse(request, .stopped, .stopped) }
        commands.refuseAll()
    }

    func refuse(
        _ request: Request, _ rejection: ProposalError.Rejection, _ error: ReadError
    ) {
        switch request {
        case .submit(let batch, _, let completion):
            completion(.failed(0..<batch.count, .rejected(rejection)))
        case .operate(_, _, let completion): completion(.failure(.rejected(rejection)))
        case .read(_, _, let reader): reader.failure(error)
        // These requests have no caller to answer. Any call that had begun has already received its
        // result.
        case .withdrawProposal, .withdrawRead, .snapshot, .scrub, .unwatch, .recordCommands, .step,
            .hold:
            break
        case .ship(_, let completion): completion(.failure(.unavailable))
        case .watch(let watcher): watcher.onStop()
        case .status(let body): body(lastStatus.withLock { $0 })
        case .readSnapshot(let read): read.completion(nil)
        case .skipCommand(_, let completion): completion(.failure(.notHalted))
        case .transfer(_, let completion): completion(.failure(.stopped))
        case .changeMembers(_, _, let completion): completion(.failure(.stopped))
        }
    }

    func report(_ report: LaneReport) {
        if inbox.reports.append(report) { wake() }
    }

    /// Makes the event loop run the node after an input was queued. Any thread may call it.
    func wake() {
        // Code that shares the loop usually runs before the node in an iteration. The node then
        // sees the input in the same iteration, and no wake-up is needed.
        if !loop.isCurrent || lastTurn == loop.turnCount { loop.wake() }
    }

    /// Adds the node to its event loop and starts the log thread. `end` is called when the node has
    /// stopped.
    func start(_ end: @escaping @Sendable (RaftError?) -> Void) {
        self.end = end
        lastTurn = loop.turnCount
        loop.add(self, phase: .process)
        let copyGuard = CopyGuard(
            member.configuration, tag: UInt32(truncatingIfNeeded: SystemRandom.uint64()),
            inquire: { [transport] in transport.inquire(at: $0, about: $1) },
            announce: { [transport] in transport.announce($0) })
        switch Machine.applyScheduling {
        case .timed:
            timer = SliceTimer(
                HeartbeatRepeater(
                    transport, interval: member.configuration.options.core.heartbeatInterval))
        case .blocking:
            blocking = BlockingDriver(
                MachineThread(slot, disk.fileSystem),
                views: ViewPool(on: loop, member.configuration.options))
        case .stepped: break
        }
        var restore: Restoration =
            blocking?.thread.restoration(disk.valueDirectory)
            ?? Applier<Machine>.restoration(slot.environment, values: disk.valueDirectory)
        restore.commandAudit = CommandAudit(Machine.self)
        disk.startLog(member.configuration, restore: restore, copyGuard: copyGuard) {
            self.report($0)
        }
        if Machine._durable == nil, let files = disk.fileSystem as? POSIXFileSystem,
            files.hasDurableMachine
        {
            member.fail(.durableFiles(in: files.location))
        }
        carryOut(at: moment)
    }

    /// Starts a graceful stop, in which pending client requests may still finish.
    func stop() {
        member.stop(at: moment)
        if disk.isStarted { carryOut(at: moment) }
    }

    func turn(now: UInt64) -> Turn {
        lastTurn = loop.turnCount
        // Async `propose` calls are taken before the inbox's requests and proposed after them, so
        // that no call overtakes an earlier request of its task.
        let hasCalls: Bool = commands.take()
        inbox.takeBatch()
        // Read the clocks only after taking the inputs. Otherwise the process could stall between
        // the two, and a read that arrived during the stall could be served under a lease that had
        // already expired.
        let now = moment
        takeInputs(at: now)
        // Perform the actions first, so that a state machine is loaded before any request reads it.
        if member.hasActions { carryOut(at: now) }
        if inbox.hasRequests || early.hasKept || member.isStarting { takeRequests(at: now) }
        if hasCalls { proposeCalls(at: now) }
        member.endTurn(at: now)
        carryOut(at: now)
        if isBlocking { return finishBlockingTurn(at: now) }
        precedence.decide(
            isAwaited: !pending.isEmpty || !readers.waiting.isEmpty, at: now.monotonic)
        // Applying entries may complete commands, which makes room for proposals that wait to be sent. So `endTurn`
        // runs again afterwards to send those proposals.
        if !(readers.holdsState && goOnReading()), applyingWaits(at: now) == nil,
            applySlice(at: now)
        {
            member.endTurn(at: now)
            carryOut(at: now)
        }
        if let recorder = containment.recorder, recorder.isMapped, member.isReady, !isHalfway {
            recorder.unmap()
        }
        let nextCapture = capture(at: now)
        // The state machine's deferred work waits for a paused read, because it may move memory
        // that the read points into.
        if lifecycle.mayHaveDeferredFrees, !readers.holdsState {
            freeDeferred()
        }
        let valueWork: ValueWork? =
            lifecycle.hasValueFiles || member.hasValueMessages ? serveValues(at: now) : nil
        turnTimes.add(monotonicTime - now.monotonic)
        var deadline = member.nextDeadline(at: now)
        if let next = valueWork?.deadline { deadline = min(deadline ?? next, next) }
        if let first = early.deadline { deadline = min(deadline ?? first, first) }
        if let nextCapture { deadline = min(deadline ?? nextCapture, nextCapture) }
        let wait = applyingWaits(at: now)
        if let wait { deadline = min(deadline ?? wait, wait) }
        let mayApply = wait == nil && (!applying.isEmpty || member.hasBacklog()) && !waitsForValues
        precedence.isApplyingBehind = mayApply
        return Turn(
            deadline: deadline?.nanoseconds,
            again: lifecycle.mayHaveDeferredFrees || readers.holdsState || mayApply
                || valueWork?.hasMore == true)
    }

    @inline(never)
    private func finishBlockingTurn(at now: Moment) -> Turn {
        member.damage.inbox.removeAll()
        blocking?.limits.expire(at: now.monotonic)
        blocking?.views.check(at: now.monotonic)
        blocking?.proceed(for: self, at: now)
        carryOut(at: now)
        turnTimes.add(monotonicTime - now.monotonic)
        var deadline: MonotonicTime? = member.nextDeadline(at: now)
        if let first = early.deadline { deadline = min(deadline ?? first, first) }
        if let expiry = blocking?.limits.deadline { deadline = min(deadline ?? expiry, expiry) }
        if let check = blocking?.views.nextCheck { deadline = min(deadline ?? check, check) }
        return Turn(deadline: deadline?.nanoseconds)
    }

    /// Whether the event loop has applied some, but not all, of a log entry.
    var isHalfway: Bool { !isBlocking && lifecycle.isLoaded && applier.isHalfway }

    // A generic function looks up the metadata of all its types on entry. So work that an idle
    // iteration skips must be in a separate function that is not inlined.
    @inline(never)
    private func freeDeferred() {
        lifecycle.mayHaveDeferredFrees = lifecycle.isLoaded && applier.clearLeftovers()
    }

    func ended(_ error: RaftError?) {
        loop.remove(self)
        inbox.close()
        for request in early.takeAll() { refuse(request, .stopped, .stopped) }
        refuseRequests()
        while let reader = readers.dequeue() { reader.failure(.stopped) }
        disk.failSnapshotReads()
        retryShipments(at: moment)
        timer?.heartbeats.stop()
        answerStatusRequests(lastStatus.withLock { $0 })
        for watcher in observers.takeWatchers() { watcher.onStop() }
        history.finish()
        end?(error)
        end = nil
    }

    /// Returns the time that is `interval` from now, for an interval of any length. Any thread may
    /// call it.
    func deadline(in interval: Interval) -> MonotonicTime { monotonicTime + interval }

    var monotonicTime: MonotonicTime {
        MonotonicTime(nanoseconds: SystemClock.monotonicNanoseconds())
    }

    /// The current time, read afresh from the monotonic clock and the wall clock.
    ///
    /// The time at which the loop's iteration began must not be used, because the member would see
    /// time go back.
    var moment: Moment {
        Moment(
            monotonic: monotonicTime,
            wall: ClusterTime(milliseconds: SystemClock.wallMilliseconds()))
    }
}
