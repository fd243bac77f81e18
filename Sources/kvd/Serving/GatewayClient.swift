// SPDX-License-Identifier: Apache-2.0

import KVGateway

/// The other end of a front end's connection: a Redis client's socket, or an HTTP session.
///
/// It is called while the front end flushes, and must not call back.
protocol GatewayClient: AnyObject {
    var id: ConnectionID { get }
    /// Takes replies.
    /// - Returns: The number of bytes taken; nil if the client has gone.
    func take(_ bytes: UnsafeRawBufferPointer) -> Int?
    /// Sets the events to wait for.
    func wait(for interest: ConnectionInterest)
    /// The next replies are the last before the end.
    func expectEnd()
    /// See `ConnectionSink.endOutput(of:)`.
    func endOutput() -> Bool
    /// The front end has forgotten the connection.
    func end()
}
