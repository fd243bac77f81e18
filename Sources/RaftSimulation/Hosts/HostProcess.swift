// SPDX-License-Identifier: Apache-2.0

package import Raft

/// One incarnation of a host's process, with its running replicas and the production router and outbox of `RaftHost`.
///
/// It is `Sendable` only for the closures of the router and the outbox. The simulator has one thread.
package final class HostProcess: @unchecked Sendable {
    package unowned let host: SimulatedHost
    /// Called instead of ``stop()`` when the process is asked to shut down. It must eventually call ``stop()``.
    package var onShutDown: (() -> Void)?
    /// Called when the process has ended, in any way.
    package var onEnd: () -> Void = {}
    /// For each other host that has ever been connected to this process, whether it still is. The
    /// dictionary is never iterated.
    package private(set) var contacts: [MemberID: Bool] = [:]

    private unowned let world: World
    private unowned let hosting: Hosting
    private let router: HostRouter = HostRouter()
    private lazy var wire: Wire = Wire(process: self)
    private lazy var outbox: HostOutbox = HostOutbox(base: wire, loops: wire)
    private var running: [(member: SimulatedMember, onEnd: (RaftError?) -> Void)] = []
    /// The queued jobs that create, rename or delete the host's data directories. The first is in progress.
    private var volumeJobs: [() -> Void] = []
    /// The send time of the frame that the router is currently delivering.
    private var sentAt: MonotonicTime?
    private(set) var isStopping: Bool = false

    init(on host: SimulatedHost, in world: World, _ hosting: Hosting) {
        self.host = host
        self.world = world
        self.hosting = hosting
    }

    var replicas: [SimulatedMember] { running.map(\.member) }
    package var now: MonotonicTime { host.clock.moment(world.scheduler.now).monotonic }
    private var primary: SimulatedMember { world.primary.members[host.position] }

    // MARK: Threads

    /// Runs a closure after a delay: not while the host's process is paused, and never after the process has ended.
    package func after(_ delay: Interval, _ body: @escaping () -> Void) {
        world.scheduler.after(delay) { [weak self] in
            guard let self, host.process === self else { return }
            if host.pausedUntil > world.scheduler.now {
                after(.milliseconds(10), body)
            } else {
                body()
            }
        }
    }

    /// Queues a job for the thread that creates and deletes data directories. A crash can interrupt it.
    package func changeVolume(_ job: @escaping () -> Void) {
        volumeJobs.append(job)
        if volumeJobs.count == 1 { startVolumeJob() }
    }

    private func startVolumeJob() {
        let delay: Interval = world.primary.troubles.slowed(
            world.pace.recovery.draw(&hosting.random), primary)
        world.primary.troubles.crashWhileWriting(primary, before: world.scheduler.now + delay)
        after(delay) { [unowned self] in
            if host.stalledUntil <= world.scheduler.now { volumeJobs.removeFirst()() }
            if !volumeJobs.isEmpty { startVolumeJob() }
        }
    }

    // MARK: Replicas

    func start(_ member: SimulatedMember, onEnd: @escaping (RaftError?) -> Void) throws(RaftError) {
        guard !isStopping else { throw RaftError(.invalidConfiguration, "the host is stopping") }
        let transport: GroupTransport = GroupTransport(
            group: member.group.profile.options.group, outbox: outbox)
        try router.add(transport, runningOn: wire)
        member.tunnel = transport
        running.append((member, onEnd))
        member.group.supervisor.start(member)
    }

    /// Removes a replica whose member has stopped while the process keeps running, and calls its `onEnd`.
    func ended(_ member: SimulatedMember, because error: RaftError?) {
        guard let index = running.firstIndex(where: { $0.member === member }) else { return }
        router.remove(member.group.profile.options.group)
        running.remove(at: index).onEnd(error)
        if isStopping, running.isEmpty { stop() }
    }

    /// Shuts the process down gracefully: first its members of the additional (hosted) Raft groups, and then its member
    /// of the primary group.
    package func stop() {
        isStopping = true
        after(.milliseconds(0)) { [unowned self] in
            for member in running.isEmpty ? [primary] : replicas {
                member.group.supervisor.stop(member)
            }
        }
    }

    /// Ends the process abruptly. A job that is changing the data directories performs only a
    /// random number of its operations.
    func end(_ kind: CrashKind) {
        host.process = nil
        if let job = volumeJobs.first {
            host.volume.remainingOperations = hosting.random.below(6)
            job()
        }
        for member in replicas { member.group.supervisor.kill(member, kind) }
        host.volume.crash(kind, &hosting.random)
        running = []
        router.setPacketHandler(nil)
        onEnd()
    }

    // MARK: Frames and packets

    package func setPacketHandler(_ handler: @escaping RaftHost.PacketHandler) {
        router.setPacketHandler(handler)
    }

    package func send(packet: [UInt8], to receiver: MemberID) {
        guard hosting.drops?(host.id, receiver, .packet) != true,
            !RaftHost.send(packet: packet, to: receiver, over: wire)
        else { return }
        world.primary.fail(
            "a packet is within the limit of its host", found: "\(packet.count) bytes",
            expected: "at most \(RaftHost.maximumPacketBytes)")
    }

    /// Routes an event of the host's shared transport to the additional (hosted) Raft groups in its process.
    /// - Returns: True if the event must also be delivered to the member of the primary group.
    func route(_ event: TransportEvent, sent: MonotonicTime) -> Bool {
        switch event {
        case .connected(let peer, _): contacts[peer] = true
        case .received(let frame): contacts[frame.peer] = true
        case .disconnected(let peer): contacts[peer] = false
        case .refused: break
        }
        sentAt = sent.minus(hosting.longestOutboxWait)
        defer { sentAt = nil }
        return !router.route([event], from: wire).isEmpty
    }

    func startTransport(of member: SimulatedMember, as introduction: Introduction, peers: [Peer]) {
        member.tunnel?.start(as: introduction, peers: peers) {
            [weak self, group = member.group.number, position = member.position] events in
            guard let self else { return }
            let group: SimulatedGroup = world.groups[group]
            for event in events {
                group.loops.deliver(event, sent: sentAt ?? group.now, to: group.members[position])
            }
        }
    }

    /// The simulated transport and thread pool that a host's frame router and outbox use.
    private struct Wire: Transport, TaskQueue {
        unowned let process: HostProcess

        // These methods do nothing, because the host's member of the primary group starts,
        // configures and stops the transport.
        func start(
            as _: Introduction, peers _: [Peer],
            deliver _: @escaping @Sendable ([TransportEvent]) -> Void
        ) {}
        func connect(to peers: [Peer]) {}
        func introduce(as introduction: Introduction) {}
        func stop() {}

        func send(_ frames: [Frame]) {
            guard process.host.process === process else { return }
            for frame in frames { process.world.transports.send(frame, from: process.primary) }
            process.world.network.flush(process.host.position)
        }

        func refuse(_ frame: Frame, because reason: String) {
            process.world.primary.forgeries.refuse(frame, reason, by: process.primary)
        }

        var hasWaitingTasks: Bool { process.running.contains { $0.member.turnTime != nil } }

        func run(_ work: @escaping @Sendable () -> Void) {
            let start: MonotonicTime = process.world.scheduler.now
            process.after(process.world.pace.turn.draw(&process.hosting.random)) {
                let hosting: Hosting = process.hosting
                hosting.longestOutboxWait = max(
                    hosting.longestOutboxWait, process.world.scheduler.now - start)
                work()
            }
        }

        func deferringWakeUps(_ body: () -> Void) { body() }
    }
}
