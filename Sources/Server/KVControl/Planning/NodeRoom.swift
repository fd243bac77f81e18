// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Decides which nodes have the memory for a replica. A full node refuses the writes of all its groups, or evicts keys.
struct NodeRoom {
    /// For a cluster whose nodes cannot be asked yet.
    static var unlimited: NodeRoom { NodeRoom() }

    /// The nodes that have answered; nil if every node has room. Only looked up.
    private var nodes: [MemberID: NodeCapacity]?
    /// The largest size that each group has on them, in bytes. Only looked up.
    private(set) var sizes: [GroupNumber: Double] = [:]
    /// The same for the databases 1 to 15. Only looked up.
    private var databaseSizes: [UInt8: Double] = [:]
    /// The sizes once the plan's slots have moved, where they are known. Only looked up.
    private var plannedSizes: [GroupNumber: Double] = [:]
    /// The nodes that are known to have room for a group. Only looked up.
    private var reserved: [GroupNumber: [MemberID]] = [:]
    /// What a group counts for while it is loading its data.
    private var averageSize: Double = 0

    /// The fraction of a node's limit that a plan may fill.
    private static var usable: Double { 0.9 }

    private init() {}

    init(_ answers: [(node: MemberID, capacity: NodeCapacity)]) {
        nodes = Dictionary(answers) { first, _ in first }
        for replica in answers.flatMap(\.capacity.replicas) {
            expect(Double(replica.bytes), in: replica.group)
            for database in replica.databases ?? [] {
                databaseSizes[database.number] = max(
                    size(ofDatabase: database.number), Double(min(database.bytes, 1 << 48)))
            }
        }
        averageSize = sizes.values.sorted().reduce(0, +) / Double(max(1, sizes.count))
    }

    var hasLimits: Bool { nodes?.values.contains { $0.limit != nil } == true }

    /// nil if the node has not answered.
    func capacity(of node: MemberID) -> NodeCapacity? { nodes?[node] }

    func size(ofDatabase number: UInt8) -> Double { databaseSizes[number] ?? 0 }

    /// The size of a group's hash slots; nil if it is unknown.
    func slotBytes(of group: GroupNumber, by owners: SlotOwners) -> Double? {
        sizes[group].map {
            max(0, $0 - owners.databases(of: group).map(size(ofDatabase:)).reduce(0, +))
        }
    }

    /// Records the size that a group has once the plan's slots have moved.
    mutating func plan(_ bytes: Double, in group: GroupNumber) {
        expect(bytes, in: group)
        plannedSizes[group] = bytes
    }

    /// Counts a group with at least this size.
    mutating func expect(_ bytes: Double, in group: GroupNumber) {
        sizes[group] = max(sizes[group] ?? 0, bytes)
    }

    /// Gives a new group the room that a plan has found for another on these nodes.
    mutating func transfer(from old: GroupNumber, to new: GroupNumber, on nodes: [MemberID]) {
        (reserved[new], plannedSizes[new]) = (nodes, sizes[old])
    }

    /// Counts each group with the databases and slots that have yet to move to it. A slot has the average size in its source.
    func expectingMoves(of map: ClusterMap) -> NodeRoom {
        var (room, counts): (NodeRoom, [GroupNumber: Int]) = (self, [:])
        for run in map.owners.runs { counts[run.group, default: 0] += run.slots.count }
        for (slots, source, target) in map.owners.differences(from: map.goal) {
            guard let bytes = slotBytes(of: source, by: map.owners) else { continue }
            // The size of a group that is still loading its slots stays unknown.
            guard sizes[target] != nil || !map.owners.includes(target) else { continue }
            room.sizes[target, default: 0] +=
                slots.database == 0
                ? bytes * Double(slots.count) / Double(counts[source] ?? 1)
                : size(ofDatabase: slots.database)
        }
        return room
    }

