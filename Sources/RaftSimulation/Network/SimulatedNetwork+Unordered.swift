// SPDX-License-Identifier: Apache-2.0

internal import Raft

// The unordered network, in which each frame travels independently and can be lost, duplicated or reordered.
extension SimulatedNetwork {
    /// Schedules the arrival of a frame. The frame may be dropped or duplicated.
    func sendUnordered(_ frame: Frame, from: Int, to: Int) {
        let index = link(from, to)
        guard links[index].isOpen, !links[index].isCut else { return }
        var copies = 1
        if !isCalm {
            if happens(profile.lossPerMillion) { return }
            if happens(profile.duplicationPerMillion) { copies = 2 }
        }
        for _ in 0..<copies {
            // A transport's queues are bounded; what does not fit is dropped.
            guard links[index].flights < profile.framesPerLink else {
                return reach(.frameDropped)
            }
            links[index].flights += 1
            var time = now + delay(on: index)
            if reordersRarely, isCalm || !oneIn(16) {
                time = max(time, links[index].lastArrival)
                // Later frames queue behind this one, but for at most 10 s. On a slowed link one frame can take
                // minutes, and it must not block the link for that long after the fault has healed.
                links[index].lastArrival = min(time, now + .seconds(10))
            }
            if !isCalm, happens(profile.straysPerMillion) {
                time = time + Interval(nanoseconds: random.next(below: 10_000_000_000))
                lastStrayArrival = max(lastStrayArrival, time)
            }
            let flight = Flight(
                from: from, to: to, channel: frame.channel, bytes: frame.bytes,
                connection: links[index].connection, sent: now)
            plan(.frame(slot: slot(for: flight)), at: time)
        }
    }

    /// Delivers a frame that is due, holds it back on a clogged link, or drops it.
    func arrive(_ slot: Int) {
        guard let flight = flights[slot] else { return }
        let index = link(flight.from, flight.to)
        let link = links[index]
        if link.isClogged, !link.isCut {
            return links[index].held.append(.frame(slot: slot))
        }
        flights[slot] = nil
        freeSlots.append(slot)
        links[index].flights -= 1
        guard isUp[flight.to], !link.isCut else { return }
        let isCurrent = link.isOpen && link.connection == flight.connection
        guard isCurrent || profile.outlivesConnections else { return }
        let frame = Frame(
            peer: ids[flight.from], channel: flight.channel, bytes: flight.bytes)
        reports.append(Report(member: flight.to, event: .received(frame), sent: flight.sent))
    }

    private func slot(for flight: Flight) -> Int {
        guard let slot = freeSlots.popLast() else {
            flights.append(flight)
            return flights.count - 1
        }
        flights[slot] = flight
        return slot
    }

    // MARK: Connections

    /// Marks a member's transport as running in an unordered network.
    func startUnordered(_ member: Int) { isUp[member] = true }

    /// Stops a member's transport and closes its connections in both directions.
    /// - Returns: The members to which it had an open connection.
    func stopUnordered(_ member: Int) -> [Int] {
        isUp[member] = false
        return (0..<count).filter { other in
            _ = closeUnordered(link(other, member))
            return closeUnordered(link(member, other))
        }
    }

    /// Opens a connection and returns true, unless a member is down, the link is blocked, or one is already open.
    func connectUnordered(_ from: Int, _ to: Int) -> Bool {
        let index = link(from, to)
        guard isUp[from], isUp[to], !links[index].isBlocked, !links[index].isOpen else {
            return false
        }
        links[index].isOpen = true
        links[index].connection += 1
        return true
    }

    /// Breaks the connection on a link of an unordered network.
    /// - Returns: True if the connection was open.
    func closeUnordered(_ index: Int) -> Bool {
        defer { links[index].isOpen = false }
        return links[index].isOpen
    }
}
