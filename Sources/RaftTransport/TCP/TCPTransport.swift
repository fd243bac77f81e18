// SPDX-License-Identifier: Apache-2.0

public import Raft
public import SwiftRaftPlatform

/// A transport that carries frames over TCP, on an event loop that can be shared.
///
/// Every member opens two connections to every peer, one for control frames and one for bulk
/// frames, so that heartbeats never wait behind entries. Frames travel only from the dialer to the
/// acceptor, which sends nothing but its handshake response. Two members that dial each other
/// therefore need no tie-break, and each sender owns its connection's queue, backoff and lifetime.
/// It also means that a closed *inbound* connection is a signal about that peer.
///
/// All frames read in one event-loop iteration are delivered as one batch, in the `collect` phase.
/// Frames that are sent together take one write per peer and channel.
///
/// Queues are bounded by ``queueLimit(on:)``. Frames that do not fit are dropped and counted in
/// ``metrics``. Frames for a disconnected peer are dropped immediately, to avoid a stale backlog.
///
/// The transport reconnects after 5 to 250 ms, which is below any election timeout. It retries a
/// refused connection after 0.5 to 1 s, and reports each distinct reason once. It detects a peer
/// that disappears silently within about 5 s.
///
/// Without a secret, CRC-32C protects frames against corruption but not against attackers: anyone
/// who can reach the address can claim to be a member. With a ``ClusterSecret``, only frames from
/// members that know the secret have any effect. Traffic remains readable unless you also use TLS.
///
/// This class is thread-safe. All work happens on the event loop, and calling `send` there avoids a
/// thread hop.
public final class TCPTransport: Transport {
    private let loop: EventLoop
    let endpoint: TCPEndpoint
    private let shared: TCPSharedState
    private let ownsLoop: Bool
    let address: SocketAddress
    /// The address to advertise; nil to use the one that the node sets, or this member's entry in the peer list.
    private let place: String?
    /// The address to name in a join request; nil if others cannot dial the listening address.
    let joinAddress: String?
    /// What was wrong with the arguments of an initializer that cannot throw.
    let invalidArguments: RaftError?

    /// Creates a transport on a shared event loop. It does nothing until `start` is called.
    /// - Parameters:
    ///   - loop: An event loop that is running or will be started.
    ///   - address: The address to listen on. Port 0 selects a free port; see ``boundAddress``.
    ///   - secret: The cluster secret. Pass `nil` only on a network that no one else can reach.
    ///   - tls: The credentials for encrypting all traffic, or `nil` for no TLS. Each member
    ///     presents a certificate, which must be valid for the address at which it is dialed.
    ///   - place: The `host:port` to advertise, if it differs from this member's configured
    ///     address.
    ///   - contact: Information to announce to the peers, such as this member's client address, in
    ///     at most 1,024 bytes. If it is longer, the node fails to start. See ``contacts``.
    public convenience init(
        loop: EventLoop, listen address: SocketAddress, at place: String? = nil,
        secret: ClusterSecret? = nil, tls: TLSCredentials? = nil, contact: String = ""
    ) {
        self.init(
            loop: loop, ownsLoop: false, address: address, place: place, secret: secret, tls: tls,
            contact: contact)
    }

    /// Creates a transport with its own thread.
    /// - Parameters:
    ///   - address: The address to listen on, as `host:port`.
    ///   - secret: The cluster secret. Pass `nil` only on a network that no one else can reach.
    /// - Throws: If the address is invalid, or the system has run out of file descriptors.
    public convenience init(
        listen address: String, secret: ClusterSecret? = nil
    ) throws(RaftError) {
        try self.init(listen: address, secret: secret, tls: nil)
    }

