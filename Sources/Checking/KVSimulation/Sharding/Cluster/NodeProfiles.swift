// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// A feature of kvd that each seed turns on or off, independently of the others.
enum Feature: String, CaseIterable {
    case sharding
    case coldValues = "cold values"
    case eviction
    case fieldTTLs = "field TTLs"
    case scripts, users, tracking, backups, search, databases
}

/// Something that happens to a cluster in some seeds, beside the scheduled faults.
enum Hazard: String, CaseIterable {
    /// Clients run the workloads for one slot, in addition to those across groups.
    case singleSlotCalls = "single-slot calls"
    case adminCommands = "admin commands"
    /// Admin commands arrive back to back, and while a node is down.
    case carelessOperator = "careless operator"
    /// The operator removes nodes without asking whether the groups can spare them.
    case hastyRemovals = "hasty removals"
    /// Nodes start without the folder of their replicas, which comes back later.
    case unmountedVolumes = "unmounted volumes"
    case aimedFaults = "aimed faults"
    /// Proposals time out early, and faults follow coverage points. It needs ``aimedFaults``.
    case earlyTimeouts = "early timeouts"
    case lateSteps = "late steps"
    case smallDisks = "small disks"
    /// Nodes count as dead after so short a time that ordinary faults get their replicas rebuilt.
    case selfHealing = "self-healing"
    /// Another cluster follows this one, and an operator changes their roles.
    case secondRegion = "second region"
    /// Three clusters pass the primary's role on.
    case thirdRegion = "third region"
    /// A client sends commands of the whole command table.
    case commandTable = "command table"
    /// Reads take many slices, and a client rewrites their keys meanwhile.
    case longReads = "long reads"
    /// Members move to copies of their directories. Such a run has no clients of kvd.
    case movedMembers = "moved members"
    /// All wall clocks are stepped while clients work, and the nodes correct their time.
    case clockCorrections = "clock corrections"
    /// Clients follow the leader, and keep its disk busy. Such a run has no faults and no other clients.
    case leaderClients = "clients at the leader"
}

