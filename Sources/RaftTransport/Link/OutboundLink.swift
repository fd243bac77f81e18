// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The state machine of a connection that this member dials to send the frames of one channel to a peer.
///
/// Does no I/O and reads no clock: every event is a method that returns what to do. Only the dialer sends frames. The
/// acceptor sends only its answer to the handshake, preceded by a proof if there is a secret.
///
///     idle → dialing → greeting → open
///              ↑  ↘       ↓        ↓
///              └───── backingOff ←─┘
package struct OutboundLink: Sendable {
    /// The phase of the connection.
    package enum State: Hashable, Sendable {
        /// Not started, or stopped.
        case idle
        /// There is no socket. The link dials again at the given time.
        case backingOff(until: MonotonicTime)
        /// The operating system is connecting.
        case dialing(until: MonotonicTime)
        /// The hello has been sent, and the link waits for the answer.
        case greeting(until: MonotonicTime)
        /// The handshake is complete, and frames may be sent.
        case open(since: MonotonicTime)
    }

    /// What to do after an event.
    package enum Action: Hashable, Sendable {
        /// Nothing.
        case none
        /// Open a socket to the peer.
        case dial
        /// Send the handshake record, before any frame.
        case greet([UInt8])
        /// The handshake is complete: report the connection, and send the queued frames.
        case open
        /// The handshake is complete: send this proof of the cluster secret, and then proceed as for `open`.
        case prove([UInt8])
        /// Close the socket, if there is one, and drop the queued frames.
        case close
        /// Close the socket, drop the queued frames, and report the refusal, which a retry alone will not resolve.
        case closeRefused(TransportRefusal)
        /// The peer has refused this member's address, because its log has `logged` instead. Close the socket, and
        /// call ``CallerWatch/note(loggedAddress:of:)``.
        case closeMisaddressed(logged: String)
    }

    /// How long the operating system may take to connect.
    package static let dialTimeout = Interval.seconds(1)
    /// How long a peer may take to answer the handshake.
    package static let greetingTimeout = Interval.seconds(2)
    /// How long a connection must stay open for the redial backoff to be reset when it ends.
    ///
    /// Otherwise a peer that accepts and closes at once would be dialed a hundred times a second.
    package static let settledAge = Interval.seconds(1)

    /// The member that this link dials.
    package let peer: MemberID
    /// The channel whose frames the connection carries.
    package let channel: Frame.Channel
    /// The current phase of the connection.
    package private(set) var state = State.idle
    private var doorkeeper: Doorkeeper
    private var backoff: Backoff
    private var random: SplitMix64
    /// The encoded hello that was sent last.
    private var hello: [UInt8] = []
    /// True if the last hello only told the peer at which address it was dialed, and did not ask to send frames.
    private var isKnocking: Bool = false
    /// True from the peer's refusal of this member's address until the next handshake answer. The hello then includes
    /// the address book's version, so that the peer can tell whose log is newer.
    private var claimsVersion: Bool = false
    /// True if the peer has refused this member's address although the hello said how recent this member's log is. So
    /// the peer's log is at least as recent, and this member's own address may be outdated.
    ///
    /// The next hello that follows a refusal may then claim the address at which the peer dials this member.
    private var isOutdated: Bool = false
    /// Since when the peer has refused the address that this member advertises.
    private var refusedSince: MonotonicTime?
    /// True if, for over 5 s, the peer has refused handshakes in which this member advertises the address from its own
    /// log. The peer's log must then give this member another address, at which a different process answers.
    private var isAbandoned: Bool = false
    /// Authenticates the frames of the open connection; nil if there is no secret.
    private var seal: FrameSeal?

    /// Creates a link that has not started.
    /// - Parameter random: For the back-off and for challenges; every link of a process needs its own.
    package init(
        to peer: MemberID, channel: Frame.Channel, doorkeeper: Doorkeeper, random: SplitMix64
    ) {
        self.peer = peer
        self.channel = channel
        self.doorkeeper = doorkeeper
        backoff = Backoff(random: random)
        self.random = random.split("challenge")
    }

    /// Whether frames may be queued now.
    ///
    /// Without a cluster secret, frames can be queued during the handshake. With one, a frame's header needs the key
    /// that the handshake yields.
    @inline(__always)
    package var takesFrames: Bool {
        switch state {
        case .greeting: doorkeeper.secret == nil
        case .open: true
        case .idle, .backingOff, .dialing: false
        }
    }

    /// Whether frames may be written to the socket.
    @inline(__always)
    package var isOpen: Bool {
        switch state {
        case .open: true
        case .idle, .backingOff, .dialing, .greeting: false
        }
    }

    /// When the current backoff ends, or the dial or handshake times out. Call `timePassed` then.
    package var deadline: MonotonicTime? {
        switch state {
        case .idle, .open: nil
        case .backingOff(let until), .dialing(let until), .greeting(let until): until
        }
    }
}

