// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft
internal import SwiftRaftNumerics

/// Builds the replies to `CLUSTER SLOTS`, `CLUSTER SHARDS` and `CLUSTER NODES`, with or without sharding.
package struct ClusterNodes {
    package struct Node {
        package var place: MemberPlace
        package var slots: [SlotRange] = []
        /// nil if the node is a master.
        package var master: MemberID?
        /// The last log index that it is known to have; 0 if that is unknown.
        var offset: UInt64 = 0

        package init(
            place: MemberPlace, slots: [SlotRange] = [], master: MemberID? = nil, offset: UInt64 = 0
        ) {
            self.place = place
            self.slots = slots
            self.master = master
            self.offset = offset
        }
    }

    package let nodes: [Node]
    package let local: MemberID?
    package let cluster: ClusterID?
    /// The configuration epoch of every node.
    package let epoch: String
    package let isSharded: Bool
    /// The node ids of nodes that belong to another cluster. Only looked up.
    package var foreignNames: [MemberID: String] = [:]

    package init(
        nodes: [Node], local: MemberID?, cluster: ClusterID?, epoch: String, isSharded: Bool,
        foreignNames: [MemberID: String] = [:]
    ) {
        self.nodes = nodes
        self.local = local
        self.cluster = cluster
        self.epoch = epoch
        self.isSharded = isSharded
        self.foreignNames = foreignNames
    }

    /// `CLUSTER SLOTS`. It has no field for health, so it omits failed replicas, as Redis does.
    package var slots: KVReply {
        let ranges: [(slots: SlotRange, master: Node)] = nodes.flatMap { node in
            node.slots.map { ($0, node) }
        }
        return .array(
            ranges.sorted { $0.slots.lowerBound < $1.slots.lowerBound }.map { slots, master in
                let members: [Node] = [master] + replicas(of: master).filter { !$0.place.isDown }
                return .array(Self.bounds(slots) + members.map { slotEntry(of: $0.place) })
            })
    }

    /// `CLUSTER SHARDS`. An unsharded cluster has its one shard even if no address is known.
    package var shards: KVReply {
        if nodes.isEmpty, !isSharded { return .array([shard([KeySlot.all], [])]) }
        return .array(
            nodes.filter { $0.master == nil }.map { shard($0.slots, [$0] + replicas(of: $0)) })
    }

    /// `CLUSTER NODES`
    package var lines: String { nodes.map { line(of: $0) + "\n" }.joined() }

    package func line(of node: Node) -> String {
        var flags: [String] = node.place.id == local ? ["myself"] : []
        flags.append(node.master == nil ? "master" : "slave")
        if node.place.isDown { flags.append("fail") }
        let words: [String] = [
            name(node.place.id), node.place.clientAddress.name + "@0",
            flags.joined(separator: ","), node.master.map(name) ?? "-", "0 0 \(epoch)",
            node.place.isDown ? "disconnected" : "connected",
        ]
        return (words + node.slots.map(\.text)).joined(separator: " ")
    }

    package func replicas(of master: Node) -> [Node] {
        nodes.filter { $0.master == master.place.id }
    }

    package func name(_ node: MemberID) -> String {
        foreignNames[node] ?? Topology.name(of: node, in: cluster)
    }

    private func slotEntry(of place: MemberPlace) -> KVReply {
        .array([.text(place.host), .number(place.port), .text(name(place.id)), .array([])])
    }

    private func shard(_ slots: [SlotRange], _ members: [Node]) -> KVReply {
        .map([
            "slots": .array(slots.flatMap(Self.bounds)), "nodes": .array(members.map(shardEntry)),
        ])
    }

    private func shardEntry(of node: Node) -> KVReply {
        let id: KVReply = .text(name(node.place.id))
        let (host, port): (KVReply, KVReply) = (.text(node.place.host), .number(node.place.port))
        let role: KVReply = .text(node.master == nil ? "master" : "replica")
        let health: KVReply = .text(node.place.isDown ? "fail" : "online")
        return .map([
            "id": id, "port": port, "ip": host, "endpoint": host, "role": role,
            "replication-offset": .number(node.offset), "health": health,
        ])
    }

    private static func bounds(_ slots: SlotRange) -> [KVReply] {
        [.number(slots.lowerBound), .number(slots.upperBound)]
    }
}

extension SlotRange {
    /// `first-last`, or one number.
    var text: String { count == 1 ? "\(lowerBound)" : "\(lowerBound)-\(upperBound)" }
}
