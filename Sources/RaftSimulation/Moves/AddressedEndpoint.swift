// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftTransport

/// The transport of one process on an ``AddressedNetwork``.
///
/// It drives the production handshake and peer roster in the same order as `TCPEndpoint` does.
final class AddressedEndpoint {
    typealias Connection = AddressedNetwork.Connection

    private final class Dialer {
        let target: Peer
        var link: OutboundLink
        var connection: Connection?

        init(_ target: Peer, _ link: OutboundLink) { (self.target, self.link) = (target, link) }
    }

    let address: String
    private unowned let network: AddressedNetwork
    /// Receives each event, and for a frame also its sender's real address. It is nil once the endpoint has stopped.
    private var deliver: ((TransportEvent, _ sender: String?) -> Void)?
    private var doorkeeper: Doorkeeper
    private var roster: PeerRoster = PeerRoster()
    private var callers: CallerWatch = CallerWatch()
    private var dialers: [Dialer] = []
    private var inbound: [Connection] = []

    private var now: MonotonicTime { network.scheduler.now }

    init(
        at address: String, advertising advertised: String, as own: Introduction,
        on network: AddressedNetwork,
        deliver: @escaping (TransportEvent, _ sender: String?) -> Void
    ) {
        (self.address, self.network, self.deliver) = (address, network, deliver)
        doorkeeper = Doorkeeper(own: own, peers: [], address: advertised)
        network.listeners[address] = self
        network.endpoints.append(self)
    }

    func stop() {
        guard deliver.take() != nil else { return }
        network.listeners[address] = nil
        for dialer in exchange(&dialers, with: []) { perform(dialer.link.stop(), dialer) }
        for connection in exchange(&inbound, with: []) { close(connection) }
    }

    func introduce(as own: Introduction) {
        setDoorkeeper(own, doorkeeper.book)
        for connection in exchange(&inbound, with: []) { close(connection) }
        for dialer in dialers { perform(dialer.link.introduce(by: doorkeeper, at: now), dialer) }
    }

    func connect(by book: AddressBook) {
        guard deliver != nil else { return }
        setDoorkeeper(doorkeeper.own, book)
        let moves: [Peer] = roster.update(book.members.filter { $0.id != doorkeeper.own.member })
        for connection in inbound
        where PeerRoster.ends(
            from: connection.origin?.peer, at: connection.inbound?.address ?? "", after: moves)
        {
            ended(connection)
        }
        perform(roster.align(isConnected: isConnected))
    }

    func send(_ frame: Frame) {
        guard
            let dialer = dialers.first(where: {
                $0.target.id == frame.peer && $0.link.channel == frame.channel
            }),
            dialer.link.isOpen, let connection = dialer.connection
        else { return }
        network.send(to: .acceptor, of: connection) { [address, unowned connection] in
            guard let (peer, channel) = connection.origin else { return }
            connection.acceptor?.deliver?(
                .received(Frame(peer: peer, channel: channel, bytes: frame.bytes)), address)
        }
    }

    private func setDoorkeeper(_ own: Introduction, _ book: AddressBook) {
        doorkeeper = Doorkeeper(
            own: own, peers: book.members.map(\.id).filter { $0 != own.member },
            address: doorkeeper.address)
        doorkeeper.book = book
    }

    // MARK: Outbound connections

    private func perform(_ steps: [PeerRoster.Step]) {
        for step in steps {
            switch step {
            case .dial(let peer):
                for channel in [Frame.Channel.control, .bulk] {
                    let dialer: Dialer = Dialer(
                        peer,
                        OutboundLink(
                            to: peer.id, channel: channel, doorkeeper: doorkeeper,
                            random: SplitMix64(seed: network.random.next())))
                    dialers.append(dialer)
                    perform(dialer.link.start(at: now), dialer)
                }
            case .hangUp(let id):
                for dialer in dialers where dialer.target.id == id {
                    perform(dialer.link.stop(), dialer)
                }
                dialers.removeAll { $0.target.id == id }
            case .retry(let id):
                for dialer in dialers where dialer.target.id == id {
                    perform(dialer.link.peerCame(at: now), dialer)
                }
            }
        }
    }

