// SPDX-License-Identifier: Apache-2.0

package import KVGateway
internal import KVStateMachine
internal import Raft

/// The part of a ``MemberView`` that only a sharded cluster has.
final class NodeLayout: ShardLayout {
    let table: RoutingTable
    let ledSlots: LedSlots

    fileprivate init(_ table: RoutingTable, _ ledSlots: LedSlots) {
        (self.table, self.ledSlots) = (table, ledSlots)
    }

    var supportsDatabases: Bool { table.supportsDatabases }

    func owner(of slot: UInt16) -> GroupNumber { table.map.owners[slot].group }

    func replicas(of group: GroupNumber) -> [MemberID]? { table[group]?.replicas }

    func role(offset: UInt64) -> ReplicationRole { ClusterTopology(table).role(offset: offset) }
}

extension MemberView {
    /// nil unless the cluster is sharded. The cast to a final class is one comparison.
    @inline(__always)
    package var routing: RoutingTable? { (shards as? NodeLayout)?.table }

    var ledSlots: LedSlots { (shards as? NodeLayout)?.ledSlots ?? LedSlots() }

    package mutating func setRouting(_ table: RoutingTable, at now: UInt64) {
        var slots: LedSlots = ledSlots
        slots.update(from: routing, to: table, at: now)
        shards = NodeLayout(table, slots)
    }
}
