// SPDX-License-Identifier: Apache-2.0

public import Raft

/// A distribution of delays that is uniform between two bounds, with occasional outliers.
public struct Delay: Hashable, Sendable {
    /// The minimum delay.
    public var shortest: Interval
    /// The maximum delay, excluding outliers.
    public var longest: Interval
    /// One in this many delays is an outlier, up to ``stretch`` times as long. Zero disables this.
    public var oddOneIn: UInt64
    /// The maximum factor by which an outlier delay is longer than a normal one.
    public var stretch: UInt64

    /// Creates a distribution of delays between two bounds. One in `oddOneIn` delays is up to `stretch` times as long.
    public init(
        _ shortest: Interval, _ longest: Interval, oddOneIn: UInt64 = 0, stretch: UInt64 = 10
    ) {
        precondition(shortest <= longest, "invalid range: \(shortest) is longer than \(longest)")
        self.shortest = shortest
        self.longest = longest
        self.oddOneIn = oddOneIn
        self.stretch = stretch
    }

    /// Returns a distribution of delays whose bounds are given in microseconds.
    public static func microseconds(
        _ shortest: UInt64, _ longest: UInt64, oddOneIn: UInt64 = 0, stretch: UInt64 = 10
    ) -> Delay {
        Delay(
            Interval(nanoseconds: shortest * 1000), Interval(nanoseconds: longest * 1000),
            oddOneIn: oddOneIn, stretch: stretch)
    }

    /// Returns a random delay from this distribution.
    /// - Parameter isCalm: Whether to suppress outliers.
    func draw(_ random: inout SplitMix64, isCalm: Bool = false) -> Interval {
        let width = longest.nanoseconds - shortest.nanoseconds
        var time = shortest.nanoseconds + random.next(below: width + 1)
        if oddOneIn > 0, !isCalm, random.next(below: oddOneIn) == 0 {
            time *= 1 + random.next(below: stretch)
        }
        return Interval(nanoseconds: time)
    }
}

/// The behavior of a member's disk and threads, apart from scheduled faults.
public struct MemberProfile: Hashable, Sendable {
    /// The time that the log thread takes to write and sync all pending jobs.
    public var sync = Delay.microseconds(80, 600, oddOneIn: 100, stretch: 50)
    /// The time that a starting member takes to recover its log and snapshot from disk.
    public var recovery = Delay.microseconds(1000, 20_000)
    /// The time to read old entries from disk.
    public var read = Delay.microseconds(50, 1000, oddOneIn: 50, stretch: 50)
    /// The time to apply one slice of committed entries to the state machine.
    public var apply = Delay.microseconds(1, 200, oddOneIn: 100, stretch: 50)
    /// The time for which input waits for the next event-loop iteration.
    public var turn = Delay.microseconds(1, 100, oddOneIn: 200, stretch: 50)
    /// The number of bytes of committed entries that are applied in one slice of work.
    public var applySliceBytes = 16 << 10
    /// The state machine's work budget (`ApplyContext.steps`). When it is used up, applying an entry pauses until a
    /// later event-loop iteration.
    public var applySteps = 256
    /// Whether each member turns leader leases on and off during the run, and across restarts.
    public var switchesLeases: Bool = false
    /// The size of a log segment in bytes, which must be a multiple of 512.
    public var segmentBytes = 64 << 10
    /// The number of log bytes between two records of the sparse index that maps log entries to file offsets.
    public var placementInterval = 4 << 10
    /// The maximum offset of a member's wall clock from true time in either direction, in milliseconds.
    public var clockOffsetMilliseconds: UInt64 = 200
    /// The ``clockOffsetMilliseconds`` as a `Duration`. A new value is rounded down to whole milliseconds.
    public var clockOffsetDuration: Duration {
        get { .milliseconds(clockOffsetMilliseconds) }
        set { clockOffsetMilliseconds = Interval(newValue).nanoseconds / 1_000_000 }
    }
    /// The maximum drift of a clock in either direction, in parts per million.
    public var clockDrift: UInt64 = 100

    /// Creates the profile of a healthy machine.
    public init() {}
}

