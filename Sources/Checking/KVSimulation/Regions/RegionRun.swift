// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVShipping
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// One randomized run of a primary and a standby: clients, changes of role and faults, then healing and the final checks.
final class RegionRun {
    private let regions: [Region]
    private let checkers: [RegionChecker]
    private let faults: [RegionFaults]
    private let admin: RegionOperator
    private let scheduler: Scheduler
    private let profile: SimulationProfile
    /// Each forced promotion begins a new period.
    private var periods: [RegionClients] = []
    private var random: SplitMix64
    private var table: CommandTableClient?

    init(on hosts: SimulatedCluster<KVStore>, _ schedule: [DatedFault]) {
        (scheduler, profile) = (hosts.scheduler, hosts.profile)
        random = SplitMix64(seed: hosts.seed).split("regions")
        let seed: UInt64 = random.next()
        var other: SimulationProfile = .region(seed: seed)
        let shared: [String] = [Feature.sharding, .databases].map(\.rawValue)
        other.features.removeAll(where: shared.contains)
        other.features += shared.filter(profile.features.contains)
        let first: ShardedCluster = ShardedCluster(on: hosts, .draw(random.split("A"), profile))
        let second: ShardedCluster = ShardedCluster(
            on: hosts.addCluster("B", seed: seed, profile: other), .draw(random.split("B"), other))
        second.settings.groupCount = 1
        second.settings.region.primaryAddresses = ["primary:6379"]
        regions = [Region("A", first), Region("B", second)]
        ClockChecker.link(regions.map(\.cluster.groups.clocks))
        checkers = zip(regions, regions.reversed()).map(RegionChecker.init)
        faults = [
            RegionFaults(first, schedule),
            RegionFaults(
                second,
                other.faults.schedule(
                    members: second.directory.members, duration: profile.duration,
                    random: random.split("schedule"))),
        ]
        admin = RegionOperator(regions, random: random.split("operator"))
        for (side, cluster) in [first, second].enumerated() {
            cluster.settings.region.links = faults[1 - side].link
            cluster.settings.region.shipmentBytes = random.one(of: [2000, 8000, 4 << 20])
            cluster.settings.region.pendingBytes = random.one(of: [8000, 16 << 20])
            cluster.onEntry = { [unowned self] in observe($0, of: $1, on: side) }
        }
    }

    func run() -> ScriptResult {
        start()
        run(for: profile.duration) { false }
        scheduler.log("all faults end")
        table?.isActive = false
        for fault in faults where !scheduler.isOver { fault.end() }
        settle()
        for (index, period) in periods.enumerated() { period.check(after: periods[..<index]) }
        return result
    }

    private var violations: Violations { regions[0].cluster.violations }

    private func start() {
        let first: ShardedCluster = regions[0].cluster
        let second: ShardedCluster = regions[1].cluster
        first.directory.start()
        second.directory.start()
        first.directory.withCalmNetwork {
            second.directory.withCalmNetwork {
                first.callUntilServed([["SET", "started", "1"]])
                let awaitsCopy: Bool = random.isOne(in: 2)
                scheduler.run(for: .seconds(20)) {
                    regions[1].record.phase == .following
                        || !awaitsCopy && regions[1].record.phase == .copying
                }
            }
        }
        beginPeriod(on: regions[0])
        periods[0].use(regions)
        if profile.has(.commandTable) {
            table = CommandTableClient(first, random: random.split("table"))
            // A forced promotion may lose writes, so the comparison ends there.
            table?.clusters = { [unowned self] in
                periods[0].regions.count == 2 && periods.count == 1 ? regions.map(\.cluster) : []
            }
            table?.start()
        }
        for fault in faults { fault.start(for: profile.duration) }
        admin.start(for: profile.duration)
    }

    private func beginPeriod(on region: Region) {
        periods.append(RegionClients(of: region, count: profile.clients.count, violations))
        periods.last?.start()
    }

    private func observe(_ entry: LogEntry, of group: GroupNumber, on side: Int) {
        let (region, old): (Region, RegionRecord) = (regions[side], regions[side].record)
        region.observe(entry, of: group)
        checkers[side].check(group, after: old)
        if let action = entry.standbyAction { faults[side].observe(action, of: group) }
        guard region.record.phase != old.phase else { return }
        if region.record.phase == .promoting, region.record.promotion?.isForced == true {
            // The old primary's clients stay with it, and their history remains valid there.
            for period in periods { period.use(period.regions.filter { $0 !== region }) }
            if region === admin.roles.primary { beginPeriod(on: region) }
        } else if region.record.phase == .following, region.record.epoch >= periods.last?.epoch ?? 0
        {
            for period in periods.dropLast() { period.use([]) }
            periods.last?.use(regions)
        }
    }

