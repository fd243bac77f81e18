// SPDX-License-Identifier: Apache-2.0

package import Raft

// The access to a simulated cluster that a scripted workload needs beyond the public API.
extension SimulatedCluster where Machine: ~Copyable {
    package var scheduler: Scheduler { world.scheduler }
    package var profile: SimulationProfile { world.profile }
    package var hosts: [SimulatedHost] { world.hosts }
    package var hosting: Hosting? { world.hosting }
    package var scriptedFront: ScriptedFront<Machine>? { machines.front as? ScriptedFront<Machine> }

    /// The group's last committed configuration.
    package var configuration: Configuration { group.checks.memberships.configuration }

    /// Calls `body` with each reading of cluster time on the group's newest leader.
    ///
    /// `error` is cluster time minus true time, in milliseconds. `mayStep` is true if an election explains a clock jump.
    package func watchClock(_ body: @escaping (_ error: Int64, _ mayStep: Bool) -> Void) {
        group.checks.times.onReading = body
    }

    /// The sum of the delivery times of the group's two slowest frames, in milliseconds. Cluster time can fall behind
    /// by this much at an election, because it travels from the old leader to a voter, and from there to the new
    /// leader.
    package var frameAgeMilliseconds: Int64 { Int64(group.checks.times.frameAges / 1_000_000) }

    /// For each host, its wall clock minus true time, in milliseconds.
    package var wallClockErrors: [Int64] {
        let now: MonotonicTime = scheduler.now
        return hosts.map {
            $0.clock.moment(now).wall.milliseconds - Int64(now.nanoseconds / 1_000_000)
        }
    }

    /// For each host, how far its boot clock has drifted ahead of true time, in milliseconds.
    package var driftErrors: [Int64] {
        let now: MonotonicTime = scheduler.now
        return hosts.map { $0.clock.driftError(at: now) }
    }

    /// The positions in ``hosts`` of the hosts that have or had a member of this group.
    package var memberHosts: [Int] { group.members.filter { !$0.isSpare }.map(\.host.position) }

    /// Reads the simulator's reference state machine, which has applied every committed entry.
    package func peekAtReference<Value>(_ body: (borrowing Machine) -> Value) -> Value {
        body(machines.reference.applier.machine)
    }

    package func status(of id: MemberID) -> NodeStatus {
        member(id).process.status(
            appliedIndex: appliedIndex(of: id), stateHash: nil, at: member(id).moment(group.now))
    }

    /// Returns the random generator for a client's next call, or nil if a shrunk case allows the client no more calls.
    package func nextCall(of client: Int) -> SplitMix64? { group.clients.takeTicket(of: client) }

    /// Opens a client connection to a member's server.
    package func connect(to id: MemberID, _ handler: @escaping (UserEvent) -> Void)
        -> SimulatedSocket
    {
        group.connections.openSocket(to: member(id), handler)
    }

    /// Starts a member of this group, which is one of the additional Raft groups on the hosts, in its host's process.
    /// - Parameter onEnd: Called when the member has stopped, unless the whole process has ended.
    package func startReplica(
        _ id: MemberID, on disk: SimulatedDisk, in process: HostProcess,
        onEnd: @escaping (RaftError?) -> Void
    ) throws(RaftError) {
        guard let member = group.members.first(where: { $0.id == id && $0.host === process.host })
        else {
            throw RaftError(
                .invalidConfiguration,
                "no committed configuration has member \(id) on host \(process.host.id)")
        }
        guard member.life == 0 || member.disk === disk else {
            group.fail(
                "a member never starts again with a new directory", found: "member \(id) does",
                expected: "a new member id, because the old member may have voted")
            throw RaftError(.directoryUnusable, "the directory is new")
        }
        member.disk = disk
        try process.start(member, onEnd: onEnd)
    }

    package func limitMachineVersion(
        of id: MemberID, _ limit: @escaping @Sendable () -> MachineVersion
    ) { member(id).process.versionLimit = limit }

    package func stopReplica(_ id: MemberID) {
        guard let process = member(id).host.process else { return }
        process.after(.milliseconds(0)) { [member = member(id)] in
            if member.isUp { member.group.supervisor.stop(member) }
        }
    }

    /// Runs a closure while the network neither loses nor damages frames.
    package func withCalmNetwork(_ body: () -> Void) {
        let wasCalm: Bool = exchange(&world.network.isCalm, with: true)
        body()
        world.network.isCalm = wasCalm
    }

    /// Ends all network partitions, and leaves the other faults in effect.
    package func healNetwork() { world.links.healAll() }

    /// Resumes a host whose process a fault has paused, before the pause would end.
    package func resume(_ host: MemberID) { world.healer.resume(member(host)) }

    /// Ends all faults permanently, and makes members detect any damage that they have not noticed yet.
    package func endFaults() {
        world.isSettling = true
        world.healer.exposeDamage()
        world.healer.heal()
    }
}
