// SPDX-License-Identifier: Apache-2.0

package import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft

/// A sharded cluster as Redis Cluster clients see it. It owns nothing.
///
/// In Redis, a node is either a master or a replica. So a node that leads groups is the master of their slots, and any
/// other node is listed as the replica of a master.
package struct ClusterTopology {
    private let table: RoutingTable
    package let list: ClusterNodes

    package init(_ table: RoutingTable) {
        self.table = table
        var nodes: [ClusterNodes.Node] = table.places.map { ClusterNodes.Node(place: $0) }
        var masters: [GroupNumber: MemberID] = [:]
        for group in table.groups where group.digest != nil {
            masters[group.id] = table.master(of: group.id)?.id
        }
        for run in table.map.owners.runs {
            guard let index = nodes.firstIndex(where: { $0.place.id == masters[run.group] }) else {
                continue
            }
            let continues: Bool =
                nodes[index].slots.last.map { $0.upperBound + 1 } == run.slots.lowerBound
            let first: UInt16 = (continues ? nodes[index].slots.removeLast() : run.slots).lowerBound
            nodes[index].slots.append(first...run.slots.upperBound)
        }
        // Clients connect to every node that is listed as healthy.
        nodes.removeAll {
            $0.slots.isEmpty && $0.place.id != table.node && table.map.node($0.place.id) == nil
        }
        for index in nodes.indices where nodes[index].slots.isEmpty {
            nodes[index].place.isDown = table.announcedPlace(of: nodes[index].place.id) == nil
        }
        let anyMaster: MemberID? = nodes.first { !$0.slots.isEmpty }?.place.id
        for index in nodes.indices where nodes[index].slots.isEmpty {
            let own = table.map.groups.first {
                masters[$0.id] != nil && $0.replica(on: nodes[index].place.id) != nil
            }
            nodes[index].master = own.flatMap { masters[$0.id] } ?? anyMaster
        }
        list = ClusterNodes(
            nodes: nodes, local: table.node, cluster: table.cluster, epoch: "\(table.map.lastMove)",
            isSharded: true)
    }

    /// `CLUSTER REPLICAS`
    func replicaLines(of name: String) -> KVReply {
        guard let master = list.nodes.first(where: { list.name($0.place.id) == name }) else {
            return Self.unknown(name)
        }
        guard master.master == nil else {
            return .error(KVError("ERR The specified node is not a master"))
        }
        return .array(list.replicas(of: master).map { .text(list.line(of: $0)) })
    }

    /// `CLUSTER COUNT-FAILURE-REPORTS`
    func failureReports(about name: String) -> KVReply {
        list.nodes.first { list.name($0.place.id) == name }.map { .number($0.place.isDown ? 1 : 0) }
            ?? Self.unknown(name)
    }

    /// `CLUSTER MYSHARDID`. A master and the nodes that are listed as its replicas have the same one.
    var shardID: KVReply {
        .text(list.name(list.nodes.first { $0.place.id == table.node }?.master ?? table.node))
    }

    /// `CLUSTER LINKS`. kvd has no figures on the age and the buffers of a connection.
    var links: KVReply {
        .array(
            table.places.filter { $0.id != table.node && !$0.isDown }.flatMap { place in
                ["to", "from"].map { direction -> KVReply in
                    .map([
                        "direction": .text(direction), "node": .text(list.name(place.id)),
                        "create-time": .integer(0),
                        "events": .text("r"), "send-buffer-allocated": .integer(0),
                        "send-buffer-used": .integer(0),
                    ])
                }
            })
    }

    /// `ROLE` and `INFO replication`. Clients `WAIT` for the listed replicas, so there are no more than a group has.
    func role(offset: UInt64) -> ReplicationRole {
        guard let own = list.nodes.first(where: { $0.place.id == table.node }) else {
            return .master(offset: offset, replicas: [])
        }
        if let master = table.place(of: own.master) {
            return .replica(
                offset: offset, master: master.clientAddress, isConnected: !master.isDown)
        }
        let healthy: [ClusterNodes.Node] = list.replicas(of: own).filter { !$0.place.isDown }
        return .master(
            offset: offset,
            replicas: healthy.prefix(table.map.replicaCount - 1).map {
                ReplicationRole.Replica(address: $0.place.clientAddress, offset: offset)
            })
    }

    private static func unknown(_ name: String) -> KVReply {
        .error(
            KVError("ERR Unknown node \(name.prefix(128).filter { $0.isLetter || $0.isNumber })"))
    }

    /// `CLUSTER INFO`
    var info: ClusterInfo {
        let lost: Int = table.groups.filter { !table.isServing($0) }.reduce(0) {
            $0 + table.map.owners.count(of: $1.id)
        }
        // Clients refuse a cluster in the state `fail` altogether, but the other groups still serve.
        return ClusterInfo(
            isUp: lost < 16_384, failedSlots: lost, nodeCount: list.nodes.count,
            masterCount: list.nodes.count { !$0.slots.isEmpty }, epoch: "\(table.map.lastMove)",
            moveCount: table.map.moves.count)
    }
}
