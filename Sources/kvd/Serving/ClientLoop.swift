// SPDX-License-Identifier: Apache-2.0

import KVGateway
import Raft
import SwiftRaftPlatform

/// Connects one front end to its sockets, on an I/O thread or on the node's own event loop.
///
/// Confined to that loop.
final class ClientLoop {
    let loop: EventLoop
    /// The buffer that all sockets of the loop are read into.
    let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 64 << 10, alignment: 16)

    private let frontEnd: FrontEnd
    private let sockets = ClientSockets()
    /// nil on the node's loop, where the gateway drives the front end.
    private let queues: ThreadQueues?

    init(_ frontEnd: FrontEnd, loop: EventLoop, queues: ThreadQueues?) {
        self.frontEnd = frontEnd
        self.loop = loop
        self.queues = queues
        frontEnd.sink = sockets
        guard let queues else { return }
        let taker = PhaseTaker { now in
            frontEnd.beginIteration(now: MonotonicTime(nanoseconds: now))
            frontEnd.run(through: queues)
            return Turn(deadline: frontEnd.nextDeadline?.nanoseconds, again: frontEnd.hasWork)
        }
        loop.add(taker, phase: .process)
    }

    deinit { buffer.deallocate() }

    /// Serves a Redis client, or refuses it.
    func accept(_ socket: Socket, from address: SocketAddress, as kind: FrontEnd.Kind) {
        do throws(ConnectionRefusal) {
            try connect(socket, from: address, as: kind) { id throws(SystemError) in
                try ClientConnection(id, socket, self)
            }
        } catch {
            // The socket is new, so its buffer has room.
            if let reply = error.reply { _ = try? socket.write(reply) }
            socket.close()
        }
    }

    /// Opens a connection of the front end.
    /// - Parameter make: Creates the receiver of its replies.
    func connect(
        _ socket: Socket, from address: SocketAddress, as kind: FrontEnd.Kind,
        _ make: (ConnectionID) throws(SystemError) -> any GatewayClient
    ) throws(ConnectionRefusal) {
        catchUp()
        // Redis shows both ends of a Unix socket as its path, with the port 0.
        let path: String? = address.family == .unix ? "\(address.path):0" : nil
        let local = SocketDescription(
            localAddress: path ?? (try? TCP.localAddress(of: socket.descriptor))?.description ?? "",
            descriptor: socket.descriptor.rawValue)
        let id: ConnectionID = try frontEnd.connect(
            address: path ?? address.description, socket: local, kind: kind)
        do throws(SystemError) {
            sockets.add(try make(id))
        } catch {
            frontEnd.disconnected(id)
            throw .tooManyClients
        }
    }

    /// Reads what a Redis client has sent.
    func read(_ connection: ClientConnection) {
        do throws(SystemError) {
            switch try connection.socket.read(into: buffer) {
            case .bytes(let count):
                catchUp()
                frontEnd.received(connection.id, UnsafeRawBufferPointer(rebasing: buffer[..<count]))
            case .endOfFile: frontEnd.inputEnded(connection.id)
            case .wouldBlock, .bufferFull: break
            }
        } catch {
            lost(connection.id)
        }
    }

    /// The longest value that clients may send.
    var maximumValueBytes: Int { frontEnd.maximumValueBytes }

    /// Takes the commands that an HTTP request was translated into.
    func received(_ commands: [UInt8], on id: ConnectionID) {
        catchUp()
        commands.withUnsafeBytes { frontEnd.received(id, $0) }
    }

    /// A client's socket takes output again.
    func writable(_ id: ConnectionID) { frontEnd.writable(id) }

    /// A client's connection is broken.
    func lost(_ id: ConnectionID) {
        frontEnd.disconnected(id)
        sockets.close(id)
    }

    func abandonQueries(of id: ConnectionID) { frontEnd.abandonQueries(of: id) }

    /// Gives the front end the time, and the changes of users and settings that have happened so far.
    private func catchUp() {
        frontEnd.beginIteration(now: MonotonicTime(nanoseconds: loop.now))
        if let queues { frontEnd.takeReplies(from: queues) }
    }
}
