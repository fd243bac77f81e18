// SPDX-License-Identifier: Apache-2.0

public import Raft
internal import SwiftRaftPlatform

/// A network that connects members within one process, for tests and examples.
///
///     let network = InMemoryNetwork()
///     let one = network.makeTransport(), two = network.makeTransport()
///
/// Frames arrive in the order in which they were sent. If a link is cut, its frames are silently
/// lost, as on a real network. Addresses are ignored, and members find each other by id. Handshakes
/// follow the rules of ``TCPTransport``. ``inboxLimit`` bounds each member's queue.
///
/// This class is thread-safe. It is not deterministic, because each member receives frames on its
/// own thread.
public final class InMemoryNetwork: Sendable {
    /// The maximum bytes of frames queued for one member. Further frames are dropped.
    public static let inboxLimit = 64 << 20

    private let state = Locked(State())

    /// Creates a network without members.
    public init() {}

    /// Creates a transport for one member of this network.
    public func makeTransport() -> InMemoryTransport { InMemoryTransport(network: self) }

    /// Cuts all links of a member, in both directions, until it is healed.
    public func isolate(_ member: MemberID) {
        state.withLock { _ = $0.isolated.insert(member) }
    }

    /// Cuts the link from one member to another, in that direction only, until it is healed.
    /// - Parameters:
    ///   - sender: The member whose frames are dropped.
    ///   - receiver: The member that no longer receives them.
    public func cut(from sender: MemberID, to receiver: MemberID) {
        state.withLock { _ = $0.cuts.insert(Link(sender: sender, receiver: receiver)) }
    }

    /// Restores all links to and from a member.
    public func heal(_ member: MemberID) {
        state.withLock { state in
            state.isolated.remove(member)
            state.cuts = state.cuts.filter { $0.sender != member && $0.receiver != member }
            state.connectAll()
        }
    }

    /// Restores all links.
    public func heal() {
        state.withLock { state in
            state.isolated = []
            state.cuts = []
            state.connectAll()
        }
    }

    /// Adds a member. Returns false if the network already has a member with that id.
    func join(
        _ introduction: Introduction, peers: [MemberID], isDirect: Bool,
        deliver: @escaping @Sendable ([TransportEvent]) -> Void
    ) -> Bool {
        state.withLock { state in
            guard state.station(of: introduction.member) == nil else { return false }
            let inbox = InMemoryInbox(
                member: introduction.member, isDirect: isDirect, deliver: deliver)
            let doorkeeper = Doorkeeper(own: introduction, peers: peers)
            state.stations.append(Station(doorkeeper: doorkeeper, inbox: inbox))
            state.connectAll()
            return true
        }
    }

    /// Changes the identity that a member presents, and repeats its handshakes.
    func introduce(_ introduction: Introduction) {
        state.withLock { state in
            guard let index = state.station(of: introduction.member) else { return }
            state.disconnect(introduction.member)
            let peers = state.stations[index].doorkeeper.peers
            state.stations[index].doorkeeper = Doorkeeper(own: introduction, peers: peers)
            state.stations[index].refusals = RefusalLog()
            state.connectAll()
        }
    }

    /// Replaces a member's list of peers.
    func connect(_ member: MemberID, to peers: [MemberID]) {
        state.withLock { state in
            guard let index = state.station(of: member) else { return }
            let own = state.stations[index].doorkeeper.own
            state.stations[index].doorkeeper = Doorkeeper(own: own, peers: peers)
            state.connectAll()
        }
    }

    /// Reports to `member` that a frame which it has received was invalid.
    func refuse(_ frame: Frame, because reason: String, at member: MemberID) {
        state.withLock { state in
            guard let index = state.station(of: member) else { return }
            let text = "member \(frame.peer) sent an invalid message: \(reason)"
            state.stations[index].tell(TransportRefusal(.other, text), about: frame.peer)
        }
    }

