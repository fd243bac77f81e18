// SPDX-License-Identifier: Apache-2.0

package import KVShipping
internal import KVStateMachine

/// `KV.REGION` and `KV.SHIP`.
package enum RegionRequest: Sendable {
    case status
    case change(RegionChange)
    case ship(ShipRequest)
    case check(NodeCheckRequest)
}

/// A change of a cluster's role that an operator or the other cluster asks for.
package enum RegionChange: Codable, Equatable, Sendable {
    case promote
    case yield(to: RegionRecord.Peer)
    case follow(RegionRecord.Peer)
    case promoted(PromotionNotice)
    /// The only former primary will never return.
    case forget
    /// One of them will never return. It needs machine version 16.
    case forgetCluster(String)
}

/// The arguments of `KV.REGION CHECK`. The names are part of the protocol between nodes.
package struct NodeCheckRequest: Codable, Equatable, Sendable {
    /// A request that repeats the token gets the results of the same tests. It also salts the password.
    package let token: [UInt8]
    /// The cluster that the node would have to follow; nil to test no link.
    package let peer: RegionRecord.Peer?
}
