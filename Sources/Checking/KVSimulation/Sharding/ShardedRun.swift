// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// One randomized run of whole kvd nodes: clients, an operator and faults, then healing and the final checks.
package final class ShardedRun {
    static let command: String = "raftsim sharded"
    static let workload: SimulationWorkload<KVStore> = SimulationWorkload(
        features: [command] + Feature.allCases.map(\.rawValue) + Hazard.allCases.map(\.rawValue),
        script: {
            if $0.profile.has(.movedMembers) { return MoveRun(on: $0).run() }
            if $0.profile.has(.leaderClients) { return BusyLeaderRun(on: $0).run() }
            if $0.profile.has(.thirdRegion) { return ChainRun(on: $0, $1).run() }
            return $0.profile.has(.secondRegion)
                ? RegionRun(on: $0, $1).run() : ShardedRun(on: $0, $1).run()
        })

    /// Runs `raftsim sharded`.
    /// - Returns: The exit code.
    package static func main(_ arguments: [String]) -> Int32 {
        SimulationCommand(
            name: command, environment: (), workload: workload,
            profiles: NamedProfile.ofNodes
        ).run(arguments)
    }

    private let cluster: ShardedCluster
    private let profile: SimulationProfile
    private let schedule: [DatedFault]
    private let isCalm: Bool
    private let workloads: ShardedWorkloads
    private let admin: ClusterOperator
    private let aimedFaults: AimedFaults
    private let lateSteps: LateSteps
    private let volumes: VolumeMistakes
    private var random: SplitMix64
    private lazy var repairs: RepairDrill? = table.map {
        RepairDrill(cluster, $0, random: random.split("repairs"))
    }
    private lazy var table: CommandTableClient? =
        profile.has(.commandTable)
        ? CommandTableClient(cluster, random: random.split("table")) : nil
    private lazy var clients: [FeatureClient] =
        Feature.allCases.filter(profile.has).flatMap(makeClients)
        + workloads.makeClients(random.split("rounds")) + longReaders

    private var longReaders: [FeatureClient] {
        profile.has(.longReads)
            ? [LongReadWorkload(cluster, random: random.split("long reads"))] : []
    }

    private init(on hosts: SimulatedCluster<KVStore>, _ schedule: [DatedFault]) {
        self.schedule = schedule
        profile = hosts.profile
        random = SplitMix64(seed: hosts.seed).split("sharded")
        cluster = ShardedCluster(on: hosts, .draw(random.split("settings"), profile))
        isCalm =
            schedule.isEmpty && profile.network == NetworkProfile()
            && ![Hazard.aimedFaults, .carelessOperator, .unmountedVolumes, .clockCorrections]
                .contains(where: profile.has)
        workloads = ShardedWorkloads(cluster, isCalm: isCalm, random: random.split("clients"))
        admin = ClusterOperator(cluster, random: random.split("operator"))
        aimedFaults = AimedFaults(cluster, random: random.split("faults"))
        volumes = VolumeMistakes(cluster, random: random.split("volumes"))
        lateSteps = LateSteps(cluster, random: random.split("steps"))
        lateSteps.isActive = profile.has(.lateSteps)
    }

    private func makeClients(of feature: Feature) -> [FeatureClient] {
        let random: SplitMix64 = random.split(feature.rawValue)
        switch feature {
        case .sharding, .coldValues, .fieldTTLs: return []
        case .scripts:
            let functions: FunctionWorkload = FunctionWorkload(
                cluster, longestPause: 400, random: random)
            functions.areNodesReachable = isCalm
            return [functions]
        case .users:
            return [
                PermissionWorkload(cluster, longestPause: 400, random: random),
                RevocationWorkload(cluster, longestPause: 800, random: random.split("revocations")),
            ]
        case .tracking: return [TrackingWorkload(cluster, longestPause: 200, random: random)]
        case .backups:
            return [
                BackupWorkload(cluster, longestPause: 1500, random: random),
                BarrierWorkload(cluster, longestPause: 800, random: random.split("barriers")),
            ]
        case .search: return [SearchWorkload(cluster, longestPause: 100, random: random)]
        case .eviction: return [CacheWorkload(cluster, longestPause: 80, random: random)]
        case .databases:
            return [
                CoinWorkload(cluster, longestPause: 500, random: random),
                FlushWorkload(cluster, longestPause: 400, random: random.split("flushes")),
            ]
        }
    }

    private func run() -> ScriptResult {
        start()
        for _ in 0..<10 {
            cluster.scheduler.run(for: Interval(nanoseconds: profile.duration.nanoseconds / 10))
            if random.isOne(in: 2) { workloads.interruptWatcher() }
        }
        if !cluster.scheduler.isOver { heal() }
        if cluster.replication.hasOverspentBudget {
            // The cluster cannot be expected to settle, so check only the histories.
            workloads.checkHistories()
            cluster.scheduler.stop()
        }
        if cluster.settlement.settle(within: profile.settlingTime) {
            if profile.has(.eviction) { liftMemoryLimit() }
            for client in clients { client.finish() }
            workloads.finish()
            if profile.has(.earlyTimeouts), table == nil {
                OutcomeDrill(cluster, aimedFaults.timeouts, random: random.split("outcomes")).run()
            }
            // The reference store of the command table has its own clock.
            var clocks: SplitMix64 = random.split("clocks")
            if table == nil, clocks.isOne(in: 3) || profile.has(.clockCorrections) {
                ClockDrill(cluster, random: clocks).run()
            }
            if let table {
                table.finish(hasAllEvents: isCalm) { repairs?.run() }
            } else if profile.has(.smallDisks) {
                FullDiskDrill(cluster: cluster).run()
            } else if profile.has(.selfHealing) {
                DeadNodeDrill(cluster: cluster).run(killing: [random.one(of: cluster.nodeIDs)])
            } else if !isCalm {
                cluster.directory.runHostDrills()
            }
        }
        return result
    }

    private func start() {
        cluster.findings.hasLongReads = profile.has(.longReads)
        cluster.scheduler.log("\(cluster.settings)")
        cluster.directory.start()
        cluster.directory.withCalmNetwork(workloads.start)
        cluster.groups.onChange = { [unowned self] old, new in
            lateSteps.observe(old, new)
            if let move = new.outgoing, move != old?.outgoing { workloads.prefer(move.slots) }
            if new.outgoing != old?.outgoing || new.incoming?.stage != old?.incoming?.stage {
                aimedFaults.aim(at: new.group)
            }
        }
        cluster.transactions.onStep = { [unowned self] step, group in
            lateSteps.observe(step, of: group)
            aimedFaults.aim(at: group, orAt: workloads.coordinators)
        }
        aimedFaults.start()
        cluster.directory.startClients()
        cluster.directory.plan(schedule)
        cluster.onCommit = { [clients] group, store in
            for client in clients { client.observe(store, of: group) }
        }
        for client in clients { client.start() }
        table?.start()
        if table != nil, profile.versions.count > 1 { planRollingUpgrade() }
        if profile.has(.clockCorrections) {
            ClockDrill(cluster, random: random.split("clock steps")).planSteps()
        }
        admin.start()
        if profile.has(.unmountedVolumes) { volumes.start() }
    }

    private func planRollingUpgrade() {
        cluster.directory.plan(
            cluster.directory.hosts.map { host in
                DatedFault(
                    at: .milliseconds(500 + random.next(below: 2500)),
                    .upgrade(
                        .member(host.id), by: Int64(profile.versions.count),
                        downFor: .milliseconds(20)))
            })
    }

    private func heal() {
        cluster.scheduler.log("all faults end")
        (admin.isActive, lateSteps.isActive, aimedFaults.isActive) = (false, false, false)
        for client in clients { client.isActive = false }
        table?.isActive = false
        volumes.end()
        cluster.directory.endFaults()
        workloads.stop()
        // Commands that were in doubt, and timeouts of connections, end within this time.
        cluster.scheduler.run(for: .seconds(4))
        // A correction takes 2 s, and a node whose clock is still wrong then needs 2 s to see that it is outvoted.
        if profile.has(.clockCorrections) { cluster.scheduler.run(for: .seconds(4)) }
    }

    /// Keys without a TTL may have filled a group's share of the memory, and the last calls have to succeed.
    private func liftMemoryLimit() {
        cluster.settings.dataset.maximumBytes = nil
        for node in cluster.nodeIDs {
            cluster.callUntilServed([["CONFIG", "SET", "maxmemory", "0"]], through: node)
        }
        cluster.scheduler.run(for: .seconds(1))
        cluster.settlement.settle(within: profile.settlingTime)
    }

    private var result: ScriptResult {
        let report: SimulationReport = cluster.directory.report
        let groups: GroupChecker = cluster.groups
        if groups.releasedCount > 0 { cluster.findings.exercise(.sharding) }
        if report.count(of: .valuesLoaded) > 0 { cluster.findings.exercise(.coldValues) }
        var result: ScriptResult = cluster.findings.result
        result.acknowledged = workloads.answeredCount
        result.totals = [
            ("calls", workloads.answeredCount), ("faults", report.faults),
            ("moves", groups.releasedCount), ("aborted_moves", groups.abortedCount),
            ("database_moves", cluster.databases.movedCount),
            ("cross_group_commits", cluster.transactions.committedCount),
        ]
        let marks: [SimulationMark] = [
            .snapshotInstalled, .versionRaised, .stateMissing, .diskFailed,
        ]
        result.points +=
            [("moveAborted", groups.abortedCount)]
            + marks.map { ("\($0)", report.marks[$0.rawValue]) }
        table?.report(in: &result)
        for (name, count) in repairs?.points ?? [] { result.points.append((name, count)) }
        return result
    }
}
