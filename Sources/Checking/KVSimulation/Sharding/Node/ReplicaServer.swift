// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation

/// What shares an event loop with one replica: the node's gateway for the directory, or a `GroupServer`.
///
/// It is `Sendable` only for the wake closures of those types. The simulator has one thread.
class ReplicaServer: SimulatedServer<KVStore>, CustomStringConvertible, @unchecked Sendable {
    let name: ReplicaName
    let nodeID: MemberID
    let calls: SimulatedGroupNode<KVStore>
    unowned let cluster: ShardedCluster
    var backEnd: BackEnd? { nil }

    private unowned let group: SimulatedCluster<KVStore>
    private var leader: MemberID?
    /// The iterations since the last entry that have followed each other without sleeping.
    private var busyCount: Int = 0

    init(_ name: ReplicaName, of group: SimulatedCluster<KVStore>, in cluster: ShardedCluster) {
        self.name = name
        self.group = group
        self.cluster = cluster
        nodeID = group.host(of: name.member)
        let node: SimulatedNode<KVStore> = SimulatedNode()
        calls = SimulatedGroupNode(node)
        super.init()
        self.node = node
        calls.hasWallClock = cluster.profile.has(.clockCorrections)
        calls.willCallBack = { [weak self] in self?.join() }
        calls.onSubmit = { [weak self] batch in
            if let self { self.cluster.onSubmit(batch, self) }
            return { _ in }
        }
    }

    var description: String { "member \(name.member) of group \(name.group) on node \(nodeID)" }
    var status: NodeStatus { group.status(of: name.member) }
    var appliedIndex: LogIndex { group.appliedIndex(of: name.member) }
    var disk: SimulatedDisk { group.disk(of: name.member) }

    /// Reads the replica's store directly.
    func query(_ database: UInt8, _ command: [String]) -> Value {
        group.peek(at: name.member) { $0.query(database, command) }
    }

    var stagedKeyCount: Int { group.peek(at: name.member) { $0.stagedKeyCount } }

    /// Proposes commands without the gateway.
    /// - Parameter completion: Called for each command, with nil if it has failed.
    func propose(_ commands: [KVCommand], completion: @escaping (KVReply?) -> Void) {
        var batch: ProposalBatch = ProposalBatch()
        for command in commands { _ = batch.append(command) }
        calls.submit(batch) { results in
            for result in results { completion((try? result.result.get())?.output) }
        }
        node?.wake()
    }

    /// Lets the back end take part in the current iteration, because the node has something for it.
    func join() {}

    override func beginTurn(at now: MonotonicTime, clusterTime: ClusterTime, refusesGrowth: Bool) {
        (calls.clusterTime, calls.refusesGrowth) = (clusterTime, refusesGrowth)
        // As in kvd, the back end then watches the clocks in the iterations of heartbeats.
        if calls.hasWallClock { join() }
    }

    override func applied(_ machine: borrowing KVStore, at index: LogIndex) {
        busyCount = 0
        join()
        guard let backEnd else { return }
        let before: (queries: Int, others: Int) = backEnd.readOverlaps
        backEnd.applied(machine, at: index)
        if backEnd.readOverlaps.queries > before.queries {
            cluster.findings.reach(machine.isSharded ? .writeDuringShardedQuery : .writeDuringQuery)
        }
        if backEnd.readOverlaps.others > before.others {
            cluster.findings.reach(.writeDuringLongRead)
        }
    }

    func observe(_ event: NodeEvent) {
        if case .roleChanged(let state) = event,
            exchange(&leader, with: state.leader) == state.leader
        {
            return
        }
        cluster.scheduler.log("\(self): \(event)")
        if case .diskTrouble(let text) = event, text.hasPrefix("the log was repaired") {
            cluster.repairedLogCount += 1
        }

        if case .ready = event { backEnd?.startServing() } else { backEnd?.refreshStatus() }
    }

    /// Checks at the end of an iteration that the loop sleeps now and then.
    func checkRest(until deadline: MonotonicTime?, at now: MonotonicTime) {
        busyCount = deadline.map { $0 <= now } == true ? busyCount + 1 : 0
        guard busyCount > 20_000 else { return }
        cluster.violations.report(
            "an event loop without input sleeps", found: "\(self) spins",
            expected: "a deadline in the future")
    }
}
