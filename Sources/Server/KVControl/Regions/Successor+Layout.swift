// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVShipping
internal import KVStateMachine
internal import Raft
internal import SwiftRaftNumerics

extension Successor {
    convenience init(_ layout: ClientLayout?, isFrozen: Bool, _ member: MemberState) {
        let own: [MemberPlace] = member.locate?() ?? []
        let isUsable: Bool =
            layout?.isValid == true && layout?.cluster != member.clusterName
            && layout?.masters.contains { own.map(\.clientAddress.text).contains($0.address) }
                == false
        guard let layout, isUsable else {
            self.init(layout: nil, sentinel: nil, nodes: nil, isFrozen: isFrozen)
            return
        }
        // The other cluster's nodes need ids that no local node has.
        let ids: [MemberID] = (1...UInt64(own.count + layout.masters.count))
            .compactMap { MemberID($0) }.filter { !own.map(\.id).contains($0) }
        func replica(_ place: MemberPlace) -> MemberPlace {
            var place: MemberPlace = place
            place.isDown = place.isDown || isFrozen
            return place
        }
        let master: [MemberPlace] = zip(ids, [layout.sentinelMaster]).compactMap(Self.place)
        let masters: [ClusterNodes.Node] = zip(ids, layout.masters).compactMap { id, master in
            Self.place(id, master.address).map { ClusterNodes.Node(place: $0, slots: master.slots) }
        }
        let replicas: [ClusterNodes.Node] = own.enumerated().map {
            ClusterNodes.Node(place: replica($1), master: ids[$0 % layout.masters.count])
        }
        let sentinel: Topology = Topology(
            known: master + member.topology(ledBy: nil).members.map(replica),
            leader: master.first?.id, status: member.status,
            downAfter: member.options.process.downAfter)
        let nodes: ClusterNodes = ClusterNodes(
            nodes: masters + replicas, local: member.status?.member,
            cluster: member.status?.cluster, epoch: "0", isSharded: member.view.routing != nil,
            foreignNames: Dictionary(uniqueKeysWithValues: zip(ids, layout.masters.map(\.name))))
        self.init(layout: layout, sentinel: sentinel, nodes: nodes, isFrozen: isFrozen)
    }

    private static func place(_ id: MemberID, _ address: String?) -> MemberPlace? {
        address.flatMap { HostAndPort($0) }.map {
            MemberPlace(id: id, host: $0.host, port: $0.port)
        }
    }
}

extension ClientLayout {
    /// The layout of the member's own cluster.
    init(of member: MemberState) {
        let topology: Topology = member.topology(ledBy: member.status?.leader)
        let nodes: [ClusterNodes.Node] =
            member.view.routing.map { ClusterTopology($0).list.nodes }
            ?? topology.members.prefix(1).map { ClusterNodes.Node(place: $0, slots: [KeySlot.all]) }
        self.init(
            cluster: member.clusterName, sentinelMaster: topology.members.first?.clientAddress.text,
            masters: nodes.filter { !$0.slots.isEmpty }.map {
                Master(
                    name: topology.name(of: $0.place.id), address: $0.place.clientAddress.text,
                    slots: $0.slots)
            })
    }

    /// A layout for a cluster that has not described itself. A node that is not a slot's master redirects the client again.
    init(cluster: String, address: String, isSharded: Bool) {
        let master: Master = Master(
            name: cluster + "00000000", address: address, slots: [KeySlot.all])
        self.init(cluster: cluster, sentinelMaster: isSharded ? nil : address, masters: [master])
    }

    /// The texts come from another cluster, and go into replies.
    var isValid: Bool {
        let slots: [SlotRange] = masters.flatMap(\.slots)
        return 1...ClusterMap.maximumGroups + 1 ~= masters.count && slots.count <= KeySlot.count
            && slots.allSatisfy { $0.upperBound < KeySlot.count }
            && masters.allSatisfy { $0.name.utf8.count == 40 && $0.name.allSatisfy(\.isHexDigit) }
            && (masters.map(\.address) + [sentinelMaster].compactMap(\.self)).allSatisfy(
                MemberCommands.isAddress)
    }
}
