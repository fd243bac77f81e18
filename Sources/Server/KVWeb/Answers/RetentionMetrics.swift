// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Writes the metrics of the log that is kept for an archive, a standby or a merge, for all replicas of a node together.
struct RetentionMetrics {
    let replicas: [NodeStatus]

    func write(to out: inout MetricsWriter) {
        out.add(
            .gauge, "raft_retained_log_bytes",
            "Disk space of the log and snapshots that are kept only for receivers, in bytes.",
            replicas.reduce(0) { $0 + $1.retention.byteCount })
        // Only a replica that retains something keeps measuring the free space.
        let users: [NodeStatus] = replicas.filter { $0.retention.byteCount > 0 }
        out.add(
            .gauge, "raft_retained_log_budget_bytes",
            "Limit of that space, in bytes; 0 if there is no receiver.",
            users.map(\.retention.budgetBytes).min() ?? replicas.map(\.retention.budgetBytes).max()
                ?? 0)
        out.add(
            .counter, "raft_retained_log_losses_total",
            "Times that log was given up which a receiver needed.",
            replicas.reduce(0) { $0 + $1.retention.lossCount })
        let lags: [(name: String, entries: Int)] = replicas.flatMap { status in
            status.retention.activeHolds.map {
                ($0.name, status.appliedIndex - min($0.index, status.appliedIndex))
            }
        }
        out.add(
            .gauge, "raft_retained_log_receiver_lag_entries",
            "Log entries that are kept for a receiver: archive, or the id of another cluster.",
            Set(lags.map(\.name)).sorted().map { name in
                (
                    [("receiver", name)],
                    "\(lags.reduce(0) { $0 + ($1.name == name ? $1.entries : 0) })"
                )
            })
    }
}
