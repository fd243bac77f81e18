// SPDX-License-Identifier: Apache-2.0

public import Raft
internal import SwiftRaftPlatform

/// One member's endpoint on an ``InMemoryNetwork``.
///
/// This class is thread-safe. It delivers events on its own thread.
@_documentation(visibility: internal)
public final class InMemoryTransport: Transport {
    private enum Life {
        case created
        case started(MemberID)
        case stopped
    }

    private let network: InMemoryNetwork
    private let life = Locked(Life.created)
    private let isDirect: Locked<Bool> = Locked(false)

    init(network: InMemoryNetwork) { self.network = network }

    deinit { stop() }

    /// Joins the network. Call this method only once.
    /// - Parameters:
    ///   - introduction: This member's identity.
    ///   - peers: The members to connect to. Their addresses are ignored.
    ///   - deliver: Called on the transport's own thread.
    /// - Throws: `transport` if the network already has a member with this id, or if the transport
    ///   was already started.
    public func start(
        as introduction: Introduction, peers: [Peer],
        deliver: @escaping @Sendable ([TransportEvent]) -> Void
    ) throws(RaftError) {
        let member = introduction.member
        let ids = Set(peers.map(\.id)).subtracting([member]).sorted()
        try life.withLock { life throws(RaftError) in
            guard case .created = life else {
                throw RaftError(.transport, "a transport can be started only once")
            }
            guard
                network.join(
                    introduction, peers: ids, isDirect: isDirect.withLock({ $0 }), deliver: deliver)
            else {
                throw RaftError(.transport, "member \(member) is already on this network")
            }
            life = .started(member)
        }
    }

    /// Updates the set of peers.
    public func connect(to peers: [Peer]) {
        guard let member else { return }
        network.connect(member, to: Set(peers.map(\.id)).subtracting([member]).sorted())
    }

    /// Changes the identity that this member announces. The member id must not change.
    public func introduce(as introduction: Introduction) {
        guard let member else { return }
        precondition(
            introduction.member == member,
            "member \(member) cannot become member \(introduction.member)")
        network.introduce(introduction)
    }

    /// Sends frames. A frame is lost if its link is cut or not connected.
    public func send(_ frames: [Frame]) {
        if let member { network.carry(frames, from: member) }
    }

    /// Reports an invalid frame to the member. There is no connection to close.
    public func refuse(_ frame: Frame, because reason: String) {
        if let member { network.refuse(frame, because: reason, at: member) }
    }

    /// Leaves the network. A delivery in progress on another thread still completes.
    public func stop() {
        let member = life.withLock { life in
            defer { life = .stopped }
            if case .started(let member) = life { return Optional(member) }
            return nil
        }
        if let member { network.leave(member) }
    }

    private var member: MemberID? {
        life.withLock { life in
            switch life {
            case .started(let member): member
            case .created, .stopped: nil
            }
        }
    }
}

extension InMemoryTransport: DirectTransport {
    package func deliverOnSendingThread() { isDirect.withLock { $0 = true } }
}
