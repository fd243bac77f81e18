// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The logic of a ``ClientService``, without I/O.
///
/// In each event-loop iteration, a driver reports socket events, passes `takeWork(at:)` to its node, reports the
/// node's replies, and performs the actions of `flush(at:)`. Sockets and the simulator both drive it.
package struct ServiceEngine {
    package enum Action {
        case send(Int, [UInt8])
        case close(Int)
    }

    private static let handshakeTimeout = Interval.seconds(5)
    /// While requests arrive, the leader and member addresses that clients are told are refreshed at this interval.
    private static let statusInterval = Interval.milliseconds(100)

    /// True once the node serves requests. Until then, clients are sent to other members.
    package var isReady = false
    private let secret: ClientSecret?
    private let options: ClientServiceOptions
    private let gate: any RequestGate
    private let version: UInt16
    private let clientAddress: (Peer, _ own: Peer?) -> String?
    private let random: () -> UInt64
    private var connections: [Int: ServiceConnection] = [:]
    /// The connections whose handshake is incomplete, oldest first.
    private var handshakes: [ServiceConnection] = []
    /// The connections that may have output.
    private var scheduled: [ServiceConnection] = []
    private var work = ServiceWork()
    private var directory: ServiceDirectory?
    /// The active machine version in the node's latest status. It is used only to explain why the node has rejected a
    /// command.
    private var machineVersion: MachineVersion?
    private var nextStatus = MonotonicTime.zero
    private var wantsStatus = false
    private var awaitsStatus = false
    /// The clients' pending requests for the cluster status. The first `statusRequestsDue` of them arrived before the
    /// service last asked the node for its status, so the node's answer can be sent to them.
    private var statusRequests: [ServiceWork.Ticket] = []
    private var statusRequestsDue: Int = 0
    private(set) var backlog: ResponseBacklog = ResponseBacklog()
    private var pacer: CommandPacer
    private var lastFlush: MonotonicTime = .zero
    private var refusals: RefusalReporter
    private var requestCounts: (commands: Int, queries: Int) = (0, 0)

    /// - Parameters:
    ///   - version: The highest protocol version. Tests lower it.
    ///   - outputEstimate: The size that is assumed for the first outputs of a connection.
    ///   - clientAddress: Returns the address of a member's service, given that member and this one.
    ///   - random: The source of nonces.
    package init<Machine: StateMachine & ~Copyable>(
        for _: Machine.Type, secret: ClientSecret?, options: ClientServiceOptions,
        version: UInt16 = ClientWire.version, outputEstimate: Int = 0,
        authorize: @escaping (ClientIdentity, ClientRequest<Machine.Command>) -> Bool = { _, _ in
            true
        },
        clientAddress: @escaping (Peer, _ own: Peer?) -> String?, random: @escaping () -> UInt64
    ) {
        self.secret = secret
        self.version = version
        pacer = CommandPacer(firstEstimate: outputEstimate)
        refusals = RefusalReporter(options.observe)
        self.options = options
        gate = MachineGate<Machine>(authorize: authorize)
        self.clientAddress = clientAddress
        self.random = random
    }

    /// The time of the next flush, unless an event comes first.
    package var deadline: MonotonicTime? {
        if pacer.canRelease(backlog) { return lastFlush }
        let handshake: MonotonicTime? = handshakes.first?.handshakeDeadline
        return backlog.deadline.map { min($0, handshake ?? $0) } ?? handshake
    }

    package var metrics: ClientServiceMetrics {
        ClientServiceMetrics(
            connections: connections.count - handshakes.count, unsentBytes: backlog.totalBytes,
            commands: requestCounts.commands, queries: requestCounts.queries,
            refusals: refusals.counts)
    }

    // MARK: Connections

    /// Takes a new connection. At the connection limit, it replaces the oldest incomplete handshake or is closed.
    package mutating func connected(
        _ id: Int, from client: ClientIdentity = ClientIdentity(address: ""), at now: MonotonicTime
    ) {
        refusals.advance(to: now)
        let connection: ServiceConnection = ServiceConnection(
            id, client: client, version: version, handshakeDeadline: now + Self.handshakeTimeout)
        connections[id] = connection
        handshakes.append(connection)
        if connections.count > options.maximumConnections, let oldest = handshakes.first {
            oldest.close(.tooManyConnections, "maximumConnections is \(options.maximumConnections)")
            close(oldest)
        }
    }

    /// Reports a connection that did not get past its TLS handshake.
    mutating func refusedTLS(from address: String, _ reason: String, at now: MonotonicTime) {
        refusals.advance(to: now)
        refusals.report(
            RequestRefusal(.authenticationFailed, reason), of: ClientIdentity(address: address))
    }

    /// Records how many bytes a socket has not written yet, and closes the connection if its client reads too slowly.
    /// Call it after a send, and then until the count is 0.
    package mutating func unsent(_ byteCount: Int, on id: Int, at now: MonotonicTime) {
        guard let connection = connections[id], !backlog.update(byteCount, on: id, at: now) else {
            return
        }
        connection.close(.slowReader, "the client has not read \(byteCount) bytes of responses")
        close(connection)
    }

    func isOpen(_ id: Int) -> Bool { connections[id] != nil }

    func hasRoom(on id: Int) -> Bool { backlog.hasRoom(on: id) }

    package mutating func disconnected(_ id: Int) {
        connections[id] = nil
        backlog.remove(id)
        pacer.remove(id)
        handshakes.removeAll { $0.id == id }
    }

    package mutating func received(_ bytes: [UInt8], on id: Int, at now: MonotonicTime) {
        guard let connection = connections[id] else { return }
        schedule(connection)
        refusals.advance(to: now)
        let (input, frames) = connection.receive(
            bytes, secret: secret, frameLimit: options.maximumFrameBytes, random: random)
        do throws(DecodingFailure) {
            for frame in frames {
                var reader = ByteReader(input, in: frame)
                while reader.remaining > 0 { try readRequest(&reader, in: input, from: connection) }
            }
        } catch {
            connection.refuse(.protocolError, "malformed request: \(error)")
        }
        if case .authenticated = connection.state, !connection.isClosing {
            if isReady {
                wantsStatus = true
            } else {
                connection.refuse(.notReady, "the member is not ready")
            }
        }
        if !frames.isEmpty, nextStatus <= now { wantsStatus = true }
        if connection.isClosing { close(connection) }
    }

    private mutating func close(_ connection: ServiceConnection) {
        if let refusal = connection.refusal { refusals.report(refusal, of: connection.client) }
        schedule(connection)
        disconnected(connection.id)
    }

    private mutating func schedule(_ connection: ServiceConnection) {
        guard !connection.isScheduled else { return }
        connection.isScheduled = true
        scheduled.append(connection)
    }

    /// Closes overdue handshakes, and returns at most one write for each connection.
    package mutating func flush(at now: MonotonicTime) -> [Action] {
        lastFlush = now
        refusals.advance(to: now)
        while let oldest = handshakes.first, oldest.handshakeDeadline <= now {
            oldest.close(.protocolError, "the handshake timed out")
            close(oldest)
        }
        var actions: [Action] = []
        for connection in scheduled {
            connection.isScheduled = false
            let bytes = connection.takeOutput()
            if !bytes.isEmpty { actions.append(.send(connection.id, bytes)) }
            if connection.isClosing { actions.append(.close(connection.id)) }
        }
        scheduled.removeAll(keepingCapacity: true)
        return actions
    }

    // MARK: Requests

    private mutating func readRequest(
        _ reader: inout ByteReader, in input: [UInt8], from connection: ServiceConnection
    ) throws(DecodingFailure) {
        let type = ClientWire.Request(rawValue: try reader.read())
        let id = try reader.read(UInt64.self)
        switch type {
        case .status where connection.version >= 2:
            guard let ticket = admit(id, try reader.readCountedRange().count, connection) else {
                return
            }
            guard gate.allowsStatus(from: connection.client) else {
                return finish(
                    ticket,
                    .failure(.unauthorized, "the client is not authorized to read the status"))
            }
            statusRequests.append(ticket)
        case .cancel where connection.version >= 3:
            work.cancelled.append(ServiceWork.RequestID(connection: connection.id, id: id))
        case .authenticate, .status, .cancel, nil:
            throw DecodingFailure("a known request type", at: reader.position - 9)
        case .openSession:
            let lifetime = Interval(nanoseconds: try reader.read())
            if let ticket = admit(id, 0, connection) { work.sessions.append((ticket, lifetime)) }
        case .command:
            requestCounts.commands += 1
            let stamp = try SessionStamp(from: &reader)
            let range = try reader.readCountedRange()
            guard var ticket = admit(id, range.count, connection) else { return }
            // Check each command here. For one invalid command, the node would reject the whole batch, with other
            // clients' commands.
            let command: AdmittedCommand
            do throws(RequestRefusal) {
                command = try gate.admit(input[range], from: connection.client)
            } catch {
                let failure: ClientWire.Failure =
                    error.reason == .unauthorized ? .unauthorized : .unsupportedRequest
                return finish(ticket, .failure(failure, error.message))
            }
            ticket.commandBytes = command.bytes.count
            ticket.requiredVersion = command.requiredVersion
            pacer.add(.init(ticket: ticket, stamp: stamp, bytes: command.bytes), to: &work, backlog)
        case .query:
            requestCounts.queries += 1
            let range = try reader.readCountedRange()
            var body = ByteReader(input, in: range)
            let consistency = try ClientWire.readConsistency(from: &body)
            let name = try String(from: &body)
            let argument = try body.read(count: body.remaining)
            guard let ticket = admit(id, range.count, connection) else { return }
            work.queries.append(
                ServiceWork.Query(
                    ticket: ticket, consistency: consistency, name: name, argument: argument))
        }
    }

    /// Returns the ticket that routes a request's reply, or replies that the connection has too much in flight.
    private mutating func admit(_ id: UInt64, _ byteCount: Int, _ connection: ServiceConnection)
        -> ServiceWork.Ticket?
    {
        let ticket = ServiceWork.Ticket(connection: connection.id, id: id, byteCount: byteCount)
        if connection.admit(byteCount: byteCount) { return ticket }
        let message: String = "too many requests are in flight on this connection"
        refusals.report(RequestRefusal(.overloaded, message), of: connection.client)
        connection.answer(ticket, .failure(.overloaded, message))
        return nil
    }

    /// Returns whether the client is authorized to run a query. If not, sends it an error.
    mutating func authorize(_ query: ServiceWork.Query, _ argument: any Sendable) -> Bool {
        guard let client = connections[query.ticket.connection]?.client else { return false }
        if gate.allowsQuery(query.name, argument, from: client) { return true }
        finish(
            query.ticket,
            .failure(.unauthorized, "the client is not authorized to run query '\(query.name)'"))
        return false
    }

    /// Returns the requests that have arrived since the last call.
    package mutating func takeWork(at now: MonotonicTime) -> ServiceWork {
        if wantsStatus || !statusRequests.isEmpty, !awaitsStatus {
            statusRequestsDue = statusRequests.count
            (work.needsStatus, awaitsStatus) = (true, true)
            nextStatus = now + Self.statusInterval
        }
        wantsStatus = false
        pacer.release(to: &work, backlog)
        defer { work = ServiceWork() }
        return work
    }

    // MARK: Replies

    /// Tells a client that its unanswered query is running.
    mutating func reportRunning(_ request: ServiceWork.RequestID) {
        guard let connection = connections[request.connection], connection.version >= 3 else {
            return
        }
        connection.reportRunning(request.id)
        schedule(connection)
        // The client stays, so it must learn if this member loses its leader.
        wantsStatus = true
    }

    package mutating func finish(_ ticket: ServiceWork.Ticket, _ reply: ServiceReply) {
        guard let connection = recipient(of: ticket) else { return }
        if case .failure(let failure, let message, _) = reply, let reason = failure.refusal {
            refusals.report(RequestRefusal(reason, message), of: connection.client)
        }
        connection.answer(ticket, reply)
    }

    /// Sends clients the results that have arrived for a batch of commands, which may cover only a part of the batch.
    package mutating func finish<Machine: StateMachine & ~Copyable>(
        _ tickets: [ServiceWork.Ticket], _ results: [ProposalResult<Machine.Output>],
        of _: Machine.Type
    ) {
        var writer = ByteWriter()
        var longest: Int?
        for result in results {
            let ticket = tickets[result.ordinal]
            var outputBytes: Int?
            defer { pacer.finish(ticket, outputBytes: outputBytes) }
            switch result.result {
            case .success(let applied):
                writer.bytes.removeAll(keepingCapacity: true)
                Machine.write(output: applied.output, to: &writer)
                outputBytes = writer.bytes.count
                if let failure = writer.failure.take() {
                    let message: String = "the output cannot be encoded: \(failure)"
                    finish(ticket, .failure(.outputLost, message, at: applied.index))
                    continue
                }
                recipient(of: ticket)?.answer(ticket, output: writer.bytes, at: applied.index)
            case .failure(.rejected(.tooLarge)):
                // The node rejects a whole batch if its longest command is too large. The other commands can be retried.
                longest = longest ?? tickets.lazy.map(\.commandBytes).max()
                finish(
                    ticket,
                    ServiceReply(
                        .rejected(ticket.commandBytes == longest ? .tooLarge : .overloaded)))
            case .failure(.rejected(.malformed)):
                finish(
                    ticket, ServiceReply(rejecting: ticket.requiredVersion, active: machineVersion))
            case .failure(let error): finish(ticket, ServiceReply(error))
            }
        }
    }

    /// Takes the node's status. Completes the handshakes of authenticated clients, and tells connected clients if the
    /// leader or the members have changed.
    package mutating func update(_ status: NodeStatus) {
        awaitsStatus = false
        machineVersion = status.machineVersion
        defer { answerStatusRequests(status) }
        guard let cluster = status.cluster else { return }
        let peers: [Peer] = status.configuration?.members ?? []
        let own = peers.first { $0.id == status.member }
        let latest = ServiceDirectory(
            term: status.term.rawValue, leader: status.leader?.rawValue ?? 0,
            members: peers.compactMap { peer in
                clientAddress(peer, own).map { Peer(id: peer.id, address: $0) }
            })
        if latest != directory {
            directory = latest
            for id in connections.keys.sorted() {
                guard let connection = connections[id], case .open = connection.state else {
                    continue
                }
                connection.send(latest)
                schedule(connection)
            }
        }
        for connection in handshakes {
            guard case .authenticated = connection.state else { continue }
            connection.welcome(
                to: cluster, member: status.member, frameLimit: options.maximumFrameBytes)
            connection.send(latest)
            schedule(connection)
        }
        handshakes.removeAll { if case .open = $0.state { true } else { false } }
    }

    private mutating func answerStatusRequests(_ status: NodeStatus) {
        guard statusRequestsDue > 0 else { return }
        var writer: ByteWriter = ByteWriter()
        writer.encode(ClusterStatus.Record(status, directory))
        for ticket in statusRequests.prefix(statusRequestsDue) {
            finish(ticket, .answer(writer.bytes, status.appliedIndex))
        }
        statusRequests.removeFirst(statusRequestsDue)
        statusRequestsDue = 0
    }

    private mutating func recipient(of ticket: ServiceWork.Ticket) -> ServiceConnection? {
        guard let connection = connections[ticket.connection] else { return nil }
        schedule(connection)
        return connection
    }
}
