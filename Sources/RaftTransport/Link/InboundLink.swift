// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The life of a connection that a peer holds open to this member to send frames of one channel.
///
/// Does no I/O and reads no clock: every event is a method that returns what to do.
package struct InboundLink: Sendable {
    /// Where in its life a connection is.
    package enum State: Hashable, Sendable {
        /// The dialer's hello is awaited.
        case greeting(until: MonotonicTime)
        /// The dialer has been answered, and has to prove that it knows the secret.
        case proving(until: MonotonicTime)
        /// Frames may come.
        case open(from: MemberID, Frame.Channel)
        /// Nothing of what comes is looked at any more.
        case ended
    }

    /// What to do after bytes have come.
    package enum Action: Hashable, Sendable {
        /// Nothing, until more bytes have come.
        case wait
        /// Send this, drop so many bytes, and ask again: who dials is not known yet.
        case answer([UInt8], consuming: Int)
        /// Send the answer, drop so many bytes, report nothing, and ask again.
        case accept(MemberID, Frame.Channel, answer: [UInt8], consuming: Int)
        /// A frame stands in this range: hand it over, and ask again for what is behind it.
        case receive(MemberID, Frame.Channel, Range<Int>)
        /// Send this and close: it was only asked who is here.
        case tell([UInt8])
        /// Send the answer, if there is one, close, and report it.
        case refuse(MemberID?, answer: [UInt8]?, TransportRefusal)
        /// Close and report it: the peer's bytes are not frames.
        case abort(MemberID, reason: String)
    }

    /// How long a dialer may take to send its hello.
    package static let greetingTimeout = Interval.seconds(2)

    /// Where in its life the connection is.
    package private(set) var state: State
    /// How many bytes the frame takes that has come in part.
    package private(set) var awaitedBytes = 0
    /// What the peer tells of itself, once it is let in.
    package private(set) var contact = ""
    /// Where it says that it is found.
    package private(set) var address = ""
    /// Whether it belongs to no cluster, and this member does: it may have lost its disk.
    package private(set) var isOutsider = false
    /// Set once a dialer that asks to join has proved the secret. Such a connection carries no frames.
    private(set) var joinRequest: JoinRequest?
    /// Set if the connection was only a knock.
    package private(set) var knock: Knock?
    /// The dialer, if it belongs to another cluster and has asked for this member. It has not proved the secret.
    private(set) var foreignCaller: Introduction?

    private let doorkeeper: Doorkeeper
    private var random: SplitMix64
    /// Who was answered and has proved nothing yet.
    private var applicant: (hello: Hello, transcript: Transcript)?
    /// What protects the frames, if there is a secret.
    private var seal: FrameSeal?

    /// Creates a link for a connection that was just accepted.
    /// - Parameters:
    ///   - doorkeeper: Knows who may talk to this member.
    ///   - random: For the challenge; every link needs its own.
    package init(doorkeeper: Doorkeeper, random: SplitMix64, at now: MonotonicTime) {
        self.doorkeeper = doorkeeper
        self.random = random
        state = .greeting(until: now + Self.greetingTimeout)
    }

    /// When `hasTimedOut` must be asked next.
    package var deadline: MonotonicTime? {
        switch state {
        case .greeting(let until), .proving(let until): until
        case .open, .ended: nil
        }
    }

    /// Whether the dialer let its time pass: close without a word.
    package func hasTimedOut(at now: MonotonicTime) -> Bool {
        guard let deadline else { return false }
        return deadline <= now
    }

    /// Bytes have come, or are left after the last action.
    /// - Parameters:
    ///   - bytes: What has come.
    ///   - offset: Where in it begins what was not consumed.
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

    /// The connection has ended; returns the peer that may be gone, if one had been accepted.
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
                // Where there is a secret, who has not proved it may be anybody.
                return refuse(doorkeeper.secret == nil ? hello.sender.member : nil, refusal)
            }
            open(for: hello)
            return .accept(
                hello.sender.member, hello.channel,
                answer: Handshake.encode(.accepted(by: own)), consuming: decoded.length)
        } catch {
            switch error {
            case .notRaft, .unproven:  // The latter only of a proof.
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

    /// The bytes that answer ``joinRequest``.
    func joinReply(_ result: Result<Invitation, MembershipError>) -> [UInt8] {
        seal.map { JoinReply.encode(result, seal: $0) } ?? []
    }

    private mutating func open(for hello: Hello) {
        joinRequest = doorkeeper.joinRequest(in: hello)
        state = joinRequest == nil ? .open(from: hello.sender.member, hello.channel) : .ended
        (contact, address) = (hello.contact, AddressClaim(decoding: hello.address).address)
        isOutsider = hello.sender.cluster == nil && doorkeeper.own.cluster != nil
    }

    /// Says who is here, and what others are to know of it, or of whom it is asked about.
    private mutating func tell(_ hello: Hello, _ bytes: [UInt8]) -> Action {
        state = .ended
        let contact =
            hello.receiver == .highest ? doorkeeper.contact : doorkeeper.contacts[hello.receiver]
        let answer = Handshake.encode(.refused(by: doorkeeper.own, reason: contact ?? ""))
        guard let secret = doorkeeper.secret else { return .tell(answer) }
        let challenge = Challenge(drawnFrom: &random)
        let transcript = Transcript(
            secret.key(for: hello.challenge), hello: bytes, answer: answer, challenge: challenge)
        let proof = Proof(challenge: challenge, code: transcript.acceptorCode)
        return .tell(Handshake.encode(proof) + answer)
    }

    /// Answers a dialer that may know the secret, and proves that this member does.
    private mutating func answer(
        _ hello: Hello, _ bytes: [UInt8], _ secret: ClusterSecret
    ) -> Action {
        var refusal = doorkeeper.refusal(of: hello)
        // This refusal stops the member, so it waits for the proof.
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
            // Who it is, and of which cluster, is not proved: nothing may follow from it.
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
        // Without an answer the dialer calls again soon, in time for this member's next start.
        if case .earlierCluster = refusal {
            return .refuse(member, answer: nil, TransportRefusal(refusal.cause, reason))
        }
        let answer = Answer.refused(by: doorkeeper.own, reason: reason)
        return .refuse(
            member, answer: Handshake.encode(answer), TransportRefusal(refusal.cause, reason))
    }
}
