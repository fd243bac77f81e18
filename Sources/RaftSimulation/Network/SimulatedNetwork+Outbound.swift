// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftTransport

// Outgoing connections. This code mirrors `OutboundConnection`.
extension SimulatedNetwork {
    /// Performs the action that an `OutboundLink` has requested.
    func perform(_ action: OutboundLink.Action, _ index: Int, _ endpoint: SimulatedEndpoint) {
        switch action {
        case .none: return
        case .dial: dial(index, endpoint)
        case .greet(let hello):
            if let connection = endpoint.dialers[index].connection {
                connection.bytes.append(raw: hello)
                write(connection)
            }
        case .open, .prove:
            if case .prove(let proof) = action {
                endpoint.dialers[index].connection?.bytes.append(raw: proof)
            }
            if let connection = endpoint.dialers[index].connection {
                judgeAcquaintance(connection, by: .dialer)
            }
            let peer = endpoint.dialers[index].link.peer
            endpoint.acquaintances.found(peer)
            let channel = endpoint.dialers[index].link.channel
            reports.append(
                Report(member: endpoint.position, event: .connected(peer, channel)))
            if let connection = endpoint.dialers[index].connection, connection.bytes.queued > 0 {
                write(connection)
            }
        case .close, .closeMisaddressed: closeByDialer(index, endpoint)
        case .closeRefused(let refusal):
            closeByDialer(index, endpoint)
            let peer = endpoint.dialers[index].link.peer
            let text = "cannot connect to member \(peer): \(refusal.text)"
            reportOnce(endpoint, peer, TransportRefusal(refusal.cause, text))
        }
        planDeadline(endpoint)
    }

    private func dial(_ index: Int, _ endpoint: SimulatedEndpoint) {
        let link = endpoint.dialers[index].link
        guard let to = ids.firstIndex(of: link.peer).map({ addresses[$0] }) else { return }
        let connection = SimulatedConnection(
            connections.count, from: endpoint.position, to: to, channel: link.channel, index: index)
        connections.append(connection)
        alive.append(connection)
        endpoint.dialers[index].connection = connection
        let path = self.link(connection.from, to)
        let time = now + delay(on: path)
        connection.lastArrivals.atAcceptor = time
        plan(.opening(connection.number), at: time)
    }

    private func closeByDialer(_ index: Int, _ endpoint: SimulatedEndpoint) {
        guard let connection = endpoint.dialers[index].connection else { return }
        endpoint.dialers[index].connection = nil
        close(connection, .dialer)
    }

    /// Lets the dialer's process handle a connection, as `OutboundConnection` does when its socket is ready.
    func lookAsDialer(_ connection: SimulatedConnection) {
        let index = connection.index
        guard let endpoint = endpoints[connection.from],
            endpoint.dialers[index].connection === connection
        else { return }
        switch connection.dialer {
        case .connecting, .closed: return
        case .turnedAway:
            let action = endpoint.dialers[index].link.ended(at: now)
            return perform(action, index, endpoint)
        case .connected, .over: break
        }
        if case .dialing = endpoint.dialers[index].link.state, case .connected = connection.dialer {
            let action = endpoint.dialers[index].link.connected(at: now)
            perform(action, index, endpoint)
        }
        if connection.answer.available > 0 {
            let action = connection.answer.withAvailable {
                endpoint.dialers[index].link.received($0, at: now)
            }
            if endpoint.dialers[index].link.isOpen {
                connection.answer.take(connection.answer.available)
            } else {
                switch action {
                case .close, .closeMisaddressed: judgeParting(connection, nil)
                case .closeRefused(let refusal): judgeParting(connection, refusal)
                case .none, .dial, .greet, .open, .prove: break
                }
                if action != .none { noteCaughtDamage(connection.answer) }
            }
            perform(action, index, endpoint)
        }
        guard endpoint.dialers[index].connection === connection else { return }
        if case .over = connection.dialer {
            let action = endpoint.dialers[index].link.ended(at: now)
            return perform(action, index, endpoint)
        }
        if connection.awaitsRoom, endpoint.dialers[index].link.isOpen {
            write(connection)
        }
    }
}
