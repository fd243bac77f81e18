// SPDX-License-Identifier: Apache-2.0

/// A best-effort carrier of frames between members.
///
/// A transport may lose, duplicate, delay and reorder frames, but must not alter or invent them.
/// Its queues are bounded, and it drops frames that do not fit. Control frames and bulk frames
/// travel separately, so that heartbeats never wait behind entries.
public protocol Transport: Sendable {
    /// Starts listening and connects to the peers.
    /// - Parameters:
    ///   - introduction: This member's identity, which is sent in every handshake.
    ///   - peers: The members to connect to. This member's own entry is its advertised address.
    ///   - deliver: Receives batches of events. It may be called on any thread, but never
    ///     concurrently.
    /// - Throws: If the transport cannot listen on its address.
    func start(
        as introduction: Introduction, peers: [Peer],
        deliver: @escaping @Sendable ([TransportEvent]) -> Void
    ) throws(RaftError)

    /// Updates the set of peers and their addresses.
    ///
    /// The transport also accepts and answers connections from unlisted members of the same
    /// cluster, because they may have a newer configuration.
    /// - Parameter peers: All members, including this one.
    func connect(to peers: [Peer])

    /// Changes the identity that this member announces, and reopens all connections.
    func introduce(as introduction: Introduction)

    /// Queues frames for sending. You can call this method from any thread.
    func send(_ frames: [Frame])

    /// Closes the connection that delivered a frame, because the frame is not a valid message.
    ///
    /// The transport reports ``TransportEvent/refused(_:_:)`` once for each distinct reason, and
    /// only a bounded number of times in total. You can call this method from any thread.
    /// - Parameters:
    ///   - frame: The frame as it was delivered.
    ///   - reason: A human-readable reason, without a final period.
    func refuse(_ frame: Frame, because reason: String)

    /// Stops the transport. Called on the delivery thread, it guarantees no further deliveries.
    func stop()

    /// Sets the id of this member's current start, which it reports to its peers when it connects to them.
    ///
    /// Implement this method and ``inquire(at:about:)`` so that a node can refuse to start on a copy
    /// of its data directory. The node calls it at most once, before it starts the transport. The
    /// default implementation does nothing.
    func announce(_ start: StartID)

    /// Asks the member at an address for the start id and the address with which it last saw another member.
    ///
    /// The node calls this method before it starts the transport, on a thread that may block. The
    /// default implementation returns `nil`.
    /// - Parameters:
    ///   - address: The address of any member, including this one.
    ///   - member: The member that is about to start.
    /// - Returns: The answer, or `nil` if none arrives within a fraction of a second.
    func inquire(at address: String, about member: MemberID) -> InquiryAnswer?

    /// Sets the handler for processes that ask to join the cluster through this transport.
    ///
    /// Call the handler only for a process that has proved that it may become a member. The node
    /// sets the handler before it starts the transport. The default implementation does nothing.
    /// - Parameter handler: Adds a member, or `nil` once the node has stopped.
    func acceptJoinRequests(_ handler: JoinRequest.Handler?)
}

extension Transport {
    /// Does nothing, so new members need an ``Invitation`` from ``RaftNode/addMember(at:isLearner:)``.
    public func acceptJoinRequests(_ handler: JoinRequest.Handler?) {}

    /// Does nothing, so the peers cannot recognize an old copy of this member's data directory.
    public func announce(_ start: StartID) {}

    /// Returns `nil`, as if nobody had answered.
    public func inquire(at address: String, about member: MemberID) -> InquiryAnswer? { nil }
}

/// What a running member remembers about another member that is about to start.
public struct InquiryAnswer: Hashable, Sendable {
    /// The member that answered.
    public let responder: Introduction
    /// The start id that the starting member last announced to the responder, if any.
    public let start: StartID?
    /// The address at which the starting member last ran, if the responder knows it.
    public let address: String?

    /// Creates an answer to an inquiry about a member that is about to start.
    public init(responder: Introduction, start: StartID? = nil, address: String? = nil) {
        self.responder = responder
        self.start = start
        self.address = address
    }
}

/// An encoded message to or from a peer.
public struct Frame: Sendable {
    /// The connections between two members on which a frame can travel.
    public enum Channel: UInt8, Sendable {
        /// The channel for small, urgent messages: votes, heartbeats and read confirmations.
        case control = 0
        /// The channel for entries, snapshots and forwarded commands.
        ///
        /// A frame holds about 256 KiB, or a single item if that is larger.
        case bulk = 1
    }

