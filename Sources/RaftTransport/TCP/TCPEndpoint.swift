// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// The part of a ``TCPTransport`` that lives on the event loop: its connections, in both directions.
///
/// Sendable only so that it can be handed to the loop, on whose thread everything here is called.
final class TCPEndpoint: @unchecked Sendable {
    // The loop holds the endpoint, not the other way round. Nobody refers to the endpoint weakly: that
    // would make every counted reference to it, of which there is one for every frame, a slow one.
    unowned let loop: EventLoop
    let shared: TCPSharedState
    let secret: ClusterSecret?
    /// nil for connections without TLS.
    let tls: TLSCredentials?
    /// Where connections stay until they have agreed on TLS.
    private(set) var reception: TLSReception?
    /// Adds members on request; nil if the node refuses join requests. Thread-safe.
    let joinHandler = Locked<JoinRequest.Handler?>(nil)
    var metrics = TransportMetrics()
    // Nil before the endpoint is opened and after it was closed.
    var doorkeeper: Doorkeeper?
    var listener: TCPListener?
    var callers: CallerWatch = CallerWatch()
    // In the order in which they were accepted.
    var inbound: [InboundConnection] = [] { didSet { publishConnections() } }

    private var deliver: (@Sendable ([TransportEvent]) -> Void)?
    var roster: PeerRoster = PeerRoster()
    /// The peers that are dialed. It is searched for every frame.
    private var peers: [MemberID] = []
    // Two for every peer: control, then bulk.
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

    /// The time at which the turn of the loop began.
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

    /// Closes everything; for good.
    func close() {
        guard doorkeeper != nil else { return }
        doorkeeper = nil
        // First: whoever sees a connection end may count on the port being free.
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

    /// Shakes hands again with everybody.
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
        // What was refused before may be refused again for a reason that is no longer the same.
        refusals = RefusalLog()
        metrics.connectionsEnded += UInt64(inbound.count { $0.origin != nil })
        for connection in inbound { connection.close() }
        inbound = []
        for connection in outbound { connection.introduce(by: doorkeeper) }
    }

    /// Changes whom this member knows, and the address that it names to those whom it dials from now on.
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

    /// Lets the kernel notice a peer that vanished: 2 s of silence, then a probe a second, three times.
    static func watchOverSilence(of descriptor: FileDescriptor) throws(SystemError) {
        try TCP.setKeepAlive(descriptor, idleSeconds: 2, intervalSeconds: 1, probeCount: 3)
    }
}

// What happens once a turn.
extension TCPEndpoint {
    /// Writes a connection's queue with ``writeScheduled()``, at the latest when the turn is flushed.
    func schedule(_ connection: OutboundConnection) {
        scheduled.append(connection)
        wakeIfFlushed()
    }

    /// Looks again for the next deadline before the loop sleeps.
    func deadlineChanged() {
        isDeadlineKnown = false
        wakeIfFlushed()
    }

    /// Tells the member, with the next batch.
    func report(_ event: TransportEvent) {
        events.append(event)
        wakeIfFlushed()
    }

    /// Hands a frame that arrived to the member, with the next batch.
    func received(_ frame: Frame) {
        metrics.framesReceived += 1
        metrics.bytesReceived += UInt64(frame.byteCount)
        events.append(.received(frame))
    }

    /// Counts that a handshake was refused, and tells the member if it does not know yet.
    /// - Parameter member: The other side, as far as it is known.
    func reportRefusal(of member: MemberID?, _ refusal: TransportRefusal) {
        metrics.handshakesRefused += 1
        reportOnce(member, refusal)
    }

    /// Tells the member of a reason to part, unless it was told before.
    func reportOnce(_ member: MemberID?, _ refusal: TransportRefusal) {
        // Strangers may claim any id: they share one limit.
        let peer = member.flatMap { peers.contains($0) ? $0 : nil }
        if refusals.isNews(refusal.text, about: peer) { report(.refused(member, refusal)) }
    }

    // Whoever shares the loop may come to us after our last phase of the turn.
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
        // What is reported during delivery belongs to the next turn's batch.
        swap(&events, &delivering)
        deliver(delivering)
        delivering.removeAll(keepingCapacity: true)
    }

    /// Writes what connections have queued.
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

/// The endpoint's place in the phase `collect`.
private final class Collector: TurnTaker {
    private let endpoint: TCPEndpoint

    init(_ endpoint: TCPEndpoint) { self.endpoint = endpoint }

    func turn(now: UInt64) -> Turn {
        endpoint.collect()
        return .idle
    }
}

/// The endpoint's place in the phase `flush`.
private final class Flusher: TurnTaker {
    private let endpoint: TCPEndpoint

    init(_ endpoint: TCPEndpoint) { self.endpoint = endpoint }

    func turn(now: UInt64) -> Turn { endpoint.flush() }
}
