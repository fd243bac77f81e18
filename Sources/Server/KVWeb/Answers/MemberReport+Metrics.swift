// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import Raft
internal import RaftTransport

// What `docs/reference/metrics.md` describes.
extension MemberReport {
    /// All figures, as Prometheus reads them.
    var metrics: [UInt8] {
        var writer = MetricsWriter()
        writeCluster(to: &writer)
        writeFollowers(to: &writer)
        writeClients(to: &writer)
        writeTracking(to: &writer)
        if let region { RegionReport(status: region).write(to: &writer) }
        writeStore(to: &writer)
        if let sharding { GroupMetrics(sharding: sharding).write(to: &writer) }
        writeTransport(to: &writer)
        DiskMetrics(replicas: statuses.map(\.disk)).write(to: &writer)
        RetentionMetrics(replicas: statuses).write(to: &writer)
        writeTLS(to: &writer)
        writeProcess(to: &writer)
        return writer.text
    }

    private func writeCluster(to out: inout MetricsWriter) {
        out.add("raft_has_leader", "1 if this member knows a leader, else 0.", status.leader != nil)
        out.add("raft_is_leader", "1 if this member is the leader, else 0.", status.role == .leader)
        out.add(
            "raft_is_learner", "1 if this member is a learner (does not vote), else 0.",
            status.isLearner)
        out.add(.gauge, "raft_term", "Current Raft term.", status.term.rawValue)
        out.add(
            .counter, "raft_leader_changes_total",
            "Leader changes seen by this member.",
            leaderChanges)
        out.add(
            .gauge, "raft_voters", "Number of voting members.", status.voters.count)
        out.add(
            .gauge, "raft_learners", "Number of learners.",
            status.learners.count)
        out.add(
            .gauge, "raft_commit_index", "Index of the last log entry known to be committed.",
            status.commitIndex.rawValue)
        out.add(
            .gauge, "raft_applied_index", "Index of the last log entry applied to the store.",
            status.appliedIndex.rawValue)
        out.add(
            .gauge, "raft_last_index", "Index of the last entry in this member's log.",
            status.lastIndex.rawValue)
        out.add(
            .gauge, "raft_snapshot_index",
            "Index of the last log entry in the newest snapshot.",
            status.snapshotIndex.rawValue)
        out.add(
            .gauge, "raft_log_bytes", "Size of the entries in the log, in bytes.", logBytes)
        out.add(
            "raft_log_write_duration_seconds",
            "Time to write and sync a batch of log entries.",
            groupCounters.logWriteTimes.adding(logWriteTimes))
        out.add(
            "raft_turn_duration_seconds",
            "Time per event-loop iteration spent applying, replicating and taking snapshots.",
            groupCounters.turnTimes.adding(turnTimes))
        out.add(
            .gauge, "raft_disk_silent_seconds",
            "Age of the oldest unfinished log write; 0 if there is none.",
            nanoseconds: diskStallNanoseconds)
        out.add(
            .gauge, "raft_disk_free_bytes",
            "Free space on the file system of the data directory, in bytes.",
            disk?.freeBytes ?? 0)
        out.add(
            "raft_clock_alarm", "1 if this member has a clock alarm, else 0.",
            health.clockAlarm != nil)
        HealthMetrics(
            health: health, indexes: indexes.including(sharding?.replicas.map(\.report) ?? [])
        ).write(to: &out)
        out.add(
            .gauge, "raft_halted_replicas", "Replicas on this member that are halted.", halts.count)
        out.add(
            .gauge, "raft_halt_info", "1 for each command at which a replica is halted.",
            halts.map { replica in
                let labels: [MetricsWriter.Label] = [
                    ("group", "\(replica.group)"), ("position", "\(replica.halt.position)"),
                    ("command", replica.halt.command ?? "none"),
                ]
                return (labels, "1")
            })
        out.add(
            .counter, "raft_skipped_commands_total",
            "Commands that were skipped because they crashed the members.",
            statuses.reduce(0) { $0 + $1.skippedCommands })
        let offset = status.wallClockOffsetMilliseconds ?? 0
        out.add(
            .gauge, "raft_clock_offset_seconds",
            "This member's wall clock minus cluster time.",
            [([], (offset < 0 ? "-" : "") + MetricsWriter.seconds(offset.magnitude * 1_000_000))])
    }

