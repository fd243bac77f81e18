// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftTransport

/// A simulated TCP connection.
///
/// The machines at the two ends each have their own view of it, and either view can be out of date.
final class SimulatedConnection {
    /// The state of the connection as the dialer's machine sees it.
    enum DialerState {
        /// The connection request has had no reply yet.
        case connecting
        /// The connection was refused, because no process is listening.
        case turnedAway
        case connected
        /// The acceptor has closed the connection, or the connection is broken.
        case over
        /// The dialer has closed the connection.
        case closed
    }

    /// The state of the connection as the acceptor's machine sees it.
    enum AcceptorState {
        /// The connection request has not arrived yet.
        case unaware
        /// The connection is in the listen backlog: the process has not accepted it yet.
        case waiting
        case accepted
        /// The acceptor has closed the connection.
        case closed
    }

    let number: Int
    let from: Int
    let to: Int
    let channel: Frame.Channel
    /// The index of this connection's outbound link in the dialing endpoint's `dialers`.
    let index: Int
    var dialer = DialerState.connecting
    var acceptor = AcceptorState.unaware
    /// The acceptor's side of the transport protocol, once its process has accepted the connection.
    var inbound: InboundLink?
    /// True once the acceptor's machine knows that no more bytes will arrive from the dialer.
    var isOverAtAcceptor = false
    /// True if the connection is broken and carries no new data, whether or not either end knows that yet.
    var isSevered = false
    /// The byte stream from the dialer to the acceptor: the handshake, and then the frames.
    var bytes = SimulatedStream()
    /// The send time of each frame that has not been delivered yet.
    var sent = SendingTimes()
    /// The byte stream from the acceptor to the dialer, which carries only the handshake answer.
    var answer = SimulatedStream()
    /// The stream position up to which the acceptor's process has read. `acknowledged` is the part of that which the
    /// dialer's machine knows about.
    var read = 0
    var acknowledged = 0
    /// True while the dialer has queued bytes that do not fit in the socket buffer.
    var awaitsRoom = false
    /// True while a `room` event, which announces free buffer space, is on its way to the dialer.
    var isRoomPromised = false
    /// The latest scheduled arrival at each end. Later packets must not arrive before it.
    var lastArrivals = (atAcceptor: MonotonicTime.zero, atDialer: MonotonicTime.zero)

    init(_ number: Int, from: Int, to: Int, channel: Frame.Channel, index: Int) {
        self.number = number
        self.from = from
        self.to = to
        self.channel = channel
        self.index = index
    }

    /// The peer of a connection whose handshake succeeded.
    var origin: MemberID? {
        guard case .open(let peer, _)? = inbound?.state else { return nil }
        return peer
    }

    var isClosedByDialer: Bool { dialer == .closed }

    var isClosedByAcceptor: Bool { acceptor == .closed }
}
