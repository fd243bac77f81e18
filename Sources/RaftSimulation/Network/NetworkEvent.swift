// SPDX-License-Identifier: Apache-2.0

/// A scheduled event in the simulated network.
///
/// Events refer to connections by number. An event for a connection that no longer exists is ignored.
enum NetworkEvent {
    /// A frame of an unordered network arrives.
    case frame(slot: Int)
    /// A dialer's connection request (the SYN) reaches the destination machine.
    case opening(Int)
    /// The dialer learns that the other machine has accepted the connection.
    case opened(Int)
    /// The dialer learns that the connection was refused, because no process is listening.
    case turnedAway(Int)
    /// The dialer's bytes have reached the acceptor, up to this stream position.
    case bytes(Int, through: Int)
    /// The bytes of the acceptor's handshake answer have reached the dialer, up to this stream position.
    case answer(Int, through: Int)
    /// The dialer learns that the acceptor has read from a full connection, so there is buffer space again.
    case room(Int)
    /// One end learns that the other end has closed the connection. It arrives after all data written before the close.
    case closed(Int, end: ConnectionEnd)
    /// One end learns that the connection is broken.
    case broken(Int, end: ConnectionEnd)
    /// A link has been cut for so long that the connections across it time out.
    case silence(link: Int, cut: Int)
    /// The earliest deadline of a member's connections is due.
    case deadline(member: Int, life: Int)
    /// A paused member resumes.
    case resumed(member: Int, life: Int)
}

/// One of the two ends of a connection.
enum ConnectionEnd {
    case dialer
    case acceptor
}
