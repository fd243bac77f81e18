// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Writes `INFO stats` and `INFO threads`. It owns nothing.
struct StatsInfo {
    let member: MemberState
    let pubSub: PubSub

    var totals: Trends.Totals {
        let statistics: GatewayStatistics = member.statistics
        let iterations: DurationTotals = (member.groups?.counters.turnTimes ?? DurationTotals())
            .adding(member.status?.turnTimes ?? DurationHistogram())
        return Trends.Totals(
            commands: statistics.commandsProcessed, inputBytes: statistics.inputBytes,
            outputBytes: statistics.outputBytes, peers: member.options.process.peerTraffic,
            iterations: iterations.counts.reduce(0, &+),
            iterationMicroseconds: iterations.nanoseconds / 1000)
    }

    func fields(_ store: borrowing KVStore) -> InfoLines {
        var lines: InfoLines = InfoLines()
        let totals: Trends.Totals = totals
        addTraffic(totals, to: &lines)
        addKeys(store, to: &lines)
        addSockets(to: &lines)
        addEventLoops(totals, to: &lines)
        addErrors(to: &lines)
        lines.addZeros(
            "sync_partial_ok", "sync_partial_err", "latest_fork_usec", "total_forks",
            "migrate_cached_sockets", "slave_expires_tracked_keys", "unexpected_error_replies",
            "io_threaded_total_prefetch_batches", "io_threaded_total_prefetch_entries",
            "client_query_buffer_limit_disconnections", "reply_buffer_shrinks",
            "reply_buffer_expands", "acl_access_denied_tls_cert")
        lines.add("gateway_write_rounds", member.statistics.writeRounds)
        lines.add("gateway_read_rounds", member.statistics.readRounds)
        lines.add("gateway_writes_in_doubt", member.statistics.writesInDoubt)
        return lines
    }

    /// As in Redis, thread 0 is the main thread. It serves clients only if there are no I/O threads.
    var threadFields: InfoLines.Fields {
        let idle: [FrontEndCounters] =
            member.options.process.ioThreads > 0 ? [FrontEndCounters()] : []
        return (idle + member.frontEnds).enumerated().map { number, counters in
            let sockets: String = "reads=\(counters.reads.value),writes=\(counters.writes.value)"
            return ("io_thread_\(number)", "clients=\(counters.connections.value),\(sockets)")
        }
    }

    private func rate(_ totals: Trends.Totals, _ counter: (Trends.Totals) -> UInt64) -> UInt64 {
        member.diagnostics.trends.rate(of: counter, to: totals, at: member.now)
    }

    private func addTraffic(_ totals: Trends.Totals, to lines: inout InfoLines) {
        lines.add("total_connections_received", member.statistics.connectionsReceived)
        lines.add("total_commands_processed", totals.commands)
        lines.add("instantaneous_ops_per_sec", rate(totals) { $0.commands })
        lines.add("total_net_input_bytes", totals.inputBytes)
        lines.add("total_net_output_bytes", totals.outputBytes)
        lines.add("total_net_repl_input_bytes", totals.peers.receivedBytes)
        lines.add("total_net_repl_output_bytes", totals.peers.sentBytes)
        lines.add("instantaneous_input_kbps", rate(totals) { $0.inputBytes }, over: 1024)
        lines.add("instantaneous_output_kbps", rate(totals) { $0.outputBytes }, over: 1024)
        lines.add(
            "instantaneous_input_repl_kbps", rate(totals) { $0.peers.receivedBytes }, over: 1024)
        lines.add("instantaneous_output_repl_kbps", rate(totals) { $0.peers.sentBytes }, over: 1024)
        lines.add("rejected_connections", member.statistics.connectionsRejected)
        lines.add("sync_full", member.diagnostics.counts.exports)
    }