    /// Creates a transport, optionally with TLS or on a shared event loop.
    /// - Parameters:
    ///   - address: The address to listen on, as `host:port`.
    ///   - advertised: The `host:port` at which the other members reach this one. You need it to
    ///     join a cluster while you listen on a wildcard address such as `0.0.0.0`.
    ///   - secret: The cluster secret. Pass `nil` only on a network that no one else can reach.
    ///   - tls: The files for encrypting all traffic, or `nil` for no TLS. The certificate must be
    ///     valid for the host at which this member is dialed.
    ///   - contact: Information to announce to the peers, in at most 1,024 bytes. See ``contacts``.
    ///   - sharedLoop: A `RaftEventLoop` that you start and stop yourself, or `nil` to give the
    ///     transport its own thread.
    /// - Throws: `invalidConfiguration` if an argument or a TLS file is invalid, or `transport` if
    ///   the system has run out of file descriptors.
    public convenience init(
        listen address: String, advertise advertised: String? = nil, secret: ClusterSecret? = nil,
        tls: TLSOptions? = nil, contact: String = "", loop sharedLoop: EventLoop? = nil
    ) throws(RaftError) {
        if let problem = Self.problem(advertised: advertised, contact: contact) { throw problem }
        if let tls, tls.certificateFile == nil {
            throw RaftError(
                .invalidConfiguration,
                "cannot enable TLS: a member needs a certificate; set certificateFile and keyFile")
        }
        let credentials = try tls?.credentials()
        let parsed: SocketAddress
        do throws(AddressError) {
            parsed = try SocketAddress(parsing: address)
        } catch {
            throw RaftError(.invalidConfiguration, "cannot listen for peers: \(error)")
        }
        let loop: EventLoop
        do throws(SystemError) {
            if let sharedLoop {
                loop = sharedLoop
            } else {
                loop = try EventLoop(name: "raft-transport")
            }
        } catch {
            throw RaftError(.transport, "cannot create an event loop: \(error)")
        }
        self.init(
            loop: loop, ownsLoop: sharedLoop == nil, address: parsed, written: address,
            place: advertised,
            secret: secret, tls: credentials, contact: contact)
        if ownsLoop { loop.start() }
    }

    private init(
        loop: EventLoop, ownsLoop: Bool, address: SocketAddress, written: String? = nil,
        place: String?,
        secret: ClusterSecret?, tls: TLSCredentials? = nil, contact: String = ""
    ) {
        invalidArguments = Self.problem(advertised: place, contact: contact)
        let isDialable = !address.isUnspecified && address.port != 0
        joinAddress = place ?? (isDialable ? written ?? address.description : nil)
        self.loop = loop
        self.ownsLoop = ownsLoop
        self.address = address
        self.place = place
        tls?.requireClientUsage()
        shared = TCPSharedState(contact: contact)
        endpoint = TCPEndpoint(loop: loop, shared: shared, secret: secret, tls: tls)
    }

    deinit { stop() }

    /// The secret with which peers authenticate.
    var secret: ClusterSecret? { endpoint.secret }
    var isStopped: Bool { shared.isStopped }
    /// True if peers present certificates.
    var usesTLS: Bool { endpoint.tls != nil }

    /// Checks the arguments that have to fit into a handshake.
    private static func problem(advertised: String?, contact: String) -> RaftError? {
        if contact.utf8.count > Handshake.maximumContactLength {
            return RaftError(
                .invalidConfiguration,
                "the contact has \(contact.utf8.count) bytes; the limit is \(Handshake.maximumContactLength)"
            )
        }
        guard let advertised, !PeerTarget.isValid(advertised) else { return nil }
        return RaftError(
            .invalidConfiguration,
            "invalid advertised address '\(advertised)': expected HOST:PORT in at most 255 bytes")
    }

    /// Reads the TLS files again, for example after you have renewed the certificate. Blocks.
    ///
    /// New connections use the new files. Established connections stay open.
    /// - Throws: `invalidConfiguration` if a file is unusable, or the peers would reject the
    ///   certificate. The transport then keeps its current certificates.
    /// - Returns: Whether the files had changed. Without TLS, the result is `false`.
    @discardableResult
    public func reloadTLS() throws(RaftError) -> Bool {
        do throws(TLSError) { return try endpoint.tls?.reload() ?? false } catch {
            throw RaftError(.invalidConfiguration, "cannot reload the TLS files: \(error)")
        }
    }

