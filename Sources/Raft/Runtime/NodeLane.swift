// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// What a node's other lanes tell it.
enum LaneReport: Sendable {
    case log(LogWriter.Done)
    case reader(LogReader.Done)
    case values(ValueJob.Done)
    case crashes(CrashHistory, CrashRecorder?)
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
    let fileSystem: any FileSystem
    let loop: EventLoop
    /// The threads that a hosted node shares for its disk work; nil if the node starts its own.
    let diskPools: DiskPools?
    let observe: @Sendable (NodeEvent) -> Void
    let environment: Machine.Environment

    let requests = Mailbox<Request>()
    let reports = Mailbox<LaneReport>()
    let arrivals = Mailbox<TransportEvent>()
    var takenRequests: [Request] = []
    var early = EarlyRequests<Request>()
    /// Whether there are any: in generic code a look costs more than all else in a turn without.
    var keepsRequests = false
    var takenReports: [LaneReport] = []
    var takenArrivals: [TransportEvent] = []

    var member: Member
    var applier: Applier<Machine>
    let containment: ContainmentDriver = ContainmentDriver()
    /// The applied index of the discarded state machine, while its replacement is not loaded yet.
    var discardedIndex: LogIndex?
    /// The index at which the state machine was created or restored; nil while none is loaded.
    var loadedIndex: LogIndex?
    /// The recently executed commands. Consumers read it from any thread.
    let history: CommandHistory
    /// Whether executed commands are added to `history`. Once true, it stays true.
    var recordsCommands: Bool
    /// How long the node kept the loop busy, turn by turn.
    private(set) var turnTimes = DurationHistogram()
    var proposalTimes = ProposalTimes()
    /// Whether the state is being written into a snapshot: see ``keepsRequests``.
    var isCapturing = false
    var capturePace = CapturePace()
    /// Whether the state machine may have something left to do that no command waits for: see ``keepsRequests``.
    var mayHaveLeftovers = true
    /// Whether the state machine has value files: see ``keepsRequests``.
    var hasValueFiles = false
    var precedence = LogPrecedence()
    var pending = ProposalCallers<Machine.Output>()
    /// Entries handed out to be applied; of the first a part may be.
    var applying = Queue<LogEntry>()
    /// Those who read the state in parts, and whoever came after them: it stays as it is until they are done.
    var reading = Queue<Reader>()
    /// Whether there are any: see ``keepsRequests``.
    var isBeingRead = false
    /// Those who look at the state after every entry.
    var watchers: [Watcher] = []
    /// Whether there are any: see ``keepsRequests``.
    var isWatched = false
    /// Those who want to know how the node is doing when an entry is applied as a whole.
    var curious: [@Sendable (NodeStatus) -> Void] = []
    var readers: [UInt64: Reader] = [:]
    var nextReader: UInt64 = 1
    /// Parts of snapshots that are wanted; the first is being read.
    var snapshotReads = Queue<SnapshotRead>()
    /// Those who want another leader.
    var transfers: [UInt64: TransferCompletion] = [:]
    var nextTransfer: UInt64 = 1
    /// Those who want other members.
    var memberships: [UInt64: MembershipCompletion] = [:]
    var nextMembership: UInt64 = 1

    var logLane: LogLane?
    var readerLane: ReaderLane?
    /// nil until the value files have a job.
    var valueLane: ValueLane?
    let valueDirectory: ValueDirectory
    let logOptions: WriteAheadLog.Options
    /// The loop's turn in which the node was called last.
    private var lastTurn: UInt64 = 0
    private let hasEnded = Locked(false)
    /// How the node was doing when it ended.
    let lastStatus: Locked<NodeStatus>
    private var end: (@Sendable (RaftError?) -> Void)?

