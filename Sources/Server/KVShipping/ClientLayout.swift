// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine

/// The addresses that a primary names to Sentinel and Cluster clients. The names are part of the shipping protocol.
package struct ClientLayout: Codable, Equatable, Sendable {
    package struct Master: Codable, Equatable, Sendable {
        /// Its node id in `CLUSTER NODES`.
        package let name: String
        package let address: String
        package let slots: [SlotRange]

        package init(name: String, address: String, slots: [SlotRange]) {
            (self.name, self.address, self.slots) = (name, address, slots)
        }
    }

    package let cluster: String
    /// nil if a sharded cluster announces no Sentinel port.
    package let sentinelMaster: String?
    package let masters: [Master]

    package init(cluster: String, sentinelMaster: String?, masters: [Master]) {
        (self.cluster, self.sentinelMaster, self.masters) = (cluster, sentinelMaster, masters)
    }
}