    /// Returns the maximum bytes, including headers, that can be queued for one peer on a channel.
    ///
    /// A larger frame is accepted when the queue is empty, because it could otherwise never be
    /// sent.
    public static func queueLimit(on channel: Frame.Channel) -> Int {
        switch channel {
        case .control: 1 << 20
        case .bulk: 32 << 20
        }
    }

    /// Starts listening and connects to the peers. Call this method only once.
    ///
    /// Host names are resolved on another thread, again for each connection.
    /// - Parameters:
    ///   - introduction: This member's identity, which is sent in every handshake.
    ///   - peers: The members to connect to, with `host:port` addresses. This member's own entry is
    ///     its advertised address.
    ///   - deliver: Called on the event loop.
    /// - Throws: `transport` if the transport cannot listen on its address. Before the member
    ///   belongs to a cluster, also `invalidConfiguration` if a peer's address is invalid or two
    ///   peers have the same id. After an error, nothing has been started.
    public func start(
        as introduction: Introduction, peers: [Peer],
        deliver: @escaping @Sendable ([TransportEvent]) -> Void
    ) throws(RaftError) {
        if let invalidArguments { throw invalidArguments }
        // In an established cluster, one member's invalid address must not keep the other members from starting.
        let targets =
            introduction.cluster == nil
            ? try PeerTarget.all(peers, except: introduction.member)
            : PeerTarget.readable(peers, except: introduction.member)
        guard shared.begin() else {
            throw RaftError(.transport, "a transport can be started only once")
        }
        let listener: TCPListener
        do throws(SystemError) {
            listener = try TCPListener(address)
        } catch {
            shared.cancelBegin()
            throw RaftError(.transport, "cannot listen for peers: \(error)")
        }
        shared.setBoundAddress(listener.address)
        let endpoint = endpoint
        let own = advertisedAddress ?? peers.first { $0.id == introduction.member }?.address ?? ""
        endpoint.tls?.requireName(of: own)
        let open: @Sendable () -> Void = {
            endpoint.open(
                as: introduction, at: own, targets: targets, book: AddressBook(members: peers),
                listener: listener, deliver: deliver)
        }
        if loop.isCurrent { open() } else { loop.perform(open) }
    }

    /// The address on which the transport listens, or `nil` until `start` succeeds.
    public var boundAddress: SocketAddress? { shared.boundAddress }

    /// The contact string that each peer announced when it last connected.
    public var contacts: [MemberID: String] {
        shared.contactTexts
    }

    /// Lets ``announce(_:)`` append the start id to a contact string that is not empty. Call it before the node runs.
    ///
    /// Peers remove the suffix from ``contacts``, except those that run an earlier release of this
    /// library. Their application sees a space and a word such as `start-7-3fa0c1d2` at the end.
    public func allowStartInContact() { shared.allowStartInContact() }

    /// Sets the id of this start of the member, which peers receive as part of its contact string: the text that
    /// the application sends in each handshake, such as its client address.
    ///
    /// This has no effect if you have set a contact string, unless you call
    /// ``allowStartInContact()``.
    public func announce(_ start: StartID) { shared.announce(start) }

    /// Asks the member at an address what it remembers about another member.
    ///
    /// This method blocks for up to 300 ms to connect, and as long for the answer. If the other
    /// member's contact string has a field `peer=HOST:PORT`, that is the address in the answer.
    /// - Parameters:
    ///   - address: The `host:port` of a member's transport.
    ///   - member: The member that is about to start.
    public func inquire(at address: String, about member: MemberID) -> InquiryAnswer? {
        let reply = try? TCPInquiry.ask(
            at: address, about: member, secret: endpoint.secret, tls: endpoint.tls?.context,
            timeoutMilliseconds: 300)
        guard let reply else { return nil }
        let contact = Contact(decoding: reply.contact)
        return InquiryAnswer(
            responder: reply.member, start: contact.start, address: contact.peerAddress)
    }

