// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// The part of a ``TCPTransport`` that runs on the event loop, and owns the inbound and outbound connections.
///
/// It is `Sendable` only so that it can be handed to the loop. All methods are called on the loop's thread.
final class TCPEndpoint: @unchecked Sendable {
    // The loop owns the endpoint, not the other way round. Do not create a weak reference to the endpoint: that would
    // slow down every retain and release of it, and those happen for every frame.
    unowned let loop: EventLoop
    let shared: TCPSharedState
    let secret: ClusterSecret?
    /// The TLS credentials for peer connections; nil if TLS is off.
    let tls: TLSCredentials?
    /// Holds inbound connections until their TLS handshake is complete.
    private(set) var reception: TLSReception?
    /// Adds members on request; nil if the node refuses join requests. Thread-safe.
    let joinHandler = Locked<JoinRequest.Handler?>(nil)
    var metrics = TransportMetrics()
    // Decides which dialers are accepted. It is nil before the endpoint is opened and after it is closed.
    var doorkeeper: Doorkeeper?
    var listener: TCPListener?
    var callers: CallerWatch = CallerWatch()
    // The inbound connections, in the order in which they were accepted.
    var inbound: [InboundConnection] = [] { didSet { publishConnections() } }

    private var deliver: (@Sendable ([TransportEvent]) -> Void)?
    var roster: PeerRoster = PeerRoster()
    /// The ids of the peers that are dialed. The array is searched for every frame that is sent.
    private var peers: [MemberID] = []
    // Two outbound connections for every element of `peers`: control, then bulk.
    private var outbound: [OutboundConnection] = []
    private var random = SplitMix64(seed: SystemRandom.uint64())
    private var scheduled: [OutboundConnection] = []
    private var refusals = RefusalLog()
    private var events: [TransportEvent] = []
    private var delivering: [TransportEvent] = []
    private var posted: [Frame] = []
    private var nextDeadline: MonotonicTime?
    private var isDeadlineKnown = false
    private var lastFlush: UInt64 = 0
    private var published = TransportMetrics()
    private var turnTakers: (collector: Collector, flusher: Flusher)?

    init(loop: EventLoop, shared: TCPSharedState, secret: ClusterSecret?, tls: TLSCredentials?) {
        self.secret = secret
        self.tls = tls
        self.loop = loop
        self.shared = shared
    }

    /// The time at which the current event-loop iteration began.
    var now: MonotonicTime { MonotonicTime(nanoseconds: loop.now) }

    /// Starts accepting and dialing.
    func open(
        as introduction: Introduction, at address: String, targets: [PeerTarget], book: AddressBook,
        listener: TCPListener,
        deliver: @escaping @Sendable ([TransportEvent]) -> Void
    ) {
        guard !shared.isStopped else { return listener.close() }
        doorkeeper = Doorkeeper(
            own: introduction, peers: targets.map(\.id), secret: secret, contact: shared.contact,
            address: address)
        doorkeeper?.book = book
        self.deliver = deliver
        let turnTakers = (collector: Collector(self), flusher: Flusher(self))
        self.turnTakers = turnTakers
        loop.add(turnTakers.collector, phase: .collect)
        loop.add(turnTakers.flusher, phase: .flush)
        loop.whenStopped { self.close() }
        reception = tls.map { makeReception($0) }
        self.listener = listener
        listener.open(for: self)

        setMembers(targets)
    }

    /// Closes the listener and all connections permanently.
    func close() {
        guard doorkeeper != nil else { return }
        doorkeeper = nil
        // Close the listener first, so that the port is free by the time a peer sees its connection end.
        listener?.close()
        listener = nil
        reception?.close()
        reception = nil
        for connection in outbound { connection.stop() }
        for connection in inbound { connection.close() }
        outbound = []
        scheduled = []
        inbound = []
        events = []
        (roster, peers) = (PeerRoster(), [])
        deliver = nil
        if let turnTakers {
            loop.remove(turnTakers.collector)
            loop.remove(turnTakers.flusher)
        }
        turnTakers = nil
        shared.publish(metrics)
    }

