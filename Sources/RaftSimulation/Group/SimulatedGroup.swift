// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Owns the members of one Raft group, and the parts that drive and check them.
final class SimulatedGroup {
    unowned let world: World
    /// The group's index in ``World/groups``; 0 for the primary group.
    let number: Int
    let scheduler: Scheduler
    let profile: SimulationProfile
    let machines: any MachineHost
    let docket: Docket
    /// The root of the group's random streams. Nothing draws from it; each use splits off a stream with a label.
    let random: SplitMix64
    /// The machine versions that the newest simulated release supports.
    let programs: ClosedRange<MachineVersion>
    /// The initial members.
    let peers: [Peer]
    /// The members, with the ids 1, 2 and so on. Removed members stay in the list.
    private(set) var members: [SimulatedMember] = []
    private(set) var ids: [MemberID]
    /// Records the group's timeline for visualization; nil unless a timeline was requested.
    private(set) var recorder: SimulationRecorder?
    /// The silent corruption that a test scenario has injected into a member's state, if any.
    var corruption: StateCorruption?
    /// Requests snapshots and backups as an operator would; nil unless the profile enables `drills`.
    var maintenance: Maintenance?
    /// Makes some committed commands crash members; nil unless the profile has crashing commands.
    var crashes: CrashInjector?
    /// The members' databases and their faults; nil outside a ``DatabaseRun``.
    var databases: DatabaseGroup?

    private(set) lazy var faults: FaultInjector = FaultInjector(self)
    private(set) lazy var troubles: MachineFaults = MachineFaults(self)
    private(set) lazy var forgeries: ForgedMessages = ForgedMessages(self)
    private(set) lazy var losses: LossLedger = LossLedger(self)
    private(set) lazy var loops: EventLoops = EventLoops(self)
    private(set) lazy var actions: MemberActions = MemberActions(self)
    private(set) lazy var applier: EntryApplier = EntryApplier(self)
    private(set) lazy var supervisor: Supervisor = Supervisor(self)
    private(set) lazy var copies: CopyInquiries = CopyInquiries(self)
    private(set) lazy var disks: DiskThreads = DiskThreads(self)
    private(set) lazy var values: ValueJobs = ValueJobs(self)
    private(set) lazy var upgrades: Upgrades = Upgrades(self)
    private(set) lazy var checks: ConsensusChecker = ConsensusChecker(self)
    private(set) lazy var iterations: IterationChecker = IterationChecker(self)
    private(set) lazy var snapshots: SnapshotJobChecker = SnapshotJobChecker(self)
    private(set) lazy var requests: CallDriver = CallDriver(self)
    private(set) lazy var timeouts: CallTimeouts = CallTimeouts(self)
    private(set) lazy var probes: Probes = Probes(self)
    private(set) lazy var transfers: TransferCalls = TransferCalls(self)
    private(set) lazy var changes: MembershipCalls = MembershipCalls(self)
    private(set) lazy var servers: ServerDriver = ServerDriver(self)
    private(set) lazy var clients: ClientDriver = ClientDriver(self)
    private(set) lazy var connections: ClientConnections = ClientConnections(self)
    private(set) lazy var sessions: SessionDriver = SessionDriver(self)

    /// - Parameter hosts: The host of each of the profile's members.
    init(
        in world: World, _ profile: SimulationProfile, peers: [Peer], on hosts: [SimulatedHost],
        _ machines: any MachineHost, _ docket: Docket, random: SplitMix64
    ) {
        self.world = world
        self.profile = profile
        self.peers = peers
        self.machines = machines
        self.docket = docket
        self.random = random
        number = world.groups.count
        scheduler = world.scheduler
        programs = Upgrades.newestProgram(of: machines.machineVersions, profile.versions)
        ids = profile.ids
        if profile.drills {
            maintenance = Maintenance(profile, random: random.split("maintenance"))
        }
        for (id, host) in zip(ids, hosts) { members.append(makeMember(id, on: host)) }
    }

    var isHosted: Bool { number > 0 }
    var now: MonotonicTime { scheduler.now }
    var failure: SimulationFailure? { scheduler.docket.failure }
    /// The number of commands and reads that clients got a reply to.
    var acknowledged: Int { requests.calls.acknowledged + clients.acknowledgedByUsers }

    func fail(_ property: String, found: String, expected: String) {
        docket.note(property, found: found, expected: expected)
    }

    // MARK: Members

    /// Adds a member to one of the additional Raft groups that share the hosts' processes, and to its checkers.
    func addMember(_ id: MemberID, on host: SimulatedHost) {
        checks.logs.addMember(id)
        requests.calls.addMember()
        machines.addMember(id, running: programs)
        recorder?.addMember(id)
        ids.append(id)
        members.append(makeMember(id, on: host))
    }

