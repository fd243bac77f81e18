// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Writes the text of `INFO` from the state of the back end's parts. It owns nothing.
struct InfoReport {
    /// The result of a ``KeyspaceSurvey`` for this request.
    var surveyedKeyspace: KeyspaceSurvey.Lines?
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

    func text(_ sections: InfoSections, of store: borrowing KVStore, for view: ClientView) -> String
    {
        member.indexes.review(store, at: member.now)
        var parts: [String] = []
        for section in sections.all {
            let lines = lines(of: section, store, view).map { "\($0):\($1)\r\n" }
            parts.append("# \(section.title)\r\n" + lines.joined())
        }
        return parts.joined(separator: "\r\n")
    }

    private func lines(
        of section: InfoSection, _ store: borrowing KVStore, _ view: ClientView
    ) -> [(name: String, value: String)] {
        switch section {
        case .server: serverLines(view)
        case .clients: clientLines
        case .memory:
            memoryLines(member.groups?.statistics(ofLeadersOnly: false) ?? store.statistics)
                + [("number_of_cached_scripts", String(store.scriptCount))]
        // Clients wait until `loading` is 0. A member serves only when its state is complete.
        case .persistence:
            [
                ("loading", member.view.isServing || member.view.diversion != nil ? "0" : "1"),
                ("async_loading", "0"),
                ("aof_enabled", "1"),
            ] + saves.infoLines
        case .stats:
            statisticsLines(member.groups?.statistics(ofLeadersOnly: true) ?? store.statistics)
                + [("expired_subkeys", String(store.expiredFieldCount))]
        case .replication: member.replicationRole(for: view).infoLines
        case .cpu: cpuLines
        case .modules: ModuleList(supports: member.view.supports).infoLines
        case .search: [("search_number_of_indexes", String(store.indexCount))] + indexes.infoLines
        case .commandstats: member.diagnostics.statistics.commandLines
        case .errorstats: member.diagnostics.statistics.errorLines
        case .latencystats: member.diagnostics.statistics.latencyLines
        case .cluster: [("cluster_enabled", view.isClusterClient ? "1" : "0")]
        case .keyspace: surveyedKeyspace ?? keyspaceLines(store, view)
        case .raft:
            raftLines(clusterTime: store.clusterTime)
                + (store.isSharded
                    ? [
                        ("raft_sharded", "1"),
                        ("raft_groups_starting", String(member.groups?.startingGroups.count ?? 0)),
                    ] : [])
        }
    }

    private var indexes: IndexStatus {
        member.indexes.status.including(member.groups?.reports ?? [])
    }

    private func serverLines(_ view: ClientView) -> [(name: String, value: String)] {
        let uptime = (member.now - member.startedAt) / 1000
        let process = member.options.process
        return [
            ("redis_version", member.view.redisVersion),
            ("redis_mode", view.mode),
            ("kvd_version", process.version), ("arch_bits", "64"),
            ("process_id", String(process.id)), ("run_id", process.runID),
            ("tcp_port", String(process.port)), ("kvd_sentinel_port", String(process.sentinelPort)),
            ("server_time_usec", String(member.clientTime * 1000)),
            ("uptime_in_seconds", String(uptime)),
            ("uptime_in_days", String(uptime / 86_400)),
            ("io_threads_active", process.ioThreads > 0 ? "1" : "0"),
            ("kvd_io_threads", String(process.ioThreads)),
        ]
    }

    /// The main thread is the one that applies commands.
    private var cpuLines: [(name: String, value: String)] {
        guard let usage = member.options.process.services.usage?() else { return [] }
        return [
            ("used_cpu_sys", usage.process.system), ("used_cpu_user", usage.process.user),
            ("used_cpu_sys_main_thread", usage.callingThread.system),
            ("used_cpu_user_main_thread", usage.callingThread.user),
        ].map { ($0, decimal($1, over: 1_000_000, places: 6)) }
    }

    private var clientLines: [(name: String, value: String)] {
        [
            ("connected_clients", String(member.connectionCount)), ("cluster_connections", "0"),
            ("maxclients", String(member.view.maximumClients)),
            ("blocked_clients", String(blocked.count + (member.groups?.blockedCount ?? 0))),
            ("tracking_clients", String(member.tracking.clients)),
            ("paused_actions", member.view.pause?.rawValue ?? "none"),
        ] + blockingKeys
    }

    /// In a sharded cluster, clients wait in the back ends of the groups, which report no such figures.
    private var blockingKeys: [(name: String, value: String)] {
        guard member.view.routing == nil else { return [] }
        let counts: (all: Int, ofGroups: Int) = blocked.keyCounts
        return [
            ("total_blocking_keys", String(counts.all)),
            ("total_blocking_keys_on_nokey", String(counts.ofGroups)),
        ]
    }

