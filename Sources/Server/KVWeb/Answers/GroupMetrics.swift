// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Writes the metrics that only a node of a sharded cluster has. `docs/reference/metrics.md` describes them.
struct GroupMetrics {
    private typealias Sample = (labels: [MetricsWriter.Label], value: String)

    let sharding: ShardingReport

    private var reports: [GroupReport] { sharding.replicas.map(\.report) }

    func write(to out: inout MetricsWriter) {
        writeMap(to: &out)
        writeConsensus(to: &out)
        writeData(to: &out)
        writeTransactions(to: &out)
    }

    private func writeMap(to out: inout MetricsWriter) {
        let map: ClusterMap = sharding.table.map
        out.add(.gauge, "kv_sharding_groups", "Number of data groups.", map.groups.count)
        out.add(
            .gauge, "kv_sharding_replicas", "Replicas that each group should have.",
            map.replicaCount)
        out.add(
            "kv_sharding_settled", "1 if slots and replicas are as planned, else 0.", map.isSettled)
        out.add(
            .gauge, "kv_sharding_remaining_slots", "Slots that have yet to move.",
            map.remainingSlotCount)
        out.add(.gauge, "kv_sharding_moves", "Moves under way.", map.moves.count)
        out.add(
            "kv_sharding_draining", "1 if this node is being drained, else 0.",
            map.node(sharding.table.node)?.isDraining == true)
        let groups: [GroupNumber] = [.directory] + map.groups.map(\.id)
        out.add(
            .gauge, "kv_group_slots", "Slots that a group owns.",
            groups.map { Self.sample($0, map.owners.count(of: $0)) })
    }

    private func writeConsensus(to out: inout MetricsWriter) {
        func gauge(_ name: String, _ help: String, _ value: (NodeStatus) -> UInt64) {
            out.add(
                .gauge, name, help,
                sharding.replicas.map { Self.sample($0.report.group, value($0.status)) })
        }
        gauge("raft_group_has_leader", "1 if this replica knows a leader, else 0.") {
            $0.leader != nil ? 1 : 0
        }
        gauge("raft_group_is_leader", "1 if this replica is the leader, else 0.") {
            $0.role == .leader ? 1 : 0
        }
        gauge("raft_group_term", "Current Raft term.") { $0.term.rawValue }
        gauge("raft_group_voters", "Number of voting replicas.") { UInt64($0.voters.count) }
        gauge("raft_group_commit_index", "Last log index known to be committed.") {
            $0.commitIndex.rawValue
        }
        gauge("raft_group_applied_index", "Last applied log index.") { $0.appliedIndex.rawValue }
        gauge("raft_group_last_index", "Last log index.") { $0.lastIndex.rawValue }
        gauge("raft_group_snapshot_index", "Log index of the newest snapshot.") {
            $0.snapshotIndex.rawValue
        }
        gauge("raft_group_log_bytes", "Size of the entries in the log, in bytes.") {
            UInt64($0.logBytes)
        }
        var lags: [Sample] = []
        for (report, status) in sharding.dataReplicas {
            for follower in status.followers {
                guard let node = status.node(of: follower.member) else { continue }
                lags.append(
                    Self.sample(
                        report.group, status.lag(of: follower), ("member", node.description)))
            }
        }
        out.add(
            .gauge, "raft_group_follower_lag_entries",
            "Log entries that a node's replica has not stored yet. Reported by the group's leader.",
            lags)
    }

    private func writeData(to out: inout MetricsWriter) {
        out.add(.gauge, "kv_group_keys", "Number of keys.", samples { $0.keyCount })
        out.add(
            .gauge, "kv_group_dataset_bytes",
            "Size of the data as counted against max-memory, in bytes.",
            samples { $0.statistics.datasetBytes })
        out.add(
            .gauge, "kv_group_dataset_limit_bytes",
            "The group's share of max-memory, in bytes; 0 if there is no limit.",
            samples { $0.datasetLimit ?? 0 })
        out.add(
            .counter, "kv_group_writes_total", "Commands that this replica has proposed.",
            samples { $0.writeTimes.count })
        out.add(
            .counter, "kv_group_reads_total", "Reads that this replica has answered.",
            samples { $0.readTimes.count })
        out.add(
            .counter, "kv_group_move_sent_bytes_total",
            "Bytes that this replica has copied to other groups.",
            samples { $0.moves.sentBytes })
        let completed: [Sample] = reports.map {
            Self.sample($0.group, $0.moves.completedCount, ("outcome", "completed"))
        }
        let aborted: [Sample] = reports.map {
            Self.sample($0.group, $0.moves.abortedCount, ("outcome", "aborted"))
        }
        out.add(
            .counter, "kv_group_moves_total",
            "Moves that this replica has ended as the source's leader, by outcome.",
            completed + aborted)
    }

    private func writeTransactions(to out: inout MetricsWriter) {
        out.add(
            .gauge, "kv_group_open_transactions",
            "Transactions across groups that are open in the group.",
            samples { $0.transactions.openCount })
        out.add(
            .gauge, "kv_group_oldest_transaction_age_seconds",
            "Age of the oldest open transaction, or 0.",
            samples { Double($0.transactions.oldestMilliseconds) / 1000 })
        out.add(
            .gauge, "kv_group_locked_keys", "Keys that open transactions have locked.",
            samples { $0.transactions.lockedKeyCount })
        out.add(
            .gauge, "kv_group_lock_waiting_requests",
            "Requests that wait for a lock at this replica.",
            samples { $0.transactions.waitingCount })
        out.add(
            .counter, "kv_group_lock_waits_total",
            "Requests that have waited for a lock at this replica.",
            samples { $0.transactions.waitCount })
        out.add(
            .counter, "kv_group_lock_timeouts_total", "Lock waits that have timed out.",
            samples { $0.transactions.timeoutCount })
        out.add(
            .counter, "kv_group_resolved_transactions_total",
            "Transactions that this replica has ended in place of their coordinator.",
            samples { $0.transactions.resolvedCount })
    }

    /// One sample for each replica on the node.
    private func samples(_ value: (GroupReport) -> some LosslessStringConvertible) -> [Sample] {
        reports.map { Self.sample($0.group, value($0)) }
    }

    private static func sample(
        _ group: GroupNumber, _ value: some LosslessStringConvertible,
        _ labels: MetricsWriter.Label...
    ) -> Sample {
        ([("group", String(group))] + labels, value.description)
    }
}
