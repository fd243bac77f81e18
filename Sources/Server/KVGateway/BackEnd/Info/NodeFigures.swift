// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// The figures of this member's store or, in a sharded cluster, the sums over the latest reports of the node's replicas.
struct NodeFigures {
    private(set) var data: KVStore.Statistics
    private(set) var upkeep: StoreUpkeep = StoreUpkeep()
    private let reports: [GroupReport]?

    /// - Parameter ofLeadersOnly: True for events that every replica counts, but that happen once in the cluster.
    init(_ member: MemberState, _ store: borrowing KVStore, ofLeadersOnly: Bool = false) {
        guard let groups = member.groups,
            let sum = groups.statistics(ofLeadersOnly: ofLeadersOnly)
        else {
            (data, upkeep, reports) = (store.statistics, store.upkeep, nil)
            return
        }
        let counted: [GroupReport] = ofLeadersOnly ? groups.ledReports : groups.reports
        (data, reports) = (sum, counted)
        for report in counted { upkeep.add(report.upkeep) }
    }

    /// The databases that have keys, without the expired keys that are not purged yet.
    func databases(_ store: borrowing KVStore) -> [DatabaseFigures] {
        guard let reports else { return store.keyspace }
        return reports.flatMap(\.databases).totals
    }
}

extension MemberState {
    /// The reports of this node's replicas of data groups; none unless the cluster is sharded.
    var dataReports: [GroupReport] {
        guard let groups, groups.map != nil else { return [] }
        return groups.reports.filter { $0.group != .directory }
    }

    /// The size of the data that `maxmemory` limits. It is at least 1, because tools divide by it.
    func usedMemory(_ store: borrowing KVStore) -> Int {
        guard let bytes = groups?.usedMemory else { return max(1, store.datasetBytes) }
        return max(1, bytes)
    }
}

/// What the blocked clients of one back end wait for.
package struct WaitCounts: Sendable {
    /// The commands that have a timeout.
    var timeouts: Int = 0
    /// The keys that clients wait for, and those of them that a consumer group waits for.
    var keys: Int = 0
    var keysOfGroups: Int = 0
}