    private func makeMember(_ id: MemberID, on host: SimulatedHost) -> SimulatedMember {
        let isInitial: Bool = peers.contains { $0.id == id }
        let process: Member = Member(
            Supervisor.configuration(of: id, among: isInitial && !isHosted ? peers : [], profile),
            abilities: Abilities(machine: programs), logOptions: logOptions, location: "",
            random: random, secret: 0)
        let member: SimulatedMember = SimulatedMember(
            of: self, on: host, process: process,
            random: random.split("member", UInt64(id.rawValue)))
        member.isSpare = !isInitial
        return member
    }

    /// The member at a position, if it is running and its incarnation number is still `life`.
    func alive(_ position: Int, _ life: Int) -> SimulatedMember? {
        let member: SimulatedMember = members[position]
        return member.life == life && member.isUp ? member : nil
    }

    /// True if the last committed configuration lists a member.
    func isMember(_ member: SimulatedMember) -> Bool {
        checks.logs.electorate.members.contains(member.id)
    }

    /// True if the member is a voter in the committed configuration, and in both halves of a joint one.
    func isVoter(_ member: SimulatedMember) -> Bool {
        checks.logs.electorate.sets.allSatisfy { $0.contains(member.id) }
    }

    /// The member that considers itself leader in the highest term.
    var leader: SimulatedMember? {
        var best: (member: SimulatedMember, term: Term)?
        for member in members {
            guard let state = member.standing, state.role == .leader,
                state.term > best?.term ?? .zero
            else { continue }
            best = (member, state.term)
        }
        return best?.member
    }

    func resolve(_ target: FaultTarget) -> SimulatedMember {
        switch target {
        case .member(let id):
            let member: SimulatedMember = members.first { $0.id == id } ?? members[0]
            // In a scripted run, redirect a fault from a spare, which is not in the group yet, to an initial member.
            // Scripts add few spares to the group, so the fault would be wasted.
            return member.isSpare && machines.isScripted
                ? members[member.position % profile.members] : member
        case .leader: return faults.aimedLeader ?? leader ?? members[0]
        }
    }

    /// The machine versions that the release installed on a member's host supports.
    func versions(of member: SimulatedMember) -> ClosedRange<MachineVersion> {
        programs.lowerBound...member.host.program
    }

    var logOptions: WriteAheadLog.Options {
        var options: WriteAheadLog.Options = WriteAheadLog.Options()
        options.segmentBytes = profile.member.segmentBytes
        options.firstSegmentBytes = min(profile.member.segmentBytes, 16 << 10)
        options.windowBytes = profile.options.windowBytes
        options.placementInterval = profile.member.placementInterval
        return options
    }

    // MARK: Events

    func schedule(_ event: GroupEvent, at time: MonotonicTime) {
        scheduler.heap.push(.group(number, event), at: time)
    }

    func handle(_ event: GroupEvent) {
        switch event {
        case .turn(let member, let life):
            if let member = alive(member, life), member.turnTime == now {
                loops.turnPlanned(member)
            }
        case .timer(let member, let life):
            if let member = alive(member, life), member.timerTime == now {
                loops.timerPassed(member)
            }
        case .logDone(let member, let life):
            if let member = alive(member, life) { disks.logThreadDone(member) }
        case .readerDone(let member, let life):
            if let member = alive(member, life) { disks.readerThreadDone(member) }
        case .valuesDone(let member, let life):
            if let member = alive(member, life) { values.finishValueJob(member) }
        case .applied(let member, let life):
            if let member = alive(member, life) { loops.input(.applied, to: member) }
        case .restart(let member, let life):
            if members[member].life == life, members[member].breakage == nil {
                supervisor.start(members[member])
            }
        case .fault(let index): faults.strike(index)
        case .trouble(let member): troubles.handleDeadline(members[member])
        case .probe(let member, let life):
            if let member = alive(member, life) { probes.probe(member) }
        case .maintenance:
            guard !world.isSettling, let pause = maintenance?.request(in: self) else { return }
            schedule(.maintenance, at: now + pause)
        case .haltVisit:
            crashes?.visit()
            schedule(.haltVisit, at: now + CrashInjector.visitInterval)
        case .client(let client): clients.callNext(client)
        case .session(let client): sessions.continueSession(client)
        case .giveUp(let call, let number, let member, let life):
            if let member = alive(member, life) { loops.input(.withdraw(call, number), to: member) }
        case .parcel(let slot): connections.arrive(slot)
        case .alarm(let user, let number): clients.alarm(user, number)
        }
    }

    // MARK: Trace and timeline

    func record(_ limits: SimulationRecording.Limits) {
        recorder = SimulationRecorder(
            ids: ids, clients: profile.clients.count, start: scheduler.start, limits: limits)
        machines.recorder = recorder
    }

    /// Records the current state of each member in the timeline, if there is one.
    func look() {
        for member in members { recorder?.see(member, at: now) }
    }

    var traceText: TraceText {
        TraceText(
            start: scheduler.start, members: ids.count,
            group: isHosted ? profile.options.group : nil
        ) { [faults] number in
            faults.schedule.indices.contains(number) ? faults.schedule[number].fault : nil
        } call: { [machines] in
            machines.words($0)
        }
    }
}
