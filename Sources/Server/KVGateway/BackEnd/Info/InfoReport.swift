// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Writes the text of `INFO` from the state of the back end's parts. It owns nothing.
struct InfoReport {
    /// The result of a survey of all groups for this request.
    var surveyedKeyspace: InfoLines.Fields?
    private let member: MemberState
    private let memory: ClientMemory
    private let inFlight: InFlightLimit
    private let dataLimit: DataLimit
    private let pubSub: PubSub
    private let blocked: BlockedClients
    private let saves: SaveRequests

    init(
        _ member: MemberState, _ memory: ClientMemory, _ inFlight: InFlightLimit,
        _ dataLimit: DataLimit, _ pubSub: PubSub, _ blocked: BlockedClients, _ saves: SaveRequests
    ) {
        self.member = member
        self.memory = memory
        self.inFlight = inFlight
        self.dataLimit = dataLimit
        self.pubSub = pubSub
        self.blocked = blocked
        self.saves = saves
    }

    /// Updates the ``Trends``. Only the directory's back end answers `INFO`, so the others keep none.
    func sample(_ status: NodeStatus) {
        let (diagnostics, now): (Diagnostics, UInt64) = (member.diagnostics, member.now)
        diagnostics.trends.leaderless.note(status.leader == nil, at: now)
        guard now >= diagnostics.trends.nextSample,
            dataLimit.shared?.group ?? .directory == .directory
        else { return }
        diagnostics.trends.nextSample = now + BackEnd.statusMilliseconds / 2
        let used: Int = member.node.inspect { member.usedMemory($0) }
        let (totals, limit): (Trends.Totals, Int?) = (stats.totals, dataLimit.reported)
        diagnostics.trends.note(usedMemory: used, atSecond: member.clientTime / 1000)
        diagnostics.trends.overLimit.note(used > limit ?? .max, at: now)
        diagnostics.trends.note(totals, at: now)
        diagnostics.trends.ageBuffers(of: member.frontEnds, heldBytes: memory.heldBytes, at: now)
    }

    func text(_ sections: InfoSections, of store: borrowing KVStore, for view: ClientView) -> String
    {
        member.indexes.review(store, at: member.now)
        var report: InfoLines = InfoLines()
        for section in sections.all {
            report.addSection(section.title, lines(of: section, store, view))
        }
        return report.text
    }

    private func lines(of section: InfoSection, _ store: borrowing KVStore, _ view: ClientView)
        -> InfoLines
    {
        switch section {
        case .server: ServerInfo(member: member).fields(for: view)
        case .clients: clientLines
        case .memory: memoryLines(store)
        case .persistence: saves.infoLines
        case .threads: InfoLines(stats.threadFields)
        case .stats: stats.fields(store)
        case .replication:
            member.replicationRole(for: view).infoLines(
                cluster: member.status?.cluster, leaderless: member.diagnostics.trends.leaderless,
                at: member.now)
        case .cpu: InfoLines(ServerInfo(member: member).cpuFields)
        case .modules: InfoLines(ModuleList(supports: member.view.supports).infoLines)
        case .search:
            InfoLines([("search_number_of_indexes", String(store.indexCount))] + indexes.infoLines)
        case .commandstats: InfoLines(member.diagnostics.statistics.commandLines)
        case .errorstats: InfoLines(member.diagnostics.statistics.errorLines)
        case .latencystats: InfoLines(member.diagnostics.statistics.latencyLines)
        case .cluster: InfoLines([("cluster_enabled", view.isClusterClient ? "1" : "0")])
        case .keyspace: InfoLines(surveyedKeyspace ?? keyspaceLines(store, view))
        case .raft:
            InfoLines(
                raftLines(clusterTime: store.clusterTime) + (store.isSharded ? shardLines : []))
        }
    }

    private var shardLines: InfoLines.Fields {
        let starting: Int = member.groups?.startingGroups.count ?? 0
        return [("raft_sharded", "1"), ("raft_groups_starting", String(starting))]
    }

    private var indexes: IndexStatus {
        member.indexes.status.including(member.groups?.reports ?? [])
    }

    private var stats: StatsInfo { StatsInfo(member: member, pubSub: pubSub) }

    private var clientLines: InfoLines {
        let frontEnds: [FrontEndCounters] = member.frontEnds
        let largest: (input: Int, output: Int) = member.diagnostics.trends.largestBuffers(
            of: frontEnds)
        // In a sharded cluster, clients wait in the back ends of the groups.
        let waits: [WaitCounts] = [blocked.waits] + member.dataReports.map(\.waits)
        var lines: InfoLines = InfoLines()
        lines.add("connected_clients", member.connectionCount)
        lines.add("cluster_connections", member.options.process.peerTraffic.connectionCount)
        lines.add("maxclients", member.view.maximumClients)
        lines.add("client_recent_max_input_buffer", largest.input)
        lines.add("client_recent_max_output_buffer", largest.output)
        lines.add("blocked_clients", blocked.count + (member.groups?.blockedCount ?? 0))
        lines.add("tracking_clients", member.tracking.clients)
        lines.add("pubsub_clients", frontEnds.sum { $0.subscribers.value })
        lines.add("watching_clients", frontEnds.sum { $0.watchers.value })
        lines.add("clients_in_timeout_table", waits.reduce(0) { $0 + $1.timeouts })
        lines.add("total_watched_keys", frontEnds.sum { $0.watchedKeys.value })
        lines.add("total_blocking_keys", waits.reduce(0) { $0 + $1.keys })
        lines.add("total_blocking_keys_on_nokey", waits.reduce(0) { $0 + $1.keysOfGroups })
        lines.add("paused_actions", member.view.pause?.rawValue ?? "none")
        return lines
    }

