// SPDX-License-Identifier: Apache-2.0

public import Raft
internal import SwiftRaftSupport

/// A deterministic simulation of a cluster, generated from a seed.
///
/// A run bootstraps a cluster, subjects it to clients and faults, and heals it. It then checks that
/// the cluster converges and that the history that clients observed is valid.
///
/// ```swift
/// for seed in UInt64(1)...50 {
///     var simulation = Simulation<Counter>(seed: seed, members: 5)
///     simulation.clients(4) { random in
///         Bool.random(using: &random) ? .propose(1) : .read { $0.total }
///     }
///     simulation.invariant("never negative") { $0.total >= 0 }
///     precondition(simulation.run(for: .seconds(60)).failure == nil)
/// }
/// ```
public struct Simulation<Machine: StateMachine & ~Copyable>: Sendable {
    /// The seed for all random choices.
    public let seed: UInt64
    /// The run's settings, such as the cluster size, the network and disk delays, and the fault rates.
    public var profile: SimulationProfile
    /// The faults to inject, each with its time. Unless you set this schedule, it is generated from
    /// the seed and the current profile.
    public var schedule: [DatedFault] {
        get {
            givenSchedule
                ?? profile.faults.schedule(
                    members: profile.ids, duration: profile.duration,
                    random: SplitMix64(seed: seed).split("schedule"))
        }
        set { givenSchedule = newValue }
    }
    private var givenSchedule: [DatedFault]?
    /// The client calls to skip. Shrinking a failing run lists here the calls that the failure does not need.
    public var omittedCalls: [ClientCall] = []
    /// The value passed to each state machine's initializer.
    public let environment: Machine.Environment
    /// The requests that the simulated clients make, and how they handle the responses.
    public var workload: SimulationWorkload<Machine>

    /// Creates a simulation.
    /// - Parameters:
    ///   - seed: The seed for all random choices.
    ///   - profile: The settings of the simulated environment, or `nil` to generate them from the
    ///     seed.
    ///   - environment: The value passed to each state machine's initializer.
    ///   - workload: The clients' behavior.
    public init(
        seed: UInt64, profile: SimulationProfile? = nil, environment: Machine.Environment,
        workload: SimulationWorkload<Machine>
    ) {
        let profile = profile ?? .swarm(seed: seed)
        self.seed = seed
        self.profile = profile
        self.environment = environment
        self.workload = workload
    }

    /// Creates a simulation with a profile generated from the seed. Add its clients afterwards.
    /// - Parameters:
    ///   - seed: The seed for all random choices.
    ///   - members: The number of initial members, from 1 to 7.
    ///   - environment: The value passed to each state machine's initializer.
    public init(seed: UInt64, members: Int, environment: Machine.Environment) {
        var profile = SimulationProfile.swarm(seed: seed)
        profile.members = members
        self.init(
            seed: seed, profile: profile, environment: environment, workload: SimulationWorkload())
    }

    /// Sets up stateful clients that see the result of their previous command.
    ///
    /// See ``SimulationWorkload/init(clients:_:)`` for an example.
    /// - Parameters:
    ///   - count: The number of clients.
    ///   - make: Creates a client from its number, counted from 0.
    ///   - next: Returns the client's next call. It must depend only on its arguments.
    public mutating func clients<Client>(
        _ count: Int, _ make: @escaping @Sendable (_ number: Int) -> Client,
        _ next:
            @escaping @Sendable (
                _ client: inout Client, _ answer: SimulationWorkload<Machine>.Answer?,
                _ random: inout SplitMix64
            ) -> SimulatedCall<Machine>
    ) {
        profile.clients.count = count
        workload.makeMind = SimulationWorkload(clients: make, next).makeMind
    }

    /// Sets the number of clients and the calls that they make.
    /// - Parameters:
    ///   - count: The number of clients.
    ///   - next: Returns the next call. It must depend only on its argument.
    public mutating func clients(
        _ count: Int,
        _ next: @escaping @Sendable (_ random: inout SplitMix64) -> SimulatedCall<Machine>
    ) {
        profile.clients.count = count
        workload.next = { _, random in next(&random) }
    }

