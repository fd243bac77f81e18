// SPDX-License-Identifier: Apache-2.0

public import SwiftRaftPlatform

extension TCPTransport {
    /// An IP address and a port.
    ///
    /// Create one with `init(parsing:)`, which takes `host:port` and throws, or with
    /// `loopback(port:)`. Read it with `host`, `port` and `description`.
    public typealias Address = SocketAddress
}
