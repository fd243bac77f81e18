// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The state of one simulated member, which in production would be a process on a machine.
///
/// The parts of ``SimulatedGroup`` act on this state. The same ``Member`` type as in production
/// decides what the process does, and the simulator performs its actions.
final class SimulatedMember {
    /// An input that waits for the next event-loop iteration.
    enum Input {
        case transport(TransportEvent, sent: MonotonicTime)
        case log(LogWriter.Done)
        case read(LogReader.Done)
        case values(ValueJob.Done)
        case applied
        case propose(first: Int, ProposalBatch)
        case observe(Int, ReadConsistency)
        case withdraw(Int, UInt64)
        case clientCame(Int)
        case clientSent(Int, [UInt8])
        case clientLeft(Int)
    }

    /// One incarnation of the process: the program that it ran, and when it ended.
    struct Life {
        let program: MachineVersion
        /// nil while the incarnation is running.
        var end: MonotonicTime?
    }

    /// Calls that must have ended by a given reading of the member's boot clock.
    struct CallLimit {
        let calls: Range<Int>
        let time: MonotonicTime
    }

    /// Collects the results of proposals until the simulator takes them. Everything here runs on one thread.
    final class Told: @unchecked Sendable {
        private var results: [(call: Int, result: Result<Applied<Int>, ProposalError>)] = []

        func add(_ part: [ProposalResult<Int>], of first: Int) {
            for result in part { results.append((first + result.ordinal, result.result)) }
        }

        func take() -> [(call: Int, result: Result<Applied<Int>, ProposalError>)] {
            exchange(&results, with: [])
        }
    }

    enum State {
        /// The process does not run.
        case down
        case running
        /// The process has exited by itself, and is not restarted.
        case ended(RaftError)
    }

    unowned let group: SimulatedGroup
    let host: SimulatedHost
    /// The member's share of its host's transport. Set only while a member of an additional Raft group runs.
    var tunnel: GroupTransport?
    let position: Int
    let id: MemberID
    var disk = SimulatedDisk()
    var random: SplitMix64
    /// All incarnations of the process so far, oldest first.
    var lives: [Life] = []
    /// The index of the entry with which this member, as leader, is raising the machine version, as last seen by the
    /// checker. It keeps the same entry from being checked twice.
    var judgedRise: LogIndex?
    /// The incarnation number. It increases at every start and every stop, so it is even while the process is down.
    var life = 0
    var state = State.down
    /// The running process, or a placeholder with its configuration while the member is down.
    var process: Member
    /// The id of the stream that numbers this incarnation's commands; nil until the member has recovered its log.
    var stream: StreamID?
    /// The id that distinguishes this start of the member from others. Peers use it to detect copied directories.
    var start: StartID?
    /// The id of each peer's latest process start that this member's process has seen. Never iterated.
    var peerStarts: [MemberID: StartID] = [:]
    /// How long the member stays down after a requested shutdown; nil to stay down until the cluster is healed.
    var downAfterStop: Interval?
    /// True if the member applies entries within its event-loop iterations, as `RaftNode` does.
    /// False if it does so in separate events.
    var appliesInTurns = false
    /// True until a membership change adds this member to the group. False for an initial member.
    var isSpare = false
    /// True once the member has joined the cluster, in this incarnation or an earlier one. A disk wipe resets it.
    var hasJoined = false
    /// The number of snapshots that the member has written since it last had only one to start from, for example
    /// because it had installed a peer's snapshot or deleted its older one.
    ///
    /// With two or more, it must survive damage to the newest snapshot.
    var ownSnapshots = 2
    /// The log index at which the member's current state began, followed by the indexes of the
    /// snapshots that it has written since.
    var snapshots: [LogIndex] = []
    /// The indexes in ``snapshots`` after which the member could compact its log, because its durable log then extended
    /// beyond the previous snapshot.
    var compactingSnapshots: [LogIndex] = []
    /// The size in bytes of the member's newest snapshot; nil if it has started from a snapshot and written none since.
    var snapshotBytes: Int?
    /// The file size of the newest snapshot, if that is a manifest, which refers to value files; otherwise 0.
    var manifestBytes = 0
    /// The largest size in bytes of any snapshot manifest that the member has written, with the values that it refers to.
    var largestContentBytes = 0
    /// True if the member has reported a disk problem in this incarnation.
    var hadDiskTrouble = false
    var sentFrames = 0
    /// True from the member's report of a disk stall until its report that the disk has recovered.
    var isDiskSilent = false
    /// The number of iterations in which this leader has advanced its commit index while its own disk was stalled.
    /// `silentCommit` is the commit index at the last check.
    var silentCommits = 0
    var silentCommit = LogIndex.zero
    var inputs: [Input] = []
    /// The last frame that the member has received, with its time of sending. `lies` has the forged frames sent to it.
    var lastFrame: (Frame, sent: MonotonicTime)?
    var lies: [[UInt8]] = []

