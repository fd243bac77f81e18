// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// The options of kvd in one simulated cluster, as far as the simulator's profile does not have them.
struct ClusterSettings {
    /// kvd's `--groups`.
    var groupCount: Int = 1
    var replicaCount: Int = 3
    /// Nodes are dealt to the zones in turn. 0 for no zones.
    var zoneCount: Int = 0
    var moves: MoveLimits = MoveLimits()
    var region: RegionOptions = RegionOptions()
    /// The end of the nodes' host names, by which other regions tell the clusters apart.
    var domain: String = ""
    var replaceAfter: Interval? = .seconds(600)
    var rebalancesAutomatically: Bool = false
    var dataset: DatasetOptions = GatewayOptions().dataset
    /// Whether each process draws its number of I/O threads and its gateway's limits.
    var variesProcesses: Bool = false
    /// Whether all long reads have short slices, between which time passes.
    var slowsReads: Bool = false

    static func draw(_ random: SplitMix64, _ profile: SimulationProfile) -> ClusterSettings {
        var random: SplitMix64 = random
        var settings: ClusterSettings = ClusterSettings()
        settings.variesProcesses = true
        settings.slowsReads = profile.has(.longReads)
        let groupCounts: [Int] =
            profile.has(.singleSlotCalls) ? [1, 2, 3] : [1, 2, 2, 2, 2, 3, 3, 3]
        settings.groupCount = min(random.one(of: groupCounts), profile.has(.sharding) ? 3 : 1)
        // A smaller group cannot spare a replica.
        let fewer: Int = random.one(of: [1, 2, 3, 3, 3])
        let mayLose: Bool =
            profile.faults.budget != .none || profile.has(.hastyRemovals)
            || profile.has(.unmountedVolumes)
        settings.replicaCount = min(mayLose ? 3 : fewer, profile.members)
        settings.zoneCount = random.one(of: [0, 0, 2, 3])
        if !random.isOne(in: 4) {
            settings.moves.keyCount = random.one(of: [20, 60, 8192])
            settings.moves.byteCount = random.one(of: [2000, 8 << 20])
            settings.moves.chunkBytes = random.one(of: [64, 300, 2000])
        }
        // Moves in small parts would take most of the time of a short run.
        if !profile.has(.singleSlotCalls) {
            settings.moves.chunkBytes = max(settings.moves.chunkBytes, 300)
        }
        if profile.has(.eviction) {
            settings.dataset.maximumBytes = CacheWorkload.memoryLimit
            settings.dataset.evictionPolicy = random.one(of: [.volatileLRU, .volatileTTL])
            // The cache is ten times as large as the other data.
            settings.moves.byteCount = max(settings.moves.byteCount, 20_000)
            settings.moves.chunkBytes = max(settings.moves.chunkBytes, 2000)
        }
        if profile.has(.commandTable) {
            settings.moves.chunkBytes = max(settings.moves.chunkBytes, 2000)
        }
        if profile.has(.selfHealing) {
            settings.replaceAfter = .milliseconds(random.one(of: [300, 1000, 2000]))
            settings.rebalancesAutomatically = random.isOne(in: 3)
        }
        return settings
    }

    func gatewayOptions(_ random: inout SplitMix64) -> GatewayOptions {
        var options: GatewayOptions = variesProcesses ? .draw(&random) : GatewayOptions()
        // A group gets a quarter of it, which would refuse every blocking command.
        options.clientMemory = GatewayOptions().clientMemory
        if variesProcesses, random.isOne(in: 4) { options.historyBytes = 4 << 10 }
        options.machineVersion = StoreFeature.sharding.version
        options.moves = moves
        options.region = region
        // The last stamp of a log is applied only when another follows, and the final checks wait for that.
        options.region.idleStampInterval = 3000
        options.dataset = dataset
        if slowsReads {
            options.longReads.shorten(&random)
            options.longReads.pauseMilliseconds = 1
        }
        return options
    }
}
