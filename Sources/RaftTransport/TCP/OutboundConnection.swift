// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// The socket and send queue of a connection to a peer, which drive an ``OutboundLink``. They belong to the event
/// loop's thread.
final class OutboundConnection: IOHandler {
    private let target: PeerTarget
    private unowned let endpoint: TCPEndpoint
    private var link: OutboundLink
    private let queueLimit: Int
    private let maximumLength: Int
    private var output: OutputQueue
    private var answer: [UInt8] = []
    private var connection: (socket: Socket, registration: Registration)?
    private var resolver: Resolver?
    private var dialCount: UInt64 = 0
    private var isScheduled = false
    private var awaitsRoom = false
    private var isCountedOpen = false

    init(
        to target: PeerTarget, channel: Frame.Channel, endpoint: TCPEndpoint,
        doorkeeper: Doorkeeper, random: SplitMix64
    ) {
        self.target = target
        self.endpoint = endpoint
        link = OutboundLink(
            to: target.id, channel: channel, doorkeeper: doorkeeper, random: random)
        queueLimit = TCPTransport.queueLimit(on: channel)
        maximumLength = FrameCodec.maximumLength(on: channel)
        output = OutputQueue(limit: max(queueLimit, FrameSeal.headerLength + maximumLength))
    }

    deinit { connection?.socket.close() }

    var deadline: MonotonicTime? { link.deadline }

    func start() { perform(link.start(at: endpoint.now)) }

    func timePassed(at now: MonotonicTime) { perform(link.timePassed(at: now)) }

    func introduce(by doorkeeper: Doorkeeper) {
        perform(link.introduce(by: doorkeeper, at: endpoint.now))
    }

    /// Redials without waiting for the backoff, because the peer has connected to this member and so is up.
    func peerCame() { perform(link.peerCame(at: endpoint.now)) }

    func stop() {
        resolver?.cancel()
        resolver = nil
        perform(link.stop())
    }

    /// Queues a frame for ``flush()`` to write. A frame that is invalid or cannot be queued is dropped and counted.
    func send(_ frame: Frame) {
        let endpoint = endpoint
        guard frame.byteCount > 0, frame.byteCount <= maximumLength else {
            endpoint.metrics.framesDroppedInvalid += 1
            return
        }
        guard link.takesFrames else {
            endpoint.metrics.framesDroppedUnconnected += 1
            return
        }
        let size = FrameSeal.headerLength + frame.byteCount
        guard output.isEmpty || output.count + size <= queueLimit else {
            endpoint.metrics.framesDroppedQueueFull += 1
            return
        }
        appendHeader(for: frame)
        unsafe frame.head.withUnsafeBytes { unsafe output.append($0) }
        if !frame.tail.isEmpty { output.append(long: frame.tail) }
        endpoint.metrics.framesQueued += 1
        schedule()
    }

    private func appendHeader(for frame: Frame) {
        if link.isSealed, let header = link.sealedHeader(for: frame.head, frame.tail) {
            let words = (
                header.0.littleEndian, header.1.littleEndian, header.2.littleEndian,
                header.3.littleEndian
            )
            unsafe withUnsafeBytes(of: words) { unsafe output.append($0) }
            return
        }
        let header = FrameCodec.header(for: frame.head, frame.tail)
        let words: (UInt64, UInt32) = (header.contents.littleEndian, header.checksum.littleEndian)
        unsafe withUnsafeBytes(of: words) { unsafe output.append($0) }
    }

    /// Writes the queued frames, if the handshake is complete and the socket's send buffer is not full.
    func flush() {
        isScheduled = false
        if link.isOpen && !awaitsRoom { write() }
    }

    func ready(_ events: ReadyEvents) {
        guard let connection else { return }
        switch link.state {
        case .idle, .backingOff: return
        case .dialing: finishConnecting(connection.socket, connection.registration)
        case .greeting, .open:
            if awaitsRoom && events.contains(.writable) { write() }
            if events != .writable { read() }
        }
    }
}

extension OutboundConnection {
    private func finishConnecting(_ socket: Socket, _ registration: Registration) {
        do throws(SystemError) {
            try TCP.finishConnect(socket.descriptor)
        } catch {
            return perform(link.ended(at: endpoint.now))
        }
        do throws(TLSError) {
            if let interest = try socket.shakeHands() {
                return endpoint.loop.modify(registration, interest: interest)
            }
        } catch {
            return failed(error)
        }
        endpoint.loop.modify(registration, interest: .read)
        perform(
            link.connected(
                at: endpoint.now, as: endpoint.doorkeeper,
                calledAt: endpoint.address(calledBy: target.id)))
    }

    /// Handles a TLS failure. It is reported as a refusal, unless the connection was merely lost or TLS is optional.
    private func failed(_ error: TLSError) {
        let isSettled = error.cause != .lost && endpoint.tls?.isOptional != true
        perform(
            isSettled
                ? link.refused("\(error)", at: endpoint.now) : link.ended(at: endpoint.now))
    }

