// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVShipping
internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation

/// One randomized run of three clusters: a chain of promotions and switches under faults, after which only one may take writes.
final class ChainRun {
    /// The raw values are the names in the summary.
    private enum Event: String, CaseIterable {
        case switches, promotions
        /// A cluster has taken over while an earlier primary than its peer was still running.
        case inheritedPrimaries = "inherited_primaries"
        case writes
    }

    private let regions: [Region]
    private let routers: [RegionRouter]
    private let schedules: [[DatedFault]]
    private let admin: ChainOperator
    private let scheduler: Scheduler
    private let profile: SimulationProfile
    private var random: SplitMix64
    /// Only looked up.
    private var counts: [Event: Int] = [:]

    /// With these, a probe reaches every group.
    private static let keys: [String] = (0..<8).map { "probe:\($0)" }

    init(on hosts: SimulatedCluster<KVStore>, _ schedule: [DatedFault]) {
        (scheduler, profile) = (hosts.scheduler, hosts.profile)
        var random: SplitMix64 = SplitMix64(seed: hosts.seed).split("chain")
        var regions: [Region] = [
            Region("A", ShardedCluster(on: hosts, .draw(random.split("A"), profile)))
        ]
        var schedules: [[DatedFault]] = [schedule]
        for name in ["B", "C"] {
            let seed: UInt64 = random.next()
            var other: SimulationProfile = .chain(seed: seed)
            other.features = profile.features
            let cluster: ShardedCluster = ShardedCluster(
                on: hosts.addCluster(name, seed: seed, profile: other),
                .draw(random.split(name), other))
            cluster.settings.groupCount = 1
            regions.append(Region(name, cluster))
            schedules.append(
                other.faults.schedule(
                    members: cluster.directory.members, duration: profile.duration,
                    random: random.split("schedule " + name)))
        }
        for (region, domain) in zip(regions, [".a", ".b", ".c"]) {
            region.cluster.settings.domain = domain
        }
        routers = regions.map { RegionRouter(to: regions, random: random.split($0.description)) }
        for region in regions.dropFirst() {
            // Regions can have the same names, so that an address leads to the standby itself.
            region.cluster.settings.region.primaryAddresses =
                (random.isOne(in: 2) ? [region.address] : []) + [regions[0].address]
        }
        admin = ChainOperator(regions, random: random.split("operator"))
        (self.regions, self.schedules, self.random) = (regions, schedules, random)
        for (region, router) in zip(regions, routers) {
            region.cluster.settings.region.links = router
            region.cluster.onEntry = { [unowned self, unowned region] in
                observe($0, of: $1, in: region)
            }
        }
    }

    func run() -> ScriptResult {
        for region in regions { region.cluster.directory.start() }
        let (first, others): (Region, ArraySlice<Region>) = (regions[0], regions.dropFirst())
        first.cluster.directory.withCalmNetwork {
            _ = first.cluster.callUntilServed([["SET", "started", "1"]])
        }
        scheduler.run(for: .seconds(20)) { others.allSatisfy { $0.record.phase != .primary } }
        for (region, schedule) in zip(regions, schedules) {
            region.cluster.directory.plan(schedule)
            write(to: region)
        }
        let links: [RegionLink] = routers.flatMap { $0.routes.map(\.link) }
        for link in links { link.startFaults(for: profile.duration) }
        run(for: profile.duration * 3) { admin.isDone }

        scheduler.log("all faults end")
        admin.heal()
        for link in links { link.endFaults() }
        for region in regions where !scheduler.isOver { region.cluster.directory.endFaults() }
        var isSettled: Bool { admin.isDone && admin.primary.record.formerPrimaries.isEmpty }
        run(for: profile.settlingTime) { isSettled }
        let hasSettled: Bool = isSettled
        checkWriters()
        if !hasSettled {
            report("every change of role completes", expected: "a primary without former primaries")
        }
        return result
    }

    private func run(for time: Interval, until isDone: () -> Bool) {
        let end: MonotonicTime = scheduler.now + time
        while scheduler.now < end, !scheduler.isOver, !isDone() {
            admin.act()
            updateLinks()
            scheduler.run(for: .milliseconds(20))
        }
        updateLinks()
    }

