// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// The nodes that an operator's plan would fill beyond their `--max-memory`.
struct MemoryExcess {
    /// One step of the plan for each such node.
    private(set) var steps: [String] = []
    /// False if each such node is part of a cache, and no smaller than a node that gives up data.
    private(set) var needsConfirmation: Bool = false

    /// - Parameter usage: The sizes of the slots; nil to assume that the groups keep their sizes.
    init(of plan: ClusterPlan, in map: ClusterMap, _ room: NodeRoom, _ usage: SlotUsage?) {
        let old: [GroupNumber: Double] = usage?.sizes(under: map.owners) ?? room.sizes
        let new: [GroupNumber: Double] = usage?.sizes(under: plan.goal) ?? room.sizes
        let changes: [(node: MemberID, before: Double, after: Double)] = map.nodes.map { node in
            let held: [GroupNumber] =
                [.directory] + map.groups.filter { $0.replica(on: node.id) != nil }.map(\.id)
            let planned: [GroupNumber] =
                [.directory] + plan.placements.filter { $0.nodes.contains(node.id) }.map(\.group)
            // A new replica may be copied before the group's slots have moved away.
            let after: Double = planned.reduce(0) {
                $0 + max(new[$1, default: 0], held.contains($1) ? 0 : old[$1, default: 0])
            }
            return (node.id, held.reduce(0) { $0 + old[$1, default: 0] }, after)
        }
        let smallestSource: Int? = changes.filter { $0.after < $0.before }
            .compactMap { room.capacity(of: $0.node) }.map { $0.limit ?? .max }.min()
        for (node, before, after) in changes {
            guard let capacity = room.capacity(of: node), let limit = capacity.limit,
                after > max(before, Double(limit))
            else { continue }
            let size: String = MemoryReport.text(of: Int(min(after, 0x1p62)))
            steps.append(
                "exceed the --max-memory of node \(node) (\(size) of \(MemoryReport.text(of: limit)))"
            )
            if !capacity.evicts || limit < smallestSource ?? .max { needsConfirmation = true }
        }
    }

    var confirmation: String {
        "CONFIRM a full node evicts keys or refuses writes, and this plan would: "
            + steps.joined(separator: "; ") + ". Repeat the command with CONFIRM to proceed"
    }
}
