// SPDX-License-Identifier: Apache-2.0

internal import KVControl
internal import KVGateway
internal import Raft
internal import RaftSimulation

/// Runs the shipped `GroupServer` of one replica of a data group.
///
/// That server runs only when its wake closure, its deadline or a callback of the node asks for it. Heartbeats do not
/// wake it, so they cannot hide a lost wake-up.
final class DataServer: ReplicaServer, EventLoopServer, @unchecked Sendable {
    private var server: GroupServer?
    private var now: MonotonicTime = .zero
    private var isWoken: Bool = true
    /// True from the server's start of an iteration to its flush.
    private var isRunning: Bool = false

    override var backEnd: BackEnd? { server?.backEnd }

    var nextDeadline: MonotonicTime? {
        isWoken || server?.hasWork == true ? .zero : server?.nextDeadline
    }

    func serve(_ launch: GroupLaunch, at now: MonotonicTime) {
        self.now = now
        server = GroupServer(launch, node: calls, now: now) { [weak self] in
            self?.isWoken = true
            self?.node?.wake()
        }
    }

    func close(because error: RaftError?) { server.take()?.close(because: error) }

    override func beginTurn(at now: MonotonicTime, clusterTime: ClusterTime, refusesGrowth: Bool) {
        self.now = now
        super.beginTurn(at: now, clusterTime: clusterTime, refusesGrowth: refusesGrowth)
    }

    func collect() {
        guard isRunning || nextDeadline.map({ $0 <= now }) == true else { return }
        (isWoken, isRunning) = (false, true)
        server?.collect(now: now)
    }

    override func join() {
        if !exchange(&isRunning, with: true) { backEnd?.beginIteration(now: now) }
    }

    override func flush() -> [ServerOutput] {
        if isRunning { server?.flush() }
        isRunning = false
        checkRest(until: nextDeadline, at: now)
        return []
    }
}
