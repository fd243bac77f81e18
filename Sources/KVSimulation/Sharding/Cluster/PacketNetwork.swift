// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Owns the links between the nodes. They carry Raft frames and the gateways' packets as datagrams.
final class PacketNetwork {
    /// One message between two nodes.
    enum Message {
        /// `Frame.peer` is the sender.
        case frame(Frame, GroupNumber, to: MemberID)
        case packet([UInt8])
    }

    /// One direction between two nodes.
    struct Link: Hashable {
        let from: MemberID
        let to: MemberID
    }

    /// The chances in percent that a message is lost, arrives twice, or is overtaken.
    var loss: UInt64 = 0
    var duplication: UInt64 = 0
    var reordering: UInt64 = 0
    var extraDelay: Interval = .milliseconds(0)
    var cut: Set<Link> = [] {
        didSet { reviewLinks(after: Self.connectionTimeout) }
    }
    /// Returns true for the messages that a scripted test wants lost.
    var drops: ((Link, Message) -> Bool)?
    /// The running processes. They are only looked up.
    var processes: [MemberID: NodeProcess] = [:]
    /// The messages that each node has sent.
    private(set) var sentCounts: [MemberID: Int] = [:]

    private let scheduler: Scheduler
    private var random: SplitMix64
    private var lastArrivals: [Link: MonotonicTime] = [:]

    /// The time in which a node notices that a peer has fallen silent.
    static var connectionTimeout: Interval { .seconds(1) }

    init(_ scheduler: Scheduler, random: SplitMix64) {
        self.scheduler = scheduler
        self.random = random
    }

    /// The running processes, by node.
    var allProcesses: [NodeProcess] { processes.keys.sorted().compactMap { processes[$0] } }

    func send(_ message: Message, from: MemberID, to: MemberID) {
        let link: Link = Link(from: from, to: to)
        sentCounts[from, default: 0] += 1
        guard let receiver = processes[to], from != to, !cut.contains(link),
            drops?(link, message) != true, !happens(loss)
        else { return }
        var arrival: MonotonicTime =
            scheduler.now + extraDelay
            + Interval(nanoseconds: 100_000 + random.next(below: 300_000))
        arrival = max(arrival, lastArrivals[link] ?? .zero)
        lastArrivals[link] = arrival
        for _ in 0..<(happens(duplication) ? 2 : 1) {
            if happens(reordering) { arrival = arrival + .milliseconds(random.next(below: 100)) }
            receiver.scheduler.at(arrival) { [weak receiver] in
                receiver?.receive(message, from: from)
            }
        }
    }

    /// Cuts all links from some nodes to others, and back unless the cut is one-way.
    func cut(_ first: [MemberID], from second: [MemberID], isOneWay: Bool = false) {
        let links: [Link] = first.flatMap { a in second.map { Link(from: a, to: $0) } }
        cut.formUnion(links + (isOneWay ? [] : links.map { Link(from: $0.to, to: $0.from) }))
    }

    func healPartitions() {
        cut = []
        reviewLinks(after: .milliseconds(50))
    }

    /// Tells every process, after a delay, from which nodes it has a connection.
    func reviewLinks(after delay: Interval) {
        scheduler.after(delay) { [self] in
            let all: [NodeProcess] = allProcesses
            for process in all {
                let peers: [NodeProcess] = all.filter {
                    !$0.scheduler.isPaused && !cut.contains(Link(from: $0.id, to: process.id))
                }
                let incarnations: [MemberID: UInt64] = Dictionary(
                    uniqueKeysWithValues: peers.map { ($0.id, $0.incarnation) })
                process.scheduler.after(.milliseconds(0)) { [weak process] in
                    process?.setConnections(incarnations)
                }
            }
        }
    }

    private func happens(_ percent: UInt64) -> Bool {
        percent > 0 && random.next(below: 100) < percent
    }
}
