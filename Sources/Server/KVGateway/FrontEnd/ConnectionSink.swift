// SPDX-License-Identifier: Apache-2.0

/// The sockets of a ``FrontEnd``.
///
/// The front end calls the sink only while it flushes. The sink must not call back.
package protocol ConnectionSink: AnyObject {
    /// Sends as many bytes as the socket takes at once.
    /// - Returns: The number of bytes taken, or nil if the connection is broken.
    func write(_ bytes: UnsafeRawBufferPointer, to connection: ConnectionID) -> Int?

    /// Sets the events to wait for. A new connection waits only for input.
    func wait(for interest: ConnectionInterest, on connection: ConnectionID)

    /// Announces that the next writes are the last before the connection is closed.
    func expectEnd(of connection: ConnectionID)

    /// Tells the client that nothing more will be sent, and leaves the connection open for its input.
    /// - Returns: False if that is not possible.
    func endOutput(of connection: ConnectionID) -> Bool

    /// Closes a connection that the front end has forgotten.
    func close(_ connection: ConnectionID)
}

extension ConnectionSink {
    package func endOutput(of connection: ConnectionID) -> Bool { false }
}

/// The events that a connection's socket should be watched for.
package struct ConnectionInterest: Equatable, Sendable {
    package var reads: Bool
    package var writes: Bool

    package init(reads: Bool, writes: Bool) {
        self.reads = reads
        self.writes = writes
    }
}
