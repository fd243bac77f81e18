// SPDX-License-Identifier: Apache-2.0

public import Raft

/// A cluster that runs on one thread in virtual time, with properties checked after every event.
///
/// The members run the production code on simulated disks, clocks and networking.
///
/// ```swift
/// let cluster = SimulatedCluster<Counter>(seed: 1)
/// cluster.start()
/// let call = cluster.propose([5], on: cluster.members[0])[0]
/// cluster.inject(.crash(.leader, .kill, downFor: .seconds(1)))
/// cluster.run(for: .seconds(3))
/// ```
///
/// The same seed, profile and calls reproduce a run byte for byte. This class is not thread-safe.
public final class SimulatedCluster<Machine: StateMachine & ~Copyable> {
    let world: World
    let group: SimulatedGroup
    let machines: Machines<Machine>
    /// The seed for all random choices.
    public let seed: UInt64
    /// The ids of all members, in order.
    public var members: [MemberID] { group.ids }

    /// Creates a cluster of stopped members with empty disks.
    /// - Parameters:
    ///   - seed: The seed for all random choices.
    ///   - profile: The settings of the simulated environment.
    ///   - environment: The value passed to each state machine's initializer.
    ///   - workload: What clients do after ``startClients()`` is called.
    ///   - omittedCalls: The client calls to skip.
    public init(
        seed: UInt64, profile: SimulationProfile = SimulationProfile(),
        environment: Machine.Environment,
        workload: SimulationWorkload<Machine> = SimulationWorkload(),
        omittedCalls: [ClientCall] = []
    ) {
        self.seed = seed
        let docket = Docket()
        machines = Machines(
            members: profile.ids, environment: environment, workload: workload,
            profile: profile, random: SplitMix64(seed: seed).split("front"), docket: docket)
        precondition(
            0...64 ~= profile.hostedGroups,
            "expected 0 to 64 hosted groups, got \(profile.hostedGroups)")
        world = World(
            seed: seed, profile: profile, machines: machines, docket: docket,
            isHosting: profile.hostedGroups > 0 || workload.script != nil)
        group = world.primary
        group.clients.create(omitting: omittedCalls)
        if workload.script == nil { FixedGroups.create(in: self, omitting: omittedCalls) }
    }

    init(_ group: SimulatedGroup, _ machines: Machines<Machine>, seed: UInt64) {
        world = group.world
        self.group = group
        self.machines = machines
        self.seed = seed
    }

    // MARK: Time

    /// The elapsed virtual time.
    public var elapsed: Interval { group.now - group.scheduler.start }

    /// Advances virtual time, stopping early if a property is violated.
    public func run(for time: Interval) { group.scheduler.run(for: time) }

    /// Advances virtual time until a condition is true.
    /// - Parameters:
    ///   - time: The maximum virtual time to advance.
    ///   - condition: Evaluated after every event.
    /// - Returns: Whether the condition became true in time.
    public func run(within time: Interval, until condition: () -> Bool) -> Bool {
        let end = group.now + time
        while !condition() {
            guard group.scheduler.step(before: end) else { return condition() }
        }
        return true
    }

    /// The first property violation, if any.
    public var failure: SimulationFailure? { group.failure }

    // MARK: Members

    /// Starts the given stopped members, or all stopped members if you pass `nil`.
    public func start(_ members: [MemberID]? = nil) {
        for member in world.primary.members where members?.contains(member.id) ?? true {
            world.primary.supervisor.start(member)
        }
    }

    /// Injects a fault immediately.
    public func inject(_ fault: Fault) { world.primary.faults.strike(fault, for: group) }

    /// Schedules a brief crash of a member between two disk operations.
    /// - Parameters:
    ///   - id: The member to crash.
    ///   - kind: The kind of crash.
    ///   - count: The total number of operations after which the crash happens.
    public func crash(_ id: MemberID, _ kind: CrashKind, afterOperations count: Int) {
        group.troubles.planCrash(of: member(id), kind, afterOperations: count)
    }

    /// Schedules faults at times relative to now.
    public func plan(_ faults: [DatedFault]) { world.primary.faults.plan(faults) }

    /// Starts all members and ends all partitions, stalls and pauses.
    public func heal() { world.healer.heal() }

    /// Starts the clients' workload.
    public func startClients() {
        for group in world.groups { group.clients.startClients() }
    }

    /// The member that considers itself leader in the highest term, if any.
    public var leader: MemberID? { group.leader?.id }

    /// Returns whether a member refuses client commands that grow the data.
    public func refusesGrowth(on id: MemberID) -> Bool {
        let member = member(id)
        return member.replica?.isGrowthRefused(at: member.moment(group.now)) ?? false
    }

    /// Returns a member's view of its role, term and leader, or `nil` if it is not serving.
    public func role(of id: MemberID) -> RoleState? { member(id).standing }

    /// Returns the index of the last entry that a member has applied.
    public func appliedIndex(of id: MemberID) -> LogIndex { machines.applied(position(id)).index }

