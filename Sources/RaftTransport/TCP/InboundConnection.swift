// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// An accepted peer socket, which drives an ``InboundLink``. It belongs to the event loop's thread.
final class InboundConnection: IOHandler {
    /// The host the connection comes from.
    let host: String
    private unowned let endpoint: TCPEndpoint
    private var link: InboundLink
    private var input: IOBuffer
    private var connection: (socket: Socket, registration: Registration)?

    init(
        _ socket: Socket, from address: SocketAddress, endpoint: TCPEndpoint,
        doorkeeper: Doorkeeper
    ) throws(SystemError) {
        host = address.host
        self.endpoint = endpoint
        link = InboundLink(
            doorkeeper: doorkeeper, random: SplitMix64(seed: SystemRandom.uint64()),
            at: endpoint.now)
        // Leave space for the longest frame plus the start of the next, which the same read may return.
        input = IOBuffer(
            limit: FrameSeal.headerLength + FrameCodec.maximumLength(on: .bulk) + 1 << 20)
        let registration = try endpoint.loop.register(
            socket.descriptor, interest: .read, handler: self)
        connection = (socket, registration)
    }

    deinit { connection?.socket.close() }

    var deadline: MonotonicTime? { link.deadline }

    /// The peer and channel of a connection whose handshake succeeded.
    var origin: (peer: MemberID, channel: Frame.Channel)? {
        switch link.state {
        case .open(let peer, let channel): (peer, channel)
        case .greeting, .proving, .ended: nil
        }
    }

    /// The contact string from the peer's handshake, such as its client address.
    var contact: String { link.contact }

    /// True if the peer belongs to no cluster although this member does. The peer may have lost its disk.
    var isOutsider: Bool { link.isOutsider }

    /// The address that the peer advertises.
    var address: String { link.address }

    /// Whether the dialer has sent its hello, which may not be authenticated yet.
    var hasSaidHello: Bool {
        if case .greeting = link.state { false } else { true }
    }

    func hasTimedOut(at now: MonotonicTime) -> Bool { link.hasTimedOut(at: now) }

    /// Closes the socket. The caller must also remove the connection from the endpoint.
    func close() {
        _ = link.ended()
        guard let connection else { return }
        self.connection = nil
        endpoint.loop.unregister(connection.registration)
        connection.socket.close()
    }

    /// Sends the result of a join request and closes the connection, unless it is already closed.
    func finishJoin(_ result: Result<Invitation, MembershipError>) {
        guard connection != nil else { return }
        _ = write(link.joinReply(result))
        endpoint.ended(self)
    }

    func ready(_ events: ReadyEvents) {
        guard let socket = connection?.socket else { return }
        do throws(SystemError) {
            // Read only once, for fairness to other sockets. The loop reports the remaining bytes in its next
            // iteration.
            switch try input.readOnce(from: socket) {
            case .bytes: process()
            case .wouldBlock: break
            case .endOfFile, .bufferFull: endpoint.ended(self)
            }
        } catch {
            endpoint.ended(self)
        }
    }

    private func process() {
        while true {
            var consumed = 0
            let action = input.withReadableBytes { receiveFrames($0, &consumed) }
            switch action {
            case .accept(_, _, _, let length), .answer(_, let length): consumed += length
            case .wait, .receive, .tell, .refuse, .abort: break
            }
            input.consume(consumed)
            switch action {
            case .wait:
                // Reserve space for the rest of a long frame at once. Growing the buffer in steps would copy it
                // repeatedly.
                let missing = link.awaitedBytes - input.count
                if missing > 64 << 10 { _ = input.reserve(missing + 64 << 10) }
                return
            case .receive: return
            case .answer(let answer, _):
                guard write(answer) else { return endpoint.ended(self) }
            case .accept(let peer, let channel, let answer, _):
                if let request = link.joinRequest { return endpoint.join(request, from: self) }
                endpoint.admit(self, from: peer, on: channel)
                guard write(answer) else { return endpoint.ended(self) }
            case .tell(let answer):
                if let knock = link.knock { endpoint.take(knock) }
                _ = write(answer)
                return endpoint.ended(self)
            case .refuse(let member, let answer, let refusal):
                if let caller = link.foreignCaller {
                    endpoint.shared.note(foreignCaller: caller, at: endpoint.now)
                }
                if let answer { _ = write(answer) }
                return endpoint.refused(self, claiming: member, refusal)
            case .abort(let peer, let reason):
                return endpoint.aborted(self, from: peer, reason)
            }
        }
    }

    /// Delivers all complete frames, and returns the first action that is not a frame.
    private func receiveFrames(_ bytes: RawSpan, _ consumed: inout Int) -> InboundLink.Action {
        let endpoint = endpoint
        while true {
            let action = link.received(bytes, at: consumed)
            guard case .receive(let peer, let channel, let range) = action else { return action }
            consumed = range.upperBound
            endpoint.received(
                Frame(peer: peer, channel: channel, copying: bytes.extracting(range)))
        }
    }

    private func write(_ answer: [UInt8]) -> Bool {
        guard let socket = connection?.socket else { return false }
        if answer.isEmpty { return true }
        do throws(SystemError) {
            // A handshake record fits into a new socket's send buffer, so a partial write counts as a failure.
            return try socket.write(answer) == .bytes(answer.count)
        } catch {
            return false
        }
    }
}
