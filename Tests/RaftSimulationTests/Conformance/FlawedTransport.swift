// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import SwiftRaftPlatform

/// A transport in memory with one mistake, on the way from member 1 to member 2 if it is one of sending.
final class FlawedTransport: Transport {
    typealias Deliver = @Sendable ([TransportEvent]) -> Void

    enum Mistake: String, CaseIterable {
        case altersByte = "a byte altered now and then"
        case cutsLongFrames = "long frames that lose their end"
        case swapsFrames = "frames in another order"
        case doublesFrames = "frames that come twice"
        case mixesChannels = "heartbeats among the entries"
        case mixesMembers = "frames for the wrong member"
        case losesAll = "nothing that arrives"
        case knowsNoClusters = "one cluster for all"
        case deliversTwiceAtOnce = "two batches at once"
        case deliversAfterStop = "something that comes after the end"
        case stopsNothing = "a stop that stops nothing"
        case saysNothingOfConnections = "connections that nobody hears of"
    }

    private let transport: InMemoryTransport
    private let mistake: Mistake
    private let own = Locked<MemberID?>(nil)
    private let count = Locked(0)
    private let held = Locked<Frame?>(nil)
    private let deliver = Locked<Deliver?>(nil)
    /// What the member that has stopped last was called by; the same for all transports.
    private let late: Locked<Deliver?>

    init(_ transport: InMemoryTransport, _ mistake: Mistake, late: Locked<Deliver?>) {
        self.transport = transport
        self.mistake = mistake
        self.late = late
    }

    func start(
        as introduction: Introduction, peers: [Peer],
        deliver: @escaping Deliver
    ) throws(RaftError) {
        own.withLock { $0 = introduction.member }
        self.deliver.withLock { $0 = deliver }
        let mistake = mistake
        try transport.start(as: introduction, peers: peers) { events in
            guard mistake != .saysNothingOfConnections else {
                return deliver(events.filter { if case .connected = $0 { false } else { true } })
            }
            guard mistake == .deliversTwiceAtOnce else { return deliver(events) }
            let (begun, done) = (Gate(), Gate())
            SwiftRaftPlatform.Thread.spawn(name: "test") {
                begun.open()
                while !done.isOpen { deliver([]) }
            }
            begun.wait()
            deliver(events)
            done.open()
        }
    }

    func connect(to peers: [Peer]) { transport.connect(to: peers) }

    func introduce(as introduction: Introduction) {
        if mistake != .knowsNoClusters { transport.introduce(as: introduction) }
    }

    func send(_ frames: [Frame]) {
        guard own.withLock({ $0 }) == member(1) else { return transport.send(frames) }
        if mistake == .deliversAfterStop { late.withLock { $0 }?([.disconnected(member(1))]) }
        let number = count.withLock { count in
            count += 1
            return count
        }
        transport.send(frames.flatMap { $0.peer == member(2) ? flawed($0, number) : [$0] })
    }

    private func flawed(_ frame: Frame, _ number: Int) -> [Frame] {
        var bytes = frame.bytes
        switch mistake {
        case .altersByte:
            if number % 50 == 0 { bytes[bytes.count / 2] ^= 4 }
            return [Frame(peer: frame.peer, channel: frame.channel, bytes: bytes)]
        case .cutsLongFrames:
            return [
                Frame(
                    peer: frame.peer, channel: frame.channel, bytes: Array(bytes.prefix(1 << 20)))
            ]
        case .swapsFrames:
            // The one before comes after it.
            guard frame.channel == .bulk, number % 10 < 2 else { return [frame] }
            return held.withLock { held in
                guard number % 10 == 1, let earlier = held else {
                    held = frame
                    return []
                }
                held = nil
                return [frame, earlier]
            }
        case .doublesFrames: return number % 50 == 0 ? [frame, frame] : [frame]
        case .mixesChannels: return [Frame(peer: frame.peer, channel: .bulk, bytes: bytes)]
        case .mixesMembers:
            let peer = number % 50 == 0 ? member(3) : frame.peer
            return [Frame(peer: peer, channel: frame.channel, bytes: bytes)]
        case .losesAll: return []
        case .knowsNoClusters, .deliversTwiceAtOnce, .deliversAfterStop, .stopsNothing,
            .saysNothingOfConnections:
            return [frame]
        }
    }

    func refuse(_ frame: Frame, because reason: String) { transport.refuse(frame, because: reason) }

    func stop() {
        if mistake != .stopsNothing { transport.stop() }
        late.withLock { $0 = deliver.withLock { $0 } }
    }
}
