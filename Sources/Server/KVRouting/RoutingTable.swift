// SPDX-License-Identifier: Apache-2.0

package import KVGateway
package import KVStateMachine
package import Raft

/// The cluster map, together with what one node knows about leaders and about the other nodes. It is immutable.
package final class RoutingTable: Sendable {
    /// How this node reaches one group.
    package struct Group: Equatable, Sendable {
        package let id: GroupNumber
        /// The node that cluster clients are told to use; nil if none is known.
        package let leader: MemberID?
        /// The nodes to send requests to, the best first. It is empty if no replica is reachable.
        package let replicas: [MemberID]
        /// The epoch of requests for the whole group; nil if it has no slots.
        let digest: UInt32?
    }

    /// What this node knows about a group's ability to serve.
    enum Availability {
        case serving
        /// This node's replica knows no leader, but a majority is connected.
        case electing
        /// A majority is not connected, and no replica on this node knows a leader.
        case down
    }

    package let node: MemberID
    package let map: ClusterMap
    /// The nodes whose client addresses are known.
    package let places: [MemberPlace]
    /// The directory first, then the data groups that can have slots, by number.
    package let groups: [Group]
    package let cluster: ClusterID?
    /// True once the directory has ``StoreFeature/selfHealing``.
    package let supportsHealing: Bool
    /// True once the directory has ``StoreFeature/shardedDatabases``.
    package let supportsDatabases: Bool
    /// False until the node's directory has caught up after its start. The map may then be of any age.
    package let isCurrent: Bool
    /// True while the cluster follows another one, whose log then decides the slots.
    package let isStandby: Bool
    /// The groups whose local replicas know a leader.
    private let ledGroups: [GroupNumber]
    /// The index in `groups` for each group number.
    private let indexes: [Int?]
    /// The groups that are not serving. Only looked up.
    private let outages: [GroupNumber: Availability]

    /// - Parameter reports: From the replicas on this node, the directory's included.
    package init(
        node: MemberID, map: ClusterMap, places: [MemberPlace], reports: [GroupReport],
        supportsHealing: Bool = false, supportsDatabases: Bool = false, isCurrent: Bool = true,
        isStandby: Bool = false
    ) {
        (self.supportsHealing, self.isCurrent, self.isStandby) = (
            supportsHealing, isCurrent, isStandby
        )
        ledGroups = reports.filter { $0.leader != nil }.map(\.group)
        self.node = node
        self.supportsDatabases = supportsDatabases
        self.map = map
        self.places = places
        cluster = reports.first?.status?.cluster
        let reachable: Set<MemberID> = Set(places.filter { !$0.isDown }.map(\.id))
        let owning: Set<GroupNumber> = Set(map.owners.runs.map(\.group))
        func digest(_ id: GroupNumber) -> UInt32? {
            owning.contains(id) ? map.owners.digest(of: id) : nil
        }
        var groups: [Group] = [
            Group(
                id: .directory, leader: reports.first?.leader, replicas: [node],
                digest: digest(.directory))
        ]
        var outages: [GroupNumber: Availability] =
            groups[0].leader == nil ? [.directory: .electing] : [:]
        let offline: Set<MemberID> = Set(map.nodes.filter { $0.isOffline == true }.map(\.id))
        for group in map.groups where group.leader != nil || map.owners.includes(group.id) {
            let own: GroupReport? = reports.first { $0.group == group.id && $0.isServing }
            var nodes: [MemberID] = group.replicas.filter {
                group.leader != nil && $0.state == .created
                    && ($0.node == node ? own != nil : reachable.contains($0.node))
            }.map(\.node)
            if own?.leader == nil, group.leader != nil {
                let lost: Set<MemberID> = Set(group.replicas.map(\.node)).subtracting(reachable)
                outages[group.id] =
                    isCurrent && !group.hasMajority(without: lost)
                    ? .down : nodes.contains(node) ? .electing : nil
            }
            // A replica learns of an election before the directory does.
            let leader: MemberID? =
                nodes.contains(node) ? own?.leader ?? group.leader : group.leader
            for best in [leader, node] {
                if let index = nodes.firstIndex(where: { $0 == best }) {
                    nodes.insert(nodes.remove(at: index), at: 0)
                }
            }
            // A replica cannot search while it builds its indexes, as those of a starting node may be doing.
            let isAvoided: (MemberID) -> Bool = {
                $0 == node ? own?.indexes.isRestoring == true : offline.contains($0)
            }
            nodes = nodes.filter { !isAvoided($0) } + nodes.filter(isAvoided)
            groups.append(
                Group(id: group.id, leader: leader, replicas: nodes, digest: digest(group.id)))
        }
        var indexes: [Int?] = Array(repeating: nil, count: Int(map.lastGroup) + 1)
        for (index, group) in groups.enumerated() { indexes[Int(group.id)] = index }
        (self.groups, self.indexes, self.outages) = (groups, indexes, outages)
    }

    var hasOutage: Bool { !outages.isEmpty }

    func availability(of group: GroupNumber) -> Availability { outages[group] ?? .serving }

    /// True once the directory has ``StoreFeature/crossGroupTransactions``, which has the same version as self-healing.
    package var supportsTransactions: Bool { supportsHealing }

    /// True if a group has hash slots, or databases that clients can use.
    package func mayHaveKeys(_ group: GroupNumber) -> Bool {
        map.owners.count(of: group) > 0 || !databases(of: group).isEmpty
    }

    /// Those of the databases 1 to 15 that a group has. There are none before the cluster supports them.
    package func databases(of group: GroupNumber) -> [UInt8] {
        supportsDatabases || group != .directory ? map.owners.databases(of: group) : []
    }

    package subscript(group: GroupNumber) -> Group? {
        guard group < indexes.count, let index = indexes[Int(group)] else { return nil }
        return groups[index]
    }

    package func place(of node: MemberID?) -> MemberPlace? { places.first { $0.id == node } }

    /// A node's place if cluster clients may be sent there: it is reachable, and neither starting nor stopping.
    package func announcedPlace(of id: MemberID?) -> MemberPlace? {
        guard let place = place(of: id), !place.isDown, let node = map.node(place.id),
            node.isOffline != true
        else { return nil }
        return place
    }

    /// False if this node knows that a data group cannot serve.
    package func isServing(_ group: Group) -> Bool {
        guard let record = map.group(group.id) else { return group.leader != nil }
        let down: [MemberID] = record.replicas.map(\.node).filter { place(of: $0)?.isDown != false }
        return !group.replicas.isEmpty && record.hasMajority(without: Set(down))
            && (record.hasMajority(
                without: Set(down + map.nodes.filter { $0.isOffline == true }.map(\.id)))
                || ledGroups.contains(group.id))
    }

    /// The node that a group's slots are listed under: its leader or, while that is down, a node that can serve them.
    ///
    /// It is nil only if no node's address is known.
    func master(of group: GroupNumber) -> MemberPlace? {
        let entry: Group? = self[group]
        if let leader = announcedPlace(of: entry?.leader) { return leader }
        if let other = entry?.replicas.sorted().lazy.compactMap(announcedPlace).first {
            return other
        }
        if let leader = place(of: entry?.leader), !leader.isDown { return leader }
        return place(of: entry?.replicas.min()) ?? place(of: entry?.leader) ?? place(of: node)
    }

    /// The node that a cluster client has to be sent to; nil if this node serves the request.
    @inline(__always)
    func redirection(for group: Group) -> MemberPlace? {
        guard group.leader != node, let leader = announcedPlace(of: group.leader) else {
            return nil
        }
        // A cluster that has shrunk to one group serves on all of its replicas again.
        return map.groups.count == 1 && group.replicas.first == node ? nil : leader
    }

    /// True if a request that was routed by this table would be routed in the same way by another.
    func routesLike(_ other: RoutingTable) -> Bool {
        self === other
            || groups == other.groups && map.owners == other.map.owners && outages == other.outages
    }
}