    private func writeFollowers(to out: inout MetricsWriter) {
        func samples(_ value: (FollowerStatus) -> String) -> [([MetricsWriter.Label], String)] {
            status.followers.map { ([("member", $0.member.description)], value($0)) }
        }
        out.add(
            .gauge, "raft_follower_match_index",
            "Index of the last log entry on a follower's disk. Reported by the leader.",
            samples { String($0.matchIndex.rawValue) })
        out.add(
            .gauge, "raft_follower_lag_entries",
            "Log entries that a follower has not stored yet. Reported by the leader.",
            samples { String(status.lag(of: $0)) })
        out.add(
            .gauge, "raft_follower_silent_seconds",
            "Time since the last message from a follower. Reported by the leader.",
            samples { MetricsWriter.seconds($0.silence.nanoseconds) })
    }

    private func writeTracking(to out: inout MetricsWriter) {
        out.add(
            .gauge, "kv_tracking_clients", "Connections with CLIENT TRACKING on.", tracking.clients)
        out.add(.gauge, "kv_tracking_keys", "Keys in the tracking table.", tracking.keys)
        out.add(
            .gauge, "kv_tracking_memory_bytes", "Memory of the tracking table, in bytes.",
            tracking.tableBytes)
        out.add(
            .counter, "kv_tracking_invalidations_total",
            "Keys invalidated, counted once for each client.", tracking.invalidations)
        out.add(
            .counter, "kv_tracking_evictions_total",
            "Keys invalidated because the tracking table was full.", tracking.evictions)
        out.add(
            .counter, "kv_tracking_flushes_total",
            "Invalidations of a whole cache, counted once for each client.", tracking.flushes)
    }

    private func writeClients(to out: inout MetricsWriter) {
        out.add(
            .gauge, "kv_clients", "Open client connections, Redis protocol and HTTP.",
            clients)
        out.add(
            .counter, "kv_client_connections_total", "Client connections accepted.",
            gateway.connectionsReceived)
        out.add(
            .counter, "kv_client_rejections_total",
            "Client connections refused at the max-clients limit.",
            gateway.connectionsRejected)
        out.add(
            .counter, "kv_client_evictions_total",
            "Client connections closed to free client memory.",
            gateway.connectionsEvicted)
        out.add(
            .gauge, "kv_client_memory_bytes",
            "Memory held for pending commands and replies, in bytes.",
            clientMemory.held)
        out.add(
            .gauge, "kv_client_memory_limit_bytes", "The client-memory limit, in bytes.",
            clientMemory.limit)
        out.add(
            .counter, "kv_client_received_bytes_total", "Bytes received from clients.",
            gateway.inputBytes)
        out.add(
            .counter, "kv_client_sent_bytes_total", "Bytes sent to clients.", gateway.outputBytes)
        let commands = gateway.commandsProcessed
        out.add(
            .counter, "kv_commands_total", "Commands processed, including refused ones.", commands)
        out.add(
            .counter, "kv_error_replies_total", "Commands answered with an error.",
            gateway.errorReplies)
        out.add(
            .counter, "kv_writes_in_doubt_total", "Writes answered with INDOUBT (outcome unknown).",
            gateway.writesInDoubt)
        out.add(
            "kv_write_duration_seconds", "Latency of commands that go through the log.",
            allWriteTimes)
        out.add(
            "kv_read_duration_seconds", "Latency of reads that do not go through the log.",
            allReadTimes)
        for alias in ["kvstore_commands_total", "kvstore_operations_total"] {
            out.add(.counter, alias, "Alias of kv_commands_total.", commands)
        }
    }

