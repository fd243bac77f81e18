// SPDX-License-Identifier: Apache-2.0

public import Raft

/// A member and the address at which clients reach it.
public struct MemberPlace: Sendable, Equatable {
    /// The member.
    public let id: MemberID
    /// The host name or IP address of its machine.
    public let host: String
    /// The port for clients.
    public let port: Int
    /// The address of its Sentinel port, where a follower reports the replica role; nil if it announces none.
    package var sentinelAddress: HostAndPort?
    /// True while the local member cannot reach it.
    package var isDown = false

    /// Creates the description of a reachable member.
    public init(id: MemberID, host: String, port: Int) {
        self.id = id
        self.host = host
        self.port = port
    }

    package var clientAddress: HostAndPort { HostAndPort(host: host, port: port) }

    /// The place for Sentinel clients in a sharded cluster, where the client port would redirect them.
    var atSentinelPort: MemberPlace? {
        guard let sentinelAddress else { return nil }
        var place: MemberPlace = MemberPlace(
            id: id, host: sentinelAddress.host, port: sentinelAddress.port)
        place.isDown = isDown
        return place
    }

    /// The address for clients that expect a replica. Some of them check the role after they connect.
    var replicaAddress: HostAndPort { sentinelAddress ?? clientAddress }
}

/// An address as Redis replies name it: an IPv6 host has no brackets.
package struct HostAndPort: Sendable, Equatable {
    package let host: String
    package let port: Int

    package init(host: String, port: Int) {
        self.host = host
        self.port = port
    }

    /// Parses `HOST:PORT`; nil if the text has no port.
    package init?(_ text: some StringProtocol) {
        guard let colon = text.lastIndex(of: ":"), let port = Int(text[colon...].dropFirst())
        else { return nil }
        self.init(host: String(text[..<colon].filter { $0 != "[" && $0 != "]" }), port: port)
    }

    /// `host:port`
    package var name: String { "\(host):\(port)" }

    /// `host:port`, with brackets around an IPv6 host.
    package var text: String { host.contains(":") ? "[\(host)]:\(port)" : name }

    /// `host port`, as in Sentinel's events.
    var words: String { "\(host) \(port)" }
}
