// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

// The handling of inbound connections.
extension TCPEndpoint {
    /// The maximum number of inbound connections whose handshake is incomplete.
    static let maximumGreetings = 64

    /// Creates the component that performs the TLS handshake of inbound connections, before the peer protocol's
    /// handshake. Every dialer must present a certificate.
    func makeReception(_ tls: TLSCredentials) -> TLSReception {
        TLSReception(tls, demand: .required, loop: loop) { [unowned self] socket, address in
            accepted(socket, from: address)
        } refused: { [unowned self] address, reason in
            // A lost connection is not worth a report: the dialer may be a member that has stopped.
            guard reason.cause != .lost else { return }
            reportRefusal(
                of: nil,
                TransportRefusal(.other, "refused a connection from \(address.host): \(reason)"))
        }
    }

    /// Starts the handshake on a newly accepted connection, whose dialer is not identified yet.
    func accepted(_ socket: Socket, from address: SocketAddress) {
        guard var doorkeeper else { return socket.close() }
        doorkeeper.contacts = shared.contacts
        doorkeeper.acceptsJoinRequests = joinHandler.withLock { $0 != nil }
        let greeting = inbound.filter { $0.origin == nil }
        if greeting.count >= Self.maximumGreetings {
            // Evict the oldest connection that has sent no hello. Members send theirs at once, so it is least likely
            // to be a member.
            ended(greeting.first { !$0.hasSaidHello } ?? greeting[0])
        }
        do throws(SystemError) {
            try Self.watchOverSilence(of: socket.descriptor)
            let connection = try InboundConnection(
                socket, from: address, endpoint: self, doorkeeper: doorkeeper)
            inbound.append(connection)
            deadlineChanged()
            // Process a hello that has already arrived, before newer connections can evict this one.
            connection.ready(.readable)
        } catch {
            socket.close()
        }
    }

    /// Registers an inbound connection whose handshake has succeeded, and dials the peer back.
    ///
    /// Closes any older connection from the same peer on the same channel. The dialer has abandoned it, even if this
    /// end has not noticed yet.
    func admit(_ connection: InboundConnection, from peer: MemberID, on channel: Frame.Channel) {
        metrics.connectionsAccepted += 1
        publishConnections()
        if !connection.isOutsider || shared.contacts[peer] == nil {
            shared.note(connection.contact, of: peer)
        }
        deadlineChanged()
        if !connection.isOutsider { callers.end() }
        perform(roster.welcome(peer, at: connection.address))
        let older = inbound.first { other in
            guard other !== connection, let origin = other.origin else { return false }
            return origin == (peer, channel)
        }
        guard let older else { return }
        metrics.connectionsEnded += 1
        remove(older)
    }

    /// Closes a connection whose handshake was refused, and reports the reason.
    func refused(
        _ connection: InboundConnection, claiming member: MemberID?, _ refusal: TransportRefusal
    ) {
        remove(connection)
        let claim = member.map { ", which claims to be member \($0)" } ?? ""
        let text = "refused a connection from \(connection.host)\(claim): \(refusal)"
        reportRefusal(of: member, TransportRefusal(refusal.cause, text))
    }

    /// Closes a connection on which a peer has sent invalid data, and reports the reason.
    func aborted(_ connection: InboundConnection, from peer: MemberID, _ reason: String) {
        metrics.violations += 1
        metrics.connectionsEnded += 1
        remove(connection)
        let text = "closed a connection from \(connection.host): \(reason)"
        reportOnce(peer, TransportRefusal(.other, text))
    }

    /// Closes the connection that delivered a frame which the member has rejected.
    func refuse(_ frame: Frame, _ why: String) {
        let origin = (frame.peer, frame.channel)
        let connection = inbound.first { $0.origin.map { $0 == origin } ?? false }
        // The connection may have closed already, by itself or because of an earlier frame.
        if let connection {
            aborted(
                connection, from: frame.peer,
                "member \(frame.peer) sent an invalid message: \(why)")
        }
    }

    /// Removes a connection that was closed or lost, or whose handshake has timed out.
    func ended(_ connection: InboundConnection) {
        if let peer = connection.origin?.peer {
            metrics.connectionsEnded += 1
            report(.disconnected(peer))
        }
        remove(connection)
    }

    private func remove(_ connection: InboundConnection) {
        let peer = connection.origin?.peer
        connection.close()
        inbound.removeAll { $0 === connection }
        deadlineChanged()
        if let peer, !isConnected(peer) { perform(roster.leave(peer)) }
    }

    /// Whether a peer has an open connection to this member.
    func isConnected(_ peer: MemberID) -> Bool { inbound.contains { $0.origin?.peer == peer } }

    /// The address at which a peer reaches this member; nil if it does not connect, and empty if the address is unknown.
    func address(calledBy peer: MemberID) -> String? {
        callers.address(
            calledBy: peer,
            isConnected: inbound.contains { $0.origin?.peer == peer && !$0.isOutsider }, at: now)
    }

    /// Records the address that a peer's log has for this member. If it is new, closes the peer's inbound connections
    /// to make it redial, which shows whether that address leads to this process.
    func awaitCall(from peer: MemberID, at address: String) {
        guard callers.note(loggedAddress: address, of: peer) else { return }
        for connection in inbound where connection.origin?.peer ?? peer == peer {
            ended(connection)
        }
    }

    func take(_ knock: Knock) {
        let isNew: Bool = address(calledBy: knock.peer) == nil
        callers.note(knock, at: now)
        if isNew, doorkeeper?.loggedElsewhere != nil { perform(roster.welcome(knock.peer, at: "")) }
    }

    /// Warns the member if it advertises another address than its log has for it, and no peer has connected to it.
    func reportOwnAddress() {
        callers.postpone(at: now)
        deadlineChanged()
        guard let doorkeeper, let logged = doorkeeper.loggedElsewhere else { return callers.end() }
        let (id, address): (MemberID, String) = (doorkeeper.own.member, doorkeeper.address)
        var refusal: TransportRefusal = TransportRefusal(
            .other,
            "member \(id) advertises \(address), but its logged address is \(logged), and no member has called it. "
                + "If you have moved it, apply MembershipChange.move to \(id) \(address). "
                + "If the logged address is right, put it in NodeConfiguration.initialMembers or the advertised address"
        )
        refusal.isMisplaced = true
        report(.refused(id, refusal))
    }

    /// Lets other threads see which peers are connected.
    func publishConnections() { shared.publish(connected: inbound.compactMap { $0.origin?.peer }) }
}