    private func addKeys(_ store: borrowing KVStore, to lines: inout InfoLines) {
        let led: NodeFigures = NodeFigures(member, store, ofLeadersOnly: true)
        let groups: ReplicaCounters = member.groups?.counters ?? ReplicaCounters()
        let overLimit: Trends.Periods = member.diagnostics.trends.overLimit
        let unpurged: Int = led.data.keys - led.databases(store).reduce(0) { $0 + $1.keys }
        lines.add("expired_subkeys", led.upkeep.expiredFieldCount)
        lines.add("expired_keys", led.data.expired)
        lines.add("expired_stale_perc", 100 * unpurged, over: led.data.keysWithDeadline)
        lines.add("evicted_keys", led.data.evicted)
        lines.add("evicted_clients", member.statistics.connectionsEvicted)
        lines.add("evicted_scripts", store.scriptFigures.evicted)
        lines.add("total_eviction_exceeded_time", overLimit.total(at: member.now))
        lines.add("current_eviction_exceeded_time", overLimit.current(at: member.now))
        lines.add("keyspace_hits", member.statistics.keyspaceHits &+ groups.keyspaceHits)
        lines.add("keyspace_misses", member.statistics.keyspaceMisses &+ groups.keyspaceMisses)
        lines.add("pubsub_channels", pubSub.subscribers.channels.count)
        lines.add("pubsub_patterns", pubSub.subscribers.patterns.count)
        lines.add("pubsubshard_channels", pubSub.subscribers.shardChannels.count)
        lines.add("tracking_total_keys", member.tracking.keys)
        lines.add("tracking_total_items", member.tracking.items)
        lines.add("tracking_total_prefixes", member.tracking.prefixes)
        // `RESTORE` checks every payload.
        lines.add("dump_payload_sanitizations", member.diagnostics.statistics.calls(of: "restore"))
    }

    private func addSockets(to lines: inout InfoLines) {
        let frontEnds: [FrontEndCounters] = member.frontEnds
        let (reads, writes): (Int, Int) = (
            frontEnds.sum { $0.reads.value }, frontEnds.sum { $0.writes.value }
        )
        let isThreaded: Bool = member.options.process.ioThreads > 0
        let pipelines: Int = frontEnds.sum { $0.pipelines.value }
        lines.add("total_reads_processed", reads)
        lines.add("total_writes_processed", writes)
        lines.add("io_threaded_reads_processed", isThreaded ? reads : 0)
        lines.add("io_threaded_writes_processed", isThreaded ? writes : 0)
        lines.add(
            "client_output_buffer_limit_disconnections",
            frontEnds.sum { $0.outputDisconnections.value })
        lines.add("total_client_processing_events", pipelines)
        lines.add("avg_pipeline_length", member.statistics.commandsProcessed, over: pipelines)
        lines.add("avg_pipeline_length_sum", member.statistics.commandsProcessed)
        lines.add("avg_pipeline_length_cnt", pipelines)
    }

    private func addEventLoops(_ totals: Trends.Totals, to lines: inout InfoLines) {
        let trends: Trends = member.diagnostics.trends
        let count: UInt64 = trends.growth(of: { $0.iterations }, to: totals)
        let duration: UInt64 = trends.growth(of: { $0.iterationMicroseconds }, to: totals)
        lines.add("eventloop_cycles", totals.iterations)
        lines.add("eventloop_duration_sum", totals.iterationMicroseconds)
        lines.add("instantaneous_eventloop_cycles_per_sec", rate(totals) { $0.iterations })
        lines.add("instantaneous_eventloop_duration_usec", duration / max(1, count))
    }

    private func addErrors(to lines: inout InfoLines) {
        let counts: Diagnostics.Counts = member.diagnostics.counts
        lines.add("total_error_replies", member.statistics.errorReplies)
        lines.add("slowlog_commands_count", counts.slowCommands)
        lines.add("slowlog_commands_time_ms_max", counts.slowestMicroseconds, over: 1000)
        lines.add("slowlog_commands_time_ms_sum", counts.slowMicroseconds, over: 1000)
        lines.add("acl_access_denied_auth", counts.deniedLogins)
        lines.add("acl_access_denied_cmd", counts.deniedCommands)
        lines.add("acl_access_denied_key", counts.deniedKeys)
        lines.add("acl_access_denied_channel", counts.deniedChannels)
    }
}
