// SPDX-License-Identifier: Apache-2.0

internal import Raft

// The kernel and wire side of connections, which is independent of the protocol that runs on them.
extension SimulatedNetwork {
    /// Handles a network event that is due.
    func happen(_ event: NetworkEvent) {
        switch event {
        case .frame(let slot): arrive(slot)
        case .opening(let number):
            guard let connection = passing(event, number, to: .acceptor) else { return }
            opening(connection)
        case .bytes(let number, let position):
            guard let connection = passing(event, number, to: .acceptor) else { return }
            connection.bytes.arrive(through: position)
            notice(connection, .acceptor)
        case .opened(let number):
            guard let connection = passing(event, number, to: .dialer),
                case .connecting = connection.dialer
            else { return }
            connection.dialer = .connected
            notice(connection, .dialer)
        case .turnedAway(let number):
            guard let connection = passing(event, number, to: .dialer),
                case .connecting = connection.dialer
            else { return }
            connection.dialer = .turnedAway
            notice(connection, .dialer)
        case .answer(let number, let position):
            guard let connection = passing(event, number, to: .dialer) else { return }
            connection.answer.arrive(through: position)
            notice(connection, .dialer)
        case .room(let number):
            guard let connection = passing(event, number, to: .dialer) else { return }
            connection.isRoomPromised = false
            connection.acknowledged = connection.read
            notice(connection, .dialer)
        case .closed(let number, let end):
            guard let connection = passing(event, number, to: end) else { return }
            over(connection, end)
        case .broken(let number, let end):
            guard let connection = connections[number] else { return }
            if end == .acceptor, !links[path(to: end, of: connection)].isCut {
                connection.bytes.arrive(through: .max)
            }
            over(connection, end)
        case .silence(let link, let cut): silence(link, cut)
        case .deadline(let member, let life):
            guard let endpoint = endpoints[member], endpoint.life == life else { return }
            if let planned = endpoint.plannedDeadline, planned <= now {
                endpoint.plannedDeadline = nil
            }
            if now >= endpoint.pausedUntil { timePassed(endpoint) }
        case .resumed(let member, let life):
            guard let endpoint = endpoints[member], endpoint.life == life,
                now >= endpoint.pausedUntil
            else { return }
            resume(endpoint)
        }
    }

    /// Returns the connection of a packet that reaches one end now, or nil if the packet is held back or dropped.
    private func passing(
        _ event: NetworkEvent, _ number: Int, to end: ConnectionEnd
    ) -> SimulatedConnection? {
        guard let connection = connections[number] else { return nil }
        let index = path(to: end, of: connection)
        if connection.isSevered {
            // Bytes that were sent before the connection broke may still arrive.
            if case .bytes = event, !links[index].isBlocked { return connection }
            return nil
        }
        guard links[index].isBlocked else { return connection }
        if case .opening = event, links[index].isCut { return nil }
        links[index].held.append(event)
        return nil
    }

    func path(to end: ConnectionEnd, of connection: SimulatedConnection) -> Int {
        switch end {
        case .acceptor: link(connection.from, connection.to)
        case .dialer: link(connection.to, connection.from)
        }
    }

    /// Returns the arrival time of a packet that is sent now. It never overtakes an earlier packet of the connection.
    func arrival(at end: ConnectionEnd, of connection: SimulatedConnection) -> MonotonicTime {
        let time = now + delay(on: path(to: end, of: connection))
        return postpone(connection, end, to: time)
    }

    /// Returns `time`, or the arrival time of the previous packet if that is later, and records it as the last arrival.
    private func postpone(
        _ connection: SimulatedConnection, _ end: ConnectionEnd, to time: MonotonicTime
    ) -> MonotonicTime {
        switch end {
        case .acceptor:
            connection.lastArrivals.atAcceptor = max(time, connection.lastArrivals.atAcceptor)
            return connection.lastArrivals.atAcceptor
        case .dialer:
            connection.lastArrivals.atDialer = max(time, connection.lastArrivals.atDialer)
            return connection.lastArrivals.atDialer
        }
    }

    /// Records that a packet which a blocked link held back will arrive at `time`, so that later packets of its
    /// connection cannot overtake it.
    func passed(_ event: NetworkEvent, at time: MonotonicTime) {
        switch event {
        case .opening(let number), .bytes(let number, _), .closed(let number, .acceptor):
            if let connection = connections[number] {
                _ = postpone(connection, .acceptor, to: time)
            }
        case .opened(let number), .turnedAway(let number), .answer(let number, _),
            .room(let number), .closed(let number, .dialer):
            if let connection = connections[number] { _ = postpone(connection, .dialer, to: time) }
        case .frame, .broken, .silence, .deadline, .resumed: break
        }
    }

    // MARK: Processes

    /// Lets a process handle an event on one of its connections. A paused process handles it when it resumes.
    private func notice(_ connection: SimulatedConnection, _ end: ConnectionEnd) {
        let member = end == .dialer ? connection.from : connection.to
        guard let endpoint = endpoints[member] else { return }
        if now < endpoint.pausedUntil { return endpoint.waiting.append((connection, end)) }
        switch end {
        case .dialer: lookAsDialer(connection)
        case .acceptor: lookAsAcceptor(connection)
        }
    }

    private func resume(_ endpoint: SimulatedEndpoint) {
        for (connection, end) in exchange(&endpoint.waiting, with: []) { notice(connection, end) }
        timePassed(endpoint)
    }

    private func opening(_ connection: SimulatedConnection) {
        guard case .unaware = connection.acceptor else { return }
        if endpoints[connection.to] == nil, isSilent[connection.to] { return }
        let reply: NetworkEvent =
            endpoints[connection.to] == nil
            ? .turnedAway(connection.number) : .opened(connection.number)
        let time = arrival(at: .dialer, of: connection)
        plan(reply, at: time)
        guard endpoints[connection.to] != nil else { return }
        connection.acceptor = .waiting
        notice(connection, .acceptor)
    }

    private func over(_ connection: SimulatedConnection, _ end: ConnectionEnd) {
        switch end {
        case .dialer:
            if connection.isClosedByDialer { return }
            connection.dialer = .over
        case .acceptor:
            if case .unaware = connection.acceptor {
                return close(connection, .acceptor)
            }
            connection.isOverAtAcceptor = true
        }
        notice(connection, end)
    }
}
