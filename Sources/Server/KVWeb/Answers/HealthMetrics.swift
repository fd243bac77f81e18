// SPDX-License-Identifier: Apache-2.0

import KVGateway
import Raft

/// Writes the metrics of degraded members, missing links, split clusters and incomplete indexes.
struct HealthMetrics {
    let health: HealthSummary
    let indexes: IndexStatus

    func write(to out: inout MetricsWriter) {
        let causes: [DegradedMember.Cause] = [.network, .applying, .disk]
        out.add(
            .gauge, "raft_degraded", "1 if this member is degraded for that cause, else 0.",
            causes.map { cause in
                (
                    [("cause", cause.name)],
                    health.degraded.contains { $0 == (health.node, cause) } ? "1" : "0"
                )
            })
        out.add(
            .gauge, "raft_link_missing",
            "1 if a running member's messages do not reach this member, else 0.",
            health.nodes.filter { $0 != health.node }.map { sender in
                let isMissing: Bool = health.missingLinks.contains {
                    $0.sender == sender && $0.receiver == health.node
                }
                return ([("sender", "\(sender)")], isMissing ? "1" : "0")
            })
        out.add(
            "raft_committed_entries_lost",
            "1 if the leader lacks entries that this member has committed, else 0.",
            health.lostEntry != nil)
        out.add(
            "raft_foreign_cluster_calling",
            "1 if a member of another cluster calls this member as one of its own, else 0.",
            health.foreignCaller != nil)
        out.add(
            .gauge, "kv_indexes_incomplete", "Indexes that this member has not built yet.",
            indexes.incomplete.count)
        out.add(
            .gauge, "kv_indexes_blocked", "Indexes that this member cannot build.",
            indexes.blocked.count)
    }
}
