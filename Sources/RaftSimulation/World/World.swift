// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Owns one run: its scheduler, the network between the hosts, and the Raft groups.
///
/// The primary group has one member on each host, which starts and stops with the host's process.
/// Any further groups run inside those processes, as they do in a `RaftHost`. Nothing here is
/// generic: the state machines are behind ``MachineHost``.
final class World {
    let profile: SimulationProfile
    let scheduler: Scheduler
    let network: SimulatedNetwork
    let hosts: [SimulatedHost]
    /// All Raft groups: the primary one, and then those that share its processes, in the order of their creation.
    private(set) var groups: [SimulatedGroup] = []
    /// The current speed of the hosts' disks and threads.
    var pace: MemberProfile
    /// The random generator that chooses the details of injected faults.
    var nemesis: SplitMix64
    /// True once no more faults are injected and clients make no more calls.
    var isSettling: Bool = false
    var tally: RunTally = RunTally()
    /// Runs additional Raft groups in the hosts' processes; nil if the run has only one group.
    private(set) var hosting: Hosting?
    /// The other cluster of a run with two regions.
    weak var peer: World?
    private var recordingLimits: SimulationRecording.Limits?

    private(set) lazy var transports: HostTransports = HostTransports(primary)
    private(set) lazy var links: LinkFaults = LinkFaults(primary)
    private(set) lazy var healer: Healer = Healer(primary)

    init(
        seed: UInt64, profile: SimulationProfile, machines: any MachineHost, docket: Docket,
        isHosting: Bool
    ) {
        precondition(1...9 ~= profile.members, "expected 1 to 9 members, got \(profile.members)")
        let random: SplitMix64 = SplitMix64(seed: seed)
        self.profile = profile
        scheduler = Scheduler(profile, docket: docket)
        pace = profile.member
        nemesis = random.split("nemesis")
        network = SimulatedNetwork(
            members: profile.ids, profile: profile.network, random: random.split("network"),
            scheduler: scheduler)
        network.reordersRarely = machines.isScripted
        var clocks: SplitMix64 = random.split("clocks")
        hosts = profile.ids.map { [scheduler] in
            SimulatedHost($0, profile.member, at: scheduler.now, &clocks)
        }
        scheduler.handler = { [unowned self] in handle($0) }
        let peers: [Peer] = hosts.prefix(profile.members).map {
            Peer(id: $0.id, address: "member-\($0.id)")
        }
        add(
            SimulatedGroup(
                in: self, profile, peers: peers, on: hosts, machines, docket, random: random))
        primary.upgrades.installPrograms(random.split("programs"))
        if isHosting { hosting = Hosting(self, random: random.split("hosting")) }
        guard profile.crashingCommands > 0 else { return }
        primary.crashes = CrashInjector(primary, random: random.split("crashes"))
        primary.schedule(.haltVisit, at: scheduler.now)
    }

    deinit {
        scheduler.dropTasks()
        for host in hosts { host.process = nil }
    }

    var primary: SimulatedGroup { groups[0] }

    /// The drifts of the slowest and the fastest host clock, in parts per million.
    var drifts: ClosedRange<Int> {
        let drifts: [Int] = hosts.map { Int($0.clock.drift) }
        return (drifts.min() ?? 0)...(drifts.max() ?? 0)
    }

    /// The members of all groups that have ever been on a host, beginning with that of the primary group.
    func members(on host: SimulatedHost) -> [SimulatedMember] {
        groups.flatMap { $0.members.filter { $0.host === host } }
    }

    func add(_ group: SimulatedGroup) {
        groups.append(group)
        group.checks.times.crystals(drift: drifts, at: scheduler.now)
        if let recordingLimits { group.record(recordingLimits) }
    }

    /// Records a timeline of every group from now on.
    func record(_ limits: SimulationRecording.Limits) {
        recordingLimits = limits
        for group in groups { group.record(limits) }
        scheduler.beforeEvent = { [unowned self] in
            for group in groups { group.look() }
        }
    }

    /// The text of a line of the trace.
    func text(of line: Trace.Line) -> String { groups[line.group].traceText.line(line) }

    private func handle(_ event: WorldEvent) {
        switch event {
        case .group(let number, let event): groups[number].handle(event)
        case .network(let event): transports.happen(event)
        case .connect(let from, let to, let life):
            if let member = primary.alive(from, life) {
                transports.connectUnordered(member, to: to)
            }
        case .disconnected(let position, let from, let life):
            if let member = primary.alive(position, life) {
                transports.disconnectUnordered(member, from: from)
            }
        case .heal(let impairment, let round):
            if round == links.healRound { links.heal(impairment) }
        case .flap(let index, let round): if round == links.healRound { links.flap(index) }
        case .task(let number): scheduler.runTask(number)
        }
    }
}

/// The coverage and fault counts of a run, summed over all its groups.
struct RunTally {
    var marks: [Int] = Array(repeating: 0, count: SimulationMark.allCases.count)
    var valueMarks: [Int] = Array(repeating: 0, count: ValueMark.allCases.count)
    /// How often each named coverage point was reached. Never iterated.
    var points: [String: Int] = [:]
    var faultCount: Int = 0
    var script: ScriptResult?
}
