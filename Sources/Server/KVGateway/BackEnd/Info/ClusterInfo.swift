// SPDX-License-Identifier: Apache-2.0

/// The reply to `CLUSTER INFO`, with or without sharding.
package struct ClusterInfo {
    package var isUp: Bool
    /// The slots whose group cannot serve.
    package var failedSlots: Int = 0
    package var nodeCount: Int
    package var masterCount: Int = 1
    package var epoch: String
    /// The slot moves in progress in the cluster.
    package var moveCount: Int = 0

    package init(
        isUp: Bool, failedSlots: Int = 0, nodeCount: Int, masterCount: Int = 1, epoch: String,
        moveCount: Int = 0
    ) {
        self.isUp = isUp
        self.failedSlots = failedSlots
        self.nodeCount = nodeCount
        self.masterCount = masterCount
        self.epoch = epoch
        self.moveCount = moveCount
    }

    package func text(_ peers: PeerTraffic) -> String {
        var lines: InfoLines = InfoLines()
        lines.add("cluster_enabled", "1")
        lines.add("cluster_state", isUp ? "ok" : "fail")
        lines.add("cluster_slots_assigned", 16_384)
        lines.add("cluster_slots_ok", 16_384 - failedSlots)
        lines.addZeros("cluster_slots_pfail")
        lines.add("cluster_slots_fail", failedSlots)
        lines.add("cluster_known_nodes", nodeCount)
        lines.add("cluster_size", masterCount)
        lines.add("cluster_current_epoch", epoch)
        lines.add("cluster_my_epoch", epoch)
        lines.add("cluster_stats_messages_sent", peers.sentMessages)
        lines.add("cluster_stats_messages_received", peers.receivedMessages)
        lines.add("total_cluster_links_buffer_limit_exceeded", peers.overflowCount)
        lines.add("cluster_slot_migration_active_tasks", moveCount)
        // kvd has no gossip, and a move needs no separate job to remove its keys.
        lines.addZeros(
            "cluster_stats_messages_ping_sent", "cluster_stats_messages_pong_sent",
            "cluster_stats_messages_meet_sent", "cluster_stats_messages_ping_received",
            "cluster_stats_messages_pong_received", "cluster_stats_messages_meet_received",
            "cluster_slot_migration_active_trim_running",
            "cluster_slot_migration_active_trim_current_job_keys",
            "cluster_slot_migration_active_trim_current_job_trimmed",
            "cluster_slot_migration_stats_active_trim_started",
            "cluster_slot_migration_stats_active_trim_completed",
            "cluster_slot_migration_stats_active_trim_cancelled")
        return lines.text
    }
}