    /// The callers that wait for the results of commands. In place of an output, each gets the output's position among
    /// those of the entry just applied, so that this type need not be generic.
    var pending = ProposalCallers<Int>()
    let told = Told()
    /// The pending leadership transfer calls, each with the boot clock time by which it must have a result.
    var transfers: [(token: UInt64, until: MonotonicTime)] = []
    /// The pending membership change calls, each with the boot clock time by which it must have a result.
    var membershipCalls: [(token: UInt64, until: MonotonicTime)] = []
    /// The pending calls from the member's server to its node; nil unless the server is an ``EventLoopServer``.
    var nodeCalls: NodeCalls?
    /// The deadlines of calls whose callers have set a timeout or have cancelled them.
    var limits: [CallLimit] = []

    /// The log thread: its writer, its queued jobs, and the batch that it is working on.
    var logWriter: LogWriter?
    var logWaiting: [LogWriter.Job] = []
    var logTaken: [LogWriter.Job] = []
    /// When the log thread finishes its current batch.
    var logDoneTime: MonotonicTime?
    /// True if so many of the member's peer addresses have reached another cluster that it is allowed to exit with
    /// `foreignCluster`.
    var mayDespair = false
    /// True while the process waits for its disk threads to finish.
    var isClosing = false
    /// How long the process stays down if the injected disk error occurs.
    var downAfterFault: Interval?

    /// The reader thread and its jobs. The first job is in progress.
    var reader: LogReader?
    var readerJobs = Queue<LogReader.Job>()
    /// The result of the current log read, if the simulator performed it at the start of the job's simulated duration;
    /// nil if it is performed at the end.
    var readAhead: LogReader.Done?
    /// When the reader thread finishes its current job.
    var readerDoneTime: MonotonicTime?

    var values: ValueThreads
    /// The thread of a durable state machine whose files are on the member's disk; nil for other state machines.
    var thread: SimulatedMachineThread?

    /// Whether a snapshot of the member's state machine is being written.
    var isCapturing = false
    /// Entries that are being applied.
    var applying: [LogEntry] = []

    /// The term in which the member was leader at its last checked output; nil if it was not leader.
    var ledTerm: Term?
    /// The time of the member's next event-loop iteration; nil if none is scheduled.
    var turnTime: MonotonicTime?
    var timerTime: MonotonicTime?
    /// How the member stays broken while the others are healed; nil if it is not left broken.
    var breakage: Breakage?
    /// The number of consecutive iterations without input that ended with a deadline in the past.
    var idleTurns = 0

    /// The faults that have hit the member's machine, or are planned for it.
    var trouble = MachineTrouble()
    let rules: RuleChecker

    init(
        of group: SimulatedGroup, on host: SimulatedHost, process: consuming Member,
        random: SplitMix64
    ) {
        self.group = group
        self.host = host
        position = group.members.count
        id = process.configuration.member
        rules = RuleChecker(id, options: group.profile.options.core, docket: group.docket)
        self.process = process
        self.random = random
        values = ValueThreads(random: random.split("values"))
    }

    /// The replica of the process; nil until the process has recovered its log.
    var replica: Replica? {
        _read { yield process.replica }
        _modify { yield &process.replica }
    }

    /// The member of the run's first Raft group on the same host, which starts and stops with the host's process.
    var primary: SimulatedMember { group.world.primary.members[host.position] }

    var isParticipating: Bool { inspect { $0.isParticipating } }
    var hasActions: Bool { inspect { $0.hasActions } }
    var isStarting: Bool { inspect { $0.isStarting } }

    /// Reads `process` in place. Calling a getter on the property itself copies the whole struct.
    private func inspect(_ body: (inout Member) -> Bool) -> Bool { body(&process) }

    /// True while a server reads the state over several iterations, so that no entry may be applied.
    var isBeingRead: Bool { nodeCalls?.reading.isEmpty == false }

    /// The member's transport address.
    var address: String { "member-\(id)" }

    /// The member's view of its role, term and leader; nil while it has no replica.
    var standing: RoleState? { replica?.roleState() }

    /// Reads the member's clocks.
    func moment(_ now: MonotonicTime) -> Moment { host.clock.moment(now) }

    /// Converts a reading of the member's boot clock to virtual time.
    func worldTime(_ time: MonotonicTime) -> MonotonicTime { host.clock.worldTime(time) }

    var isUp: Bool {
        if case .running = state { return true }
        return false
    }

    var isServing: Bool {
        guard isUp, case .serving = process.phase else { return false }
        return true
    }

    /// Discards the state of the process when it starts or stops. The disk is kept.
    /// - Parameter next: The process of the next incarnation.
    func forget(_ next: consuming Member) {
        life += 1
        process = next
        stream = nil
        start = nil
        peerStarts.removeAll()
        downAfterStop = nil
        isClosing = false
        mayDespair = false
        isDiskSilent = false
        hadDiskTrouble = false
        silentCommits = 0
        inputs.removeAll()
        pending = ProposalCallers()
        limits.removeAll()
        transfers.removeAll()
        membershipCalls.removeAll()
        nodeCalls = nil
        logWriter = nil
        logWaiting.removeAll()
        logTaken.removeAll()
        logDoneTime = nil
        downAfterFault = nil
        trouble.plannedCrash = nil
        ledTerm = nil
        reader = nil
        readerJobs.removeAll()
        readAhead = nil
        readerDoneTime = nil
        values.endProcess()
        thread = nil
        isCapturing = false
        applying.removeAll()
        turnTime = nil
        timerTime = nil
        if !group.isHosted { host.pausedUntil = .zero }
        idleTurns = 0
    }
}
