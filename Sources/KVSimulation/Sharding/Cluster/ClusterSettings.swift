// SPDX-License-Identifier: Apache-2.0

internal import KVServer
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// The shape and the options of one simulated sharded cluster.
struct ClusterSettings {
    /// The initial members of the directory.
    var nodeCount: Int = 3
    /// kvd's `--groups`.
    var groupCount: Int = 1
    var replicaCount: Int = 3
    /// Nodes are dealt to the zones in turn. 0 for no zones.
    var zoneCount: Int = 0
    var member: ReplicaOptions = ReplicaOptions()
    var segmentBytes: Int = 64 << 10
    /// The work after which applying an entry pauses.
    var applySteps: Int = 256
    var moves: MoveLimits = MoveLimits()
    /// Each process draws its memory budget from this, and its replicas share it.
    var valueFiles: ValueFileProfile = ValueFileProfile()
    /// Whether each process draws its number of I/O threads and its gateway's limits.
    var variesProcesses: Bool = false

    static func draw(_ random: inout SplitMix64) -> ClusterSettings {
        var settings: ClusterSettings = ClusterSettings()
        settings.variesProcesses = true
        settings.nodeCount = random.one(of: [3, 3, 4, 5])
        settings.groupCount = random.one(of: [1, 2, 3])
        settings.replicaCount = random.isOne(in: 6) ? random.number(in: 1...2) : 3
        settings.zoneCount = random.one(of: [0, 0, 2, 3])
        settings.member.core.usesLeases = random.isOne(in: 2)
        settings.member.stateCheckInterval = .seconds(2)
        settings.applySteps = random.one(of: [4, 256])
        if random.isOne(in: 2) { settings.compactOften() }
        if !random.isOne(in: 4) {
            settings.moves.keyCount = random.one(of: [20, 60, 8192])
            settings.moves.byteCount = random.one(of: [2000, 8 << 20])
            settings.moves.chunkBytes = random.one(of: [64, 300, 2000])
        }
        var values: SplitMix64 = random.split("value files")
        if values.isOne(in: 2) { settings.valueFiles = .swarm(seed: values.next()) }
        return settings
    }

    /// Makes the logs so short that members which fall behind need snapshots.
    mutating func compactOften() {
        member.snapshotLogBytes = 12 << 10
        member.snapshotPartBytes = 2 << 10
        member.windowBytes = 4 << 10
        segmentBytes = 8 << 10
    }

    func gatewayOptions(_ random: inout SplitMix64) -> GatewayOptions {
        var options: GatewayOptions = variesProcesses ? .draw(&random) : GatewayOptions()
        // A group gets a quarter of it, which would refuse every blocking command.
        options.clientMemory = GatewayOptions().clientMemory
        if variesProcesses, random.isOne(in: 4) { options.historyBytes = 4 << 10 }
        options.machineVersion = KVStore.machineVersions.upperBound
        options.moves = moves
        return options
    }
}