    /// Changes the identity that this member presents, and repeats the handshake with every peer.
    func introduce(as introduction: Introduction) {
        guard let own = doorkeeper?.own else { return }
        precondition(
            introduction.member == own.member,
            "member \(own.member) cannot become member \(introduction.member)")
        var doorkeeper = Doorkeeper(
            own: introduction, peers: peers, secret: secret, contact: shared.contact,
            address: self.doorkeeper?.address ?? "")
        doorkeeper.book = self.doorkeeper?.book ?? AddressBook()
        self.doorkeeper = doorkeeper
        // Forget the reported refusals, because under the new identity the same text may have a different cause.
        refusals = RefusalLog()
        metrics.connectionsEnded += UInt64(inbound.count { $0.origin != nil })
        for connection in inbound { connection.close() }
        inbound = []
        for connection in outbound { connection.introduce(by: doorkeeper) }
    }

    /// Updates the peers, and the address that this member advertises in future handshakes.
    func connect(to wanted: [PeerTarget], from address: String, book: AddressBook) {
        guard let own = doorkeeper?.own else { return }
        doorkeeper = Doorkeeper(
            own: own, peers: wanted.map(\.id), secret: secret, contact: shared.contact,
            address: address)
        doorkeeper?.book = book
        if doorkeeper?.loggedElsewhere != nil, callers.begin() {
            reportOwnAddress()
        }
        tls?.requireName(of: address)
        setMembers(wanted)
    }

    private func setMembers(_ members: [PeerTarget]) {
        let moves: [Peer] = roster.update(members.map { Peer(id: $0.id, address: $0.address) })
        for connection in inbound
        where PeerRoster.ends(from: connection.origin?.peer, at: connection.address, after: moves) {
            ended(connection)
        }
        perform(roster.align(isConnected: isConnected))
    }

    func perform(_ steps: [PeerRoster.Step]) {
        for step in steps {
            switch step {
            case .dial(let peer): PeerTarget.readable([peer], except: nil).forEach(dial)
            case .hangUp(let peer): hangUp(peer)
            case .retry(let peer):
                guard let index = peers.firstIndex(of: peer) else { break }
                for connection in outbound[2 * index..<2 * index + 2] { connection.peerCame() }
            }
        }
    }

    private func dial(_ target: PeerTarget) {
        guard let doorkeeper else { return }
        peers.append(target.id)
        for channel in [Frame.Channel.control, .bulk] {
            let connection = OutboundConnection(
                to: target, channel: channel, endpoint: self, doorkeeper: doorkeeper,
                random: random.split("dial", random.next()))
            outbound.append(connection)
            connection.start()
        }
    }

    private func hangUp(_ peer: MemberID) {
        guard let index = peers.firstIndex(of: peer) else { return }
        peers.remove(at: index)
        for connection in outbound[2 * index..<2 * index + 2] { connection.stop() }
        outbound.removeSubrange(2 * index..<2 * index + 2)
    }

    /// Queues a frame for its peer.
    func send(_ frame: Frame) {
        guard let index = peers.firstIndex(of: frame.peer) else {
            metrics.framesDroppedUnconnected += 1
            return
        }
        outbound[2 * index + Int(frame.channel.rawValue)].send(frame)
    }

    /// Enables TCP keepalive to detect a vanished peer: after 2 s of idleness, three probes at intervals of 1 s.
    static func watchOverSilence(of descriptor: FileDescriptor) throws(SystemError) {
        try TCP.setKeepAlive(descriptor, idleSeconds: 2, intervalSeconds: 1, probeCount: 3)
    }
}

// The work of each event-loop iteration.
extension TCPEndpoint {
    /// Schedules a connection's queue for ``writeScheduled()``, which runs at the latest in the flush phase.
    func schedule(_ connection: OutboundConnection) {
        scheduled.append(connection)
        wakeIfFlushed()
    }

    /// Makes the endpoint recompute its next deadline before the loop sleeps.
    func deadlineChanged() {
        isDeadlineKnown = false
        wakeIfFlushed()
    }

