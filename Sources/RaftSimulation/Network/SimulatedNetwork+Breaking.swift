// SPDX-License-Identifier: Apache-2.0

internal import Raft

// How connections end.
extension SimulatedNetwork {
    /// How long a machine waits without hearing from the other end before it drops a connection.
    ///
    /// `TCPEndpoint` configures the same timeout in the kernel.
    static let silenceTimeout = Interval.seconds(5)

    func drawPatience() -> Interval {
        Interval(nanoseconds: Self.silenceTimeout.nanoseconds + random.next(below: 3_000_000_000))
    }

    /// Closes one end of a connection. The other end learns of it after all data that was written before.
    func close(_ connection: SimulatedConnection, _ end: ConnectionEnd) {
        switch end {
        case .dialer:
            guard !connection.isClosedByDialer else { return }
            connection.dialer = .closed
            connection.bytes.dropQueue()
            connection.awaitsRoom = false
            if case .unaware = connection.acceptor { connection.acceptor = .closed }
            tell(connection, .acceptor)
        case .acceptor:
            guard !connection.isClosedByAcceptor else { return }
            connection.acceptor = .closed
            connection.inbound = nil
            tell(connection, .dialer)
        }
        forgetIfClosed(connection)
    }

    private func tell(_ connection: SimulatedConnection, _ end: ConnectionEnd) {
        guard !connection.isSevered else { return }
        let time = arrival(at: end, of: connection)
        plan(.closed(connection.number, end: end), at: time)
    }

    private func forgetIfClosed(_ connection: SimulatedConnection) {
        guard connection.isClosedByDialer, connection.isClosedByAcceptor else { return }
        connections[connection.number] = nil
        alive.removeAll { $0 === connection }
    }

    /// Breaks the connections from one member to another.
    func reset(_ from: Int, _ to: Int) {
        sever(on: link(from, to))
    }

    /// Breaks the connections that were dialed across a link.
    ///
    /// A random prefix of the bytes in flight still arrives. Each end learns of the break after its own random delay.
    func sever(on index: Int) {
        for connection in alive where link(connection.from, connection.to) == index {
            guard !connection.isSevered else { continue }
            sever(connection, keeping: drawPrefix(connection))
            tellBothEnds(of: connection)
        }
    }

    /// Notifies each end of a broken connection after its own random delay.
    func tellBothEnds(of connection: SimulatedConnection) {
        for end in [ConnectionEnd.dialer, .acceptor] {
            let time = now + delayOfBadNews()
            plan(.broken(connection.number, end: end), at: time)
        }
    }

    private func sever(_ connection: SimulatedConnection, keeping position: Int) {
        connection.isSevered = true
        connection.bytes.cutShort(after: position)
    }

    private func drawPrefix(_ connection: SimulatedConnection) -> Int {
        let (arrived, written) = (connection.bytes.arrived, connection.bytes.written)
        if links[link(connection.from, connection.to)].isCut { return arrived }
        return arrived + Int(random.next(below: UInt64(written - arrived + 1)))
    }

    /// Returns how long an end takes to notice that a connection is broken.
    ///
    /// The delay is usually about a millisecond at most, but can be seconds. Until then, that end keeps using the
    /// connection.
    private func delayOfBadNews() -> Interval {
        var longest: UInt64 = 1_000_000
        if !isCalm, oneIn(4) { longest = 200_000_000 }
        if !isCalm, oneIn(16) { longest = Self.silenceTimeout.nanoseconds }
        return Interval(nanoseconds: 50_000 + random.next(below: longest))
    }

    /// Closes or breaks one connection of a member whose process has ended.
    func abandon(_ connection: SimulatedConnection, by member: Int, silently isSilent: Bool) {
        let end: ConnectionEnd = connection.from == member ? .dialer : .acceptor
        switch end {
        case .dialer: if connection.isClosedByDialer { return }
        case .acceptor:
            if connection.isClosedByAcceptor { return }
            // The connection request is still in flight. On arrival, it will find no listener.
            if case .unaware = connection.acceptor { return }
        }
        // If only the process died, its kernel may still send all buffered data and close the connection cleanly.
        if !isSilent, end == .acceptor || oneIn(2) {
            return close(connection, end)
        }
        let time =
            isSilent
            ? now + drawPatience() : now + delayOfBadNews()
        if !connection.isSevered { sever(connection, keeping: drawPrefix(connection)) }
        plan(.broken(connection.number, end: end.opposite), at: time)
        close(connection, end)
    }

    /// Resets the connections that a rebooted machine had before it went down, as its kernel would.
    func answerForThePast(of member: Int) {
        for connection in alive where connection.isSevered {
            let end: ConnectionEnd
            if connection.from == member, connection.isClosedByDialer {
                end = .acceptor
            } else if connection.to == member, connection.isClosedByAcceptor {
                end = .dialer
            } else {
                continue
            }
            let time = now + Interval(nanoseconds: random.next(below: 500_000_000))
            plan(.broken(connection.number, end: end), at: time)
        }
    }

    /// Times out the connections in both directions across a link, if the link's cut with this number has not healed.
    func silence(_ index: Int, _ cut: Int) {
        guard links[index].isCut, links[index].cutCount == cut else { return }
        let pair = (index / count, index % count)
        for connection in alive where !connection.isSevered {
            guard
                (connection.from, connection.to) == pair
                    || (connection.to, connection.from) == pair
            else { continue }
            sever(connection, keeping: connection.bytes.arrived)
            reach(.silenceNoticed)
            for end in [ConnectionEnd.dialer, .acceptor] {
                let time = now + Interval(nanoseconds: random.next(below: 1_000_000_000))
                plan(.broken(connection.number, end: end), at: time)
            }
        }
    }
}

extension ConnectionEnd {
    var opposite: ConnectionEnd {
        switch self {
        case .dialer: .acceptor
        case .acceptor: .dialer
        }
    }
}
