// SPDX-License-Identifier: Apache-2.0

import KVGateway
import SwiftRaftPlatform

/// The clients of one front end, by their connection ids.
///
/// Confined to the loop.
final class ClientSockets: ConnectionSink {
    /// By `ConnectionID.index`.
    private var clients: [(any GatewayClient)?] = []

    /// Takes a client in.
    func add(_ client: any GatewayClient) {
        let index = Int(client.id.index)
        while clients.count <= index { clients.append(nil) }
        clients[index] = client
    }

    /// Ends a connection; the gateway knows.
    func close(_ id: ConnectionID) {
        guard let client = client(id) else { return }
        clients[Int(id.index)] = nil
        client.end()
    }

    func write(_ bytes: UnsafeRawBufferPointer, to id: ConnectionID) -> Int? {
        client(id)?.take(bytes)
    }

    func expectEnd(of id: ConnectionID) { client(id)?.expectEnd() }

    func endOutput(of id: ConnectionID) -> Bool { client(id)?.endOutput() ?? false }

    func wait(for interest: ConnectionInterest, on id: ConnectionID) {
        client(id)?.wait(for: interest)
    }

    private func client(_ id: ConnectionID) -> (any GatewayClient)? {
        let index = Int(id.index)
        guard index < clients.count, let client = clients[index], client.id == id else {
            return nil
        }
        return client
    }
}

/// The socket of a client that speaks Redis' protocol.
final class ClientConnection: IOHandler, GatewayClient {
    let id: ConnectionID
    let socket: Socket
    private let server: ClientLoop
    private var registration: Registration?

    /// Begins to listen to a client.
    init(_ id: ConnectionID, _ socket: Socket, _ server: ClientLoop) throws(SystemError) {
        self.id = id
        self.socket = socket
        self.server = server
        registration = try server.loop.register(socket.descriptor, interest: .read, handler: self)
    }

    func ready(_ events: ReadyEvents) {
        // Neither direction works any more: nobody is there to answer.
        if !events.isDisjoint(with: [.hangup, .error]) { return server.lost(id) }
        if events.contains(.readable) { server.read(self) }
        if events.contains(.writable) { server.writable(id) }
    }

    func take(_ bytes: UnsafeRawBufferPointer) -> Int? { socket.writeSome(bytes) }

    func wait(for interest: ConnectionInterest) {
        if let registration { server.loop.modify(registration, interest: Interest(interest)) }
    }

    func expectEnd() { try? TCP.holdOutput(socket.descriptor) }

    func endOutput() -> Bool { (try? socket.shutdownWrite()) != nil }

    func end() {
        if let registration { server.loop.unregister(registration) }
        registration = nil
        socket.close()
    }
}

extension Socket {
    /// Writes what a client's socket takes at once; nil if the client is gone, and with it whom this is owed to.
    func writeSome(_ bytes: UnsafeRawBufferPointer) -> Int? {
        do throws(SystemError) {
            switch try write(bytes) {
            case .bytes(let count): return count
            case .wouldBlock: return 0
            }
        } catch {
            return nil
        }
    }
}

extension Interest {
    /// What a socket is watched for.
    init(_ interest: ConnectionInterest) {
        self = []
        if interest.reads { insert(.read) }
        if interest.writes { insert(.write) }
    }
}