    /// Removes a member.
    func leave(_ member: MemberID) {
        state.withLock { state in
            guard let index = state.station(of: member) else { return }
            state.disconnect(member)
            state.stations[index].inbox.stop()
            state.stations.remove(at: index)
        }
    }

    /// Delivers frames to their receivers, and drops those whose link is cut or not connected.
    func carry(_ frames: [Frame], from sender: MemberID) {
        state.withLock { state in
            var start = 0
            while start < frames.count {
                let receiver = frames[start].peer
                var end = start + 1
                while end < frames.count && frames[end].peer == receiver { end += 1 }
                state.carry(frames[start..<end], Link(sender: sender, receiver: receiver))
                start = end
            }
        }
    }
}

/// One direction of the connection between two members.
private struct Link: Hashable {
    let sender: MemberID
    let receiver: MemberID
}

/// A member on the network.
private struct Station {
    var doorkeeper: Doorkeeper
    let inbox: InMemoryInbox
    var refusals = RefusalLog()

    var member: MemberID { doorkeeper.own.member }

    mutating func tell(_ refusal: TransportRefusal, about peer: MemberID) {
        if refusals.isNews(refusal.text, about: peer) { inbox.post([.refused(peer, refusal)]) }
    }
}

/// The members of the network, and the state of the links between them.
private struct State {
    var stations: [Station] = []
    var isolated: Set<MemberID> = []
    var cuts: Set<Link> = []
    var connected: Set<Link> = []

    func station(of member: MemberID) -> Int? { stations.firstIndex { $0.member == member } }

    func isCut(_ link: Link) -> Bool {
        isolated.contains(link.sender) || isolated.contains(link.receiver) || cuts.contains(link)
    }

    /// Opens every link that a member would dial, unless it is cut or the handshake is refused.
    mutating func connectAll() {
        for dialer in stations.indices {
            for acceptor in stations.indices where acceptor != dialer {
                connect(dialer, acceptor)
            }
        }
    }

    private mutating func connect(_ dialer: Int, _ acceptor: Int) {
        let sender = stations[dialer].doorkeeper
        let receiver = stations[acceptor].doorkeeper
        let link = Link(sender: sender.own.member, receiver: receiver.own.member)
        // A member dials back any peer that has connected to it, even an unknown one.
        let isAnswer = connected.contains(Link(sender: link.receiver, receiver: link.sender))
        guard isAnswer || sender.peers.contains(link.receiver), !isCut(link),
            !connected.contains(link)
        else { return }
        let hello = Hello(channel: .control, sender: sender.own, receiver: link.receiver)
        if let refusal = receiver.refusal(of: hello) {
            // Report the same refusal text to both sides. The dialer derives the cause from the acceptor's identity.
            let text = refusal.description
            let cause = sender.refusal(ofAcceptor: receiver.own, dialed: link.receiver)?.cause
            stations[dialer].tell(TransportRefusal(cause ?? .other, text), about: link.receiver)
            stations[acceptor].tell(TransportRefusal(refusal.cause, text), about: link.sender)
            return
        }
        connected.insert(link)
        stations[dialer].inbox.post([
            .connected(link.receiver, .control), .connected(link.receiver, .bulk),
        ])
        connect(acceptor, dialer)
    }

    /// Ends all connections of a member, and notifies the peers whose link from it is not cut.
    mutating func disconnect(_ member: MemberID) {
        for station in stations where station.member != member {
            let link = Link(sender: member, receiver: station.member)
            let wasConnected = connected.remove(link) != nil
            if wasConnected && !isCut(link) { station.inbox.post([.disconnected(member)]) }
            connected.remove(Link(sender: station.member, receiver: member))
        }
    }

    func carry(_ frames: ArraySlice<Frame>, _ link: Link) {
        guard connected.contains(link), !isCut(link), let index = station(of: link.receiver) else {
            return
        }
        stations[index].inbox.post(
            frames.map { frame in
                .received(Frame(peer: link.sender, channel: frame.channel, bytes: frame.bytes))
            })
    }
}
