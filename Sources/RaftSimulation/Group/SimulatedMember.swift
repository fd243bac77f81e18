// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// One whole member: what in production is a process on a machine.
///
/// Holds state; what happens to it is in the parts of ``SimulatedGroup``. What the process does is decided by the same ``Member`` as in
/// production, and carried out here.
final class SimulatedMember {
    /// What a turn finds.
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

    /// A life of the process, as far as its program is concerned.
    struct Life {
        let program: MachineVersion
        /// Nil as long as it lasts.
        var end: MonotonicTime?
    }

    /// Calls that end by a reading of the member's boot clock.
    struct CallLimit {
        let calls: Range<Int>
        let time: MonotonicTime
    }

    /// What callers were told and the world has yet to hear. Of one thread, as everything here.
    final class Told: @unchecked Sendable {
        private var results: [(call: Int, result: Result<Applied<Int>, ProposalError>)] = []

        func add(_ part: [ProposalResult<Int>], of first: Int) {
            for result in part { results.append((first + result.ordinal, result.result)) }
        }

        func take() -> [(call: Int, result: Result<Applied<Int>, ProposalError>)] {
            guard !results.isEmpty else { return [] }
            defer { results.removeAll(keepingCapacity: true) }
            return results
        }
    }

    enum State {
        /// The process does not run.
        case down
        case running
        /// The process has ended by its own decision and is not started again.
        case ended(RaftError)
    }

    unowned let group: SimulatedGroup
    let host: SimulatedHost
    /// The transport of a running member of a hosted group.
    var tunnel: GroupTransport?
    let position: Int
    let id: MemberID
    var disk = SimulatedDisk()
    var random: SplitMix64
    /// What its process ran, and until when.
    var lives: [Life] = []
    /// Where it last appended an entry that raises the version, as far as that is judged.
    var judgedRise: LogIndex?
    /// Counts lives of the process; the even ones are times it does not run.
    var life = 0
    var state = State.down
    /// What runs, or will.
    var process: Member
    /// The stream of its commands, once the process has read its log in this life.
    var stream: StreamID?
    /// The start that its process announces.
    var start: StartID?
    /// The start that its process has last seen of each peer. Never iterated.
    var peerStarts: [MemberID: StartID] = [:]
    /// For how long it is down when it has ended as it was asked to; nil if until all is healed.
    var downAfterStop: Interval?
    /// Whether it applies entries within its turns, as a node does, or beside them.
    var appliesInTurns = false
    /// Whether it has never been a member.
    var isSpare = false
    /// Whether it has belonged to the cluster, in this life or an earlier one.
    var hasJoined = false
    /// How many snapshots it has written since it went on from another one's.
    var ownSnapshots = 2
    /// What those stand for that it has written since its state began.
    var snapshots: [LogIndex] = []
    /// Those of ``snapshots`` that could compact the log, because it was on disk beyond the snapshot before.
    var compactingSnapshots: [LogIndex] = []
    /// How large the newest is; nil if it has only read that.
    var snapshotBytes: Int?
    /// The size of the file of the newest snapshot, if that is a manifest; otherwise 0.
    var manifestBytes = 0
    /// The most content that one of its manifests has had.
    var largestContentBytes = 0
    /// Whether it has said in this life that its disk has failed it.
    var hadDiskTrouble = false
    var sentFrames = 0
    /// Whether it has said that its disk hangs, and not that it answers again.
    var isDiskSilent = false
    /// How often it has led others to a commit since then, and how far.
    var silentCommits = 0
    var silentCommit = LogIndex.zero
    var inputs: [Input] = []
    /// What another member has said last, and when, and what it was made to say.
    var lastFrame: (Frame, sent: MonotonicTime)?
    var lies: [[UInt8]] = []

    /// Who is to be told what of commands: the outputs are places among those of the entry just applied.
    var pending = ProposalCallers<Int>()
    let told = Told()
    /// Who wants another leader, and when it has to be told on the member's boot clock.
    var transfers: [(token: UInt64, until: MonotonicTime)] = []
    /// Who wants other members, and when it has to be told on the member's boot clock.
    var membershipCalls: [(token: UInt64, until: MonotonicTime)] = []
    /// The pending calls of its server; nil unless that is an ``EventLoopServer``.
    var nodeCalls: NodeCalls?
    /// By when calls end because their callers give them up.
    var limits: [CallLimit] = []

    /// The log lane: what waits, and what it has taken.
    var logWriter: LogWriter?
    var logWaiting: [LogWriter.Job] = []
    var logTaken: [LogWriter.Job] = []
    /// When what it has taken is done.
    var logDoneTime: MonotonicTime?
    /// Whether it may take its directory for another cluster's, by whom it has met before this turn.
    var mayDespair = false
    /// Whether the process waits for its lanes to end.
    var isClosing = false
    /// How long the process is down if the fault that was put into its disk comes.
    var downAfterFault: Interval?

    /// The reader lane: the first is being done.
    var reader: LogReader?
    var readerJobs = Queue<LogReader.Job>()
    /// Read when the job began; nil if it is read when the job ends.
    var readAhead: LogReader.Done?
    /// When the first is done.
    var readerDoneTime: MonotonicTime?

    var values: ValueThreads

    /// Whether a snapshot of its machine is being written.
    var isCapturing = false
    /// Entries that are being applied.
    var applying: [LogEntry] = []

    /// The term it led in at the end of its last turn.
    var ledTerm: Term?
    /// When the next turn is; nil if none is planned.
    var turnTime: MonotonicTime?
    var timerTime: MonotonicTime?
    /// What is wrong with the machine for ever, as far as anybody can tell.
    var breakage: Breakage?
    /// How many turns in a row ended with a deadline that had passed already.
    var idleTurns = 0

    /// What of its machine is out of order.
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

    /// The process' replica, if it takes part.
    var replica: Replica? {
        _read { yield process.replica }
        _modify { yield &process.replica }
    }

    /// The primary group's member on the same host, whose life is that of the process.
    var primary: SimulatedMember { group.world.primary.members[host.position] }

    var takesPart: Bool { inspect { $0.takesPart } }
    var hasActions: Bool { inspect { $0.hasActions } }
    var hasYetToServe: Bool { inspect { $0.hasYetToServe } }

    /// Reads `process` in place. Calling a getter on the property itself copies the whole struct.
    private func inspect(_ body: (inout Member) -> Bool) -> Bool { body(&process) }

    /// True while a server reads the state over several iterations, so that no entry may be applied.
    var isBeingRead: Bool { nodeCalls?.reading.isEmpty == false }

    /// Its transport address.
    var address: String { "member-\(id)" }

    /// Whom it follows, and in which term; nil if it takes no part.
    var standing: RoleState? { replica?.glanceAtRole() }

    /// What the member's clocks show.
    func moment(_ now: MonotonicTime) -> Moment { host.clock.moment(now) }

    /// A reading of the member's boot clock in the world's time.
    func worldTime(_ time: MonotonicTime) -> MonotonicTime { host.clock.worldTime(time) }

    var isUp: Bool {
        if case .running = state { return true }
        return false
    }

    var isServing: Bool {
        guard isUp, case .serving = process.phase else { return false }
        return true
    }

    /// Forgets everything but the disk.
    /// - Parameter next: What will run in the next life.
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
        isCapturing = false
        applying.removeAll()
        turnTime = nil
        timerTime = nil
        if !group.isHosted { host.pausedUntil = .zero }
        idleTurns = 0
    }
}