extension NamedProfile {
    /// The profiles of `raftsim sharded`.
    static var ofNodes: [NamedProfile] {
        let sharded: NamedProfile = NamedProfile(
            "sharded", summary: "every cluster is sharded, at once or later"
        ) { .nodes(seed: $0, isSharded: true) }
        let features: NamedProfile = NamedProfile(
            "features", summary: "like sharded, but half of the clusters stay unsharded"
        ) { .nodes(seed: $0, isSharded: nil) }
        let careless: NamedProfile = sharded.variant(
            "careless", summary: "like sharded, always with mistakes and self-healing"
        ) { profile, seed in
            var random: SplitMix64 = SplitMix64(seed: seed).split("careless")
            if !profile.has(.carelessOperator) { profile.addMistakes(&random) }
            if !profile.has(.selfHealing) { profile.add(.selfHealing) }
        }
        let databases: NamedProfile = sharded.variant(
            "databases", summary: "like sharded, always with databases and eviction"
        ) { profile, _ in
            profile.features += [Feature.databases, .eviction].filter { !profile.has($0) }.map(
                \.rawValue)
        }
        let transactions: NamedProfile = sharded.variant(
            "transactions", summary: "short runs with only transactions across groups"
        ) { profile, seed in
            profile.focusOnTransactions(SplitMix64(seed: seed).split("transactions"))
        }
        let doubts: NamedProfile = sharded.variant(
            "doubts",
            summary: "like sharded, with hundreds of unknown outcomes and few other faults"
        ) { profile, _ in
            let wanted: [String] =
                [Feature.scripts, .users, .databases].map(\.rawValue)
                + [Hazard.aimedFaults, .earlyTimeouts].map(\.rawValue)
            let unwanted: [String] = [
                Hazard.carelessOperator, .hastyRemovals, .unmountedVolumes, .smallDisks,
            ].map(\.rawValue)
            profile.features.removeAll(where: (wanted + unwanted).contains)
            profile.features += wanted
            // Each of these would keep the cluster from serving for much of the run.
            profile.network = NetworkProfile()
            profile.versions.count = SimulationProfile().versions.count
            profile.faults.rates = [
                .init(.kill, perTenSeconds: 1), .init(.transfer, perTenSeconds: 2),
            ]
        }
        let regions: NamedProfile = NamedProfile(
            "regions", summary: "a primary and a standby, with switches and promotions"
        ) { .region(seed: $0) }
        let chains: NamedProfile = NamedProfile(
            "region-chains", summary: "three clusters, with chains of promotions and switches"
        ) { .chain(seed: $0) }
        let commands: NamedProfile = NamedProfile(
            "commands", summary: "every command, compared with a store without faults"
        ) { .commands(seed: $0) }
        let standbyCommands: NamedProfile = regions.variant(
            "standby-commands", summary: "like regions, with every command"
        ) { profile, _ in
            profile.add(.commandTable)
        }
        let queries: NamedProfile = features.variant(
            "queries", summary: "long reads beside writes; half of the clusters stay unsharded"
        ) { profile, seed in
            profile.focusOnTransactions(SplitMix64(seed: seed).split("queries"))
            profile.features.removeAll(
                where: [Feature.backups, .eviction, .databases].map(\.rawValue).contains)
            profile.clients.count = 2
            profile.add(.longReads)
        }
        let moves: NamedProfile = NamedProfile(
            "member-moves", summary: "members move while their old processes go on running"
        ) { seed in
            var random: SplitMix64 = SplitMix64(seed: seed).split("member moves")
            var profile: SimulationProfile = SimulationProfile()
            profile.members = random.one(of: [3, 3, 4, 5])
            profile.features = [ShardedRun.command, Hazard.movedMembers.rawValue]
            profile.options.core.usesLeases = random.isOne(in: 2)
            return profile
        }
        let clocks: NamedProfile = features.variant(
            "clocks", summary: "like features, with steps of all wall clocks and their correction"
        ) { profile, _ in
            profile.add(.clockCorrections)
            // A majority of the clocks must agree.
            profile.member.clockOffsetMilliseconds = min(
                profile.member.clockOffsetMilliseconds, 1000)
        }
        let busyLeader: NamedProfile = NamedProfile(
            "busy-leader",
            summary: "clients follow the leader, and read cold values from slow disks"
        ) { BusyLeaderRun.profile(seed: $0) }
        return [
            sharded, features, careless, databases, transactions, regions, chains, commands,
            standbyCommands, queries, doubts, moves, clocks, busyLeader,
        ].map(\.requiringPoints)
    }
}

extension SimulationProfile {
    func has(_ feature: Feature) -> Bool { features.contains(feature.rawValue) }
    func has(_ hazard: Hazard) -> Bool { features.contains(hazard.rawValue) }

    /// Makes the logs so short that members which fall behind need snapshots.
    mutating func compactOften() {
        options.snapshotLogBytes = 12 << 10
        options.snapshotPartBytes = 2 << 10
        options.windowBytes = 4 << 10
        member.segmentBytes = 8 << 10
    }

