// SPDX-License-Identifier: Apache-2.0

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
        let replicas: [MemberID]
        /// The epoch of requests for the whole group; nil if it has no slots.
        let digest: UInt32?
    }

    package let node: MemberID
    package let map: ClusterMap
    /// The nodes whose client addresses are known.
    package let places: [MemberPlace]
    /// The directory first, then the data groups that can have slots, by number.
    package let groups: [Group]
    let cluster: ClusterID?
    /// The index in `groups` for each group number.
    private let indexes: [Int?]

    /// - Parameter reports: From the replicas on this node, the directory's included.
    init(node: MemberID, map: ClusterMap, places: [MemberPlace], reports: [GroupReport]) {
        self.node = node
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
        for group in map.groups where group.leader != nil {
            let own: GroupReport? = reports.first { $0.group == group.id && $0.isServing }
            var nodes: [MemberID] = group.replicas.filter {
                $0.state == .created && ($0.node == node ? own != nil : reachable.contains($0.node))
            }.map(\.node)
            // A replica learns of an election before the directory does.
            let leader: MemberID? =
                nodes.contains(node) ? own?.leader ?? group.leader : group.leader
            for best in [leader, node] {
                if let index = nodes.firstIndex(where: { $0 == best }) {
                    nodes.insert(nodes.remove(at: index), at: 0)
                }
            }
            groups.append(
                Group(id: group.id, leader: leader, replicas: nodes, digest: digest(group.id)))
        }
        var indexes: [Int?] = Array(repeating: nil, count: Int(map.lastGroup) + 1)
        for (index, group) in groups.enumerated() { indexes[Int(group.id)] = index }
        (self.groups, self.indexes) = (groups, indexes)
    }

    package subscript(group: GroupNumber) -> Group? {
        guard group < indexes.count, let index = indexes[Int(group)] else { return nil }
        return groups[index]
    }

    package func place(of node: MemberID?) -> MemberPlace? { places.first { $0.id == node } }

    /// The node that a group's slots are listed under: its leader or, while that is down, a node that can serve them.
    ///
    /// It is nil only if no node's address is known.
    func master(of group: GroupNumber) -> MemberPlace? {
        let entry: Group? = self[group]
        if let leader = place(of: entry?.leader), !leader.isDown { return leader }
        return place(of: entry?.replicas.min()) ?? place(of: entry?.leader) ?? place(of: node)
    }

    /// The node that a cluster client has to be sent to; nil if this node serves the request.
    @inline(__always)
    func redirection(for group: Group) -> MemberPlace? {
        guard group.leader != node, let leader = place(of: group.leader), !leader.isDown else {
            return nil
        }
        // A cluster that has shrunk to one group serves on all of its replicas again.
        return map.groups.count == 1 && group.replicas.first == node ? nil : leader
    }

    /// True if a request that was routed by this table would be routed in the same way by another.
    func routesLike(_ other: RoutingTable) -> Bool {
        self === other || groups == other.groups && map.owners == other.map.owners
    }
}
