// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Sending bytes on a connection: flow control, fragmentation and corruption.
extension SimulatedNetwork {
    /// Sends as many queued bytes as the socket buffer has space for.
    func write(_ connection: SimulatedConnection) {
        let back = path(to: .dialer, of: connection)
        if !connection.isSevered, !links[back].isCut { connection.acknowledged = connection.read }
        // Once all faults have healed, enlarge a deliberately tiny socket buffer, so that it does not slow convergence.
        let socketBytes = isCalm ? max(profile.socketBytes, 256 << 10) : profile.socketBytes
        let room = socketBytes - (connection.bytes.written - connection.acknowledged)
        let isGreeting = connection.bytes.written == 0
        let range = connection.bytes.write(atMost: room)
        connection.awaitsRoom = connection.bytes.queued > 0
        if connection.isSevered { return reach(.wroteIntoTheVoid) }
        if connection.awaitsRoom {
            reach(.awaitedRoom)
            if connection.acknowledged < connection.read, !connection.isRoomPromised {
                connection.isRoomPromised = true
                links[back].held.append(.room(connection.number))
            }
        }
        guard !range.isEmpty else { return }
        damageSometimes(&connection.bytes, range, isGreeting: isGreeting)
        if let bottleneck = links[path(to: .acceptor, of: connection)].bottleneck {
            let previous: MonotonicTime = max(now, connection.lastArrivals.atAcceptor)
            connection.lastArrivals.atAcceptor = max(
                previous, bottleneck.arrival(ofBytes: range.count, after: previous))
        }
        var start = range.lowerBound
        while start < range.upperBound {
            var end = range.upperBound
            if !isCalm, oneIn(profile.splitOneIn) {
                end = start + 1 + Int(random.next(below: UInt64(range.upperBound - start)))
            }
            let time = arrival(at: .acceptor, of: connection)
            plan(.bytes(connection.number, through: end), at: time)
            start = end
        }
    }

    /// Tells a dialer that waits for buffer space that the acceptor's process has read some bytes.
    func makeRoom(_ connection: SimulatedConnection) {
        guard connection.awaitsRoom, !connection.isRoomPromised, !connection.isSevered else {
            return
        }
        connection.isRoomPromised = true
        let time = arrival(at: .dialer, of: connection)
        plan(.room(connection.number), at: time)
    }

    /// Occasionally flips a bit in the given range. Handshakes are rare, so they are corrupted at a higher rate.
    func damageSometimes(
        _ stream: inout SimulatedStream, _ range: Range<Int>, isGreeting: Bool = true
    ) {
        guard profile.damagePerMillion > 0, !isCalm else { return }
        guard happens(profile.damagePerMillion) || isGreeting && oneIn(50) else { return }
        let position = range.lowerBound + Int(random.next(below: UInt64(range.count)))
        stream.flip(bit: Int(random.next(below: 8)), at: position)
    }
}
