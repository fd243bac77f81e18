// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// What a node's other lanes tell it.
enum LaneReport: Sendable {
    case log(LogWriter.Done)
    indirect case reader(LogReader.Done)
    indirect case values(ValueJob.Done)
    indirect case crashes(CrashHistory, CrashRecorder?)
}

/// What runs on a node's loop: the shell of a ``Member``, its state machine, and whoever waits for them.
///
/// Confined to the loop's thread, but for ``request(_:)`` and what the other lanes and the transport
/// hand in through mailboxes.
final class NodeLane<Machine: StateMachine & ~Copyable>: TurnTaker, @unchecked Sendable {
    typealias Completion = ProposalCallers<Machine.Output>.Completion
    typealias SessionCompletion = ProposalCallers<Machine.Output>.SessionCompletion
    typealias TransferCompletion = @Sendable (Result<MemberID, TransferError>) -> Void
    typealias MembershipCompletion =
        @Sendable (Result<MembershipOutcome, MembershipError>) -> Void
    typealias Watcher = StateObservers<Machine>.Watcher

    /// What callers ask for.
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

    /// How long a caller waits, unless it takes the call back before.
    struct Patience: Sendable {
        var deadline: MonotonicTime?
        var call: (any RevocableCall)?
    }

    let transport: any Transport
    /// The same transport, if it checks addresses.
    let addressed: (any AddressedTransport)?
    let healthObserver: Locked<(@Sendable (GroupHealth) -> Void)?> = Locked(nil)
    let loop: EventLoop
    let disk: DiskWorkers
    var lostEntryMarker: LostEntryMarker
    let observe: @Sendable (NodeEvent) -> Void

    let inbox: NodeInbox<Request> = NodeInbox()
    var early = EarlyRequests<Request>()

    var member: Member
    let slot: MachineSlot<Machine>
    /// With a ``blocking`` state machine, only its thread may use it.
    @safe var applier: Applier<Machine> {
        @inline(__always) unsafeAddress { unsafe UnsafePointer(slot.address) }
        @inline(__always) unsafeMutableAddress { unsafe slot.address }
    }
    /// Set from the start on for ``ApplyScheduling/blocking``.
    private(set) var blocking: BlockingDriver<Machine>?
    let isBlocking: Bool = Machine.applyScheduling == .blocking
    /// Set from the start on for ``ApplyScheduling/timed``.
    private(set) var timer: SliceTimer?
    let commands: CommandCalls = CommandCalls()
    /// The requests for a snapshot that wait for the member's first one.
    var waitingShipments:
        [(request: ShippingRequest, completion: @Sendable (ShippingWork.Answer) -> Void)] = []
    var lifecycle: MachineLifecycle
    let containment: ContainmentDriver = ContainmentDriver()
    /// The recently executed commands. Consumers read it from any thread.
    let history: CommandHistory
    /// Entries handed out to be applied; of the first a part may be.
    var applying = Queue<LogEntry>()
    var capturePace = CapturePace()
    var precedence = LogPrecedence()

    // Callers.
    var pending = ProposalCallers<Machine.Output>()
    var readers: StateReaders<Reader> = StateReaders()
    var observers: StateObservers<Machine> = StateObservers()
    var transfers: CallTable<TransferCompletion> = CallTable()
    var memberships: CallTable<MembershipCompletion> = CallTable()

    /// How long the node kept the loop busy, turn by turn.
    private(set) var turnTimes = DurationHistogram()
    var proposalTimes = ProposalTimes()
    /// The loop's turn in which the node was called last.
    private var lastTurn: UInt64 = 0
    /// How the node was doing when it ended.
    let lastStatus: Locked<NodeStatus>
    private var end: (@Sendable (RaftError?) -> Void)?

