// SPDX-License-Identifier: Apache-2.0

internal import KVServer
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Injects faults into the nodes of a sharded cluster: at random times, and just after the steps of moves.
final class ClusterFaults {
    /// One kind of fault. Each run has its own subset.
    private enum Kind: CaseIterable {
        case loss, duplication, reordering, delay
        case isolation, oneWayPartition, split, brokenLink
        case kill, powerCut, totalPowerCut, pause, restart
        case clockJump, clockDrift
        case slowDisk, stalledDisk, fullDisk, failingDisk, lostDirectory, damagedDirectory
        case leaderTransfer, snapshot
    }

    private(set) var count: Int = 0

    private unowned let cluster: ShardedCluster
    private let kinds: [Kind]
    private let meanInterval: UInt64
    private var random: SplitMix64
    private var isActive: Bool = false
    /// True until one replica has lost its data or one node has been removed. A group cannot spare more.
    private var mayLoseReplica: Bool

    init(_ cluster: ShardedCluster, isCalm: Bool, random: SplitMix64) {
        self.cluster = cluster
        var random: SplitMix64 = random
        kinds = isCalm ? [] : Kind.allCases.filter { _ in random.isOne(in: 2) }
        meanInterval = random.one(of: [250, 600, 1500])
        mayLoseReplica = cluster.settings.replicaCount >= 3
        self.random = random
        guard kinds.contains(.clockJump) else { return }
        for node in cluster.nodes {
            node.clock.wallOffset = Int64(self.random.number(in: -3000...3000))
        }
    }

    func start() {
        isActive = true
        after(random.next(below: 2 * meanInterval)) { faults in
            faults.inject(on: faults.random.one(of: faults.cluster.nodeIDs))
            faults.start()
        }
    }

    /// Sometimes hits the leader of a group that has just taken a step of a move, or that of the directory.
    func aim(at group: GroupNumber) {
        guard isActive, random.next(below: meanInterval) < 40 else { return }
        after(random.next(below: 3)) { faults in
            let victim: GroupNumber = faults.random.isOne(in: 5) ? .directory : group
            if let leader = faults.cluster.leader(of: victim) { faults.inject(on: leader.nodeID) }
        }
    }

    /// - Returns: True if the cluster can spare a replica of every group. It does so only once.
    func takeLoss() -> Bool {
        defer { mayLoseReplica = false }
        return mayLoseReplica
    }

    /// Ends all faults. Clocks stay wrong.
    func heal() {
        isActive = false
        let network: PacketNetwork = cluster.network
        (network.loss, network.duplication, network.reordering, network.extraDelay) = (
            0, 0, 0, .milliseconds(0)
        )
        network.healPartitions()
        for node in cluster.nodes {
            (node.diskLatency, node.diskStalledUntil, node.fullness) = (
                .milliseconds(1), .zero, nil
            )
            cluster.resume(node.id)
            // The final checks read the stores directly, so the damage must have been found by then.
            guard let (disk, path) = node.damagedValues else { continue }
            cluster.crash(node.id)
            disk.markAsSuspect(path)
        }
        cluster.startAll()
    }

    private func inject(on id: MemberID) {
        guard !kinds.isEmpty, let node = cluster.hardware(id) else { return }
        let kind: Kind = random.one(of: kinds)
        let duration: UInt64 = random.next(below: random.one(of: [100, 1000, 1000, 4000]))
        count += 1
        cluster.scheduler.log("fault: \(kind) on node \(id) for \(duration) ms")
        if let undo = inject(kind, on: node, for: .milliseconds(duration)) {
            after(duration) { _ in undo() }
        }
    }