    /// Returns whether a peer has an open connection to this member.
    public func hasConnection(from member: MemberID) -> Bool { shared.isConnected(member) }

    /// The transport's counters, as of the end of the last event-loop iteration.
    public var metrics: TransportMetrics { shared.metrics }

    /// Updates the set of peers, keeping the connections to those whose address is unchanged.
    ///
    /// A peer with an invalid address is skipped.
    public func connect(to peers: [Peer]) { connect(by: AddressBook(members: peers)) }

    private func connect(by book: AddressBook) {
        let peers: [Peer] = book.members
        let endpoint = endpoint
        let change: @Sendable () -> Void = { [place = advertisedAddress] in
            guard let member = endpoint.doorkeeper?.own.member else { return }
            let own = place ?? peers.first { $0.id == member }?.address
            let targets = PeerTarget.readable(peers, except: member)
            endpoint.connect(
                to: targets, from: own ?? endpoint.doorkeeper?.address ?? "", book: book)
        }
        performAfterSends(change)
    }

    /// Changes the identity that this member announces. The member id must not change.
    ///
    /// All inbound and outbound connections are closed and reopened.
    public func introduce(as introduction: Introduction) {
        let endpoint = endpoint
        performAfterSends { endpoint.introduce(as: introduction) }
    }

    /// Runs `work` on the event loop, after the frames that have been sent so far.
    private func performAfterSends(_ work: @escaping @Sendable () -> Void) {
        if loop.isCurrent { return work() }
        var earlier: [Frame] = []
        shared.takeInbox(into: &earlier)
        loop.perform { [endpoint, earlier] in
            for frame in earlier { endpoint.send(frame) }
            endpoint.writeScheduled()
            work()
        }
    }

    /// Queues frames for sending.
    ///
    /// On the event loop, frames are written immediately, as far as their connections accept them.
    /// From any other thread, they wait for the next event-loop iteration.
    public func send(_ frames: [Frame]) {
        if loop.isCurrent {
            for frame in frames { endpoint.send(frame) }
            // Write now and not at the end of the iteration, because peers are waiting for these frames.
            endpoint.writeScheduled()
        } else if shared.post(frames) {
            loop.wake()
        }
    }

    /// Closes the connection that delivered an invalid frame.
    public func refuse(_ frame: Frame, because reason: String) {
        let endpoint = endpoint
        if loop.isCurrent {
            endpoint.refuse(frame, reason)
        } else {
            loop.perform { endpoint.refuse(frame, reason) }
        }
    }

    /// Permanently closes all connections and the listening socket.
    ///
    /// It waits until the sockets are closed, unless the event loop is shared and you call it from another thread. In
    /// that case it returns immediately, and the sockets close in the next iteration. A delivery that is in progress
    /// still completes. A node's `run()` waits for that iteration.
    public func stop() {
        guard let last = shared.end() else { return }
        let endpoint = endpoint
        let close: @Sendable () -> Void = {
            for frame in last { endpoint.send(frame) }
            endpoint.writeScheduled()
            endpoint.close()
        }
        if loop.isCurrent { close() } else { loop.perform(close) }
        if ownsLoop {
            // The loop runs closures in order, so it closes the endpoint before it stops.
            let loop = loop
            loop.perform { loop.stop() }
            // Wait for the loop, so that this transport no longer answers when the member starts again.
            if !loop.isCurrent { loop.join() }
        }
    }
}

extension TCPTransport: AddressedTransport {
    package var advertisedAddress: String? { place ?? shared.advertised }

    package var redialInterval: Interval {
        // A peer redials within this time. It is longer off loopback, where the peer's previous attempt to connect may
        // first have to time out.
        .milliseconds(address.isLoopback ? 400 : 1400)
    }

    package var foreignCaller: Introduction? {
        shared.foreignCaller(at: MonotonicTime(nanoseconds: SystemClock.monotonicNanoseconds()))
    }

    package func advertise(_ address: String) { shared.advertise(address) }

    package func connect(to peers: [Peer], version: LogEnd) {
        connect(by: AddressBook(members: peers, version: version))
    }
}