    /// - Parameter isSharded: nil to draw it like the other features.
    fileprivate static func nodes(seed: UInt64, isSharded: Bool?) -> SimulationProfile {
        var random: SplitMix64 = SplitMix64(seed: seed).split("nodes")
        var profile: SimulationProfile = SimulationProfile()
        (profile.members, profile.spares) = (random.one(of: [3, 3, 4, 5]), 2)
        (profile.duration, profile.settlingTime) = (.seconds(10), .seconds(60))
        profile.clients.count = 5
        profile.versions.endsAtNewest = true
        profile.options.core.usesLeases = random.isOne(in: 2)
        profile.options.stateCheckInterval = .seconds(2)
        // As in kvd, the library does not step the time.
        profile.options.correctsClock = false
        profile.member.applySteps = random.one(of: [4, 256])
        if random.isOne(in: 2) { profile.compactOften() }
        profile.features = [ShardedRun.command]
        profile.features += Feature.allCases.filter {
            // These have their own streams, so that the seeds keep their other choices.
            var own: SplitMix64 = SplitMix64(seed: seed).split($0.rawValue)
            guard $0 != .search, $0 != .databases else { return own.isOne(in: 2) }
            return random.isOne(in: 2) || $0 == .sharding && isSharded == true
        }.map(\.rawValue)
        if profile.has(.coldValues) { profile.valueFiles = .swarm(seed: seed) }
        profile.add(.singleSlotCalls)
        profile.add(.adminCommands)
        if random.isOne(in: 2) { profile.add(.lateSteps) }
        if random.isOne(in: 4) {
            profile.add(.smallDisks)
            // As in production, a file then holds many values.
            if profile.has(.coldValues) {
                profile.valueFiles.fileBytes = FullDiskDrill.freeBytes / 16
            }
        }
        guard !random.isOne(in: 10) else { return profile }
        profile.takeFaults(from: .swarm(seed: seed), &random)
        if random.isOne(in: 2) { profile.addMistakes(&random) }
        if random.isOne(in: 2) { profile.add(.selfHealing) }
        return profile
    }

    /// One cluster of a pair of regions.
    static func region(seed: UInt64) -> SimulationProfile {
        var profile: SimulationProfile = .nodes(seed: seed, isSharded: nil)
        profile.focusOnTransactions(SplitMix64(seed: seed).split("region"))
        profile.features.removeAll(where: [Feature.backups, .eviction].map(\.rawValue).contains)
        profile.add(.secondRegion)
        (profile.duration, profile.clients.count) = (.seconds(4), 3)
        // Only the newest machine version ships its log.
        profile.versions.count = SimulationProfile().versions.count
        profile.faults.rates.removeAll { $0.kind == .upgrade }
        return profile
    }

    /// One of three regions. Its members and groups never change, so that every cluster can follow every other.
    static func chain(seed: UInt64) -> SimulationProfile {
        var profile: SimulationProfile = .region(seed: seed)
        let kept: [String] = [ShardedRun.command, Feature.sharding.rawValue]
        profile.features.removeAll { !kept.contains($0) }
        profile.add(.thirdRegion)
        (profile.members, profile.spares, profile.drills) = (3, 0, false)
        (profile.duration, profile.settlingTime) = (.seconds(6), .seconds(20))
        profile.valueFiles = SimulationProfile().valueFiles
        let kinds: [FaultProfile.Kind] = [
            .kill, .powerCut, .stop, .crashAll, .pause, .partition, .oneWay, .reset, .quorumLoss,
            .leaderChurn,
        ]
        profile.faults.rates.removeAll { !kinds.contains($0.kind) }
        return profile
    }

    /// Like `transactions`, but most calls come from a ``CommandTableClient``.
    fileprivate static func commands(seed: UInt64) -> SimulationProfile {
        var random: SplitMix64 = SplitMix64(seed: seed).split("commands")
        let drawn: SimulationProfile = .nodes(
            seed: seed, isSharded: random.isOne(in: 3) ? nil : true)
        var profile: SimulationProfile = drawn
        profile.focusOnTransactions(random.split("focus"))
        profile.features.removeAll(where: [Feature.coldValues, .eviction].map(\.rawValue).contains)
        if drawn.has(.coldValues) { profile.features.append(Feature.coldValues.rawValue) }
        (profile.valueFiles, profile.faults, profile.versions) = (
            drawn.valueFiles, drawn.faults, drawn.versions
        )
        // The run has one rolling upgrade instead, so that it ends at the version of the reference store.
        profile.faults.rates.removeAll { $0.kind == .upgrade }
        (profile.duration, profile.clients.count) = (.seconds(6), 2)
        profile.member.applySteps = random.one(of: [2, 3, 4, 7, 16, 256])
        profile.add(.commandTable)
        return profile
    }