    /// Queues an event for the next batch that is delivered to the member.
    func report(_ event: TransportEvent) {
        events.append(event)
        wakeIfFlushed()
    }

    /// Queues a received frame for the next batch of events that is delivered to the member.
    func received(_ frame: Frame) {
        metrics.framesReceived += 1
        metrics.bytesReceived += UInt64(frame.byteCount)
        events.append(.received(frame))
    }

    /// Counts a refused handshake, and reports it to the member unless the same reason was reported before.
    /// - Parameter member: The member at the other end of the connection, if it is known.
    func reportRefusal(of member: MemberID?, _ refusal: TransportRefusal) {
        metrics.handshakesRefused += 1
        reportOnce(member, refusal)
    }

    /// Reports a refusal to the member, unless the same reason was reported before.
    func reportOnce(_ member: MemberID?, _ refusal: TransportRefusal) {
        // An unknown dialer can claim any id, so all unknown dialers share one limit on reported refusals.
        let peer = member.flatMap { peers.contains($0) ? $0 : nil }
        if refusals.isNews(refusal.text, about: peer) { report(.refused(member, refusal)) }
    }

    // Wakes the loop if this iteration's flush phase is over. Another user of the loop may call the endpoint after
    // that phase, and the loop must not sleep while the new work waits.
    private func wakeIfFlushed() {
        if lastFlush == loop.turnCount { loop.wake() }
    }

    fileprivate func collect() {
        shared.takeInbox(into: &posted)
        if !posted.isEmpty {
            for frame in posted { send(frame) }
            posted.removeAll(keepingCapacity: true)
        }
        if let nextDeadline, nextDeadline <= now { timePassed() }
        guard !events.isEmpty, let deliver else { return }
        // Events that are reported during the delivery go into the next iteration's batch.
        swap(&events, &delivering)
        deliver(delivering)
        delivering.removeAll(keepingCapacity: true)
    }

    /// Writes the queued frames of the scheduled connections to their sockets.
    func writeScheduled() {
        guard !scheduled.isEmpty else { return }
        for connection in scheduled { connection.flush() }
        scheduled.removeAll(keepingCapacity: true)
    }

    fileprivate func flush() -> Turn {
        writeScheduled()
        lastFlush = loop.turnCount
        if metrics != published {
            published = metrics
            shared.publish(metrics)
        }
        if !isDeadlineKnown {
            isDeadlineKnown = true
            nextDeadline = earliestDeadline()
        }
        return Turn(deadline: nextDeadline?.nanoseconds, again: !events.isEmpty)
    }

    private func timePassed() {
        isDeadlineKnown = false
        let now = now
        for connection in outbound { connection.timePassed(at: now) }
        for connection in inbound where connection.hasTimedOut(at: now) { ended(connection) }
        listener?.timePassed(at: now)
        if let deadline = callers.deadline, now >= deadline { reportOwnAddress() }
    }

    private func earliestDeadline() -> MonotonicTime? {
        var earliest = earlier(listener?.pausedUntil, callers.deadline)
        for connection in outbound { earliest = earlier(earliest, connection.deadline) }
        for connection in inbound { earliest = earlier(earliest, connection.deadline) }
        return earliest
    }

    private func earlier(_ a: MonotonicTime?, _ b: MonotonicTime?) -> MonotonicTime? {
        guard let a, let b else { return a ?? b }
        return min(a, b)
    }
}

/// Runs the endpoint in the event loop's `collect` phase.
private final class Collector: TurnTaker {
    private let endpoint: TCPEndpoint

    init(_ endpoint: TCPEndpoint) { self.endpoint = endpoint }

    func turn(now: UInt64) -> Turn {
        endpoint.collect()
        return .idle
    }
}

/// Runs the endpoint in the event loop's `flush` phase.
private final class Flusher: TurnTaker {
    private let endpoint: TCPEndpoint

    init(_ endpoint: TCPEndpoint) { self.endpoint = endpoint }

    func turn(now: UInt64) -> Turn { endpoint.flush() }
}