    /// Returns the cluster time of the last entry that a member has applied.
    public func clusterTime(of id: MemberID) -> ClusterTime { machines.applied(position(id)).time }

    /// Returns a member's disk.
    public func disk(of id: MemberID) -> SimulatedDisk { member(id).disk }

    /// Erases the disk of a stopped member.
    public func wipe(_ id: MemberID) { group.supervisor.wipe(member(id)) }

    /// The members that stopped after permanent data loss, from corruption or from a wiped disk.
    public var lostMembers: [MemberID] { group.losses.lostMembers }

    /// The members whose disks were corrupted or wiped, whether or not they have noticed.
    ///
    /// A member leaves this list once it has read all its data and found nothing missing.
    public var hitMembers: [MemberID] { group.losses.hitMembers }

    /// Inspects a member's state machine directly, without affecting the simulation.
    /// - Parameters:
    ///   - id: The member to inspect.
    ///   - body: Reads the state machine.
    public func peek<Value>(at id: MemberID, _ body: (borrowing Machine) -> Value) -> Value {
        machines.peek(position(id), body)
    }

    /// Whether a member may stop with an error without failing the run. See ``refusal(of:)``.
    public var toleratesRefusals: Bool {
        get { group.supervisor.toleratesRefusals }
        set { group.supervisor.toleratesRefusals = newValue }
    }

    /// Returns the error with which a member stopped itself, if any.
    public func refusal(of id: MemberID) -> RaftError? {
        switch member(id).state {
        case .ended(let error): error
        case .down, .running: nil
        }
    }

    // MARK: Calls

    /// Proposes a batch of commands on a member.
    /// - Parameters:
    ///   - commands: The commands, which are appended together if they fit.
    ///   - id: The member that receives the commands.
    /// - Returns: One call id for each command.
    public func propose(_ commands: [Machine.Command], on id: MemberID) -> [CallID] {
        group.recorder?.asks(commands)
        let batch = machines.encode(commands, for: group.requests.calls.calls.count)
        return group.requests.propose(batch, on: member(id)) { _ in .hand }
            .map { CallID(rawValue: $0) }
    }

    /// Starts a read on a member.
    /// - Parameters:
    ///   - consistency: The consistency level of the read.
    ///   - id: The member that serves the read.
    ///   - body: Returns a description of the observed state.
    public func read(
        _ consistency: ReadConsistency, on id: MemberID,
        _ body: @escaping (borrowing Machine) -> String
    ) -> CallID {
        machines.watch(group.requests.calls.calls.count, body)
        return CallID(rawValue: group.requests.read(consistency, on: member(id), for: .hand))
    }

    /// Returns the current outcome of a call.
    public func outcome(of call: CallID) -> CallOutcome {
        group.requests.calls.calls[call.rawValue].outcome
    }

    /// Returns a command's output, if it was applied.
    public func output(of call: CallID) -> Machine.Output? { machines.outputs[call.rawValue] }

    /// Returns what a read observed, if it was served.
    public func observation(of call: CallID) -> String? { machines.observed[call.rawValue] }

    // MARK: The end

    /// Returns how many times a coverage point has been reached.
    public func count(of mark: SimulationMark) -> Int { world.tally.marks[mark.rawValue] }

    /// A hash of all events so far.
    public var traceHash: UInt64 { group.scheduler.trace.hash }

    /// The most recent lines of the trace, oldest first.
    public var trace: [String] {
        group.scheduler.trace.lines.map(world.text)
    }

    /// A report of the run so far.
    public var report: SimulationReport {
        SimulationReport(
            seed: seed, failure: group.failure, trace: trace, traceHash: traceHash,
            events: group.scheduler.events, virtualTime: elapsed,
            callsMade: world.groups.reduce(0) { $0 + $1.clients.callsMade },
            acknowledged: world.tally.script?.acknowledged
                ?? world.groups.reduce(0) { $0 + $1.acknowledged },
            faults: world.tally.faultCount,
            isUndecided: ([self] + hostedGroups).contains {
                $0.machines.front?.isUndecided == true
            },
            marks: world.tally.marks,
            valueMarks: group.profile.valueFiles.isEnabled ? world.tally.valueMarks : [],
            crashMarks: group.crashes?.marks ?? [], points: world.tally.points,
            script: world.tally.script)
    }

    /// Calls `body` with every line of the trace from now on.
    public func observe(_ body: @escaping (String) -> Void) {
        let start: MonotonicTime = scheduler.start
        scheduler.trace.observer = { [unowned world] in body(world.text(of: $0)) }
        scheduler.trace.noteObserver = { body(TraceText.note($1, after: $0 - start)) }
    }

    func member(_ id: MemberID) -> SimulatedMember { group.members[position(id)] }

    func position(_ id: MemberID) -> Int {
        guard let position = group.ids.firstIndex(of: id) else {
            preconditionFailure("unknown member \(id): expected one of \(group.ids)")
        }
        return position
    }
}
