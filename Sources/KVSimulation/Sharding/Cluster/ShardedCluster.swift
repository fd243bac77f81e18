// SPDX-License-Identifier: Apache-2.0

internal import KVServer
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Owns the nodes of a simulated cluster that can be sharded, and starts and ends their processes.
final class ShardedCluster {
    let settings: ClusterSettings
    let scheduler: Scheduler = Scheduler()
    let network: PacketNetwork
    let groups: GroupChecker
    /// Every node that has ever joined, by id.
    private(set) var nodes: [NodeHardware] = []
    /// True once a disk has been made to fail, so that members may exit with an error.
    var hasDiskFaults: Bool = false

    private let random: SplitMix64

    init(_ settings: ClusterSettings, random: SplitMix64) {
        self.settings = settings
        self.random = random
        network = PacketNetwork(scheduler, random: random.split("network"))
        groups = GroupChecker(scheduler)
        for number in 1...settings.nodeCount {
            if let id = MemberID(UInt64(number)) { addNode(id) }
        }
    }

    deinit {
        for process in network.allProcesses { process.discard() }
        (network.processes, network.drops, groups.onChange) = ([:], nil, nil)
        scheduler.clear()
    }

    /// The nodes that have not left the cluster.
    var nodeIDs: [MemberID] { nodes.filter { !$0.isRemoved }.map(\.id) }

    func hardware(_ id: MemberID) -> NodeHardware? { nodes.first { $0.id == id } }

    /// The running replicas of a group, by node.
    func replicas(of group: GroupNumber) -> [ReplicaLoop] {
        network.allProcesses.compactMap { $0.replica(of: group) }
    }

    /// The running replica that leads a group in the highest term.
    func leader(of group: GroupNumber) -> ReplicaLoop? {
        replicas(of: group).filter { $0.node.status.role == .leader }
            .max { $0.node.status.term < $1.node.status.term }
    }

    /// Starts the nodes that are down.
    func startAll() {
        for id in nodeIDs { start(id) }
    }

    func start(_ id: MemberID) {
        guard let hardware = hardware(id), !hardware.isRemoved, network.processes[id] == nil else {
            return
        }
        scheduler.log("node \(id) starts")
        hardware.valueOptions = settings.valueFiles.drawOptions(
            hardware.random.split("values", scheduler.now.nanoseconds))
        if let options = hardware.valueOptions {
            scheduler.log("node \(id) caches \(options.budget.cacheBytes) bytes of values")
        }
        network.processes[id] = NodeProcess(on: hardware, in: self)
        network.reviewLinks(after: .milliseconds(2))
    }

    /// Starts a new node from the reply to `KV.MEMBER ADD`.
    func join(_ invitation: [UInt8]) {
        var reader: ByteReader = ByteReader(invitation)
        do {
            let invitation: Invitation = try Invitation(from: &reader)
            try invitation.accept(in: addNode(invitation.member).directoryDisk)
            start(invitation.member)
        } catch {
            scheduler.violations.report(
                "a node can join", found: "\(error)", expected: "a valid invitation")
        }
    }

    /// Ends a process at once.
    /// - Parameter powerCut: What a power cut leaves of unsynced writes; nil if only the process is killed.
    func crash(_ id: MemberID, powerCut: CrashPolicy? = nil) {
        guard let process = network.processes.removeValue(forKey: id) else { return }
        scheduler.log(
            "node \(id) goes down: \(powerCut.map { "power cut, \($0)" } ?? "process ends")")
        let hardware: NodeHardware = process.scheduler.hardware
        process.discard()
        for disk in hardware.disks {
            if let powerCut { disk.crash(powerCut, random: &hardware.random) } else { disk.kill() }
        }
        if powerCut != nil { hardware.clock.bootOffset = hardware.random.next(below: 1 << 40) }
        network.reviewLinks(
            after: powerCut == nil ? .milliseconds(1) : PacketNetwork.connectionTimeout)
    }

    func pause(_ id: MemberID) {
        scheduler.log("node \(id) is paused")
        network.processes[id]?.scheduler.pause()
        network.reviewLinks(after: PacketNetwork.connectionTimeout)
    }

    func resume(_ id: MemberID) {
        guard let process = network.processes[id], process.scheduler.isPaused else { return }
        scheduler.log("node \(id) resumes")
        process.scheduler.resume()
        network.reviewLinks(after: .milliseconds(2))
    }

    /// Restarts a process that has exited by itself, as a supervisor does.
    func exited(_ id: MemberID, because error: RaftError?) {
        crash(id)
        if error?.code == .removed { hardware(id)?.isRemoved = true }
        scheduler.after(.milliseconds(300)) { [weak self] in self?.start(id) }
    }

    @discardableResult
    private func addNode(_ id: MemberID) -> NodeHardware {
        let hardware: NodeHardware = NodeHardware(
            id, random: random.split("node", UInt64(id.rawValue)))
        nodes = (nodes + [hardware]).sorted { $0.id < $1.id }
        return hardware
    }
}
