// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// The nodes for the replacement of a lost group, and what their memory means for the operator.
struct RepairPlacement {
    /// The first has the data.
    let nodes: [MemberID]
    private(set) var notes: [String] = []
    /// A node that has room for an upload; nil unless the first node has none.
    private(set) var roomierNode: MemberID?

    init(
        of group: GroupNumber, from source: RepairSource, on first: MemberID, in map: ClusterMap,
        absent: Set<MemberID>, room: NodeRoom
    ) {
        var planner: ClusterPlanner = ClusterPlanner(map, absent: absent)
        let withoutLimits: [MemberID] = planner.nodes(replacing: group, from: first)
        guard source != .nothing else {
            nodes = withoutLimits
            return
        }
        planner.room = room
        if room.sizes[group] == nil {
            planner.room.expect(Self.estimatedSize(of: group, in: map, room), in: group)
        }
        nodes = planner.nodes(replacing: group, from: first)
        func fits(_ node: MemberID) -> Bool {
            planner.room.fits(group, on: node, in: planner.plan.placements)
        }
        var full: [MemberID] = nodes.dropFirst().filter { !fits($0) }
        // A survivor's node holds the data already.
        if case .upload = source, !fits(first) {
            full.insert(first, at: 0)
            roomierNode =
                map.nodes.first { !$0.isDraining && !absent.contains($0.id) && fits($0.id) }?.id
        }
        if !full.isEmpty {
            notes.append(
                "the group may not fit below --max-memory on \(full.named), so the groups there may evict keys or refuse writes"
            )
        }
        if nodes.count < withoutLimits.count {
            notes.append(
                "the group gets only \(nodes.count) of \(map.replicaCount) replicas until more nodes have room below their --max-memory"
            )
        }
    }

    /// No replica can report the size, so this assumes the average size of the other slots and databases.
    private static func estimatedSize(of group: GroupNumber, in map: ClusterMap, _ room: NodeRoom)
        -> Double
    {
        let known: [GroupNumber] = map.groups.map(\.id).filter { room.sizes[$0] != nil }
        let bytes: Double = known.reduce(0) { $0 + (room.slotBytes(of: $1, by: map.owners) ?? 0) }
        let slots: Int = known.reduce(0) { $0 + map.owners.count(of: $1) }
        let databases: [Double] = known.flatMap(map.owners.databases).map(room.size(ofDatabase:))
        let average: Double = databases.reduce(0, +) / Double(max(1, databases.count))
        return bytes / Double(max(1, slots)) * Double(map.owners.count(of: group)) + average
            * Double(map.owners.databases(of: group).count)
    }
}
