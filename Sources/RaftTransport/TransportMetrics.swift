// SPDX-License-Identifier: Apache-2.0

/// Counters of a transport's activity since it was created. They never decrease.
public struct TransportMetrics: Hashable, Sendable {
    /// The number of frames queued on a connection.
    public internal(set) var framesQueued: UInt64 = 0
    /// The number of bytes that the operating system accepted for sending, excluding handshakes.
    public internal(set) var bytesSent: UInt64 = 0
    /// The number of system calls that wrote frames to sockets. Batching lowers the number per frame.
    public internal(set) var writes: UInt64 = 0
    /// The number of frames delivered to this member.
    public internal(set) var framesReceived: UInt64 = 0
    /// The total size of the delivered frames, in bytes.
    public internal(set) var bytesReceived: UInt64 = 0

    /// The number of frames dropped because their connection's queue was full.
    public internal(set) var framesDroppedQueueFull: UInt64 = 0
    /// The number of frames dropped because their peer was disconnected or unknown.
    public internal(set) var framesDroppedUnconnected: UInt64 = 0
    /// The number of frames dropped because they were empty or too large for their channel.
    public internal(set) var framesDroppedInvalid: UInt64 = 0
    /// The number of bytes that were still queued when their connection closed.
    public internal(set) var bytesAbandoned: UInt64 = 0

    /// The number of outbound connections that completed the handshake.
    public internal(set) var connectionsOpened: UInt64 = 0
    /// The number of inbound connections that completed the handshake.
    public internal(set) var connectionsAccepted: UInt64 = 0
    /// The number of connections, in either direction, that closed after a successful handshake.
    public internal(set) var connectionsEnded: UInt64 = 0
    /// The number of handshakes, in either direction, that failed permanently.
    ///
    /// A repeated failure is reported only once, but counted every time.
    public internal(set) var handshakesRefused: UInt64 = 0
    /// The number of inbound connections that were closed because they sent invalid frames.
    public internal(set) var violations: UInt64 = 0

    /// Creates metrics that are all zero.
    public init() {}
}
