// SPDX-License-Identifier: Apache-2.0

import KVGateway
import Raft
import RaftSimulation

/// Owns the sockets of one front end: the input that it has not read, and the output that it has written.
///
/// Like a full socket, a socket sometimes takes only a part of a write.
final class SimulatedSockets: ConnectionSink {
    /// The simulator's number for a client connection.
    typealias Stream = SimulatedConnections.Connection

    private enum Peer {
        case connected
        /// The client has closed its end. The front end learns that when it has read all input.
        case closing
        /// The front end has been told that the input has ended.
        case closed
        /// The connection is broken. The front end learns that even if it does not read.
        case broken
    }

    private final class Socket {
        let stream: Stream
        let kind: FrontEnd.Kind
        /// nil until the front end has accepted the connection.
        var id: ConnectionID?
        var unread: [[UInt8]] = []
        var interest = ConnectionInterest(reads: true, writes: false)
        var peer = Peer.connected

        init(_ stream: Stream, _ kind: FrontEnd.Kind) {
            self.stream = stream
            self.kind = kind
        }

        var isReady: Bool {
            id == nil || peer == .broken || interest.writes
                || interest.reads && (!unread.isEmpty || peer == .closing)
        }
    }

    private var sockets: [Socket] = []
    private var outputs: [ServerOutput] = []
    private var random: SplitMix64

    init(random: SplitMix64) { self.random = random }

    /// True if polling the sockets would wake their thread.
    var isAnyReady: Bool { sockets.contains(where: \.isReady) }

    /// True if all input has been read, and the sockets of clients that have left are closed.
    var isIdle: Bool { sockets.allSatisfy { $0.peer == .connected && $0.unread.isEmpty } }

    // MARK: The clients' side

    func connected(_ stream: Stream, kind: FrontEnd.Kind = .client) {
        sockets.append(Socket(stream, kind))
    }

    /// Does nothing unless the stream leads to one of these sockets.
    func received(_ bytes: [UInt8], on stream: Stream) {
        sockets.first { $0.stream == stream }?.unread.append(bytes)
    }

    /// Does nothing unless the stream leads to one of these sockets.
    func disconnected(_ stream: Stream) {
        guard let socket = sockets.first(where: { $0.stream == stream }) else { return }
        socket.peer = random.next(below: 2) == 0 ? .closing : .broken
    }

    /// Moves what was written or closed to the end of `all`.
    func takeOutputs(into all: inout [ServerOutput]) {
        all += outputs
        outputs.removeAll(keepingCapacity: true)
    }

    // MARK: The front end's side

    /// Reports the ready sockets to the front end, as polling them would.
    /// - Parameter queues: The queues of an I/O thread; nil on the event loop.
    func poll(for frontEnd: FrontEnd, queues: DelayedQueues?) {
        for socket in sockets where socket.isReady {
            socket.id =
                socket.id
                ?? (try? frontEnd.connect(address: "127.0.0.1:\(socket.stream)", kind: socket.kind))
            guard let id = socket.id else {
                close(socket)
                continue
            }
            if socket.interest.writes { frontEnd.writable(id) }
            if socket.interest.reads {
                if let queues { frontEnd.takeReplies(from: queues) }
                read(socket, id, into: frontEnd)
            }
            if socket.peer == .broken {
                frontEnd.disconnected(id)
                close(socket)
            }
        }
    }

    private func read(_ socket: Socket, _ id: ConnectionID, into frontEnd: FrontEnd) {
        for bytes in socket.unread { bytes.withUnsafeBytes { frontEnd.received(id, $0) } }
        socket.unread.removeAll()
        guard socket.peer == .closing else { return }
        socket.peer = .closed
        frontEnd.inputEnded(id)
    }

    func write(_ bytes: UnsafeRawBufferPointer, to connection: ConnectionID) -> Int? {
        guard let socket = socket(connection), socket.peer != .broken else { return nil }
        let isFull = bytes.count > 1 && random.next(below: 16) == 0
        let count = isFull ? Int(random.next(below: UInt64(bytes.count))) : bytes.count
        outputs.append(.send(socket.stream, Array(bytes[..<count])))
        return count
    }

    func wait(for interest: ConnectionInterest, on connection: ConnectionID) {
        socket(connection)?.interest = interest
    }

    func expectEnd(of connection: ConnectionID) {}

    func close(_ connection: ConnectionID) {
        if let socket = socket(connection) { close(socket) }
    }

    private func close(_ socket: Socket) {
        outputs.append(.close(socket.stream))
        sockets.removeAll { $0 === socket }
    }

    private func socket(_ id: ConnectionID) -> Socket? { sockets.first { $0.id == id } }
}
