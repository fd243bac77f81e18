// SPDX-License-Identifier: Apache-2.0

import KVControl
import KVGateway
import KVStateMachine
import Raft
import RaftSimulation

/// The server of one incarnation of a member: its gateway, and the checkers that observe it.
final class KVServerOfMember: SimulatedServer<VersionedStore>, EventLoopServer {
    private let threads: GatewayThreads
    private let group: SimulatedGroupNode<VersionedStore>
    private let front: KVFront
    private let monitor: WaitMonitor
    private let observer: ServerObserver?
    private var random: SplitMix64
    private var leader: MemberID?
    private var lostValues: LostValueChecker = LostValueChecker()

    var gateway: Gateway { threads.gateway }
    private var now: MonotonicTime { threads.now }

    /// - Parameter dataset: The member's `--max-memory` and its policy.
    init(
        front: KVFront, monitor: WaitMonitor, observer: ServerObserver?, dataset: DatasetOptions,
        random: SplitMix64, now: MonotonicTime
    ) {
        self.front = front
        self.monitor = monitor
        self.observer = observer
        self.random = random
        var options = GatewayOptions.draw(&self.random)
        options.dataset = dataset
        monitor.isShortOfMemory = options.clientMemory < GatewayOptions().clientMemory
        let threadCount = Int(self.random.next(below: 4))
        let node = SimulatedNode<VersionedStore>()
        group = SimulatedGroupNode(node)
        threads = GatewayThreads(
            options, threadCount: threadCount, node: group, random: random, now: now)
        super.init()
        self.node = node
        group.willCallBack = { [weak threads] in threads?.join() }
        group.onSubmit = { [monitor] in monitor.notePops(in: $0) }
        threads.beforeArrival = { [unowned self] in observeBeforeArrival() }
        gateway.backEnd.locate = { [weak group] in group?.addresses ?? [] }
    }

    // MARK: Clients

    override func connected(_ connection: Connection) {
        threads.connected(connection, kind: .client, &random)
    }

    override func received(_ bytes: [UInt8], on connection: Connection) {
        threads.received(bytes, on: connection)
    }

    override func disconnected(_ connection: Connection) { threads.disconnected(connection) }

    // MARK: The event loop

    override func beginTurn(at now: MonotonicTime, clusterTime: ClusterTime, refusesGrowth: Bool) {
        threads.now = now
        group.clusterTime = clusterTime
        group.refusesGrowth = refusesGrowth
    }

    func collect() { threads.collect() }

    override func flush() -> [ServerOutput] {
        defer { checkWakeUp() }
        let outputs: [ServerOutput] = threads.flush {
            observeBlockedClients()
            observer?.endIteration(now)
        }
        let failure: SimulationFailure? = lostValues.check(
            outputs, isDamagedSoleVoter: node?.isDamagedSoleVoter == true)
        if let failure { front.wrongAnswers.report(failure) }
        return outputs
    }

    var nextDeadline: MonotonicTime? { threads.nextDeadline }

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
        front.wrongAnswers.report(
            "a gateway that sleeps owes no reply",
            found: "an unanswered request with \(threads.threadCount) I/O threads",
            expected: "a deadline, an urgent batch or a pending call of the node")
    }

    override var isIdle: Bool { threads.isIdle }

    // MARK: The node

    override func applied(_ machine: borrowing VersionedStore, at index: LogIndex) {
        threads.join()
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
