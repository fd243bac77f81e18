// SPDX-License-Identifier: Apache-2.0

import KVGateway
import KVWeb
import SwiftRaftPlatform

/// Serves the HTTP connections of one ``ClientLoop``. Each sends its requests as commands over a connection of the front end.
///
/// Confined to that loop, except for ``accept(_:from:)``.
final class HTTPServer {
    let clients: ClientLoop
    /// The host names and origins that are accepted.
    private(set) var site: WebSite

    /// Confined to ``applyLoop``.
    private let reporter: MemberReporter
    private let applyLoop: EventLoop
    private let names: [String]
    private let maximumConnections: Int
    private var connections: [HTTPConnection] = []
    /// The connections that have something to send or to hand over.
    private var dirty: [HTTPConnection] = []
    private var nextCheck: UInt64 = 0

    /// The most connections of all loops: far more than a large dashboard and its scrapers need.
    private static let connectionLimit = 1024
    private static let checkNanoseconds: UInt64 = 1_000_000_000

    /// - Parameters:
    ///   - names: The host names of the member, besides its addresses.
    ///   - serverCount: The number of servers that share the limit on connections.
    init(
        _ clients: ClientLoop, _ reporter: MemberReporter, on applyLoop: EventLoop, names: [String],
        sharingWith serverCount: Int
    ) {
        self.clients = clients
        self.reporter = reporter
        self.applyLoop = applyLoop
        self.names = names
        maximumConnections = Self.connectionLimit / serverCount
        site = WebSite(names: names)
        loop.add(PhaseTaker { [unowned self] now in flush(now) }, phase: .flush)
    }

    var loop: EventLoop { clients.loop }

    /// Seconds on the monotonic clock.
    var seconds: UInt64 { loop.now / 1_000_000_000 }

    /// The current time for the `Date` header.
    static var date: String { Timestamp(milliseconds: SystemClock.wallMilliseconds()).httpDate }

    /// Serves a client, or refuses it if there are too many. Call it from any thread.
    func accept(_ socket: Socket, from address: SocketAddress) {
        updateSite()
        loop.execute { [self] in admit(socket, from: address) }
    }

    /// Finds the answer to a question, and calls back on this loop.
    func answer(_ question: WebQuestion, _ body: @escaping (WebAnswer) -> Void) {
        applyLoop.execute { [self] in
            reporter.answer(question) { [self] answer in loop.execute { body(answer) } }
        }
    }

    /// Has a connection flushed at the end of the iteration.
    func lookAfter(_ connection: HTTPConnection) {
        guard !connection.isDirty else { return }
        connection.isDirty = true
        dirty.append(connection)
    }

    /// A connection has ended.
    func forget(_ connection: HTTPConnection) { connections.removeAll { $0 === connection } }

    private func admit(_ socket: Socket, from address: SocketAddress) {
        if connections.count >= maximumConnections {
            // A newcomer may be a health check, so an old connection makes room. The newest may look idle only because they
            // have not been read yet.
            let idle = connections.dropLast(maximumConnections / 4).first { $0.isIdle }
            let waiting = idle ?? connections.first { $0.isReceiving || $0.isIdle }
            (waiting ?? connections.last { $0.isLasting })?.close()
        }
        do throws(ConnectionRefusal) {
            guard connections.count < maximumConnections else { throw .tooManyClients }
            try clients.connect(socket, from: address, as: .http) { [self] id throws(SystemError) in
                let connection = try HTTPConnection(id, socket, self)
                connections.append(connection)
                return connection
            }
        } catch {
            // The socket is new, so its buffer has room.
            _ = try? socket.write(WebSession.response(refusing: error))
            socket.close()
        }
    }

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
        if now >= nextCheck {
            nextCheck = now + Self.checkNanoseconds
            updateSite()
            let date: String = Self.date
            for connection in connections { connection.look(at: date) }
            // A connection that was too slow has left the front end.
            hasWork = true
        }
        return Turn(deadline: nextCheck, again: hasWork || !dirty.isEmpty)
    }

    /// Learns the addresses of the other members' dashboards, which may send requests to this one.
    private func updateSite() {
        applyLoop.execute { [self] in
            let pages = reporter.pages
            loop.execute { [self] in
                site = WebSite(names: names, pages: pages)
            }
        }
    }
}