    /// The recipient of an outgoing frame, or the sender of an incoming one.
    public let peer: MemberID
    /// The channel on which the frame travels.
    public let channel: Channel
    /// The encoded message, except for a long log entry at its end, which is in ``tail``.
    package let head: [UInt8]
    /// The long entry at the end of the message, if any. It shares the log's buffer, so it is not copied for each
    /// receiver.
    package let tail: [UInt8]

    /// The message, starting with its format version.
    public var bytes: [UInt8] { tail.isEmpty ? head : head + tail }

    /// The size of the whole message in bytes.
    package var byteCount: Int { head.count + tail.count }

    /// Creates a frame.
    public init(peer: MemberID, channel: Channel, bytes: [UInt8]) {
        self.init(peer: peer, channel: channel, head: bytes, tail: [])
    }

    /// Creates a frame from received bytes. A long entry at the end gets its own array, which the log can keep as it
    /// is.
    package init(peer: MemberID, channel: Channel, copying bytes: RawSpan) {
        let end = WireMessage.startOfLongEntry(in: bytes) ?? bytes.byteCount
        self.init(
            peer: peer, channel: channel,
            head: unsafe bytes.extracting(..<end).withUnsafeBytes { unsafe [UInt8]($0) },
            tail: unsafe bytes.extracting(end...).withUnsafeBytes { unsafe [UInt8]($0) })
    }

    package init(peer: MemberID, channel: Channel, head: [UInt8], tail: [UInt8]) {
        self.peer = peer
        self.channel = channel
        self.head = head
        self.tail = tail
    }
}

/// A member and its transport address.
public struct Peer: Hashable, Sendable {
    /// The member's id.
    public let id: MemberID
    /// The member's address, in a format that the transport understands, such as `host:port`.
    public let address: String

    /// Creates a peer.
    public init(id: MemberID, address: String) {
        self.id = id
        self.address = address
    }
}

/// The identity that a member announces in every handshake.
public struct Introduction: Hashable, Sendable {
    /// The member's cluster, or `nil` if it does not belong to one yet.
    public let cluster: ClusterID?
    /// The member's id.
    public let member: MemberID

    /// Creates the identity that a member announces in handshakes.
    public init(cluster: ClusterID?, member: MemberID) {
        self.cluster = cluster
        self.member = member
    }
}

/// An event that a transport reports to its member.
public enum TransportEvent: Sendable {
    /// A frame arrived.
    case received(Frame)
    /// A connection to the peer was established on the channel. Earlier frames may have been lost.
    case connected(MemberID, Frame.Channel)
    /// The peer's connection to this member closed, so the peer may be down.
    case disconnected(MemberID)
    /// A handshake failed permanently.
    ///
    /// The id, if known, is that of the dialed member or the one that the dialer claimed.
    case refused(MemberID?, TransportRefusal)
}

/// The reason why two members cannot connect until one of them is reconfigured.
public struct TransportRefusal: Hashable, Sendable, CustomStringConvertible {
    /// The causes of a refused connection that a member can act on.
    public enum Cause: Hashable, Sendable {
        /// The peer has the expected member id, but belongs to the given cluster instead of this
        /// one.
        case foreignCluster(ClusterID)
        /// Any other cause, such as a wrong id, an unknown version or an unresolvable address.
        case other
    }

    /// Why the connection was refused.
    public let cause: Cause
    /// A sentence that names the peer and the problem, without a final period.
    public let text: String
    /// True if this member advertises an address that differs from its address in its own log, and no peer has
    /// connected to it.
    package var isMisplaced: Bool = false
    /// The address that the refusing peer's log has for this member, if it differs from the address that this member
    /// advertises and the peer's log is not behind this member's.
    package var loggedAddress: String?
    /// True if the address mismatch is not transient: this member's advertised address has differed from
    /// ``loggedAddress`` for seconds, and the peer does not reach this process when it dials ``loggedAddress``.
    package var isLasting: Bool = false

    /// Creates the reason for a refused connection.
    public init(_ cause: Cause, _ text: String) {
        self.cause = cause
        self.text = text
    }

    /// The sentence that explains why the connection was refused.
    public var description: String { text }
}
