// SPDX-License-Identifier: Apache-2.0

package import KVShipping
internal import KVStateMachine
internal import SwiftRaftNumerics

/// The cluster that has taken over from this one, as Sentinel and Cluster clients see it: its nodes are the masters, and the
/// local ones are their replicas. It is immutable.
package final class Successor: Sendable {
    /// nil if it has the same addresses as this cluster, or unknown ones. So are ``sentinel`` and ``nodes``.
    package let layout: ClientLayout?
    let sentinel: Topology?
    let nodes: ClusterNodes?
    /// True if the local data no longer follows any primary. The local nodes then count as down.
    let isFrozen: Bool

    package init(layout: ClientLayout?, sentinel: Topology?, nodes: ClusterNodes?, isFrozen: Bool) {
        (self.layout, self.sentinel, self.nodes, self.isFrozen) = (
            layout, sentinel, nodes, isFrozen
        )
    }

    /// The error that sends a cluster client to the slot's master; nil if there is none.
    func redirection(of slot: UInt16) -> String? {
        nodes?.nodes.first { $0.slots.contains { $0.contains(slot) } }.map {
            "MOVED \(slot) \($0.place.clientAddress.name)"
        }
    }
}