    private func memoryLines(
        _ store: KVStore.Statistics
    ) -> [(name: String, value: String)] {
        let report = MemoryReport(
            store, member.options.process, clients: memory.heldBytes, limit: dataLimit.configured)
        return report.infoLines + [
            ("used_memory_store", String(store.allocatedBytes)),
            // What counts against the limit. It is the same on all members.
            ("used_memory_dataset", String(store.datasetBytes)),
            ("maxmemory", String(dataLimit.configured ?? 0)),
            ("maxmemory_member", String(dataLimit.own ?? 0)),
            ("maxmemory_policy", dataLimit.policy.rawValue),
            ("mem_clients_normal", String(memory.heldBytes)),
            ("mem_tracking_table", String(member.tracking.tableBytes)),
            ("gateway_in_flight_bytes", String(inFlight.bytes)),
            ("gateway_collected_bytes", String(memory.collectedBytes)),
        ] + residentLines(keyBytes: store.keyBytes)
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

    private func statisticsLines(
        _ store: KVStore.Statistics
    ) -> [(name: String, value: String)] {
        let statistics = member.statistics
        let groups: ReplicaCounters = member.groups?.counters ?? ReplicaCounters()
        let rate = member.diagnostics.commandRate(
            commands: statistics.commandsProcessed, at: member.now)
        return [
            ("total_connections_received", String(statistics.connectionsReceived)),
            ("total_commands_processed", String(statistics.commandsProcessed)),
            ("instantaneous_ops_per_sec", String(rate)),
            ("total_net_input_bytes", String(statistics.inputBytes)),
            ("total_net_output_bytes", String(statistics.outputBytes)),
            ("rejected_connections", String(statistics.connectionsRejected)),
            ("expired_keys", String(store.expired)), ("evicted_keys", String(store.evicted)),
            ("evicted_clients", String(statistics.connectionsEvicted)),
            ("keyspace_hits", String(statistics.keyspaceHits &+ groups.keyspaceHits)),
            ("keyspace_misses", String(statistics.keyspaceMisses &+ groups.keyspaceMisses)),
            ("pubsub_channels", String(pubSub.subscribers.channels.count)),
            ("pubsub_patterns", String(pubSub.subscribers.patterns.count)),
            ("pubsubshard_channels", String(pubSub.subscribers.shardChannels.count)),
            ("tracking_total_keys", String(member.tracking.keys)),
            ("tracking_total_items", String(member.tracking.items)),
            ("tracking_total_prefixes", String(member.tracking.prefixes)),
            ("total_error_replies", String(statistics.errorReplies)),
            ("gateway_write_rounds", String(statistics.writeRounds)),
            ("gateway_read_rounds", String(statistics.readRounds)),
            ("gateway_writes_in_doubt", String(statistics.writesInDoubt)),
        ]
    }

    /// The figures without a ``KeyspaceSurvey``.
    private func keyspaceLines(_ store: borrowing KVStore, _ view: ClientView)
        -> KeyspaceSurvey.Lines
    {
        guard let led = member.groups?.ledDatabases else {
            return GroupKeyspace(of: store).infoLines
        }
        let own: KeyspaceSurvey.Lines =
            led.map {
                ("db\($0.database)", "keys=\($0.keys),expires=\($0.keysWithDeadline),avg_ttl=0")
            }
        return view.seesAllKeys ? own + KeyspaceSurvey.incomplete : own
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
            ("raft_wall_clock_offset_ms", status.wallClockOffset?.description ?? ""),
            ("raft_clock_alarm", health.clockAlarm?.name ?? "none"),
            ("raft_machine_version", status.machineVersion?.description ?? ""),
            (
                "raft_machine_versions",
                "\(status.machineVersions.lowerBound)-\(status.machineVersions.upperBound)"
            ),
            ("raft_halted", String(halts.count)),
            ("raft_starting", member.maintenance?.startupProblem ?? ""),
        ]
        return lines + health.infoLines(indexes) + halts.flatMap(\.infoLines)
    }

    private static func list(_ members: [MemberID]) -> String {
        members.map(\.description).joined(separator: ",")
    }
}

/// A section of `INFO`.
enum InfoSection: String, CaseIterable {
    case server, clients, memory, persistence, stats, replication, cpu, modules, search
    case commandstats, errorstats, latencystats, cluster, keyspace, raft

    /// False for the sections that have a line for each command.
    fileprivate var isDefault: Bool { self != .commandstats && self != .latencystats }

    fileprivate var title: String {
        let name = rawValue
        return self == .cpu ? "CPU" : name.prefix(1).uppercased() + name.dropFirst()
    }
}

/// The sections of `INFO` that a client asks for.
struct InfoSections {
    private var bits: UInt16 = 0

    /// Reads the arguments of `INFO`; none means the default sections.
    init(_ arguments: RequestArguments) {
        let names = (1..<arguments.count).map { arguments.string(at: $0).lowercased() }
        let isAll = names.contains("all") || names.contains("everything")
        let isDefault = names.isEmpty || names.contains("default")
        for (bit, section) in InfoSection.allCases.enumerated()
        where isAll || isDefault && section.isDefault || names.contains(section.rawValue) {
            bits |= 1 << bit
        }
    }

    /// The sections, in their order.
    var all: [InfoSection] {
        InfoSection.allCases.enumerated().filter { bits >> $0.offset & 1 == 1 }.map(\.element)
    }
}