    private func writeStore(to out: inout MetricsWriter) {
        let store: KVStore.Statistics = data
        out.add(.gauge, "kv_keys", "Number of keys in all databases.", store.keys)
        out.add(.untyped, "kvstore_keys_total", "Alias of kv_keys.", store.keys)
        out.add(
            .gauge, "kv_expiring_keys", "Number of keys with a TTL.", store.keysWithDeadline
        )
        out.add(.counter, "kv_expired_keys_total", "Keys that expired.", store.expired)
        out.add(.counter, "kv_evicted_keys_total", "Keys that were evicted.", store.evicted)
        out.add(
            .counter, "kv_keyspace_hits_total", "Key lookups that found the key.",
            gateway.keyspaceHits &+ groupCounters.keyspaceHits)
        out.add(
            .counter, "kv_keyspace_misses_total", "Key lookups that did not find the key.",
            gateway.keyspaceMisses &+ groupCounters.keyspaceMisses)
        out.add(
            .gauge, "kv_dataset_bytes", "Size of the data as counted against max-memory, in bytes.",
            store.datasetBytes)
        out.add(
            .gauge, "kv_dataset_limit_bytes", "The max-memory limit, in bytes; 0 if there is none.",
            datasetLimit ?? 0)
        out.add(
            .gauge, "kv_store_memory_bytes", "Memory allocated for the data, in bytes.",
            store.allocatedBytes)
        (archive ?? ArchiveReport()).writeMetrics(to: &out)
        residentMemory.writeMetrics(keyBytes: store.keyBytes, to: &out)
    }

    private func writeTransport(to out: inout MetricsWriter) {
        out.add(
            .counter, "raft_transport_sent_bytes_total", "Bytes sent to other members.",
            transport.bytesSent)
        out.add(
            .counter, "raft_transport_received_bytes_total", "Bytes received from other members.",
            transport.bytesReceived)
        out.add(
            .counter, "raft_transport_dropped_frames_total",
            "Messages to other members that were dropped, by reason. Raft resends them.",
            [
                ([("reason", "queue_full")], String(transport.framesDroppedQueueFull)),
                ([("reason", "not_connected")], String(transport.framesDroppedUnconnected)),
                ([("reason", "invalid")], String(transport.framesDroppedInvalid)),
            ])
        out.add(
            .counter, "raft_transport_ended_connections_total",
            "Peer connections that were closed or lost.",
            transport.connectionsEnded)
        out.add(
            .counter, "raft_transport_refused_handshakes_total",
            "Peer connections refused during the handshake.",
            transport.handshakesRefused)
    }

    private func writeTLS(to out: inout MetricsWriter) {
        out.add(
            .gauge, "kv_tls_certificate_expiry_timestamp_seconds",
            "Earliest expiry of the certificate and its issuers, in Unix time; 0 without TLS.",
            certificateExpiry ?? 0)
        out.add(
            "kv_tls_renewal_refused", "1 if this member refuses the TLS files on disk, else 0.",
            isRenewalRefused)
    }

    private func writeProcess(to out: inout MetricsWriter) {
        out.add(
            .gauge, "raft_cluster_info", "Always 1, once the member belongs to a cluster.",
            status.cluster.map { [([("cluster_id", $0.description)], "1")] } ?? [])
        out.add("kv_serving", "1 if the member accepts data commands, else 0.", isServing)
        out.add(
            "raft_disk_full", "1 if the disk has no room for more data, else 0.",
            statuses.contains(where: \.isDiskFull))
        out.add(
            .gauge, "kv_build_info", "Always 1. The version label has the version of kvd.",
            [([("version", version)], "1")])
        out.add(
            .gauge, "process_resident_memory_bytes", "Resident memory size, in bytes.",
            process.residentBytes)
        out.add(
            .counter, "process_cpu_seconds_total", "User and system CPU time, in seconds.",
            nanoseconds: process.processorNanoseconds)
        out.add(
            .gauge, "process_start_time_seconds",
            "Start time of the process, in seconds since the Unix epoch.",
            nanoseconds: UInt64(max(0, process.startedAt)) * 1_000_000)
    }
}

extension NodeStatus {
    /// How many entries a member has yet to get on disk.
    func lag(of follower: FollowerStatus) -> UInt64 {
        lastIndex > follower.matchIndex ? lastIndex.rawValue - follower.matchIndex.rawValue : 0
    }
}
