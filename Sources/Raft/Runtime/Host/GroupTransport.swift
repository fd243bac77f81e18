// SPDX-License-Identifier: Apache-2.0

package import SwiftRaftPlatform

/// The transport of one node of a ``RaftHost``, which tunnels its frames through the transport that all groups share.
///
/// The members of a group have no connections of their own. A node is told that a member is
/// connected when its host connects or when its first message arrives, and that it is disconnected
/// when its host disconnects or when it stops. Thread-safe.
package final class GroupTransport: Transport, TurnTaker {
    /// An event for this group that comes from, or is about, another host.
    enum Input {
        case record(HostEnvelope.Record)
        case connected(Frame.Channel)
        case disconnected
    }

    private struct State {
        /// The local member's identity, and the closure that delivers transport events to its node; nil unless the
        /// transport is running.
        var node: (own: Introduction, deliver: @Sendable ([TransportEvent]) -> Void)?
        var routes = GroupRoutes()
        /// The bytes of frames delivered since the node's last event-loop iteration began.
        var queuedBytes = 0
        /// The texts of the errors about peers that have been reported, so that each is reported once.
        var refusals: [String] = []
    }

    /// Incoming frames are dropped while this many bytes wait for a node whose event loop is blocked.
    private static let queueLimit = 64 << 20
    private static let maximumRefusals = 16

    let group: GroupID
    private let outbox: HostOutbox
    private let state = Locked(State())

    package init(group: GroupID, outbox: HostOutbox) {
        self.group = group
        self.outbox = outbox
    }

    /// The underlying transport, which all groups of the host share.
    var base: any Transport { outbox.base }

    package func start(
        as introduction: Introduction, peers: [Peer],
        deliver: @escaping @Sendable ([TransportEvent]) -> Void
    ) {
        state.withLock { $0.node = (introduction, deliver) }
        connect(to: peers)
    }

    package func connect(to peers: [Peer]) {
        report { state, own in
            state.routes.list(peers.filter { $0.id != own.member }).flatMap {
                Self.refusal(of: $0.id, GroupRoutes.invalidAddress(of: $0), &state)
            }
        }
    }

    package func introduce(as introduction: Introduction) {
        state.withLock { $0.node?.own = introduction }
    }

    package func send(_ frames: [Frame]) {
        let (own, routes) = state.withLock { ($0.node?.own, $0.routes) }
        guard let own else { return }
        let routed = frames.compactMap { frame in routes.host(of: frame.peer).map { (frame, $0) } }
        outbox.send(routed, from: own, in: group)
    }

    /// Only reports an invalid frame, because closing the shared connection would disturb all other groups.
    package func refuse(_ frame: Frame, because reason: String) {
        report { state, _ in
            Self.refusal(
                of: frame.peer, "member \(frame.peer) sent an invalid message: \(reason)", &state)
        }
    }

    /// Tells the other members that this one has stopped, so that they replace a leader quickly.
    package func stop() {
        let (node, routes) = state.withLock { ($0.node.take(), $0.routes.routes) }
        guard let node else { return }
        outbox.send(
            routes.map { (Frame(peer: $0.member, channel: .control, bytes: []), $0.host) },
            from: node.own, in: group)
        // Send the stop notices now, because the host's transport may be stopped next.
        outbox.flush()
    }

    /// Resets the count of queued bytes, because the node is about to take all delivered frames.
    package func beginIteration() { state.withLock { $0.queuedBytes = 0 } }

    package func turn(now: UInt64) -> Turn {
        beginIteration()
        return .idle
    }

    /// Passes a message or a connection event from another host to the node. It runs on the
    /// delivery thread of the host's transport.
    func take(_ input: Input, from host: MemberID) {
        report { state, own in
            switch input {
            case .record(let record): Self.events(for: record, from: host, to: own, &state)
            case .connected(let channel):
                state.routes.routes.filter { $0.host == host }.map {
                    .connected($0.member, channel)
                }
            case .disconnected:
                state.routes.routes.filter { $0.host == host }.map { .disconnected($0.member) }
            }
        }
    }

    /// Delivers the events that `body` returns, if the transport is running.
    private func report(_ body: (inout State, _ own: Introduction) -> [TransportEvent]) {
        var events: [TransportEvent] = []
        let node = state.withLock { state in
            if let own = state.node?.own { events = body(&state, own) }
            return state.node
        }
        if !events.isEmpty { node?.deliver(events) }
    }

    private static func events(
        for record: HostEnvelope.Record, from host: MemberID, to own: Introduction,
        _ state: inout State
    ) -> [TransportEvent] {
        let sender = record.sender.member
        // Check the receiver, because the message may be meant for an earlier member of the group on this host.
        guard record.receiver == own.member, sender != own.member else { return [] }
        if let theirs = record.sender.cluster, let ours = own.cluster, theirs != ours {
            return refusal(
                of: sender,
                "member \(sender) on host \(host) belongs to cluster \(theirs), not \(ours); "
                    + "check its data directory", &state)
        }
        guard let wasRunning = state.routes.heard(sender, on: host, isRunning: record.frame != nil)
        else {
            return refusal(
                of: sender,
                "host \(host) sent a message as member \(sender), which belongs on another host; "
                    + "check the members' addresses", &state)
        }
        guard let frame = record.frame else { return [.disconnected(sender)] }
        var events: [TransportEvent] =
            wasRunning ? [] : [.connected(sender, .control), .connected(sender, .bulk)]
        if state.queuedBytes < queueLimit {
            // The 64 bytes estimate the memory of the event itself and of its array's header.
            state.queuedBytes += frame.byteCount + 64
            events.append(.received(frame))
        }
        return events
    }

    /// Returns the event that reports a refused peer or message. Returns no event if the same text has already been
    /// reported, or if the limit on the number of reports is reached.
    private static func refusal(
        of member: MemberID, _ text: String, _ state: inout State
    ) -> [TransportEvent] {
        guard state.refusals.count < maximumRefusals, !state.refusals.contains(text) else {
            return []
        }
        state.refusals.append(text)
        return [.refused(member, TransportRefusal(.other, text))]
    }
}