    private func perform(_ action: OutboundLink.Action) {
        guard action != .none else { return }
        endpoint.deadlineChanged()
        switch action {
        case .none: break
        case .dial: dial()
        case .greet(let hello): greet(hello)
        case .open: opened()
        case .prove(let proof):
            greet(proof)
            if link.isOpen { opened() }
        case .close: closeSocket()
        case .closeMisaddressed(let logged):
            closeSocket()
            endpoint.awaitCall(from: target.id, at: logged)
        case .closeRefused(let refusal):
            closeSocket()
            // Each distinct refusal text is reported only once. So extend the text when an address mismatch has
            // proved to be lasting, or the member would not be told.
            let ending: String = refusal.isLasting ? ". The peer does not call this process" : ""
            var reported: TransportRefusal = failure(refusal.cause, refusal.text + ending)
            (reported.loggedAddress, reported.isLasting) = (
                refusal.loggedAddress, refusal.isLasting
            )
            endpoint.reportRefusal(of: target.id, reported)
        }
    }

    private func opened() {
        answer = []
        isCountedOpen = true
        endpoint.metrics.connectionsOpened += 1
        endpoint.report(.connected(target.id, link.channel))
        if !output.isEmpty { schedule() }
    }

    private func failure(_ cause: TransportRefusal.Cause, _ why: String) -> TransportRefusal {
        TransportRefusal(
            cause, "cannot connect to member \(target.id) at \(target.address): \(why)")
    }

    private func schedule() {
        if isScheduled || !link.isOpen || awaitsRoom { return }
        isScheduled = true
        endpoint.schedule(self)
    }

    private func dial() {
        dialCount += 1
        switch target.location {
        case .numeric(let address): connect(to: address)
        case .name(let name):
            let resolver: Resolver = self.resolver ?? Resolver(name, on: endpoint.loop)
            self.resolver = resolver
            if !resolver.isBusy { resolver.resolve { self.resolved($0) } }
        }
    }

    private func resolved(_ result: Result<[SocketAddress], AddressError>) {
        // A name lookup that an earlier, timed-out dial has started also serves the current dial. Otherwise a name
        // that takes longer to resolve than the dial timeout could never be reached.
        guard connection == nil, case .dialing = link.state else { return }
        switch result {
        case .failure(let error):
            endpoint.reportOnce(target.id, failure(.other, "\(error)"))
            perform(link.ended(at: endpoint.now))
        // A name may resolve to several addresses, so successive attempts rotate through them.
        case .success(let addresses):
            // If TLS is optional, stay at each address for four attempts, to try it both with and without TLS.
            let turn = endpoint.tls?.isOptional == true ? dialCount / 4 : dialCount
            connect(to: addresses[Int(turn % UInt64(addresses.count))])
        }
    }

    private func connect(to address: SocketAddress) {
        let descriptor: FileDescriptor
        do throws(SystemError) { descriptor = try TCP.connect(to: address) } catch {
            return perform(link.ended(at: endpoint.now))
        }
        let socket: Socket
        do throws(TLSError) {
            // If TLS is optional, alternate between two attempts with TLS and two without.
            let isPlain = endpoint.tls?.isOptional == true && dialCount & 2 != 0
            socket = try Socket(
                descriptor, to: target.address, isPlain ? nil : endpoint.tls?.context)
        } catch {
            descriptor.close()
            return failed(error)
        }
        do throws(SystemError) {
            try TCPEndpoint.watchOverSilence(of: descriptor)
            let registration = try endpoint.loop.register(
                descriptor, interest: .write, handler: self)
            connection = (socket, registration)
        } catch {
            socket.close()
            perform(link.ended(at: endpoint.now))
        }
    }

    private func greet(_ hello: [UInt8]) {
        guard let socket = connection?.socket else { return }
        do throws(SystemError) {
            // A handshake record fits into a new socket's send buffer, so a partial write counts as a failure.
            if try socket.write(hello) == .bytes(hello.count) { return }
        } catch {}
        perform(link.ended(at: endpoint.now))
    }

    private func read() {
        guard let socket = connection?.socket else { return }
        do throws(SystemError) {
            switch try socket.read(
                appendingTo: &answer, maximum: Handshake.maximumLength)
            {
            case .bytes:
                let answer: [UInt8] = answer
                let action = unsafe link.received(answer.span.bytes, at: endpoint.now)
                perform(action)
            case .wouldBlock, .bufferFull: break
            case .endOfFile: perform(link.ended(at: endpoint.now))
            }
        } catch {
            // In TLS 1.3, the dialer may finish its handshake before the peer rejects its certificate.
            if let failure = socket.failure { return failed(failure) }
            perform(link.ended(at: endpoint.now))
        }
    }

    private func write() {
        guard let connection, !output.isEmpty else { return }
        do throws(SystemError) {
            endpoint.metrics.writes += 1
            endpoint.metrics.bytesSent += UInt64(try output.write(to: connection.socket))
        } catch {
            return perform(link.ended(at: endpoint.now))
        }
        awaitsRoom = !output.isEmpty
        endpoint.loop.modify(
            connection.registration, interest: awaitsRoom ? [.read, .write] : .read)
    }

    private func closeSocket() {
        endpoint.metrics.bytesAbandoned += UInt64(output.count)
        output.removeAll()
        answer = []
        awaitsRoom = false
        if isCountedOpen { endpoint.metrics.connectionsEnded += 1 }
        isCountedOpen = false
        guard let connection else { return }
        self.connection = nil
        endpoint.loop.unregister(connection.registration)
        connection.socket.close()
    }
}
