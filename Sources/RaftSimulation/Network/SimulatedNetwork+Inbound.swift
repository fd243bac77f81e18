// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftTransport

// Incoming connections. This code mirrors `InboundConnection` and `TCPEndpoint`.
extension SimulatedNetwork {
    /// Lets the acceptor's process accept a connection, read the bytes that have arrived, and notice its end.
    func lookAsAcceptor(_ connection: SimulatedConnection) {
        guard let endpoint = endpoints[connection.to] else { return }
        switch connection.acceptor {
        case .unaware, .closed: return
        case .waiting:
            connection.acceptor = .accepted
            let doorkeeper = doorkeeper(for: connection, endpoint)
            connection.inbound = InboundLink(
                doorkeeper: doorkeeper,
                random: random.split("challenge", UInt64(connection.number)), at: now)
            endpoint.inbound.append(connection)
            planDeadline(endpoint)
        case .accepted: break
        }
        if connection.bytes.arrived > connection.read {
            connection.read = connection.bytes.arrived
            makeRoom(connection)
            process(connection, endpoint)
        }
        if connection.isOverAtAcceptor { ended(connection, endpoint) }
    }

    private func process(_ connection: SimulatedConnection, _ endpoint: SimulatedEndpoint) {
        while true {
            var consumed = 0
            let action = receiveFrames(connection, &consumed)
            switch action {
            case .accept(_, _, _, let length), .answer(_, let length): consumed += length
            case .wait, .receive, .tell, .refuse, .abort: break
            }
            connection.bytes.take(consumed)
            switch action {
            case .wait, .receive: return
            case .answer(let answer, _):
                write(answer: answer, on: connection)
            case .accept(let peer, _, let answer, _):
                judgeAcquaintance(connection, by: .acceptor)
                admit(connection, from: peer, endpoint)
                let own = Answer.accepted(by: endpoint.doorkeeper.own)
                write(answer: endpoint.isCredulous ? Handshake.encode(own) : answer, on: connection)
            case .tell(let answer):
                write(answer: answer, on: connection)
                return remove(connection, endpoint)
            case .refuse(let member, let answer, let refusal):
                if let answer { write(answer: answer, on: connection) }
                noteCaughtDamage(connection.bytes)
                remove(connection, endpoint)
                let claim = member.map { ", which claims to be member \($0)" } ?? ""
                let text = "refused a connection from \(host(connection))\(claim): \(refusal)"
                return reportOnce(endpoint, member, TransportRefusal(refusal.cause, text))
            case .abort(let peer, let reason):
                noteCaughtDamage(connection.bytes)
                remove(connection, endpoint)
                let text = "closed a connection from \(host(connection)): \(reason)"
                return reportOnce(endpoint, peer, TransportRefusal(.other, text))
            }
        }
    }

    /// Delivers all complete frames, and returns the first action that is not the receipt of a frame.
    private func receiveFrames(
        _ connection: SimulatedConnection, _ consumed: inout Int
    ) -> InboundLink.Action {
        let taken = connection.bytes.taken
        return connection.bytes.withAvailable { bytes in
            while true {
                let action = connection.inbound?.received(bytes, at: consumed) ?? .wait
                guard case .receive(let peer, let channel, let range) = action else {
                    return action
                }
                if !connection.bytes.damage.isEmpty {
                    check(connection, consumed..<range.upperBound)
                }
                consumed = range.upperBound
                let frame = Frame(
                    peer: peer, channel: channel, copying: bytes.extracting(range))
                reports.append(
                    Report(
                        member: connection.to, event: .received(frame),
                        sent: connection.sent.time(endingAt: taken + range.upperBound)))
            }
        }
    }

    /// Checks that no byte of a delivered frame was corrupted in transit.
    private func check(_ connection: SimulatedConnection, _ range: Range<Int>) {
        let taken = connection.bytes.taken
        guard
            let position = connection.bytes.damage.first(where: { range.contains($0 - taken) })
        else { return }
        docket.note(
            "a damaged frame is not handed over",
            found: "the frame at \(taken + range.lowerBound)..<\(taken + range.upperBound) on the "
                + "\(connection.channel) connection from \(id(at: connection.from)) to "
                + "\(id(at: connection.to)) was damaged at \(position)",
            expected: "the connection is closed")
    }

    func noteCaughtDamage(_ stream: SimulatedStream) {
        if !stream.damage.isEmpty { reach(.damageCaught) }
    }

    private func host(_ connection: SimulatedConnection) -> String {
        "member-\(id(at: connection.from))"
    }

    /// Admits a connection whose handshake succeeded, and closes an older one from the same peer on the same channel.
    private func admit(
        _ connection: SimulatedConnection, from peer: MemberID, _ endpoint: SimulatedEndpoint
    ) {
        for index in endpoint.dialers.indices where endpoint.dialers[index].link.peer == peer {
            let action = endpoint.dialers[index].link.peerCame(at: now)
            perform(action, index, endpoint)
        }
        let older = endpoint.inbound.first { other in
            other !== connection && other.origin == peer && other.channel == connection.channel
        }
        guard let older else { return }
        reach(.connectionReplaced)
        remove(older, endpoint)
    }

    /// Removes an incoming connection that was closed, broke or timed out, and reports the disconnection.
    func ended(_ connection: SimulatedConnection, _ endpoint: SimulatedEndpoint) {
        guard !connection.isClosedByAcceptor else { return }
        if let peer = connection.origin {
            if connection.bytes.available > 0 { reach(.halfFrameLost) }
            reports.append(Report(member: endpoint.position, event: .disconnected(peer)))
        }
        remove(connection, endpoint)
    }

    private func remove(_ connection: SimulatedConnection, _ endpoint: SimulatedEndpoint) {
        endpoint.inbound.removeAll { $0 === connection }
        close(connection, .acceptor)
        planDeadline(endpoint)
    }

    private func write(answer: [UInt8], on connection: SimulatedConnection) {
        if answer.isEmpty { return }
        connection.answer.append(raw: answer)
        let range = connection.answer.write(atMost: .max)
        guard !connection.isSevered else { return }
        damageSometimes(&connection.answer, range)
        let time = arrival(at: .dialer, of: connection)
        plan(.answer(connection.number, through: range.upperBound), at: time)
    }
}
