// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftTransport

/// The simulated counterpart of `TCPEndpoint`: a member's transport while its process runs.
///
/// This class only holds state. The behavior is in ``SimulatedNetwork``.
final class SimulatedEndpoint {
    /// One outbound connection to a peer: the simulated counterpart of `OutboundConnection`.
    struct Dialer {
        var link: OutboundLink
        /// The simulated TCP connection that stands in for the socket; nil while there is none.
        var connection: SimulatedConnection?
        var isScheduled = false
    }

    let position: Int
    /// The incarnation number. Events that were scheduled for an earlier incarnation are ignored.
    let life: Int
    let peers: [MemberID]
    var doorkeeper: Doorkeeper
    /// The outbound connections, two for every peer: control, then bulk.
    var dialers: [Dialer] = []
    /// The inbound connections, in the order in which they were accepted.
    var inbound: [SimulatedConnection] = []
    /// The indexes of the dialers whose queues are flushed at the end of the event-loop iteration.
    var scheduled: [Int] = []
    var refusals = RefusalLog()
    /// Which real peers and which impostors from another cluster this endpoint has met. Only the checkers read it.
    var acquaintances = Acquaintances()
    /// True for an impostor, a process of another cluster, that accepts every connection without checking the dialer.
    /// Its handshake answer has its real identity, so the dialer must notice the mistake.
    var isCredulous = false
    /// True if the process runs on a copy of a member's data directory, at another address.
    let isClone: Bool
    /// The time until which the process is paused. Its machine keeps receiving packets meanwhile.
    var pausedUntil = MonotonicTime.zero
    /// The connections that had events during the pause. The process handles them when it resumes.
    var waiting: [(connection: SimulatedConnection, end: ConnectionEnd)] = []
    /// The time of the next scheduled `deadline` event, if any.
    var plannedDeadline: MonotonicTime?

    init(
        position: Int, life: Int, own: Introduction, peers: [MemberID], secret: ClusterSecret?,
        isClone: Bool = false,
        random: SplitMix64
    ) {
        self.position = position
        self.life = life
        self.peers = peers
        self.isClone = isClone
        var doorkeeper = Doorkeeper(
            own: own, peers: peers, secret: secret,
            address: "\(isClone ? "clone" : "member")-\(own.member)")
        // Half of the processes that run on a copied data directory get no address book. They do not check their own
        // address, and so behave like a release before 0.4.0.
        if !isClone || life % 2 == 0 {
            doorkeeper.book = AddressBook(
                members: (peers + [own.member]).map { Peer(id: $0, address: "member-\($0)") },
                version: .zero)
        }
        self.doorkeeper = doorkeeper
        for peer in peers {
            for channel in [Frame.Channel.control, .bulk] {
                let link = OutboundLink(
                    to: peer, channel: channel, doorkeeper: doorkeeper,
                    random: random.split("dial", UInt64(dialers.count)))
                dialers.append(Dialer(link: link))
            }
        }
    }

    /// The earliest deadline among the endpoint's connections.
    var deadline: MonotonicTime? {
        var earliest: MonotonicTime?
        for index in dialers.indices {
            if let deadline = dialers[index].link.deadline {
                earliest = min(earliest ?? deadline, deadline)
            }
        }
        for connection in inbound {
            if let deadline = connection.inbound?.deadline {
                earliest = min(earliest ?? deadline, deadline)
            }
        }
        return earliest
    }
}
