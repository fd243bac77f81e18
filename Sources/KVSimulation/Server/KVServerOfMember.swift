// SPDX-License-Identifier: Apache-2.0

import KVServer
import KVStateMachine
import Raft
import RaftSimulation

/// Owns the shipped ``Gateway`` of one incarnation of a member, and calls it as kvd's threads do.
///
/// In kvd, heartbeats wake the event loop all the time, which hides a lost wake-up. Here the back end skips the iterations
/// that nothing has asked for on its behalf.
final class KVServerOfMember: SimulatedServer<VersionedStore>, EventLoopServer {
    let gateway: Gateway
    private let group: SimulatedGroupNode
    /// nil without I/O threads.
    private let queues: DelayedQueues?
    /// One for each front end.
    private let sockets: [SimulatedSockets]
    private var threads: [SimulatedIOThread] = []
    private let front: KVFront
    private let monitor: WaitMonitor
    private let observer: ServerObserver?
    private var random: SplitMix64
    private var now: MonotonicTime
    private var leader: MemberID?
    /// True if the back end has begun an iteration and has not flushed yet.
    private var isAwake = false

    /// - Parameter dataset: The member's `--max-memory` and its policy.
    init(
        front: KVFront, monitor: WaitMonitor, observer: ServerObserver?, dataset: DatasetOptions,
        random: SplitMix64, now: MonotonicTime
    ) {
        self.front = front
        self.monitor = monitor
        self.observer = observer
        self.random = random
        self.now = now
        var options = GatewayOptions.draw(&self.random)
        options.dataset = dataset
        monitor.isShortOfMemory = options.clientMemory < GatewayOptions().clientMemory
        let threadCount = Int(self.random.next(below: 4))
        let node = SimulatedNode<VersionedStore>()
        group = SimulatedGroupNode(node)
        let delays = ThreadDelays(random: random.split("queues"))
        queues =
            threadCount > 0 ? DelayedQueues(frontEnds: threadCount, delays: delays, now: now) : nil
        gateway = Gateway(options, node: group, queues: queues, now: now)
        sockets = gateway.frontEnds.indices.map {
            SimulatedSockets(random: random.split("sockets", UInt64($0)))
        }
        super.init()
        self.node = node
        group.willCallBack = { [weak self] in self?.wake() }
        gateway.backEnd.locate = { [weak group] in group?.addresses ?? [] }
        for (number, frontEnd) in gateway.frontEnds.enumerated() {
            frontEnd.sink = sockets[number]
            guard let queues else { continue }
            let delays = ThreadDelays(random: random.split("thread", UInt64(number)))
            threads.append(
                SimulatedIOThread(number: number, frontEnd, sockets[number], queues, delays: delays)
            )
        }
    }

    // MARK: Clients

    override func connected(_ connection: Connection) {
        sockets[Int(random.next(below: UInt64(sockets.count)))].connected(connection)
    }

    override func received(_ bytes: [UInt8], on connection: Connection) {
        for sockets in sockets { sockets.received(bytes, on: connection) }
    }

    override func disconnected(_ connection: Connection) {
        for sockets in sockets { sockets.disconnected(connection) }
    }

    // MARK: The event loop

    override func beginTurn(
        at now: MonotonicTime, clusterTime: ClusterTime, refusesGrowth: Bool
    ) {
        self.now = now
        queues?.now = now
        group.clusterTime = clusterTime
        group.refusesGrowth = refusesGrowth
    }

    func collect() {
        for thread in threads { thread.runIfDue(at: now) }
        guard isAwake || backEndDeadline.map({ $0 <= now }) == true else { return }
        isAwake = true
        if queues == nil {
            gateway.frontEnds[0].beginIteration(now: now)
            sockets[0].poll(for: gateway.frontEnds[0], queues: nil)
        }
        observeBeforeArrival()
        gateway.collect(now: now)
    }

    override func flush() -> [ServerOutput] {
        if isAwake {
            observeBeforeArrival()
            gateway.flush()
        }
        observeBlockedClients()
        observer?.endIteration(now)
        isAwake = false
        for thread in threads { thread.runIfDue(at: now) }
        var outputs: [ServerOutput] = []
        for sockets in sockets { sockets.takeOutputs(into: &outputs) }
        checkWakeUp()
        return outputs
    }

    var nextDeadline: MonotonicTime? {
        threads.reduce(backEndDeadline) { earliest($0, $1.nextDeadline) }
    }

    /// When something other than the node next wakes the back end's thread.
    private var backEndDeadline: MonotonicTime? {
        if gateway.hasWork || queues == nil && sockets[0].isAnyReady { return .zero }
        return earliest(gateway.nextDeadline, queues?.backEndWakeUp)
    }

    /// Lets the back end take part in the current iteration after all, because the node has something for it.
    private func wake() {
        guard !isAwake else { return }
        isAwake = true
        gateway.backEnd.beginIteration(now: now)
        if queues == nil { gateway.frontEnds[0].beginIteration(now: now) }
    }

    private func observeBeforeArrival() {
        if monitor.expectsArrival { group.withStore { monitor.observeBeforeArrival($0) } }
    }

    private func observeBlockedClients() {
        guard !monitor.isEmpty else { return }
        group.withStore { store in
            monitor.endIteration(at: now, isIdle: node?.isIdle == true, store) {
                gateway.backEnd.isBlocked(clientID: $0)
            }
        }
    }

    /// Reports a request that is unanswered although nothing is going to wake any thread.
    private func checkWakeUp() {
        guard nextDeadline == nil, node?.isIdle == true, !monitor.hasWaitWithoutTimeout,
            !gateway.frontEnds.allSatisfy(\.isIdle)
        else { return }
        front.wrongAnswer =
            front.wrongAnswer
            ?? SimulationFailure(
                property: "a gateway that sleeps owes no reply",
                found: "an unanswered request with \(threads.count) I/O threads",
                expected: "a deadline, an urgent batch or a pending call of the node")
    }

    override var isIdle: Bool {
        gateway.backEnd.isIdle && gateway.frontEnds.allSatisfy(\.isIdle)
            && sockets.allSatisfy(\.isIdle)
    }

    // MARK: The node

    override func applied(_ machine: borrowing VersionedStore, at index: LogIndex) {
        wake()
        monitor.observe(machine.store, at: index)
        observer?.applied(machine.store, index)
        gateway.backEnd.applied(machine.store, at: index)
    }

    override func ready() { gateway.backEnd.startServing() }

    func observe(_ event: NodeEvent) {
        switch event {
        case .membersChanged, .machineVersionRose, .snapshotInstalled:
            gateway.backEnd.refreshStatus()
        case .roleChanged(let state):
            if state.leader != leader { gateway.backEnd.refreshStatus() }
            leader = state.leader
        case .ready, .removed, .snapshotTaken, .recovered, .waitingForMembers, .beginsWithBackup,
            .joined, .initialMembersIgnored, .clock, .refused, .diskTrouble, .diskSilent,
            .diskAnswers, .diskFillsUp, .diskFull, .diskHasRoom, .stateMissing, .statesDiffer,
            .snapshotGivenUp:
            break
        }
    }
}
