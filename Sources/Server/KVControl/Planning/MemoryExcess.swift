// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import Raft

/// The nodes that an operator's plan would fill beyond their `--max-memory`, or that get more data while it is unknown.
struct MemoryExcess {
    /// One step of the plan for each such node.
    private(set) var steps: [String] = []
    /// False if each such node is part of a cache, and has the largest limit. A cache is meant to be full.
    private(set) var needsConfirmation: Bool = false
    /// True if a node exceeds its limit while a database moves between two of its replicas. Eviction does not prevent that.
    private(set) var holdsDatabaseTwice: Bool = false

    /// The copy of a smaller database fits into what a process needs beyond its data anyway.
    private static var negligibleBytes: Int { 64 << 20 }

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
            if let limit = room.capacity(of: node)?.limit,
                let (name, bytes) = Self.largestMove(of: plan, in: map, usage, held, planned),
                before + Double(bytes) > Double(limit)
            {
                let size: String = Self.text(of: before + Double(bytes), limit)
                steps.append(
                    "exceed the --max-memory of node \(node), which holds \(name) twice while it moves (\(size))"
                )
                (needsConfirmation, holdsDatabaseTwice) = (true, true)
            }
            guard after > before else { continue }
            guard let capacity = room.capacity(of: node) else {
                steps.append("add data to node \(node), which has not reported its --max-memory")
                needsConfirmation = true
                continue
            }
            guard let limit = capacity.limit, after > Double(limit) else { continue }
            steps.append("exceed the --max-memory of node \(node) (\(Self.text(of: after, limit)))")
            if !capacity.evicts || limit != largestLimit { needsConfirmation = true }
        }
    }

    var confirmation: String {
        let risk: String =
            holdsDatabaseTwice
            ? "a node may run out of memory" : "a full node evicts keys or refuses writes"
        return "CONFIRM \(risk), and this plan would: " + steps.joined(separator: "; ")
            + ". Repeat the command with CONFIRM to proceed"
    }

    /// The largest database that only this plan moves from one of some groups to one of some others.
    private static func largestMove(
        of plan: ClusterPlan, in map: ClusterMap, _ usage: SlotUsage, _ sources: [GroupNumber],
        _ targets: [GroupNumber]
    ) -> (name: String, bytes: Int)? {
        map.owners.differences(from: plan.goal).filter {
            $0.slots.database != 0 && map.goal[$0.slots.lowerBound].group != $0.target
                && sources.contains($0.source) && targets.contains($0.target)
        }
        .map { (name: $0.slots.name, bytes: usage.databases[Int($0.slots.database)].bytes) }
        .filter { $0.bytes > negligibleBytes }.max { $0.bytes < $1.bytes }
    }

    private static func text(of size: Double, _ limit: Int) -> String {
        "\(MemoryReport.text(of: Int(min(size, 0x1p62)))) of \(MemoryReport.text(of: limit))"
    }
}
