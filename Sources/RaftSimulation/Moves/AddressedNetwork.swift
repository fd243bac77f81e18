// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftTransport

/// Connects processes by their addresses, so that two of them can have the same member id.
///
/// A partition holds packets back and breaks no connection, which is the worst case for a member's change of address.
final class AddressedNetwork {
    /// A connection from a dialer to an address.
    final class Connection {
        unowned let dialer: AddressedEndpoint
        let target: Peer
        /// The endpoint that has accepted the connection. `inbound` is its side of the handshake.
        weak var acceptor: AddressedEndpoint?
        var inbound: InboundLink?
        /// The packets in flight to the dialer, and to the acceptor.
        fileprivate var packets: [Queue<() -> Void>] = [Queue(), Queue()]

        init(from dialer: AddressedEndpoint, to target: Peer) {
            (self.dialer, self.target) = (dialer, target)
        }

        /// The peer whose handshake has succeeded.
        var origin: (peer: MemberID, channel: Frame.Channel)? {
            guard case .open(let peer, let channel)? = inbound?.state else { return nil }
            return (peer, channel)
        }
    }

    let scheduler: Scheduler
    var random: SplitMix64
    /// The running endpoints by address. The dictionary is never iterated, so its order cannot affect a run.
    var listeners: [String: AddressedEndpoint] = [:]
    /// Keeps every endpoint of the run alive, because packets in flight refer to their senders after those have
    /// stopped.
    var endpoints: [AddressedEndpoint] = []
    /// The addresses that are cut off from the others. The set is never iterated.
    private var separated: Set<String> = []
    private var held: [(connection: Connection, end: ConnectionEnd)] = []

    init(_ scheduler: Scheduler, random: SplitMix64) {
        (self.scheduler, self.random) = (scheduler, random)
    }

    /// Replaces the network partition with one that cuts these addresses off from the others. An empty list heals it.
    func separate(_ addresses: [String]) {
        scheduler.log("partition: \(addresses)")
        separated = Set(addresses)
        for (connection, end) in exchange(&held, with: []) { planArrival(at: end, of: connection) }
    }

    /// Runs a closure at one end of a connection after a network delay. Closures for one end run in the order sent.
    func send(to end: ConnectionEnd, of connection: Connection, _ packet: @escaping () -> Void) {
        connection.packets[end == .dialer ? 0 : 1].append(packet)
        planArrival(at: end, of: connection)
    }

    private func planArrival(at end: ConnectionEnd, of connection: Connection) {
        scheduler.after(Interval(nanoseconds: 50_000 + random.next(below: 2_000_000))) {
            [unowned self] in
            guard
                separated.contains(connection.dialer.address)
                    == separated.contains(connection.target.address)
            else { return held.append((connection, end)) }
            connection.packets[end == .dialer ? 0 : 1].popFirst()?()
        }
    }
}
