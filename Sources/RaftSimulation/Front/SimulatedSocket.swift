// SPDX-License-Identifier: Apache-2.0

/// The client end of a connection that a scripted test has opened to a server. It gets the same
/// events as a ``SimulatedUser``.
package struct SimulatedSocket {
    /// The server's number for the connection.
    package let stream: Int
    weak var connections: ClientConnections?

    package func send(_ bytes: [UInt8]) { connections?.send(.toServer(bytes), on: stream) }

    package func close() { connections?.closeSocket(stream) }
}
