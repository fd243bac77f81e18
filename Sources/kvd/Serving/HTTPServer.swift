// SPDX-License-Identifier: Apache-2.0

import KVServer
import KVWeb
import Platform

/// Serves clients by HTTP, on the loop it shares with the member.
///
/// Confined to the loop. Each has a connection of the gateway behind it, to which its requests go as commands.
final class HTTPServer: @unchecked Sendable {
    let loop: EventLoop
    let clients: ClientServer
    let reporter: MemberReporter
    /// Who may speak to this member.
    private(set) var site: WebSite
    /// What is read from a socket.
    let buffer: UnsafeMutableRawBufferPointer

    private let names: [String]
    private var connections: [HTTPConnection] = []
    /// Those that have something to send or to hand over.
    private var dirty: [HTTPConnection] = []
    private var flusher: PhaseTaker?
    private var nextLook: UInt64 = 0

    /// The most connections at a time: as many again as a large dashboard and its scrapers need.
    private static let maximumConnections = 1024
    private static let lookNanoseconds: UInt64 = 1_000_000_000

    /// - Parameter names: By which the member may be called, besides addresses.
    init(_ clients: ClientServer, _ reporter: MemberReporter, names: [String], loop: EventLoop) {
        self.clients = clients
        self.reporter = reporter
        self.names = names
        self.loop = loop
        site = WebSite(names: names)
        buffer = .allocate(byteCount: 64 << 10, alignment: 16)
    }

    deinit { buffer.deallocate() }

    /// Seconds on a clock that never steps.
    var seconds: UInt64 { loop.now / 1_000_000_000 }

    /// Takes part in the loop's turns: to be called after the clients' server does, whose replies it sends on.
    func start() {
        let flusher = PhaseTaker { [unowned self] now in flush(now) }
        self.flusher = flusher
        loop.add(flusher, phase: .flush)
    }

    /// Takes a client in, or sends it away if there are too many.
    func accept(_ socket: Socket, from address: SocketAddress) {
        learnPages()
        if connections.count >= Self.maximumConnections {
            // Rather somebody who has long been about to ask than whoever comes now, perhaps to see whether all is well.
            // The newest may look idle only because they were not read yet.
            let idle = connections.dropLast(Self.maximumConnections / 4).first { $0.isIdle }
            let waiting = idle ?? connections.first { $0.isReceiving || $0.isIdle }
            (waiting ?? connections.last { $0.isLasting })?.close()
        }
        let isTaken =
            connections.count < Self.maximumConnections
            && clients.connect(from: address) { [self] id throws(SystemError) in
                let connection = try HTTPConnection(id, socket, self)
                clients.endWithProof(id)
                connections.append(connection)
                return connection
            }
        if !isTaken {
            // Best effort: the socket is new, its buffer empty.
            _ = try? socket.write(WebSession.tooManyClients)
            socket.close()
        }
    }

    /// Sends what a connection has to send, and hands over what it wants, when the turn is flushed.
    func lookAfter(_ connection: HTTPConnection) {
        guard !connection.isDirty else { return }
        connection.isDirty = true
        dirty.append(connection)
    }

    /// A connection has ended.
    func forget(_ connection: HTTPConnection) { connections.removeAll { $0 === connection } }

    private func flush(_ now: UInt64) -> Turn {
        guard !connections.isEmpty || !dirty.isEmpty else { return .idle }
        var hasWork = false
        let flushed = dirty
        dirty.removeAll(keepingCapacity: true)
        for connection in flushed {
            connection.isDirty = false
            if connection.flush() { hasWork = true }
        }
        guard !connections.isEmpty else { return Turn(again: hasWork) }
        if now >= nextLook {
            nextLook = now + Self.lookNanoseconds
            learnPages()
            reporter.lookAfterBackups()
            for connection in connections { connection.look() }
        }
        return Turn(deadline: nextLook, again: hasWork || !dirty.isEmpty)
    }

    /// Pages of other members may speak to this one as soon as it knows where they are.
    private func learnPages() {
        site = WebSite(names: names, pages: reporter.pages)
    }
}