    fileprivate mutating func add(_ hazard: Hazard) { features.append(hazard.rawValue) }

    /// Shortens the run, makes its faults more frequent, and drops the workloads that take no locks.
    fileprivate mutating func focusOnTransactions(_ random: SplitMix64) {
        var random: SplitMix64 = random
        var dropped: [String] = [Feature.fieldTTLs, .scripts, .users, .tracking, .search].map(
            \.rawValue)
        dropped += [Hazard.singleSlotCalls, .smallDisks].map(\.rawValue)
        // These two are costly, so fewer seeds have them.
        dropped += [Feature.coldValues, .eviction].filter { _ in random.isOne(in: 2) }.map(
            \.rawValue)
        features.removeAll(where: dropped.contains)
        if !has(.coldValues) { valueFiles = SimulationProfile().valueFiles }
        if !has(.backups) { features.append(Feature.backups.rawValue) }
        duration = .seconds(3)
        // No transaction runs across groups until the last node is upgraded.
        if !random.isOne(in: 4) {
            versions.count = SimulationProfile().versions.count
            faults.rates.removeAll { $0.kind == .upgrade }
        }
        faults.rates = faults.rates.map { .init($0.kind, perTenSeconds: 2 * $0.perTenSeconds) }
    }

    private mutating func takeFaults(from swarm: SimulationProfile, _ random: inout SplitMix64) {
        (network, probes, drills) = (swarm.network, true, true)
        options.core.clockDrift = swarm.options.core.clockDrift
        member.switchesLeases = swarm.member.switchesLeases
        member.clockOffsetMilliseconds = swarm.member.clockOffsetMilliseconds
        member.clockDrift = swarm.member.clockDrift
        // A move takes dozens of round trips, so most seeds get fast machines and only a part of the faults.
        if random.isOne(in: 6) {
            (member.sync, member.apply, member.read) = (
                swarm.member.sync, swarm.member.apply, swarm.member.read
            )
        } else {
            network.delay = NetworkProfile().delay
        }
        // The operator changes the members, which the faults of addresses do not allow.
        let excluded: [FaultProfile.Kind] = [.membership, .wrongAddress, .foreignCluster, .upgrade]
        let share: UInt64 = random.one(of: [2, 4, 8])
        faults = swarm.faults
        faults.rates.removeAll { excluded.contains($0.kind) || !random.isOne(in: share) }
        faults.lasting = Delay(
            .milliseconds(1), .milliseconds(random.one(of: [200, 1000])), oddOneIn: 8, stretch: 4)
        faults.budget = random.one(of: [.none, .minority])
        let loss: FaultProfile.Kind = random.one(of: [
            .wipe, .wipe, .rot, .rot, .unreadable, .crashWriting, .crashWriting,
        ])
        if !faults.rates.contains(where: { $0.kind == loss }) {
            faults.rates.append(.init(loss, perTenSeconds: 2))
        }
        if random.isOne(in: 3) {
            versions.count =
                UInt64(
                    KVStore.machineVersions.upperBound.rawValue
                        - StoreFeature.sharding.version.rawValue)
                + 1
            faults.rates.append(.init(.upgrade, perTenSeconds: 8))
        }
        guard !random.isOne(in: 4) else { return }
        add(.aimedFaults)
        var timeouts: SplitMix64 = random.split("early timeouts")
        if timeouts.isOne(in: 2) { add(.earlyTimeouts) }
    }

    fileprivate mutating func addMistakes(_ random: inout SplitMix64) {
        add(.carelessOperator)
        guard random.isOne(in: 2) else { return }
        // Then only the operator can be the cause of a lost majority.
        faults.budget = .none
        add(random.one(of: [.hastyRemovals, .unmountedVolumes]))
        if has(.hastyRemovals) { members = 5 }
    }
}