    /// True if a node has room for its planned replicas and for one of this group. An unknown size fits no limit.
    func fits(_ group: GroupNumber, on node: MemberID, in placements: [ClusterMap.Placement])
        -> Bool
    {
        guard let nodes, reserved[group]?.contains(node) != true else { return true }
        guard let capacity = nodes[node] else { return false }
        guard let limit = capacity.limit else { return true }
        guard sizes[group] != nil else { return false }
        return size(of: placements.on(node, adding: group)) <= Self.usable * Double(limit)
    }

    /// The bytes by which one more replica leaves a node above its limit when the plan is done.
    func excess(of group: GroupNumber, on node: MemberID, in placements: [ClusterMap.Placement])
        -> Double
    {
        guard let limit = nodes?[node]?.limit else { return 0 }
        let total: Double = placements.on(node, adding: group).reduce(0) {
            $0 + (plannedSizes[$1.group] ?? sizes[$1.group] ?? averageSize)
        }
        return max(0, total - Double(limit))
    }

    /// True if the replica fits, or if the node is no worse for the group than one of its present nodes.
    ///
    /// A cache is always full. But a node that is smaller than the group's other nodes would shrink the group on all of them.
    func suits(_ group: GroupNumber, on node: MemberID, in placements: [ClusterMap.Placement])
        -> Bool
    {
        guard !fits(group, on: node, in: placements) else { return true }
        guard let capacity = nodes?[node], let limit = capacity.limit, sizes[group] != nil else {
            return false
        }
        let held: [ClusterMap.Placement] = placements.on(node, adding: group)
        return answeringNodes(of: group, in: placements).contains { other in
            nodes?[other]?.limit ?? .max <= limit
                && (capacity.evicts || held.allSatisfy { $0.nodes.contains(other) })
        }
    }

    /// True if a node may take a replica that a group lacks. If the group is on a full node, it may fill this one too.
    func accepts(_ group: GroupNumber, on node: MemberID, in placements: [ClusterMap.Placement])
        -> Bool
    {
        guard !suits(group, on: node, in: placements) else { return true }
        guard let capacity = nodes?[node], let limit = capacity.limit, !capacity.evicts,
            sizes[group] != nil
        else { return false }
        return size(of: placements.on(node, adding: group)) <= Double(limit)
            && answeringNodes(of: group, in: placements).contains {
                !fits(group, on: $0, in: placements)
            }
    }

    private func answeringNodes(of group: GroupNumber, in placements: [ClusterMap.Placement])
        -> [MemberID]
    {
        (placements.first { $0.group == group }?.nodes ?? []).filter { nodes?[$0] != nil }
    }

    private func size(of placements: [ClusterMap.Placement]) -> Double {
        placements.reduce(0) { $0 + sizes[$1.group, default: averageSize] }
    }

    /// The nodes on which a replica fits or, if there are none, those that accept it.
    func candidates(
        among free: [MemberID], for group: GroupNumber, in placements: [ClusterMap.Placement]
    ) -> [MemberID] {
        let fitting: [MemberID] = free.filter { fits(group, on: $0, in: placements) }
        return fitting.isEmpty ? free.filter { accepts(group, on: $0, in: placements) } : fitting
    }

    /// True if a change of the groups' sizes makes a node grow beyond its room.
    func isOverfilled(
        from old: [GroupNumber: Double], to new: [GroupNumber: Double],
        in placements: [ClusterMap.Placement]
    ) -> Bool {
        placements.flatMap(\.nodes).contains { node in
            guard let limit = nodes?[node]?.limit else { return false }
            let groups: [GroupNumber] = placements.filter { $0.nodes.contains(node) }.map(\.group)
            let after: Double = groups.reduce(0) { $0 + new[$1, default: 0] }
            return after > Self.usable * Double(limit)
                && after > groups.reduce(0) { $0 + old[$1, default: 0] }
        }
    }
}

extension [ClusterMap.Placement] {
    /// The placements of a node's groups and of one more group.
    fileprivate func on(_ node: MemberID, adding group: GroupNumber) -> Self {
        filter { $0.group == group || $0.nodes.contains(node) }
    }
}
