// SPDX-License-Identifier: Apache-2.0

internal import KVShipping
package import KVStateMachine

/// Connections to the client ports of another cluster. kvd and the simulator supply them.
package protocol RegionLinks: Sendable {
    /// Sends `KV.SHIP` to one of the addresses, and prefers another one after a failure. It is called on any thread.
    /// - Parameters:
    ///   - channel: Requests on different channels do not wait for each other.
    ///   - completion: Called later on any thread, with the reply or an error that names the cause.
    func send(
        _ request: [UInt8], to addresses: [String], on channel: GroupNumber,
        completion: @escaping @Sendable (KVReply) -> Void)
}

/// The settings with which a node follows another cluster.
package struct RegionOptions: Sendable {
    package var links: (any RegionLinks)?
    /// `--standby-of`. It makes a new cluster a standby.
    package var primaryAddresses: [String] = []
    /// False if the cluster was created without that option.
    package var mayBecomeStandby: Bool = true
    /// The most bytes of one shipment.
    package var shipmentBytes: Int = 4 << 20
    /// How much a group fetches ahead of the cut. It may hold 16 times as much to reach the next cut.
    package var pendingBytes: Int = 16 << 20

    package init() {}

    /// The option comes first, because the peer's advertised addresses may not be reachable from here.
    func addresses(of peer: RegionRecord.Peer) -> [String] {
        primaryAddresses + peer.addresses.filter { !primaryAddresses.contains($0) }
    }
}