    private func memoryLines(_ store: borrowing KVStore) -> InfoLines {
        let report: MemoryReport = MemoryReport(member, store, memory, dataLimit)
        var lines: InfoLines = report.infoLines
        lines.add("maxmemory_member", dataLimit.own ?? 0)
        lines.add("maxmemory_policy", dataLimit.policy.rawValue)
        lines.add("total_system_memory", bytes: member.options.process.host.memoryBytes)
        lines.add("number_of_cached_scripts", store.scriptCount)
        lines.add("number_of_functions", store.libraryFigures.functions)
        lines.add("number_of_libraries", store.libraryFigures.count)
        lines.add("mem_tracking_table", member.tracking.tableBytes)
        lines.add("gateway_in_flight_bytes", inFlight.bytes)
        lines.add("gateway_collected_bytes", memory.collectedBytes)
        lines.add(residentLines(keyBytes: report.store.keyBytes))
        return lines
    }

    private func residentLines(keyBytes: Int) -> [(name: String, value: String)] {
        let resident: ResidentMemory? = member.options.process.residentMemory
        let values: ValueStatistics = resident?.budget.statistics ?? ValueStatistics()
        return [
            ("resident_memory_limit", String(resident?.limit ?? 0)),
            ("resident_key_bytes", String(keyBytes)),
            ("resident_key_limit", String(dataLimit.keys.configured ?? 0)),
            ("resident_value_bytes", String(values.usage.cachedBytes)),
            ("cold_value_bytes", String(values.usage.coldBytes)),
            ("value_file_bytes", String(values.fileBytes)),
            ("value_file_live_bytes", String(values.liveBytes)),
            ("value_hits", String(values.usage.hits)),
            ("value_misses", String(values.usage.misses)),
            ("value_loads", String(values.loadTimes.count)),
            ("value_blocking_loads", String(values.blockingLoads)),
            ("value_written_bytes", String(values.writtenBytes)),
            ("value_compacted_bytes", String(values.compactedBytes)),
        ]
    }

    /// The figures without a survey of all groups.
    private func keyspaceLines(_ store: borrowing KVStore, _ view: ClientView)
        -> InfoLines.Fields
    {
        guard let led = member.groups?.ledDatabases else {
            return GroupKeyspace(of: store, at: member.clusterTime).infoLines
        }
        let own: InfoLines.Fields =
            led.map {
                ("db\($0.database)", "keys=\($0.keys),expires=\($0.keysWithDeadline),avg_ttl=0")
            }
        return view.seesAllKeys ? own + GroupKeyspace.incomplete : own
    }

    private func raftLines(clusterTime: ClusterTime) -> [(name: String, value: String)] {
        guard let status = member.status else { return [] }
        let health: HealthSummary = HealthSummary(status, member.groups?.reports ?? [])
        let halts: [GroupHalt] = GroupHalt.all(status, member.groups?.reports ?? [])
        let lines: [(name: String, value: String)] = [
            ("raft_id", status.member.description),
            ("raft_role", status.isLearner ? "learner" : status.role.description),
            ("raft_term", status.term.description),
            // As in etcd, 0 means no member.
            ("raft_leader_id", status.leader?.description ?? "0"),
            ("raft_commit_index", status.commitIndex.description),
            ("raft_applied_index", status.appliedIndex.description),
            ("raft_last_index", status.lastIndex.description),
            ("raft_snapshot_index", status.snapshotIndex.description),
            ("raft_snapshot_in_progress", status.isTakingSnapshot ? "1" : "0"),
            ("raft_log_bytes", String(status.logBytes)),
            ("raft_disk_silent_ms", String((status.diskSilence?.nanoseconds ?? 0) / 1_000_000)),
            ("raft_disk_full", status.isDiskFull ? "1" : "0"),
            ("raft_leases", status.usesLeases ? "1" : "0"),
            ("raft_holds_lease", status.holdsLease ? "1" : "0"),
            ("raft_voters", Self.list(status.voters)),
            ("raft_learners", Self.list(status.learners)),
            ("raft_cluster_id", status.cluster?.description ?? ""),
            ("raft_cluster_time", clusterTime.description),
            ("raft_wall_clock_offset_ms", status.wallClockOffsetMilliseconds?.description ?? ""),
            ("raft_clock_alarm", health.clockAlarm?.name ?? "none"),
            ("raft_machine_version", status.machineVersion?.description ?? ""),
            (
                "raft_machine_versions",
                "\(status.machineVersions.lowerBound)-\(status.machineVersions.upperBound)"
            ),
            ("raft_halted", String(halts.count)),
            ("raft_starting", member.control?.startupProblem ?? ""),
        ]
        return lines + health.infoLines(indexes) + halts.flatMap(\.infoLines)
    }

    private static func list(_ members: [MemberID]) -> String {
        members.map(\.description).joined(separator: ",")
    }
}