    private func updateLinks() {
        for (source, router) in zip(regions, routers) {
            for (target, route) in zip(regions, router.routes) {
                route.link.isDown =
                    source !== target && admin.isolated.contains { $0 === source || $0 === target }
            }
        }
    }

    /// Keeps writing to a cluster, whatever its role.
    private func write(to region: Region) {
        let connection: ClientConnection = region.cluster.connectToAnyNode(&random)
        connection.call([["INCR", random.one(of: Self.keys)]], timeout: .seconds(1)) {
            [weak self, unowned region] result in
            connection.close()
            if result.replies.first?.integer != nil { self?.counts[.writes, default: 0] += 1 }
            self?.scheduler.after(.milliseconds(100)) { [weak self, unowned region] in
                self?.write(to: region)
            }
        }
    }

    private func observe(_ entry: LogEntry, of group: GroupNumber, in region: Region) {
        let old: RegionRecord = region.record
        region.observe(entry, of: group)
        let new: RegionRecord = region.record
        if let source = regions.first(where: { $0.id == new.parent?.cluster }) {
            region.cluster.directory.setSource(source.cluster.directory)
        }
        if new.phase != old.phase { scheduler.log("region: \(region.summary)") }
        if new.phase == .promoting, old.phase != .promoting {
            counts[new.promotion?.isForced == true ? .promotions : .switches, default: 0] += 1
            if regions.contains(where: { $0.record.phase == .primary && $0.id != new.peer.cluster })
            {
                counts[.inheritedPrimaries, default: 0] += 1
            }
        }
        guard old.isInCharge, new.isInCharge else { return }
        let before: [String?] = old.formerPrimaries.map(\.cluster)
        let after: [String?] = new.formerPrimaries.map(\.cluster)
        for former in regions where before.contains(former.id) && !after.contains(former.id) {
            checkStop(of: former, before: new.epoch)
        }
    }

    private func checkStop(of former: Region, before epoch: UInt64) {
        // A cluster that follows again may have groups that are just starting.
        guard former.record.epoch < epoch, former.record.parent == nil || former.record.isInCharge,
            former.record.phase != .copying
        else { return }
        let running: [GroupNumber] = Region.groupsWithData(by: former.cluster.groups.map).filter {
            former.cluster.group($0)?.standby.isStandby == false
        }
        guard !running.isEmpty else { return }
        report(
            "a former primary counts as stopped only when all of its groups are",
            expected: "that the groups \(running) of \(former) have stopped")
    }

    private func checkWriters() {
        let writes: [[String]] = Self.keys.map { ["INCR", $0] }
        let primary: Region = admin.primary
        primary.cluster.callUntilServed(writes)
        for region in regions where region !== primary {
            // A cluster that has had no answer yet may be electing its leaders.
            var replies: [Value] = []
            for _ in 0..<20 where !scheduler.isOver {
                replies = region.cluster.call(
                    writes, through: random.one(of: region.cluster.nodeIDs))
                if replies.contains(where: { $0.integer != nil || $0.errorCode == "READONLY" }) {
                    break
                }
                scheduler.run(for: .milliseconds(200))
            }
            guard replies.contains(where: { $0.integer != nil }) else { continue }
            report(
                "only one cluster takes writes once the network has healed",
                expected: "that \(region) refuses writes, because \(primary) takes them")
        }
    }

    private func report(_ property: String, expected: String) {
        guard !scheduler.isOver else { return }
        regions[0].cluster.violations.report(
            property, found: regions.map(\.summary).joined(separator: "; "), expected: expected)
    }

    private var result: ScriptResult {
        var result: ScriptResult = ScriptResult()
        result.acknowledged = counts[.writes, default: 0]
        result.points =
            Event.allCases.map { ($0.rawValue, counts[$0, default: 0]) }
            + [("skipped_addresses", routers.reduce(0) { $0 + $1.skipCount })]
        result.totals =
            [("faults", regions.reduce(0) { $0 + $1.cluster.directory.report.faults })]
            + result.points
        return result
    }
}
