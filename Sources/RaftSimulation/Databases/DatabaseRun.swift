// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A simulation of durable state machines that throw, block, and lose or damage their files.
///
/// The members run the library's code for durable state machines, with a ``SimulatedDatabase`` on each simulated disk.
package struct DatabaseRun {
    private typealias Cluster = SimulatedCluster<Durable<SimulatedDatabase>>

    private let cluster: Cluster
    /// The primary group, and then the hosted ones.
    private let groups: [Cluster]

    /// Runs one seed.
    /// - Parameters:
    ///   - isHosted: Whether further groups share the members' processes, as in a `RaftHost`.
    ///   - observer: Called with every line of the trace.
    package static func run(seed: UInt64, isHosted: Bool, observer: ((String) -> Void)? = nil)
        -> SimulationReport
    {
        let run: DatabaseRun = DatabaseRun(
            seed: seed, profile: profile(seed: seed, isHosted: isHosted))
        if let observer { run.cluster.observe(observer) }
        run.injectFaults()
        run.recover()
        run.backUpAlone()
        return run.cluster.report
    }

    /// Returns the file of a database with a few rows, in a cluster of its own.
    static func fileOfNewCluster(seed: UInt64) -> [UInt8] {
        var profile: SimulationProfile = SimulationProfile()
        (profile.members, profile.member.segmentBytes) = (1, 4096)
        let cluster: Cluster = DatabaseRun(seed: seed, profile: profile).cluster
        cluster.start()
        cluster.startClients()
        _ = cluster.run(within: .seconds(5)) {
            cluster.appliedIndex(of: cluster.members[0]) > LogIndex(4)
        }
        return cluster.group.databases?.sites[0].file ?? []
    }

    private init(seed: UInt64, profile: SimulationProfile) {
        var workload: SimulationWorkload<Durable<SimulatedDatabase>> = SimulationWorkload {
            _, random in
            // The values of session clients are small numbers.
            guard random.below(4) == 0 else { return .propose(1 << 40 + random.next(below: 100)) }
            return .observe(random.below(2) == 0 ? .stale : .linearizable) { _ in "" }
        }
        workload.sessions = SessionWorkload(command: { UInt64($0) }, output: { $1 })
        cluster = Cluster(
            seed: seed, profile: profile, environment: SimulatedDatabase.Sites(), workload: workload
        )
        groups = [cluster] + cluster.hostedGroups
        for group in groups {
            // The twins look for mistakes in a state machine, which is not what this run tests.
            group.machines.twins = nil
            group.group.databases = DatabaseGroup(group)
        }
    }

    private static func profile(seed: UInt64, isHosted: Bool) -> SimulationProfile {
        var random: SplitMix64 = SplitMix64(seed: seed).split("database profile")
        var profile: SimulationProfile = SimulationProfile()
        profile.members = random.pick(isHosted ? [1, 2, 3, 3] : [1, 1, 2, 3, 3, 3, 3, 5]) ?? 3
        profile.hostedGroups = isHosted ? 1 + random.below(4) / 3 : 0
        (profile.duration, profile.probes) = (.seconds(isHosted ? 4 : 6), true)
        (profile.clients.count, profile.clients.pipeline) = (2, 1 + random.next(below: 4))
        profile.clients.pause = Delay(.milliseconds(1), .milliseconds(200 << random.next(below: 2)))
        profile.sessions.count = random.below(3) == 0 ? 0 : 1
        profile.sessions.pause = Delay(.milliseconds(5), .milliseconds(300))
        profile.member.apply = .microseconds(1, 200 << (4 * random.next(below: 3)))
        profile.member.sync = .microseconds(50, 500 << (3 * random.next(below: 3)))
        profile.member.segmentBytes = 4096 << random.below(2)
        profile.options.snapshotLogBytes = 400 << random.below(6)
        profile.options.stateCheckInterval = .milliseconds(500)
        (profile.versions.count, profile.versions.isMixed) = (3, false)
        let kinds: [FaultProfile.Kind] = [
            .kill, .powerCut, .stop, .crashAll, .crashWriting, .restartStorm, .pause, .partition,
            .diskStall, .diskError, .readError, .diskFull, .transfer, .rot,
        ]
        for kind in kinds where random.below(3) == 0 {
            profile.faults.rates.append(.init(kind, perTenSeconds: 1 + random.next(below: 3)))
        }
        profile.faults.lasting = Delay(.milliseconds(5), .milliseconds(1000))
        return profile
    }

    private func injectFaults() {
        let profile: SimulationProfile = cluster.profile
        cluster.start()
        cluster.plan(
            profile.faults.schedule(
                members: profile.ids, duration: profile.duration,
                random: SplitMix64(seed: cluster.seed).split("schedule")))
        cluster.startClients()
        for databases in groups.compactMap(\.group.databases) {
            databases.faults.start()
            databases.operator.visit()
        }
        cluster.run(for: profile.duration)
    }

    private func recover() {
        guard cluster.failure == nil else { return }
        let world: World = cluster.world
        for databases in groups.compactMap(\.group.databases) {
            databases.commands.planned = nil
            for site in databases.sites { site.heal() }
        }
        cluster.endFaults()
        _ = cluster.run(within: .seconds(5)) {
            !world.groups.contains(where: \.losses.isLossHidden)
        }
        demandConvergence()
    }

    /// Requires that all groups have converged at the same time. One member's exit can restart a whole host.
    private func demandConvergence() {
        for _ in 0..<600 where cluster.failure == nil {
            let isStopping: Bool = cluster.hosts.contains { $0.process?.isStopping == true }
            if !isStopping, groups.allSatisfy(Self.isAtRest) { return }
            cluster.run(for: .milliseconds(50))
        }
        cluster.group.fail(
            "the cluster recovers after the faults have ended",
            found: "after 30 s: " + groups.map(\.states).joined(separator: " | "),
            expected: "one leader, no pending calls or timers, and equal states in each group")
    }

    private static func isAtRest(_ cluster: Cluster) -> Bool {
        cluster.isConverged && cluster.group.requests.calls.openCount == 0
            && intactMembers(of: cluster).allSatisfy {
                $0.thread?.schedule.summary.index == cluster.group.checks.logs.lastCommitted
                    && cluster.machines.nextDeadline($0.position) == nil
            }
    }

    private static func intactMembers(of group: Cluster) -> [SimulatedMember] {
        group.group.members.filter { $0.trouble.loss == nil }
    }

    private func backUpAlone() {
        var random: SplitMix64 = SplitMix64(seed: cluster.seed).split("backup")
        let kinds: [CrashKind] = [.stop, .kill, .powerCut(.draw(&random))]
        guard cluster.failure == nil, let group = random.pick(groups),
            let member = random.pick(Self.intactMembers(of: group)),
            let kind = random.pick(kinds)
        else { return }
        StaleBackupDrill(cluster: group, member: member).run(stoppingBy: kind)
        guard cluster.failure == nil else { return }
        cluster.heal()
        demandConvergence()
    }
}
