// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The state machine of an accepted connection, on which a peer sends the frames of one channel.
///
/// Does no I/O and reads no clock: every event is a method that returns what to do.
package struct InboundLink: Sendable {
    /// The phase of the connection.
    package enum State: Hashable, Sendable {
        /// The dialer's hello is awaited.
        case greeting(until: MonotonicTime)
        /// The dialer's hello has been answered, and the dialer has to prove that it knows the cluster secret.
        case proving(until: MonotonicTime)
        /// The handshake is complete, and frames may arrive.
        case open(from: MemberID, Frame.Channel)
        /// The connection has ended, and further bytes are ignored.
        case ended
    }

    /// What the driver must do after bytes have arrived.
    package enum Action: Hashable, Sendable {
        /// Wait for more bytes.
        case wait
        /// Send these bytes, consume the hello, and call `received` again. The dialer is not authenticated yet.
        case answer([UInt8], consuming: Int)
        /// The handshake is complete. Send the answer, consume the given bytes, and call `received` again.
        case accept(MemberID, Frame.Channel, answer: [UInt8], consuming: Int)
        /// Deliver the frame in this range, and call `received` again for the bytes after it.
        case receive(MemberID, Frame.Channel, Range<Int>)
        /// Send these bytes and close the connection: the dialer only asked about a member, and sends no frames.
        case tell([UInt8])
        /// Send the answer if there is one, close the connection, and report the refusal.
        case refuse(MemberID?, answer: [UInt8]?, TransportRefusal)
        /// Close the connection and report the reason: the peer has sent an invalid frame.
        case abort(MemberID, reason: String)
    }

    /// How long a dialer may take to send its hello.
    package static let greetingTimeout = Interval.seconds(2)

    /// The current phase of the connection.
    package private(set) var state: State
    /// The total number of bytes that the partly received frame needs.
    package private(set) var awaitedBytes = 0
    /// The contact string from the peer's hello, such as its client address, once the peer is accepted.
    package private(set) var contact = ""
    /// The address that the peer advertises.
    package private(set) var address = ""
    /// True if the peer belongs to no cluster although this member does. The peer may have lost its disk.
    package private(set) var isOutsider = false
    /// Set once a dialer that asks to join has proved the secret. Such a connection carries no frames.
    private(set) var joinRequest: JoinRequest?
    /// Set if the dialer connected only to say at which address it reaches this member.
    package private(set) var knock: Knock?
    /// The identity that the dialer claims, if it belongs to another cluster and wants to reach this member's id. It is
    /// not authenticated, because the dialer has not proved that it knows the cluster secret.
    private(set) var foreignCaller: Introduction?

    private let doorkeeper: Doorkeeper
    private var random: SplitMix64
    /// The hello and transcript of a dialer that has been answered, but has not proved the secret yet.
    private var applicant: (hello: Hello, transcript: Transcript)?
    /// Authenticates the frames; nil if there is no secret.
    private var seal: FrameSeal?

    /// Creates a link for a connection that was just accepted.
    /// - Parameters:
    ///   - doorkeeper: Decides which dialers are accepted.
    ///   - random: The source of the handshake's challenge. Every link needs its own.
    package init(doorkeeper: Doorkeeper, random: SplitMix64, at now: MonotonicTime) {
        self.doorkeeper = doorkeeper
        self.random = random
        state = .greeting(until: now + Self.greetingTimeout)
    }

    /// The time at which the handshake times out; nil once the handshake is over. Call `hasTimedOut` then.
    package var deadline: MonotonicTime? {
        switch state {
        case .greeting(let until), .proving(let until): until
        case .open, .ended: nil
        }
    }

    /// Whether the handshake has timed out. The driver then closes the connection without an answer.
    package func hasTimedOut(at now: MonotonicTime) -> Bool {
        guard let deadline else { return false }
        return deadline <= now
    }

    /// Processes bytes that have arrived, or that are left after the last action.
    /// - Parameters:
    ///   - bytes: The receive buffer.
    ///   - offset: The offset of the first byte that has not been consumed.
    package mutating func received(_ bytes: RawSpan, at offset: Int) -> Action {
        switch state {
        case .ended: return .wait
        case .greeting:
            if offset == bytes.byteCount { return .wait }
            return greeted(bytes.extracting(offset..<bytes.byteCount))
        case .proving:
            if offset == bytes.byteCount { return .wait }
            return proved(bytes.extracting(offset..<bytes.byteCount))
        case .open(let peer, let channel):
            do throws(FrameViolation) {
                let sealed = try seal?.decode(bytes, at: offset, on: channel)
                let decoded =
                    if let sealed { sealed } else {
                        try FrameCodec.decode(bytes, at: offset, on: channel)
                    }
                switch decoded {
                case .incomplete(let needed):
                    awaitedBytes = needed
                    return .wait
                case .frame(let range): return .receive(peer, channel, range)
                }
            } catch {
                state = .ended
                return .abort(peer, reason: "member \(peer) \(error) on its \(channel) connection")
            }
        }
    }

    /// Records that the connection has closed. Returns the peer if it had been accepted, because it may now be down.
    package mutating func ended() -> MemberID? {
        defer { state = .ended }
        switch state {
        case .open(let peer, _): return peer
        case .greeting, .proving, .ended: return nil
        }
    }

    private mutating func greeted(_ bytes: RawSpan) -> Action {
        let own = doorkeeper.own
        do throws(HandshakeFailure) {
            guard let decoded = try Handshake.decodeHello(bytes) else { return .wait }
            let hello = decoded.record
            if hello.isInquiry, doorkeeper.joinRequest(in: hello) == nil,
                (hello.challenge == nil) == (doorkeeper.secret == nil)
            {
                knock = doorkeeper.knock(in: hello)
                return tell(hello, Handshake.copy(bytes, 0..<decoded.length))
            }
            if case .otherCluster = doorkeeper.refusal(of: hello) { foreignCaller = hello.sender }
            if let secret = doorkeeper.secret, hello.challenge != nil {
                return answer(hello, Handshake.copy(bytes, 0..<decoded.length), secret)
            }
            if let refusal = doorkeeper.refusal(of: hello) {
                // With a secret, the id in an unauthenticated hello cannot be trusted, so do not report it.
                return refuse(doorkeeper.secret == nil ? hello.sender.member : nil, refusal)
            }
            open(for: hello)
            return .accept(
                hello.sender.member, hello.channel,
                answer: Handshake.encode(.accepted(by: own)), consuming: decoded.length)
        } catch {
            switch error {
            case .notRaft, .unproven:  // Only decoding a proof throws `unproven`.
                state = .ended
                let refusal = TransportRefusal(
                    .other, "the peer is not a Raft member; clients must use the client port")
                return .refuse(nil, answer: nil, refusal)
            case .version(let theirs):
                return refuse(nil, .otherVersion(theirs: theirs, member: own.member))
            case .malformed(let failure):
                return refuse(nil, .malformed(failure, member: own.member))
            }
        }
    }

    /// Encodes the authenticated frame that answers the dialer's request to join the cluster.
    func joinReply(_ result: Result<Invitation, MembershipError>) -> [UInt8] {
        seal.map { JoinReply.encode(result, seal: $0) } ?? []
    }

    private mutating func open(for hello: Hello) {
        joinRequest = doorkeeper.joinRequest(in: hello)
        state = joinRequest == nil ? .open(from: hello.sender.member, hello.channel) : .ended
        (contact, address) = (hello.contact, AddressClaim(decoding: hello.address).address)
        isOutsider = hello.sender.cluster == nil && doorkeeper.own.cluster != nil
    }

    /// Answers a dialer that only asks who listens here. The answer has this member's identity, and the contact
    /// string of this member or of the one that the dialer asks about.
    private mutating func tell(_ hello: Hello, _ bytes: [UInt8]) -> Action {
        state = .ended
        let contact =
            hello.receiver == .highest ? doorkeeper.contact : doorkeeper.contacts[hello.receiver]
        let text: String = knock.map(doorkeeper.answer) ?? contact ?? ""
        let answer = Handshake.encode(.refused(by: doorkeeper.own, reason: text))
        guard let secret = doorkeeper.secret else { return .tell(answer) }
        let challenge = Challenge(drawnFrom: &random)
        let transcript = Transcript(
            secret.key(for: hello.challenge), hello: bytes, answer: answer, challenge: challenge)
        let proof = Proof(challenge: challenge, code: transcript.acceptorCode)
        return .tell(Handshake.encode(proof) + answer)
    }

    /// Answers the hello of a dialer that claims to have the secret, and proves that this member has it.
    private mutating func answer(
        _ hello: Hello, _ bytes: [UInt8], _ secret: ClusterSecret
    ) -> Action {
        var refusal = doorkeeper.refusal(of: hello)
        // An `earlierCluster` refusal says that this member has lost its data, and makes it stop. So defer that refusal
        // until the dialer has proved that it knows the cluster secret.
        if case .earlierCluster = refusal { refusal = nil }
        let answer = Handshake.encode(
            refusal.map { .refused(by: doorkeeper.own, reason: $0.description) }
                ?? .accepted(by: doorkeeper.own))
        let challenge = Challenge(drawnFrom: &random)
        let transcript = Transcript(
            secret.key(for: hello.challenge), hello: bytes, answer: answer, challenge: challenge)
        let proof = Proof(challenge: challenge, code: transcript.acceptorCode)
        let reply = Handshake.encode(proof) + answer
        if let refusal {
            state = .ended
            // The dialer's id and cluster are not authenticated, so the report must not make the member act on them.
            return .refuse(nil, answer: reply, TransportRefusal(.other, refusal.description))
        }
        applicant = (hello, transcript)
        if case .greeting(let until) = state { state = .proving(until: until) }
        return .answer(reply, consuming: bytes.count)
    }

    private mutating func proved(_ bytes: RawSpan) -> Action {
        guard let (hello, transcript) = applicant else { return .wait }
        do throws(HandshakeFailure) {
            guard let decoded = try Handshake.decodeProof(bytes) else { return .wait }
            if decoded.record.code == transcript.dialerCode {
                applicant = nil
                if let refusal = doorkeeper.refusal(of: hello) {
                    return refuse(hello.sender.member, refusal)
                }
                seal = transcript.seal
                open(for: hello)
                return .accept(
                    hello.sender.member, hello.channel, answer: [], consuming: decoded.length)
            }
        } catch {}
        state = .ended
        return .refuse(
            nil, answer: nil,
            TransportRefusal(.other, "the peer did not prove that it has the cluster secret"))
    }

    private mutating func refuse(_ member: MemberID?, _ refusal: Refusal) -> Action {
        state = .ended
        let reason = refusal.description
        // Close without an answer, because an explicit refusal would make the dialer back off for longer. This member
        // now stops, and the dialer must reach it again before it bootstraps at its next start.
        if case .earlierCluster = refusal {
            return .refuse(member, answer: nil, TransportRefusal(refusal.cause, reason))
        }
        let answer = Answer.refused(by: doorkeeper.own, reason: reason)
        return .refuse(
            member, answer: Handshake.encode(answer), TransportRefusal(refusal.cause, reason))
    }
}
