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
    /// While requests arrive, the directory is refreshed at this interval.
    private static let statusInterval = Interval.milliseconds(100)

    /// True once the node serves requests. Until then, clients are sent to other members.
    package var isReady = false
    private let keys: [HMAC]
    private let options: ClientServiceOptions
    private let admitCommand: (ArraySlice<UInt8>) throws(RequestRefusal) -> [UInt8]
    private let clientAddress: (Peer, _ own: Peer?) -> String?
    private let random: () -> UInt64
    private var connections: [Int: ServiceConnection] = [:]
    /// The connections that are not open yet, oldest first.
    private var handshakes: [ServiceConnection] = []
    /// The connections that may have output.
    private var scheduled: [ServiceConnection] = []
    private var work = ServiceWork()
    private var directory: ServiceDirectory?
    private var nextStatus = MonotonicTime.zero
    private var wantsStatus = false
    private var awaitsStatus = false

    /// - Parameters:
    ///   - clientAddress: Returns the address of a member's service, given that member and this one.
    ///   - random: The source of nonces.
    package init<Machine: StateMachine & ~Copyable>(
        for _: Machine.Type, secret: ClientSecret?, options: ClientServiceOptions,
        clientAddress: @escaping (Peer, _ own: Peer?) -> String?, random: @escaping () -> UInt64
    ) {
        keys = secret?.keys ?? [ClientSecret.absent]
        self.options = options
        admitCommand = CommandGate<Machine>.admit
        self.clientAddress = clientAddress
        self.random = random
    }

    /// The time of the next flush, unless an event comes first.
    package var deadline: MonotonicTime? { handshakes.first?.handshakeDeadline }

    // MARK: Connections

    /// Takes a new connection. At the limit, it replaces the oldest incomplete handshake or is closed.
    package mutating func connected(_ id: Int, at now: MonotonicTime) {
        let connection = ServiceConnection(id, handshakeDeadline: now + Self.handshakeTimeout)
        if connections.count >= options.maximumConnections {
            guard let oldest = handshakes.first else { return close(connection) }
            close(oldest)
        }
        connections[id] = connection
        handshakes.append(connection)
    }

    package mutating func disconnected(_ id: Int) {
        connections[id] = nil
        handshakes.removeAll { $0.id == id }
    }

    package mutating func received(_ bytes: [UInt8], on id: Int, at now: MonotonicTime) {
        guard let connection = connections[id] else { return }
        schedule(connection)
        let (input, frames) = connection.receive(
            bytes, keys: keys, frameLimit: options.maximumFrameBytes, random: random)
        do throws(DecodingFailure) {
            for frame in frames {
                var reader = ByteReader(input, in: frame)
                while reader.remaining > 0 { try readRequest(&reader, in: input, from: connection) }
            }
        } catch {
            connection.refuse("malformed request: \(error)")
        }
        if case .authenticated = connection.state, !connection.isClosing {
            if isReady { wantsStatus = true } else { connection.refuse("the member is not ready") }
        }
        if !frames.isEmpty, nextStatus <= now { wantsStatus = true }
        if connection.isClosing { close(connection) }
    }

    private mutating func close(_ connection: ServiceConnection) {
        connection.isClosing = true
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
        while let oldest = handshakes.first, oldest.handshakeDeadline <= now { close(oldest) }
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
        case .authenticate, nil:
            throw DecodingFailure("a known request type", at: reader.position - 9)
        case .openSession:
            let lifetime = Interval(nanoseconds: try reader.read())
            if let ticket = admit(id, 0, connection) { work.sessions.append((ticket, lifetime)) }
        case .command:
            let stamp = try SessionStamp(from: &reader)
            let range = try reader.readCountedRange()
            guard var ticket = admit(id, range.count, connection) else { return }
            // The node would reject the whole batch, including other clients' commands.
            let command: [UInt8]
            do throws(RequestRefusal) { command = try admitCommand(input[range]) } catch {
                return connection.answer(ticket, .failure(.invalid, error.message))
            }
            ticket.commandBytes = command.count
            work.batch.append(as: stamp) { $0.bytes.append(contentsOf: command) }
            work.tickets.append(ticket)
        case .query:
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

    /// Returns a ticket, or answers that the connection has too much in flight.
    private func admit(_ id: UInt64, _ byteCount: Int, _ connection: ServiceConnection)
        -> ServiceWork.Ticket?
    {
        let ticket = ServiceWork.Ticket(connection: connection.id, id: id, byteCount: byteCount)
        if connection.admit(byteCount: byteCount) { return ticket }
        connection.answer(
            ticket, .failure(.overloaded, "too many requests are in flight on this connection"))
        return nil
    }

    /// Returns the requests that have arrived since the last call.
    package mutating func takeWork(at now: MonotonicTime) -> ServiceWork {
        if wantsStatus, !awaitsStatus {
            (work.needsStatus, awaitsStatus) = (true, true)
            nextStatus = now + Self.statusInterval
        }
        wantsStatus = false
        defer { work = ServiceWork() }
        return work
    }

    // MARK: Replies

    package mutating func finish(_ ticket: ServiceWork.Ticket, _ reply: ServiceReply) {
        recipient(of: ticket)?.answer(ticket, reply)
    }

    /// Answers some commands of a batch.
    package mutating func finish<Machine: StateMachine & ~Copyable>(
        _ tickets: [ServiceWork.Ticket], _ results: [ProposalResult<Machine.Output>],
        of _: Machine.Type
    ) {
        var writer = ByteWriter()
        var longest: Int?
        for result in results {
            let ticket = tickets[result.ordinal]
            switch result.result {
            case .success(let applied):
                writer.bytes.removeAll(keepingCapacity: true)
                Machine.write(output: applied.output, to: &writer)
                if let failure = writer.failure.take() {
                    let message: String = "the output cannot be encoded: \(failure)"
                    finish(ticket, .failure(.outputLost, message, at: applied.index))
                    continue
                }
                recipient(of: ticket)?.answer(ticket, output: writer.bytes, at: applied.index)
            case .failure(.rejected(.tooLarge)):
                // The node rejects a whole batch for its longest command. The others can be retried.
                longest = longest ?? tickets.lazy.map(\.commandBytes).max()
                finish(
                    ticket,
                    ServiceReply(
                        .rejected(ticket.commandBytes == longest ? .tooLarge : .overloaded)))
            case .failure(let error): finish(ticket, ServiceReply(error))
            }
        }
    }

    /// Welcomes the clients that wait for it, and tells the others if the leader or the members have changed.
    package mutating func update(_ status: NodeStatus) {
        awaitsStatus = false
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

    private mutating func recipient(of ticket: ServiceWork.Ticket) -> ServiceConnection? {
        guard let connection = connections[ticket.connection] else { return nil }
        schedule(connection)
        return connection
    }
}