/// The behavior of simulated clients.
public struct ClientProfile: Hashable, Sendable {
    /// The number of clients.
    public var count = 4
    /// The maximum number of calls that a client makes at once.
    public var pipeline: UInt64 = 4
    /// The delay after a client's calls have ended, before it makes more.
    public var pause = Delay.microseconds(1000, 60_000)
    /// The maximum number of calls per client.
    public var callLimit = Int.max
    /// The latency between a client and a server.
    public var delay = Delay.microseconds(20, 300, oddOneIn: 200, stretch: 50)
    /// One in this many client calls has a timeout. Zero disables timeouts.
    public var impatientOneIn: UInt64 = 0
    /// The maximum timeout of a client call that has one.
    public var patience = Interval.seconds(1)
    /// How finely a client's socket writes are fragmented: into at most this many pieces plus one.
    ///
    /// The pieces arrive in order, spread over several event-loop iterations. With 0, a write is
    /// only occasionally split in two.
    public var pieces: UInt64 = 0
    /// A simulated client program restarts during one in this many of its waits. Zero disables restarts.
    public var restartOneIn: UInt64 = 0
    /// Whether clients frequently set TTLs and check when they expire.
    public var setLimits = false
    /// Whether clients switch between stale and up-to-date reads.
    public var readStale = false
    /// Whether some clients run conditional transactions on several items.
    public var transact = false
    /// Whether some clients publish messages and subscribe to all clients' messages.
    public var publish = false
    /// Whether some clients maintain collections that no other client touches.
    public var collect = false
    /// Whether some clients act as operators, and send administrative requests.
    public var operate = false
    /// Whether some clients read and change more data than a member's small value cache holds.
    public var exceedCaches = false

    /// Creates a profile with a few clients and a light load.
    public init() {}
}

/// All settings of a simulation other than its seed and its fault schedule.
public struct SimulationProfile: Sendable {
    /// The number of initial members, from 1 to 7.
    public var members = 3
    /// The number of additional members that can be added during a run.
    public var spares = 0
    /// The number of additional Raft groups, from 0 to 64, that share the members' processes as in a `RaftHost`.
    ///
    /// Each has up to three members, its own clients, and the same state machine, workload and checks. The groups on a
    /// host share its transport, clocks and faults. Scheduled damage then hits only these groups, and with
    /// ``FaultBudget/minority`` only on one host. See ``SimulatedCluster/hostedGroups``.
    public var hostedGroups: Int = 0
    /// The name of the scripted workload that drives the run, if any, and then its optional
    /// features that are turned on.
    package var features: [String] = []
    /// The options that every member runs with.
    public var options = ReplicaOptions()
    /// The network's behavior.
    public var network = NetworkProfile()
    /// The behavior of each member's disk, threads and clocks.
    public var member = MemberProfile()
    /// The clients' behavior.
    public var clients = ClientProfile()
    /// The behavior of clients that use sessions.
    public var sessions = SessionProfile()
    /// The program versions that members run.
    public var versions = VersionProfile()
    /// The members' memory budgets, and the files in which they keep the values that do not fit into memory.
    public var valueFiles = ValueFileProfile()
    /// Whether to send extra requests to members that may be out of date, such as a deposed leader.
    ///
    /// No client waits for the responses, but they are checked.
    public var probes = false
    /// Whether to request snapshots and backups during the run, and to end it with directed sequences of faults.
    ///
    /// These sequences run after the cluster has healed. They change the membership, and they can damage
    /// one member beyond the ``FaultBudget``. They are skipped if the profile has no fault rates.
    public var drills = false
    /// The maximum number of simulated log shipping receivers per member. Each places a ``LogHold``, which keeps the
    /// entries that it still needs from being deleted.
    package var receivers: Int = 0
    /// How often the files of a healed cluster are damaged in ways that its members have to repair. It needs ``drills``.
    package var repairRounds: Int = 0
    /// The most commands that crash all members, or some of them, when they are applied.
    ///
    /// The simulator chooses them among your clients' commands, and plays the supervisor and the operator. Your checks
    /// must allow for a command that is skipped.
    public var crashingCommands: Int = 0
    /// The rate at which each kind of fault is injected.
    public var faults = FaultProfile()
    /// The virtual time during which faults are injected.
    public var duration = Interval.seconds(60)
    /// The virtual time that the healed cluster may take to converge.
    public var settlingTime = Interval.seconds(30)
    /// The maximum number of simulated events. A run that exceeds it is considered not to terminate.
    public var eventLimit = 10_000_000
    /// The number of recent lines that the run's event trace keeps for the report.
    public var traceLines = 40

    /// Creates a profile with three members, a healthy network and no faults.
    public init() {}

    /// The ids of all possible members in order, starting with the initial members.
    public var ids: [MemberID] { (1...UInt64(members + spares)).compactMap { MemberID($0) } }
}