    private func perform(_ action: OutboundLink.Action, _ dialer: Dialer) {
        switch action {
        case .none: return
        case .dial: dial(dialer)
        case .greet(let hello):
            guard let connection = dialer.connection else { break }
            network.send(to: .acceptor, of: connection) { [unowned connection] in
                connection.acceptor?.receive(hello, on: connection)
            }
        case .open, .prove: deliver?(.connected(dialer.target.id, dialer.link.channel), nil)
        case .close: hangUp(dialer)
        case .closeMisaddressed(let logged):
            hangUp(dialer)
            let peer: MemberID = dialer.target.id
            guard callers.note(loggedAddress: logged, of: peer) else { break }
            for connection in inbound where connection.origin?.peer ?? peer == peer {
                ended(connection)
            }
        case .closeRefused(let refusal):
            hangUp(dialer)
            deliver?(.refused(dialer.target.id, refusal), nil)
        }
        guard let deadline = dialer.link.deadline else { return }
        network.scheduler.after(max(deadline, now) - now) { [unowned self] in
            perform(dialer.link.timePassed(at: now), dialer)
        }
    }

    private func dial(_ dialer: Dialer) {
        let connection: Connection = Connection(from: self, to: dialer.target)
        dialer.connection = connection
        network.send(to: .acceptor, of: connection) { [unowned self, unowned connection] in
            guard let acceptor = network.listeners[connection.target.address] else {
                return close(connection)
            }
            acceptor.accept(connection)
            tellDialer(of: connection) { endpoint, link in
                link.connected(
                    at: endpoint.now, as: endpoint.doorkeeper,
                    calledAt: endpoint.address(calledBy: link.peer))
            }
        }
    }

    private func hangUp(_ dialer: Dialer) {
        guard let connection = dialer.connection.take() else { return }
        // If the close is lost, the acceptor notices the end only through keepalive probes.
        let delay: Interval = network.random.next(below: 4) == 0 ? .seconds(5) : .seconds(0)
        network.scheduler.after(delay) { [unowned network] in
            network.send(to: .acceptor, of: connection) { [unowned connection] in
                connection.acceptor?.ended(connection)
            }
        }
    }

    private func tellDialer(
        of connection: Connection,
        _ event: @escaping (AddressedEndpoint, inout OutboundLink) -> OutboundLink.Action
    ) {
        network.send(to: .dialer, of: connection) { [unowned connection] in
            let endpoint: AddressedEndpoint = connection.dialer
            guard let dialer = endpoint.dialers.first(where: { $0.connection === connection })
            else { return }
            endpoint.perform(event(endpoint, &dialer.link), dialer)
        }
    }

    // MARK: Inbound connections

    private func accept(_ connection: Connection) {
        connection.acceptor = self
        connection.inbound = InboundLink(
            doorkeeper: doorkeeper, random: SplitMix64(seed: network.random.next()), at: now)
        inbound.append(connection)
    }

    private func receive(_ hello: [UInt8], on connection: Connection) {
        switch unsafe connection.inbound?.received(hello.span.bytes, at: 0) ?? .wait {
        case .accept(let peer, let channel, let bytes, _):
            answer(bytes, on: connection)
            perform(roster.welcome(peer, at: connection.inbound?.address ?? ""))
            for older in inbound
            where older !== connection && older.origin.map({ $0 == (peer, channel) }) == true {
                remove(older)
            }
        case .tell(let bytes):
            if let knock = connection.inbound?.knock {
                let isNew: Bool = address(calledBy: knock.peer) == nil
                callers.note(knock, at: now)
                if isNew, doorkeeper.loggedElsewhere != nil {
                    perform(roster.welcome(knock.peer, at: ""))
                }
            }
            answer(bytes, on: connection)
            remove(connection)
        case .refuse(_, let bytes, _):
            if let bytes { answer(bytes, on: connection) }
            remove(connection)
        // These actions are not expected, because this network uses no secret and does not send frames as bytes.
        case .wait, .answer, .receive, .abort: remove(connection)
        }
    }

    private func answer(_ bytes: [UInt8], on connection: Connection) {
        tellDialer(of: connection) { endpoint, link in
            unsafe link.received(bytes.span.bytes, at: endpoint.now)
        }
    }

    private func ended(_ connection: Connection) {
        if let peer = connection.origin?.peer { deliver?(.disconnected(peer), nil) }
        remove(connection)
    }

    private func remove(_ connection: Connection) {
        let peer: MemberID? = connection.origin?.peer
        inbound.removeAll { $0 === connection }
        close(connection)
        if let peer, !isConnected(peer) { perform(roster.leave(peer)) }
    }

    private func close(_ connection: Connection) {
        (connection.acceptor, connection.inbound) = (nil, nil)
        tellDialer(of: connection) { endpoint, link in link.ended(at: endpoint.now) }
    }

    private func isConnected(_ peer: MemberID) -> Bool {
        inbound.contains { $0.origin?.peer == peer }
    }

    private func address(calledBy peer: MemberID) -> String? {
        callers.address(
            calledBy: peer,
            isConnected: inbound.contains {
                $0.origin?.peer == peer && $0.inbound?.isOutsider == false
            }, at: now)
    }
}
