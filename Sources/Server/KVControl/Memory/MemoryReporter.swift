// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Tells a node's replicas about its limits, and the other nodes about its memory.
struct MemoryReporter {
    private let backEnd: BackEnd
    private let switchboard: Switchboard
    /// What the replicas were told last; nil until a node has had a limit.
    private(set) var settings: DatasetOptions?
    /// True if a replica may have started since then.
    var hasNewReplicas: Bool = false
    /// The latest report, and when to repeat it in milliseconds.
    private var sent: (report: NodeUsage, until: UInt64)?

    private static var repeatMilliseconds: UInt64 { 1000 }

    init(_ backEnd: BackEnd, _ switchboard: Switchboard) {
        (self.backEnd, self.switchboard) = (backEnd, switchboard)
    }

    /// Passes changed settings of the directory's back end on to all replicas.
    mutating func shareSettings() {
        let limit: DataLimit = backEnd.dataLimit
        guard settings != nil || limit.configured != nil || limit.keys.configured != nil else {
            return
        }
        guard exchange(&hasNewReplicas, with: false) || limit.settings != settings else { return }
        share(limit.settings)
    }

    private mutating func share(_ new: DatasetOptions) {
        settings = new
        switchboard.memory.change {
            $0.limits = MemorySize(data: new.maximumBytes ?? 0, keys: new.maximumKeyBytes ?? 0)
        }
        switchboard.tellAllGroups(.limit(new))
    }

    mutating func review(_ map: ClusterMap, _ places: [MemberPlace]) {
        let now: UInt64 = backEnd.member.now
        switchboard.memory.change { $0.review(map, at: now) }
        if settings == nil, switchboard.memory.read(\.hasLimits) {
            share(backEnd.dataLimit.settings)
        }
        guard settings != nil else { return }
        let others: [MemberID] = places.filter { !$0.isDown && $0.id != switchboard.node }.map(\.id)
        guard backEnd.view.supports(.nodeMemory) else { return assumeReports(of: others, map) }
        // Sending under the lock keeps the reports of all threads in order.
        switchboard.memory.read { [switchboard] ledger in
            let report: NodeUsage = ledger.report()
            guard report != sent?.report || now >= sent?.until ?? 0 else { return }
            sent = (report, now + Self.repeatMilliseconds)
            for node in others { switchboard.send(.memory(report), to: node) }
        }
    }

    /// Nodes of release 0.3.0 send no reports. Each holds at least the groups that it shares with this node.
    private func assumeReports(of nodes: [MemberID], _ map: ClusterMap) {
        guard backEnd.hasCaughtUp else { return }
        let limits: MemberLimits = backEnd.member.node.inspect { $0.memberLimits }
        let replicas: [ReplicaUsage] = ([.directory] + map.groups.map(\.id)).map {
            ReplicaUsage(group: $0, role: .leaderless)
        }
        for node in nodes {
            let size: MemorySize = MemorySize(data: limits.data[node], keys: limits.keys[node])
            switchboard.memory.change {
                $0.receive(NodeUsage(node: node, limits: size, replicas: replicas))
            }
        }
    }
}