    /// Adds an invariant that is checked on every member's state machine after every entry.
    /// - Parameters:
    ///   - name: A sentence that states the invariant.
    ///   - holds: Returns whether the invariant holds.
    public mutating func invariant(
        _ name: String, _ holds: @escaping @Sendable (borrowing Machine) -> Bool
    ) {
        workload.invariant(name, holds)
    }

    /// Runs the simulation, injecting faults for the given virtual time.
    public mutating func run(for duration: Interval) -> SimulationReport {
        profile.duration = duration
        return run()
    }

    /// Runs the simulation to completion.
    /// - Parameters:
    ///   - observer: Called with every line of the trace.
    ///   - limits: How much to record for a timeline, or `nil` to record nothing.
    public func run(
        observer: ((String) -> Void)? = nil, recording limits: SimulationRecording.Limits? = nil
    ) -> SimulationReport {
        let cluster = makeCluster()
        if let observer { cluster.observe(observer) }
        if let limits { cluster.record(limits) }
        run(on: cluster)
        var report = cluster.report
        guard limits != nil else { return report }
        let hosted: [SimulatedCluster<Machine>] = cluster.hostedGroups
        let failed: SimulatedCluster<Machine>? = hosted.first { $0.group.docket.failure != nil }
        report.failedGroup = failed?.group.profile.options.group.rawValue ?? 0
        report.recording = (failed ?? cluster).recording
        report.groupRecordings =
            [(0, cluster.recording)]
            + hosted.map { ($0.group.profile.options.group.rawValue, $0.recording) }
        return report
    }

    /// Creates a simulated cluster with this simulation's seed and settings, to pass to ``run(on:)``.
    public func makeCluster() -> SimulatedCluster<Machine> {
        SimulatedCluster<Machine>(
            seed: seed, profile: profile, environment: environment, workload: workload,
            omittedCalls: omittedCalls)
    }

    /// Runs the simulation on a newly created cluster.
    public func run(on cluster: SimulatedCluster<Machine>) {
        Coverage.observe { [world = cluster.world, target = workload.targetPoint] point in
            world.tally.points[point, default: 0] += 1
            world.scheduler.log("coverage point \(point)")
            world.scheduler.onCoveragePoint(point)
            guard point == target else { return }
            world.scheduler.fail(
                SimulationFailure(
                    property: "the run does not reach \(point)", found: "that coverage point",
                    expected: "no such branch"))
        } during: {
            runPhases(on: cluster)
        }
    }

    private func runPhases(on cluster: SimulatedCluster<Machine>) {
        if let script = workload.script {
            let result: ScriptResult = script(cluster, schedule)
            cluster.world.tally.script = result
            return
        }
        cluster.start()
        cluster.plan(schedule)
        cluster.startClients()
        cluster.run(for: profile.duration)
        cluster.settle(within: profile.settlingTime)
        cluster.audit()
        if let cause = cluster.machines.lifeCycleFailure {
            cluster.group.docket.replace(with: cause)
        }
    }
}

// Convenience initializers for state machines that need no environment.
extension Simulation where Machine: ~Copyable, Machine.Environment == Void {
    /// Creates a simulation with a profile generated from the seed. Add its clients afterwards.
    /// - Parameters:
    ///   - seed: The seed for all random choices.
    ///   - members: The number of initial members, from 1 to 7.
    public init(seed: UInt64, members: Int) {
        self.init(seed: seed, members: members, environment: ())
    }
}

extension SimulatedCluster where Machine: ~Copyable, Machine.Environment == Void {
    /// Creates a cluster of stopped members with empty disks.
    /// - Parameters:
    ///   - seed: The seed for all random choices.
    ///   - profile: The settings of the simulated environment.
    public convenience init(seed: UInt64, profile: SimulationProfile = SimulationProfile()) {
        self.init(seed: seed, profile: profile, environment: ())
    }
}

extension SimulationCommand where Machine: ~Copyable, Machine.Environment == Void {
    /// Creates a command-line simulator.
    /// - Parameters:
    ///   - name: The program's name, used in help and error messages.
    ///   - workload: The clients' behavior.
    public init(name: String, workload: SimulationWorkload<Machine>) {
        self.init(name: name, environment: (), workload: workload)
    }
}