    struct Reader: Sendable {
        /// Returns whether it has seen enough.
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
        self.observe = observe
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
                wallClockOffset: nil, clockAlarm: nil, machineVersion: nil,
                machineVersions: Machine.machineVersions))
        let logOptions: WriteAheadLog.Options = WriteAheadLog.Options(configuration)
        disk = DiskWorkers(fileSystem, values: values, logOptions: logOptions, pools: diskPools)
        member = Member(
            configuration, abilities: Abilities(machine: Machine.machineVersions),
            isCommand: Applier<Machine>.commandCheck, logOptions: logOptions,
            location: fileSystem.location, random: SplitMix64(seed: SystemRandom.uint64()),
            secret: SystemRandom.uint64())
        member.inspector = CommandInspector(Machine.self)
        member.advertisedAddress = addressed?.advertisedAddress
    }

    /// Hands in a request; from any thread.
    func request(_ request: Request) {
        if inbox.requests.append(request) { wake() }
        if inbox.isClosed { refuseRequests() }
    }

    /// Tells whoever asked too late; from any thread.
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
        // All that had begun has been told.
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

    /// Has the loop call the node, after something was handed in; from any thread.
    func wake() {
        // Whoever shares the loop mostly comes before the node in a turn, and needs no other one.
        if !loop.isCurrent || lastTurn == loop.turnCount { loop.wake() }
    }

    /// Begins the node's life.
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
        case .blocking: blocking = BlockingDriver(MachineThread(slot, disk.fileSystem))
        case .stepped: break
        }
        disk.startLog(
            member.configuration,
            restore: blocking?.thread.restoration(disk.valueDirectory)
                ?? Applier<Machine>.restoration(slot.environment, values: disk.valueDirectory),
            copyGuard: copyGuard
        ) { self.report($0) }
        carryOut(at: moment)
    }

    /// Ends the node: what clients wait for may finish first.
    func stop() {
        member.stop(at: moment)
        if disk.isStarted { carryOut(at: moment) }
    }

    func turn(now: UInt64) -> Turn {
        lastTurn = loop.turnCount
        // Calls are taken first and proposed last, so that none overtakes a request that its task made before.
        let hasCalls: Bool = commands.take()
        inbox.takeBatch()
        // The clocks are read when all is there that is answered by them: a lease that has ended since a read was asked
        // for, because the process stood still, must not count.
        let now = moment
        takeInputs(at: now)
        // A state machine begins before anybody reads it.
        if member.hasActions { carryOut(at: now) }
        if inbox.hasRequests || early.hasKept || member.hasYetToServe { takeRequests(at: now) }
        if hasCalls { proposeCalls(at: now) }
        member.endTurn(at: now)
        carryOut(at: now)
        if isBlocking { return finishBlockingTurn(at: now) }
        precedence.decide(
            isAwaited: !pending.isEmpty || !readers.waiting.isEmpty, at: now.monotonic)
        // What was applied may have resolved commands and freed the way for others.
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
        // Deferred work may move memory that a paused read points into.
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
        blocking?.proceed(for: self, at: now)
        carryOut(at: now)
        turnTimes.add(monotonicTime - now.monotonic)
        var deadline: MonotonicTime? = member.nextDeadline(at: now)
        if let first = early.deadline { deadline = min(deadline ?? first, first) }
        return Turn(deadline: deadline?.nanoseconds)
    }

    /// Whether the event loop has applied a part of an entry.
    var isHalfway: Bool { !isBlocking && lifecycle.isLoaded && applier.isHalfway }

    // Generic code looks up all its types on entry. So what an idle iteration skips must be a function that is not inlined.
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

    /// The moment after a time from now on, however long that is; from any thread.
    func deadline(in interval: Interval) -> MonotonicTime { monotonicTime + interval }

    var monotonicTime: MonotonicTime {
        MonotonicTime(nanoseconds: SystemClock.monotonicNanoseconds())
    }

    /// What the clocks show. Never what they showed when the loop's turn began: time would go back.
    var moment: Moment {
        Moment(
            monotonic: monotonicTime,
            wall: ClusterTime(milliseconds: SystemClock.wallMilliseconds()))
    }
}
