// SPDX-License-Identifier: Apache-2.0

package import KVShipping
package import KVStateMachine

/// Connections to the client ports of another cluster. kvd and the simulator supply them.
package protocol RegionLinks: Sendable {
    /// Sends `KV.SHIP` to one of the addresses, and prefers another one after a failure. It is called on any thread.
    /// - Parameters:
    ///   - channel: Requests on different channels do not wait for each other.
    ///   - skipsAddress: True if the channel's last reply has come from the wrong cluster.
    ///   - completion: Called later on any thread, with the reply or an error that names the cause.
    func send(
        _ request: [UInt8], to addresses: [String], on channel: GroupNumber, skipsAddress: Bool,
        completion: @escaping @Sendable (KVReply) -> Void)
}

/// The channels of ``RegionLinks`` that no group uses.
package enum RegionChannel {
    package static var monitor: GroupNumber { .max }
    package static var check: GroupNumber { .max - 1 }
    /// Each former primary has one of these, so that a silent one delays no other.
    package static var notices: Range<GroupNumber> { .max - 1025..<check }
}

/// The settings with which a node follows another cluster.
package struct RegionOptions: Sendable {
    package var links: (any RegionLinks)?
    /// `--standby-of`. It makes a new cluster a standby.
    package var primaryAddresses: [String] = []
    /// False if the cluster was created without that option.
    package var mayBecomeStandby: Bool = true
    /// True if the node writes to an archive while it leads, so that it has to keep the log for that.
    package var hasArchive: Bool = false
    /// How often an idle sharded group logs a stamp for its standby, in milliseconds. It is below a minute for `KVStore.isShipped`.
    package var idleStampInterval: Int64 = 30_000
    /// The most bytes of one shipment.
    package var shipmentBytes: Int = 4 << 20
    /// How much a group fetches ahead of the cut. It may hold 16 times as much to reach the next cut.
    package var pendingBytes: Int = 16 << 20

    /// Tests in the background that the archive accepts writes, and calls back with `OK` or an error. It is nil without `--archive`.
    package var testArchive: (@Sendable (@escaping @Sendable (KVReply) -> Void) -> Void)?
    package var hasTLS: Bool = false
    package var hasProxyPort: Bool = false

    package init() {}

    /// The option comes first, because the peer's advertised addresses may not be reachable from here.
    package func addresses(of peer: RegionRecord.Peer) -> [String] {
        primaryAddresses + peer.addresses.filter { !primaryAddresses.contains($0) }
    }
}
