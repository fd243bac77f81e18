// SPDX-License-Identifier: Apache-2.0

import KVServer
import KVStateMachine
import KVWeb
import Platform

/// The socket of a client that speaks HTTP: between it and the gateway stands a ``WebSession``.
///
/// Confined to the loop.
final class HTTPConnection: IOHandler, GatewayClient {
    let id: ConnectionID
    private let socket: Socket
    private unowned let server: HTTPServer
    private var registration: Registration?
    private var session = WebSession(maximumValueBytes: KVStore.maximumValueBytes)
    private var gatewayInterest = ConnectionInterest(reads: true, writes: false)
    private var interest = ConnectionInterest(reads: true, writes: false)
    /// Whether the gateway knows the connection.
    private var isConnected = true
    /// Until when, in seconds, the rest of a refused request is taken.
    private var lingersUntil: UInt64?
    /// Whether it is in the server's list of those to look after in this turn.
    var isDirty = false

    /// So long a client may need to notice that it is refused.
    private static let lingerSeconds: UInt64 = 2

    /// Begins to listen to a client.
    init(_ id: ConnectionID, _ socket: Socket, _ server: HTTPServer) throws(SystemError) {
        self.id = id
        self.socket = socket
        self.server = server
        registration = try server.loop.register(
            socket.descriptor, interest: .read, handler: self)
    }

    /// Whether it may be closed to make room.
    var isIdle: Bool { session.isIdle }
    /// Whether its client has not finished a request that it began.
    var isReceiving: Bool { session.isReceiving }
    /// Whether its client leaves a response lying, or gets events: with those it can go on where it was.
    var isLasting: Bool { session.hasOutput || session.isWatching }

    func ready(_ events: ReadyEvents) {
        if !events.isDisjoint(with: [.hangup, .error]) { return close() }
        if events.contains(.readable) { read() }
        server.lookAfter(self)
    }

    private func read() {
        do throws(SystemError) {
            switch try socket.read(into: server.clients.buffer) {
            case .bytes(let count):
                session.received(
                    UnsafeRawBufferPointer(rebasing: server.clients.buffer[..<count]), server.site)
                pass()
            // Who has said all still wants to hear the answer, if there is one to come.
            case .endOfFile: if session.inputEnded() { close() }
            case .wouldBlock, .bufferFull: break
            }
        } catch {
            close()
        }
    }

    /// Hands over what the client wants of the gateway or the member.
    private func pass() {
        let commands = session.takeCommands()
        if !commands.isEmpty, isConnected { server.clients.received(commands, on: id) }
        if let question = session.takeQuestion() {
            server.answer(question) { [weak self] report in
                guard let self else { return }
                session.answer(report)
                server.lookAfter(self)
            }
        }
    }

    /// Sends what there is, and goes on with what waited for that. After the gateway's flush.
    /// - Returns: Whether the gateway has something to do.
    func flush() -> Bool {
        guard registration != nil else { return false }
        while session.hasOutput {
            guard let count = session.send({ socket.writeSome($0) }) else {
                close()
                return true
            }
            if count == 0 { break }
        }
        if session.isClosing, !session.hasOutput { return finish() }
        var hasWork = false
        if gatewayInterest.writes, session.takesReplies, isConnected {
            server.clients.writable(id)
            hasWork = true
        }
        if session.hasUnread { session.goOn(server.site) }
        if session.hasCommands {
            pass()
            hasWork = true
        }
        let wanted = ConnectionInterest(
            reads: session.wantsInput && gatewayInterest.reads, writes: session.hasOutput)
        if wanted != interest, let registration {
            interest = wanted
            server.loop.modify(registration, interest: Interest(wanted))
        }
        return hasWork
    }

    /// Closes the connection, at once or when the client has heard that it is refused: what it sends into a closed
    /// connection would make its system drop the response.
    private func finish() -> Bool {
        guard session.hasRefusedInput, !session.isBroken else {
            close()
            return true
        }
        guard lingersUntil == nil else { return false }
        lingersUntil = server.seconds + Self.lingerSeconds
        try? socket.shutdownWrite()
        leaveGateway()
        if let registration { server.loop.modify(registration, interest: .read) }
        return true
    }

    /// Closes the connection if its client is too slow.
    func look() {
        if session.isOverdue(at: server.seconds)
            || lingersUntil.map({ $0 <= server.seconds }) ?? false
        {
            if let response = session.tooSlow { _ = try? socket.write(response) }
            close()
        } else if session.hasOutput {
            server.lookAfter(self)
        }
    }

    /// Ends the connection. Not within the gateway's flush.
    func close() {
        leaveGateway()
        guard let registration else { return }
        self.registration = nil
        server.loop.unregister(registration)
        socket.close()
        server.forget(self)
    }

    private func leaveGateway() {
        guard isConnected else { return }
        isConnected = false
        server.clients.lost(id)
    }

    func take(_ bytes: UnsafeRawBufferPointer) -> Int? {
        server.lookAfter(self)
        return session.replied(bytes)
    }

    func wait(for interest: ConnectionInterest) {
        gatewayInterest = interest
        server.lookAfter(self)
    }

    func expectEnd() {}

    func end() {
        guard isConnected else { return }
        isConnected = false
        session.gatewayEnded()
        server.lookAfter(self)
    }
}
