// SPDX-License-Identifier: Apache-2.0

import KVGateway
import KVStateMachine
import KVWeb
import SwiftRaftPlatform

/// Owns the socket of one HTTP client, and the ``WebSession`` that translates between the client and the gateway.
///
/// It is confined to its event loop's thread.
final class HTTPConnection: IOHandler, GatewayClient {
    let id: ConnectionID
    private let socket: Socket
    private unowned let server: HTTPServer
    private var registration: Registration?
    private var session = WebSession(maximumValueBytes: KVStore.maximumValueBytes)
    private var gatewayInterest = ConnectionInterest(reads: true, writes: false)
    private var interest = ConnectionInterest(reads: true, writes: false)
    /// True while the connection is registered with the gateway.
    private var isConnected = true
    /// The time, in seconds, until which the rest of a rejected request is drained (lingering close).
    private var lingersUntil: UInt64?
    /// True if the connection is in the server's list of connections to flush in this event-loop iteration.
    var isDirty = false

    /// The time that a client may need to notice that its request was rejected.
    private static let lingerSeconds: UInt64 = 2

    /// Registers the client's socket with the event loop for reading.
    init(_ id: ConnectionID, _ socket: Socket, _ server: HTTPServer) throws(SystemError) {
        self.id = id
        self.socket = socket
        self.server = server
        session.date = HTTPServer.date
        registration = try server.loop.register(
            socket.descriptor, interest: .read, handler: self)
    }

    /// True if the connection is idle, so the server may close it to admit a new one.
    var isIdle: Bool { session.isIdle }
    /// True while the client has sent only part of a request.
    var isReceiving: Bool { session.isReceiving }
    /// True if the client has not read all of a response, or receives an event stream, which it can resume after
    /// reconnecting.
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
                session.setMaximumValueBytes(server.clients.maximumValueBytes)
                session.received(
                    UnsafeRawBufferPointer(rebasing: server.clients.buffer[..<count]), server.site)
                pass()
            // A client that has half-closed the connection still expects any pending response.
            case .endOfFile:
                guard !session.inputEnded() else { return close() }
                if isConnected { server.clients.abandonQueries(of: id) }
            case .wouldBlock, .bufferFull: break
            }
        } catch {
            close()
        }
    }

    /// Forwards the session's commands to the gateway, and its question about the member to the server.
    private func pass() {
        let commands = session.takeCommands()
        if !commands.isEmpty, isConnected { server.clients.received(commands, on: id) }
        if let question = session.takeQuestion() {
            server.answer(question) { [weak self] answer in
                guard let self else { return }
                session.answer(answer)
                server.lookAfter(self)
            }
        }
    }

    /// Sends pending output, and resumes the work that waited for it. Call it after the gateway's flush.
    /// - Returns: True if the gateway has work to do.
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

    /// Closes the connection, after a lingering period if the request was rejected. If the client sent more data to a
    /// closed socket, the TCP reset would make its operating system discard the response.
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

    /// Closes the connection if its client has timed out or the lingering period has ended.
    /// - Parameter date: The `Date` of responses until the next call.
    func look(at date: String) {
        session.date = date
        if session.isOverdue(at: server.seconds)
            || lingersUntil.map({ $0 <= server.seconds }) ?? false
        {
            if let response = session.tooSlow { _ = try? socket.write(response) }
            close()
        } else if session.hasOutput {
            server.lookAfter(self)
        }
    }

    /// Closes the connection. Do not call it during the gateway's flush.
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

    func endOutput() -> Bool { false }

    func end() {
        guard isConnected else { return }
        isConnected = false
        session.gatewayEnded()
        server.lookAfter(self)
    }
}
