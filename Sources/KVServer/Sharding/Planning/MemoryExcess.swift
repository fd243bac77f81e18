// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// The nodes that an operator's plan would fill beyond their `--max-memory`, or that get more data while it is unknown.
struct MemoryExcess {
    /// One step of the plan for each such node.
    private(set) var steps: [String] = []
    /// False if each such node is part of a cache, and has the largest limit. A cache is meant to be full.
    private(set) var needsConfirmation: Bool = false

    /// - Parameter usage: The sizes of the slots; nil if only those of the groups are known.
    init(of plan: ClusterPlan, in map: ClusterMap, _ room: NodeRoom, _ usage: SlotUsage?) {
        guard room.hasLimits else { return }
        var usage: SlotUsage = usage ?? SlotUsage(unmeasured: [.directory] + map.groups.map(\.id))
        usage.spread(room, over: map.owners)
        let old: [GroupNumber: Double] = usage.sizes(under: map.owners)
        let new: [GroupNumber: Double] = usage.sizes(under: plan.goal)
        let largestLimit: Int? = map.nodes.compactMap { room.capacity(of: $0.id) }
            .map { $0.limit ?? .max }.max()
        for node in map.nodes.map(\.id) {
            let held: [GroupNumber] =
                [.directory] + map.groups.filter { $0.replica(on: node) != nil }.map(\.id)
            let planned: [GroupNumber] =
                [.directory] + plan.placements.filter { $0.nodes.contains(node) }.map(\.group)
            let before: Double = held.reduce(0) { $0 + old[$1, default: 0] }
            // A new replica may be copied before the group's slots have moved away.
            let after: Double = planned.reduce(0) {
                $0 + max(new[$1, default: 0], held.contains($1) ? 0 : old[$1, default: 0])
            }
            guard after > before else { continue }
            guard let capacity = room.capacity(of: node) else {
                steps.append("add data to node \(node), which has not reported its --max-memory")
                needsConfirmation = true
                continue
            }
            guard let limit = capacity.limit, after > Double(limit) else { continue }
            let size: String = MemoryReport.text(of: Int(min(after, 0x1p62)))
            steps.append(
                "exceed the --max-memory of node \(node) (\(size) of \(MemoryReport.text(of: limit)))"
            )
            if !capacity.evicts || limit != largestLimit { needsConfirmation = true }
        }
    }

    var confirmation: String {
        "CONFIRM a full node evicts keys or refuses writes, and this plan would: "
            + steps.joined(separator: "; ") + ". Repeat the command with CONFIRM to proceed"
    }
}