extension OutboundLink {
    /// Starts the link, and dials at once.
    package mutating func start(at now: MonotonicTime) -> Action {
        precondition(state == .idle, "link to member \(peer) started while \(state)")
        return dial(at: now)
    }

    /// Handles a timeout or the end of a backoff, if the deadline has passed.
    package mutating func timePassed(at now: MonotonicTime) -> Action {
        guard let deadline, deadline <= now else { return .none }
        switch state {
        case .idle, .open: return .none
        case .backingOff: return dial(at: now)
        case .dialing, .greeting: return ended(at: now)
        }
    }

    /// Redials at once, because the peer has connected to this member and so is up.
    ///
    /// This ends a backoff early. It also restarts an attempt that has hung for a while, because its first packet was
    /// probably lost.
    package mutating func peerCame(at now: MonotonicTime) -> Action {
        switch state {
        case .idle, .greeting, .open: return .none
        case .backingOff: return dial(at: now)
        case .dialing(let until):
            guard now + Self.dialTimeout > until + Self.patience else { return .none }
            state = .backingOff(until: now)
            return .close
        }
    }

    /// The longest time that connecting is expected to take if no packet is lost.
    private static let patience = Interval.milliseconds(50)

    /// Builds the hello when the socket has connected.
    /// - Parameters:
    ///   - current: The member's doorkeeper, if it may have changed.
    ///   - calledAddress: The address at which the peer reaches this member. See
    ///     ``CallerWatch/address(calledBy:isConnected:at:)``.
    package mutating func connected(
        at now: MonotonicTime, as current: Doorkeeper? = nil, calledAt calledAddress: String? = nil
    ) -> Action {
        guard case .dialing = state else { return .none }
        state = .greeting(until: now + Self.greetingTimeout)
        let challenge = doorkeeper.secret == nil ? nil : Challenge(drawnFrom: &random)
        doorkeeper = current ?? doorkeeper
        let isElsewhere: Bool = doorkeeper.loggedElsewhere != nil
        isKnocking = isElsewhere && calledAddress == nil
        let isListed: Bool = doorkeeper.book.members.contains { $0.id == doorkeeper.own.member }
        let reached: String =
            (isElsewhere || claimsVersion && isOutdated ? calledAddress : nil) ?? ""
        let address: String = reached.isEmpty ? doorkeeper.address : reached
        let isLogged: Bool = isListed && !isElsewhere && address == doorkeeper.address
        let claim: AddressClaim = AddressClaim(
            address: address, version: claimsVersion && isLogged ? doorkeeper.book.version : nil)
        // If the address that the peer's log has for this member led to this process, the peer would have connected to
        // it well within 5 s of the first refusal.
        isAbandoned = claim.version != nil && now - (refusedSince ?? now) > .seconds(5)
        hello = Handshake.encode(
            isKnocking
                ? doorkeeper.knock(at: peer, challenge)
                : Hello(
                    channel: channel, sender: doorkeeper.own, receiver: peer, challenge: challenge,
                    contact: doorkeeper.contact,
                    address: claim.encoded))
        return .greet(hello)
    }