    /// - Returns: What ends the fault.
    private func inject(_ kind: Kind, on node: NodeHardware, for duration: Interval) -> (
        () -> Void
    )? {
        let (network, id) = (cluster.network, node.id)
        let others: [MemberID] = cluster.nodeIDs.filter { $0 != id }
        let replica: ReplicaLoop? = network.processes[id].map {
            random.one(of: [$0.directory] + $0.dataReplicas)
        }
        let restart: () -> Void = { [unowned cluster] in cluster.start(id) }
        switch kind {
        case .loss:
            network.loss = random.one(of: [2, 10, 40])
            return { network.loss = 0 }
        case .duplication:
            network.duplication = 20
            return { network.duplication = 0 }
        case .reordering:
            network.reordering = random.one(of: [2, 30])
            return { network.reordering = 0 }
        case .delay:
            network.extraDelay = .milliseconds(random.one(of: [5, 30, 150]))
            return { network.extraDelay = .milliseconds(0) }
        case .isolation:
            network.cut([id], from: others)
            return network.healPartitions
        case .oneWayPartition:
            let sends: Bool = random.isOne(in: 2)
            network.cut(sends ? others : [id], from: sends ? [id] : others, isOneWay: true)
            return network.healPartitions
        case .split:
            // The nodes on neither side are a bridge.
            let sides: [UInt64] = others.map { _ in random.next(below: 5) }
            let pairs = zip(others, sides)
            network.cut(
                [id] + pairs.filter { $1 < 2 }.map(\.0), from: pairs.filter { $1 > 2 }.map(\.0))
            return network.healPartitions
        case .brokenLink:
            network.cut([id], from: [random.one(of: others)], isOneWay: random.isOne(in: 2))
            return network.healPartitions
        case .kill:
            cluster.crash(id)
            return restart
        case .powerCut:
            cluster.crash(id, powerCut: random.one(of: CrashPolicy.all))
            return restart
        case .totalPowerCut:
            for id in cluster.nodeIDs {
                cluster.crash(id, powerCut: random.one(of: CrashPolicy.all))
            }
            after(50) { $0.cluster.startAll() }
        case .pause:
            cluster.pause(id)
            return { [unowned cluster] in cluster.resume(id) }
        case .restart: network.processes[id]?.shutDown()
        case .clockJump: node.clock.wallOffset = Int64(random.number(in: -3000...3000))
        case .clockDrift:
            node.clock.setDrift(Int64(random.number(in: -9000...9000)), at: cluster.scheduler.now)
        case .slowDisk:
            node.diskLatency = .milliseconds(random.one(of: [10, 100]))
            return { node.diskLatency = .milliseconds(1) }
        case .stalledDisk: node.diskStalledUntil = cluster.scheduler.now + duration
        case .fullDisk:
            (cluster.hasDiskFaults, node.fullness) = (true, random.one(of: FullDisk.allCases))
            return { node.fullness = nil }
        case .failingDisk:
            cluster.hasDiskFaults = true
            replica?.node.threads.disk.fail(random.one(of: [.write, .sync]), with: .inputOutput)
        case .lostDirectory, .damagedDirectory:
            guard !node.replicaNames.isEmpty, takeLoss() else { break }
            let name: ReplicaName = random.one(of: node.replicaNames)
            guard
                cluster.groups.map?.group(name.group)?.replicas.contains(where: {
                    $0.member == name.member && $0.state == .created
                }) == true
            else { break }
            cluster.crash(id)
            if kind == .lostDirectory {
                node.replicaDisks[name] = nil
            } else if let disk = node.replicaDisks[name] {
                damage(disk, of: node)
            }
            return restart
        case .leaderTransfer:
            replica?.node.calls.transferLeadership(to: nil) { _ in }
            replica?.wake()
        case .snapshot:
            replica?.node.calls.takeSnapshot()
            replica?.wake()
        }
        return nil
    }

    /// Flips a bit near the start of one file.
    private func damage(_ disk: SimulatedDisk, of node: NodeHardware) {
        let names: [String] = (try? disk.list("")) ?? []
        let paths: [String] =
            (names
            + names.flatMap { name in ((try? disk.list(name)) ?? []).map { "\(name)/\($0)" } })
            .filter { disk.visibleImage($0)?.isEmpty == false }
        guard !paths.isEmpty else { return }
        let path: String = random.one(of: paths)
        cluster.scheduler.log("damaged \(path)")
        cluster.hasDiskFaults = true
        if path.hasSuffix(".values") { node.damagedValues = (disk, path) }
        disk.flipBit(path, at: random.number(in: 0...31))
    }

    private func after(_ milliseconds: UInt64, _ body: @escaping (ClusterFaults) -> Void) {
        cluster.scheduler.after(.milliseconds(milliseconds)) { [weak self] in
            if let self, isActive { body(self) }
        }
    }
}