    /// Runs the clusters and the operator until a condition holds or the time has passed.
    private func run(for time: Interval, until isDone: () -> Bool) {
        let end: MonotonicTime = scheduler.now + time
        while scheduler.now < end, !scheduler.isOver, !isDone() {
            admin.act()
            for checker in checkers { checker.checkStatus() }
            scheduler.run(for: .milliseconds(20))
        }
    }

    private func require(_ property: String, _ holds: () -> Bool) {
        run(for: profile.settlingTime, until: holds)
        guard !holds() else { return }
        violations.report(
            property, found: regions.map(\.summary).joined(separator: "; "),
            expected: "a primary, and a standby that has its data")
    }

    private func settle() {
        var isBroken: Bool { regions.contains { $0.cluster.replication.hasOverspentBudget } }
        run(for: .milliseconds(300)) { false }
        // A link with small shipments can be slower than the clients.
        run(for: .seconds(2)) { admin.isDone }
        for period in periods { period.stop() }
        // With small shipments, a long link carries 16 KB per second. Healing ends that restriction too.
        for fault in faults { fault.link.latency = 10 }
        require("every change of role completes") { admin.isDone || isBroken }
        admin.stop()
        for period in periods { period.stop() }
        guard !isBroken, !scheduler.isOver else { return }

        // Idle polling would be most of a run's events, so the links are slow while the primary carries out its plan.
        let (primary, standby) = admin.roles
        for fault in faults { fault.link.latency = 600 }
        // A member whose disk was full looks for free space once a second.
        run(for: .seconds(1)) { false }
        guard primary.cluster.settlement.settle(within: profile.settlingTime) else { return }
        let isCompared: Bool = table?.clusters().isEmpty == false
        table?.clusters = { isCompared ? [primary.cluster] : [] }
        periods.last?.finish(on: primary)
        if isCompared { table?.finish(hasAllEvents: false) }
        for fault in faults { fault.link.latency = 20 }

        let ends: [(group: GroupNumber, index: Int)] = Region.groupsWithData(
            by: primary.cluster.groups.map
        ).map { ($0, primary.states(of: $0).count - 1) }
        require("a healed standby catches up") {
            admin.isStandbyUnfit
                || standby.follows(primary)
                    && ends.allSatisfy { group, index in
                        let members: [MemberID] =
                            standby.cluster.group(group)?.configuration.voters ?? []
                        let current: [ReplicaServer] = standby.cluster.replicas(of: group).filter {
                            $0.calls.standby.appliedIndex?.rawValue ?? 0 >= index
                        }
                        return !members.isEmpty
                            && members.allSatisfy(current.map(\.name.member).contains)
                    }
        }
        guard !admin.isStandbyUnfit else { return }
        let holds: HoldChecker = HoldChecker(primary: primary, standby: standby)
        run(for: .seconds(10)) { holds.problem(ends) == nil }
        guard let problem = holds.problem(ends), !scheduler.isOver else { return }
        violations.report(
            "every replica holds its log from the standby's position", found: problem,
            expected: "one current hold for the standby")
    }

    private var result: ScriptResult {
        func sum(_ count: (ShardedCluster) -> Int) -> Int {
            regions.reduce(0) { $0 + count($1.cluster) }
        }
        var counts: [RegionEvent: Int] = checkers[0].counts.merging(
            checkers[1].counts, uniquingKeysWith: +)
        counts[.refusedPromotions] = admin.refusedCount
        var result: ScriptResult = ScriptResult()
        result.acknowledged = periods.reduce(0) { $0 + $1.answeredCount }
        result.points = RegionEvent.allCases.map { ($0.rawValue, counts[$0, default: 0]) }
        result.totals = [
            ("calls", result.acknowledged), ("faults", sum { $0.directory.report.faults }),
            ("moves", sum { $0.groups.releasedCount }),
            ("database_moves", sum { $0.databases.movedCount }),
            ("cross_group_commits", sum { $0.transactions.committedCount }),
            ("unfit_standbys", admin.isStandbyUnfit ? 1 : 0),
        ]
        result.totals += result.points
        table?.report(in: &result)
        return result
    }
}
