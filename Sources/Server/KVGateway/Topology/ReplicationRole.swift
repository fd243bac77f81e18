// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import Raft

/// A member's role in the terms of Redis replication: the one source of `ROLE` and `INFO replication`.
///
/// On the client port every member is a master, because every member accepts writes and some clients refuse to write
/// to a replica. On the Sentinel port only the leader is. Offsets are log indexes.
package enum ReplicationRole {
    /// A follower as the leader lists it: its address and replication offset.
    package struct Replica {
        package let address: HostAndPort
        package let offset: UInt64
        /// The time since the leader last heard from it.
        var lagSeconds: UInt64 = 0

        package init(address: HostAndPort, offset: UInt64, lagSeconds: UInt64 = 0) {
            self.address = address
            self.offset = offset
            self.lagSeconds = lagSeconds
        }
    }

    /// Only the leader lists replicas, and only those that it can reach.
    case master(offset: UInt64, replicas: [Replica])
    /// `master` is the most recent leader, or nil if there was none yet.
    case replica(offset: UInt64, master: HostAndPort?, isConnected: Bool)

    /// Appends the reply to `ROLE`.
    func append(with writer: ReplyWriter, to out: inout [UInt8]) {
        switch self {
        case .master(let offset, let replicas):
            writer.beginArray(3, to: &out)
            writer.bulk("master", to: &out)
            writer.integer(Int64(clamping: offset), to: &out)
            writer.beginArray(replicas.count, to: &out)
            for replica in replicas {
                writer.beginArray(3, to: &out)
                writer.bulk(replica.address.host, to: &out)
                writer.bulk("\(replica.address.port)", to: &out)
                writer.bulk("\(replica.offset)", to: &out)
            }
        case .replica(let offset, let master, let isConnected):
            writer.beginArray(5, to: &out)
            writer.bulk("slave", to: &out)
            writer.bulk(master?.host ?? "?", to: &out)
            writer.integer(Int64(master?.port ?? 0), to: &out)
            writer.bulk(isConnected ? "connected" : "connect", to: &out)
            writer.integer(Int64(clamping: offset), to: &out)
        }
    }

    /// The fields of `INFO replication`. kvd has no `PSYNC`, so it has no backlog and no attempts to synchronize.
    /// - Parameter leaderless: The periods in which the member has known no leader.
    func infoLines(cluster: ClusterID?, leaderless: Trends.Periods, at now: UInt64)
        -> InfoLines
    {
        var lines: InfoLines = InfoLines()
        switch self {
        case .master(let offset, let replicas):
            lines.add("role", "master")
            lines.add("connected_slaves", replicas.count)
            for (number, replica) in replicas.enumerated() {
                let address: String = "ip=\(replica.address.host),port=\(replica.address.port)"
                let progress: String = "offset=\(replica.offset),lag=\(replica.lagSeconds)"
                lines.add("slave\(number)", "\(address),state=online,\(progress),io-thread=0")
            }
            lines.add("master_repl_offset", offset)
        case .replica(let offset, let master, let isConnected):
            let seconds: UInt64 = (now - leaderless.since) / 1000
            lines.add("role", "slave")
            lines.add("master_host", master?.host ?? "?")
            lines.add("master_port", master?.port ?? 0)
            lines.add("master_link_status", isConnected ? "up" : "down")
            // A leader sends several heartbeats a second.
            lines.add("master_last_io_seconds_ago", isConnected ? "0" : "-1")
            lines.add(
                isConnected ? "master_link_up_since_seconds" : "master_link_down_since_seconds",
                isConnected != leaderless.isActive ? String(seconds) : isConnected ? "0" : "-1")
            lines.add("total_disconnect_time_sec", leaderless.total(at: now) / 1000)
            lines.add("slave_repl_offset", offset)
            lines.add("slave_read_repl_offset", offset)
            lines.add([("slave_priority", "100"), ("replica_announced", "1")])
            lines.addZeros(
                "master_sync_in_progress", "master_current_sync_attempts",
                "master_total_sync_attempts", "master_client_io_thread",
                "replica_full_sync_buffer_size", "replica_full_sync_buffer_peak", "slave_read_only",
                "connected_slaves")
            lines.add("master_repl_offset", offset)
        }
        let none: String = String(repeating: "0", count: 40)
        lines.add("master_failover_state", "no-failover")
        lines.add("master_replid", String(((cluster?.description ?? "") + none).prefix(40)))
        lines.add("master_replid2", none)
        lines.add("second_repl_offset", "-1")
        lines.addZeros(
            "repl_backlog_active", "repl_backlog_size", "repl_backlog_first_byte_offset",
            "repl_backlog_histlen")
        return lines
    }
}
