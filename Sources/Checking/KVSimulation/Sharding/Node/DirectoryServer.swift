// SPDX-License-Identifier: Apache-2.0

internal import KVControl
internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Runs a node's gateway on the event loop of its member of the directory.
final class DirectoryServer: ReplicaServer, EventLoopServer, @unchecked Sendable {
    var onEvent: (NodeEvent) -> Void = { _ in }

    private var random: SplitMix64
    private let startedAt: MonotonicTime
    private lazy var threads: GatewayThreads = GatewayThreads(
        cluster.settings.gatewayOptions(&random),
        threadCount: cluster.settings.variesProcesses ? random.one(of: [0, 0, 1, 2]) : 0,
        node: calls, random: random, now: startedAt)

    init(on node: MemberID, in cluster: ShardedCluster, random: SplitMix64, now: MonotonicTime) {
        self.random = random
        startedAt = now
        super.init(ReplicaName(group: .directory, member: node), of: cluster.directory, in: cluster)
    }

    var gateway: Gateway { threads.gateway }
    override var backEnd: BackEnd? { gateway.backEnd }
    var nextDeadline: MonotonicTime? { threads.nextDeadline }

    func wake() {
        threads.isWoken = true
        node?.wake()
    }

    func wake(frontEnd number: Int) {
        threads.wake(frontEnd: number)
        node?.wake()
    }

    override func connected(_ connection: Connection) {
        threads.connected(
            connection, kind: cluster.ports.removeValue(forKey: connection) ?? .client, &random)
    }

    override func received(_ bytes: [UInt8], on connection: Connection) {
        threads.received(bytes, on: connection)
    }

    override func disconnected(_ connection: Connection) { threads.disconnected(connection) }

    override func beginTurn(at now: MonotonicTime, clusterTime: ClusterTime, refusesGrowth: Bool) {
        threads.now = now
        super.beginTurn(at: now, clusterTime: clusterTime, refusesGrowth: refusesGrowth)
    }

    func collect() { threads.collect() }

    override func join() { threads.join() }

    override func flush() -> [ServerOutput] {
        defer { checkRest(until: nextDeadline, at: threads.now) }
        return threads.flush()
    }

    override func observe(_ event: NodeEvent) {
        onEvent(event)
        super.observe(event)
    }
}