    /// Processes the bytes that the acceptor has sent.
    /// - Parameter bytes: Everything that has arrived since the socket connected.
    package mutating func received(_ bytes: RawSpan, at now: MonotonicTime) -> Action {
        switch state {
        case .idle, .backingOff, .dialing: return .none
        case .open: return ended(at: now)
        case .greeting: break
        }
        do throws(HandshakeFailure) {
            var start = 0
            var proof: Proof?
            if doorkeeper.secret != nil {
                guard let decoded = try Handshake.decodeProof(bytes) else { return .none }
                (proof, start) = (decoded.record, decoded.length)
            }
            let rest = bytes.extracting(start..<bytes.byteCount)
            guard let decoded = try Handshake.decodeAnswer(rest) else { return .none }
            var transcript: Transcript?
            if let secret = doorkeeper.secret, let proof {
                transcript = Transcript(
                    of: proof, secret, hello: hello,
                    answer: Handshake.copy(rest, 0..<decoded.length))
                if transcript == nil {
                    return refused("the peer has a different cluster secret" + Self.advice, at: now)
                }
            }
            if isKnocking {
                guard let move = doorkeeper.move(in: decoded.record, toKnockAt: peer) else {
                    return ended(at: now)
                }
                // The peer's newer log has moved this member to another address. Reporting that stops the member only
                // if it is serving. A starting member may run on a copied directory, waiting for its own move.
                return refused(move.description, at: now)
            }
            let hasClaimed: Bool = exchange(&claimsVersion, with: false)
            switch decoded.record {
            case .refused(let acceptor, let reason):
                if !hasClaimed, let logged = Refusal.loggedAddress(in: reason) {
                    (claimsVersion, refusedSince) = (true, refusedSince ?? now)
                    state = .backingOff(until: now + backoff.next())
                    return .closeMisaddressed(logged: logged)
                }
                // The refusal's reason is only text, so derive its cause from the member id and cluster in the
                // acceptor's answer.
                let refusal = doorkeeper.refusal(ofAcceptor: acceptor, dialed: peer)
                return refused(reason, refusal?.cause ?? .other, at: now)
            case .accepted(let acceptor):
                if let refusal = doorkeeper.refusal(ofAcceptor: acceptor, dialed: peer) {
                    return refused(refusal.description, refusal.cause, at: now)
                }
                guard decoded.length == rest.byteCount else { return ended(at: now) }
                state = .open(since: now)
                (refusedSince, isOutdated) = (nil, false)
                seal = transcript?.seal
                guard let transcript, let proof else { return .open }
                return .prove(
                    Handshake.encode(
                        Proof(challenge: proof.challenge, code: transcript.dialerCode)))
            }
        } catch {
            switch error {
            case .notRaft:
                return refused("the peer is not a Raft member; check the address", at: now)
            case .version(let theirs):
                return refused(
                    "the peer uses peer protocol version \(theirs); run compatible releases",
                    at: now)
            case .unproven: return refused("the peer has no cluster secret" + Self.advice, at: now)
            case .malformed: return ended(at: now)
            }
        }
    }

    private static let advice = "; give all members the same secret"

    /// Whether there is a secret that protects the frames.
    @inline(__always)
    package var isSealed: Bool { seal != nil }

    /// The authenticated header of the next frame; nil without a secret, in which case ``FrameCodec`` builds the
    /// header.
    package mutating func sealedHeader(
        for bytes: [UInt8], _ tail: [UInt8] = []
    ) -> (UInt64, UInt64, UInt64, UInt64)? { seal?.header(for: bytes, tail) }

    /// The socket could not be opened, has failed, or was closed by the peer.
    package mutating func ended(at now: MonotonicTime) -> Action {
        switch state {
        case .idle, .backingOff: return .none
        case .dialing, .greeting: break
        case .open(let since): if now - since >= Self.settledAge { backoff.reset() }
        }
        state = .backingOff(until: now + backoff.next())
        return .close
    }

    /// Reconnects with a new handshake, because the identity that this member presents has changed.
    package mutating func introduce(by doorkeeper: Doorkeeper, at now: MonotonicTime) -> Action {
        self.doorkeeper = doorkeeper
        backoff.reset()
        if state == .idle { return .none }
        state = .backingOff(until: now)
        return .close
    }

    /// Stops the link.
    package mutating func stop() -> Action {
        state = .idle
        return .close
    }

    private mutating func dial(at now: MonotonicTime) -> Action {
        state = .dialing(until: now + Self.dialTimeout)
        return .dial
    }

    /// Handles a refused handshake, which persists until some configuration changes, by waiting longer before redialing.
    package mutating func refused(
        _ reason: String, _ cause: TransportRefusal.Cause = .other, at now: MonotonicTime
    ) -> Action {
        state = .backingOff(until: now + backoff.nextAfterRefusal())
        var refusal: TransportRefusal = TransportRefusal(cause, reason)
        refusal.loggedAddress = Refusal.loggedAddress(in: reason)
        isOutdated = refusal.loggedAddress != nil
        refusal.isLasting = isAbandoned && isOutdated
        return .closeRefused(refusal)
    }
}
