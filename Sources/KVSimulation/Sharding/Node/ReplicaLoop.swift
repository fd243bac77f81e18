// SPDX-License-Identifier: Apache-2.0

internal import KVServer
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// What shares an event loop with a replica's node: a `GroupServer`, or the directory's ``NodeGateway``.
protocol ReplicaServer: AnyObject {
    var backEnd: BackEnd { get }
    var hasWork: Bool { get }
    var nextDeadline: MonotonicTime? { get }
    func collect(now: MonotonicTime)
    /// Only sets the time, in an iteration that the node has caused.
    func join(now: MonotonicTime)
    func flush()
}

extension GroupServer: ReplicaServer {
    func join(now: MonotonicTime) { backEnd.beginIteration(now: now) }
}

/// Owns the event loop of one replica, and the addresses of its peers.
///
/// The server runs only when its wake closure, its deadline or a callback of the node asks for it. Heartbeats do not
/// wake it, so they cannot hide a lost wake-up.
final class ReplicaLoop: CustomStringConvertible, @unchecked Sendable {
    let name: ReplicaName
    let scheduler: ProcessScheduler
    var server: (any ReplicaServer)?
    /// Called for every event of the node, and when the member has ended.
    var onEvent: (NodeEvent) -> Void = { _ in }
    var onEnd: (RaftError?) -> Void = { _ in }
    private(set) lazy var node: ReplicaNode = ReplicaNode(
        configuration, steps: steps, on: disk, self)

    private let configuration: NodeConfiguration
    private let steps: Int
    private let disk: SimulatedDisk
    private unowned let network: PacketNetwork
    private unowned let groups: GroupChecker
    private let alarm: Alarm
    /// The node of each member.
    private var peers: [MemberID: MemberID] = [:]
    private var leader: MemberID?
    private var isWoken: Bool = false
    /// True from the server's start of an iteration to its flush.
    private var isServerRunning: Bool = false
    /// The iterations since the last input that have followed each other without sleeping.
    private var busyCount: Int = 0
    private var end: RaftError??

    init(
        _ name: ReplicaName, on disk: SimulatedDisk, initialMembers: [Peer] = [],
        _ scheduler: ProcessScheduler, _ cluster: ShardedCluster
    ) {
        self.name = name
        self.disk = disk
        self.scheduler = scheduler
        network = cluster.network
        groups = cluster.groups
        steps = cluster.settings.applySteps
        var configuration: NodeConfiguration = NodeConfiguration(
            member: name.member, initialMembers: initialMembers)
        configuration.options = cluster.settings.member
        configuration.segmentBytes = cluster.settings.segmentBytes
        self.configuration = configuration
        alarm = Alarm(scheduler)
        alarm.body = { [weak self] in self?.iterate() }
        wake()
    }

    var nodeID: MemberID { scheduler.hardware.id }
    var description: String { "member \(name.member) of group \(name.group) on node \(nodeID)" }

    /// Makes the server run an iteration.
    func wake() {
        isWoken = true
        alarm.set(to: .zero)
    }

    /// Takes a change of the server's deadline that another thread has caused.
    func reviewDeadline() { alarm.set(to: server?.nextDeadline) }

    func deliver(_ input: ReplicaNode.Input) {
        node.inputs.append(input)
        alarm.set(to: .zero)
    }

    // MARK: Peers

    func receive(_ frame: Frame, from sender: MemberID) {
        peers[frame.peer] = sender
        deliver(.transport(.received(frame)))
    }

    func connectionChanged(from sender: MemberID, isUp: Bool) {
        for peer in peers.keys.sorted() where peers[peer] == sender && peer != name.member {
            guard isUp else {
                deliver(.transport(.disconnected(peer)))
                continue
            }
            deliver(.transport(.connected(peer, .control)))
            deliver(.transport(.connected(peer, .bulk)))
        }
    }

    func learn(_ members: [Peer]) {
        for member in members {
            peers[member.id] =
                name.group == .directory
                ? member.id : UInt64(member.address).flatMap { MemberID($0) }
        }
    }

    func send(_ frame: Frame) {
        guard let receiver = peers[frame.peer] else { return }
        let sent: Frame = Frame(peer: name.member, channel: frame.channel, bytes: frame.bytes)
        network.send(.frame(sent, name.group, to: frame.peer), from: nodeID, to: receiver)
    }

    // MARK: The node's callbacks

    /// Lets the server take part in the current iteration, because the node has something for it.
    func joinIteration() {
        guard !isServerRunning else { return }
        isServerRunning = true
        server?.join(now: scheduler.moment.monotonic)
    }

    func applied(_ applier: borrowing Applier<KVStore>) {
        busyCount = 0
        groups.observe(applier, on: self)
        joinIteration()
        server?.backEnd.applied(applier.machine, at: applier.index)
    }

    func observe(_ event: NodeEvent) {
        if case .roleChanged(let state) = event {
            guard state.leader != leader else { return }
            leader = state.leader
        }
        scheduler.world.log("\(self): \(event)")
        onEvent(event)
        if case .ready = event {
            server?.backEnd.startServing()
        } else {
            server?.backEnd.refreshStatus()
        }
        if case .statesDiffer = event {
            scheduler.world.violations.report(
                "the replicas of a group have equal states", found: "\(self): \(event)",
                expected: "no difference")
        }
    }

    func ended(because error: RaftError?) { end = .some(error) }

    // MARK: One iteration

    private func iterate() {
        guard let server else { return }
        let now: Moment = scheduler.moment
        busyCount = node.inputs.isEmpty ? busyCount + 1 : 0
        if isWoken || node.calls.hasQueued || serverDeadline.map({ $0 <= now.monotonic }) == true {
            (isWoken, isServerRunning) = (false, true)
            server.collect(now: now.monotonic)
        }
        let deadline: MonotonicTime? = node.work(at: now)
        if end != nil {
            node.calls.abandonReading(.stopped)
            node.calls.start()
        }
        if isServerRunning { server.flush() }
        isServerRunning = false
        if let end { return onEnd(end) }
        let next: MonotonicTime? =
            node.calls.hasQueued
            ? .zero : earliest(earliest(deadline, node.calls.nextDeadline), serverDeadline)
        if next.map({ $0 > now.monotonic }) != false { busyCount = 0 }
        if busyCount > 20_000 {
            scheduler.world.violations.report(
                "an event loop without input sleeps", found: "\(self) spins",
                expected: "a deadline in the future")
        }
        alarm.set(to: next)
    }

    private var serverDeadline: MonotonicTime? {
        server?.hasWork == true ? .zero : server?.nextDeadline
    }
}