    /// An observer of the state after every entry.
    struct Watcher: Sendable {
        /// Identifies a watcher that can be cancelled.
        var id: ObjectIdentifier?
        /// Called if the node stops while the watcher is registered.
        var onStop: @Sendable () -> Void = {}
        let body: RaftNode<Machine>.ReadBody
    }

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
        self.fileSystem = fileSystem
        self.loop = loop
        self.diskPools = diskPools
        self.observe = observe
        valueDirectory = ValueDirectory(
            fileSystem, options: configuration.memoryBudget.map(ValueOptions.init))
        applier = Applier(environment)
        self.environment = environment
        history = CommandHistory(byteLimit: configuration.commandHistoryBytes)
        recordsCommands = configuration.recordsCommandsFromStart
        let configuration = configuration.fitting(fileSystem.space()?.capacity)
        lastStatus = Locked(
            NodeStatus(
                member: configuration.member, cluster: nil, role: .follower, isLearner: false,
                term: .zero, leader: nil, commitIndex: .zero, appliedIndex: .zero,
                stateHash: nil, lastIndex: .zero, snapshotIndex: .zero, isTakingSnapshot: false,
                logBytes: 0, voters: [], learners: [], diskSilence: nil, clusterTime: .zero,
                wallClockOffset: nil, clockAlarm: nil, machineVersion: nil,
                machineVersions: Machine.machineVersions))
        logOptions = WriteAheadLog.Options(configuration)
        member = Member(
            configuration, abilities: applier.abilities,
            isCommand: Applier<Machine>.commandCheck, logOptions: logOptions,
            location: fileSystem.location, random: SplitMix64(seed: SystemRandom.uint64()),
            secret: SystemRandom.uint64())
        member.inspector = CommandInspector(Machine.self)
    }

    /// Hands in a request; from any thread.
    func request(_ request: Request) {
        if requests.append(request) { wake() }
        // Either this sees the end, or the end sees the request.
        if hasEnded.withLock({ $0 }) { refuseRequests() }
    }

    /// Tells whoever asked too late; from any thread.
    func refuseRequests() {
        var refused: [Request] = []
        requests.swap(into: &refused)
        for request in refused { refuse(request, .stopped, .stopped) }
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
        case .withdrawProposal, .withdrawRead, .snapshot, .scrub, .unwatch, .recordCommands: break
        case .watch(let watcher): watcher.onStop()
        case .status(let body): body(lastStatus.withLock { $0 })
        case .readSnapshot(let read): read.completion(nil)
        case .skipCommand(_, let completion): completion(.failure(.notHalted))
        case .transfer(_, let completion): completion(.failure(.stopped))
        case .changeMembers(_, _, let completion): completion(.failure(.stopped))
        }
    }

    func report(_ report: LaneReport) {
        if reports.append(report) { wake() }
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
        logLane = LogLane(
            fileSystem: fileSystem, configuration: member.configuration,
            restore: Applier<Machine>.restoration(environment, values: valueDirectory),
            copyGuard: copyGuard,
            pools: diskPools
        ) { self.report($0) }
        carryOut(at: moment)
    }

    /// Ends the node: what clients wait for may finish first.
    func stop() {
        member.stop(at: moment)
        if logLane != nil { carryOut(at: moment) }
    }

    func turn(now: UInt64) -> Turn {
        lastTurn = loop.turnCount
        reports.swap(into: &takenReports)
        arrivals.swap(into: &takenArrivals)
        requests.swap(into: &takenRequests)
        // The clocks are read when all is there that is answered by them: a lease that has ended since a read was asked
        // for, because the process stood still, must not count.
        let now = moment
        takeInputs(at: now)
        // A state machine begins before anybody reads it.
        if member.hasActions { carryOut(at: now) }
        takeRequests(at: now)
        member.endTurn(at: now)
        carryOut(at: now)
        precedence.decide(
            isAwaited: !pending.isEmpty || !readers.isEmpty, at: now.monotonic)
        // What was applied may have resolved commands and freed the way for others.
        if !goOnReading(), applyingWaits(at: now) == nil, applySlice(at: now) {
            member.endTurn(at: now)
            carryOut(at: now)
        }
        if let recorder = containment.recorder, recorder.isMapped, member.isReady,
            !applier.isHalfway
        {
            recorder.unmap()
        }
        let nextCapture = capture(at: now)
        // Deferred work may move memory that a paused read points into.
        if mayHaveLeftovers, !isBeingRead { mayHaveLeftovers = applier.clearLeftovers() }
        let valueWork: ValueWork? =
            hasValueFiles || member.hasValueMessages ? serveValues(at: now) : nil
        turnTimes.add(monotonicTime - now.monotonic)
        var deadline = member.nextDeadline(at: now)
        if let next = valueWork?.deadline { deadline = min(deadline ?? next, next) }
        if keepsRequests, let first = early.deadline { deadline = min(deadline ?? first, first) }
        if let nextCapture { deadline = min(deadline ?? nextCapture, nextCapture) }
        let wait = applyingWaits(at: now)
        if let wait { deadline = min(deadline ?? wait, wait) }
        let mayApply = wait == nil && (!applying.isEmpty || member.hasBacklog()) && !waitsForValues
        precedence.isApplyingBehind = mayApply
        return Turn(
            deadline: deadline?.nanoseconds,
            again: mayHaveLeftovers || isBeingRead || mayApply || valueWork?.hasMore == true)
    }

    func ended(_ error: RaftError?) {
        loop.remove(self)
        hasEnded.withLock { $0 = true }
        for request in early.takeAll() { refuse(request, .stopped, .stopped) }
        refuseRequests()
        while let reader = reading.popFirst() { reader.failure(.stopped) }
        while let read = snapshotReads.popFirst() { read.completion(nil) }
        tellCurious(lastStatus.withLock { $0 })
        for watcher in watchers { watcher.onStop() }
        watchers = []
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
