// SPDX-License-Identifier: Apache-2.0

internal import KVControl
internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Owns the kvd nodes that run on the hosts of a simulated cluster, whose primary group is the directory.
final class ShardedCluster {
    let directory: SimulatedCluster<KVStore>
    let scheduler: Scheduler
    let violations: Violations = Violations()
    let findings: Findings = Findings()
    let groups: GroupChecker
    let transactions: TwoPhaseChecker
    let databases: DatabaseCoverage
    private(set) lazy var replication: ReplicationChecker = ReplicationChecker(self)
    /// The options of the processes that start from now on.
    var settings: ClusterSettings
    /// Called after the checkers have seen a committed entry of a group.
    var onCommit: (GroupNumber, borrowing KVStore) -> Void = { _, _ in }
    /// Called after that, when the groups that the entry creates exist.
    var onEntry: (LogEntry, GroupNumber) -> Void = { _, _ in }
    /// Called before a replica proposes a batch.
    var onSubmit: (ProposalBatch, ReplicaServer) -> Void = { _, _ in }
    /// The port of each connection that no server has accepted yet. Only looked up.
    var ports: [Int: FrontEnd.Kind] = [:]
    /// The logs that were repaired without a leader.
    var repairedLogCount: Int = 0
    /// The running nodes. Only looked up.
    private(set) var processes: [MemberID: NodeProcess] = [:]

    /// Every data group that the directory has ever had. Only looked up.
    private var dataGroups: [GroupNumber: SimulatedCluster<KVStore>] = [:]
    private var random: SplitMix64
    private var directoryVersion: MachineVersion = StoreFeature.crossGroupTransactions.version

    init(on directory: SimulatedCluster<KVStore>, _ settings: ClusterSettings) {
        self.directory = directory
        self.settings = settings
        scheduler = directory.scheduler
        violations.scheduler = scheduler
        random = SplitMix64(seed: directory.seed).split("processes")
        databases = DatabaseCoverage(findings)
        groups = GroupChecker(scheduler, violations)
        transactions = TwoPhaseChecker(scheduler, violations, findings)
        directory.scriptedFront?.serverFactory = { [unowned self] id, _ in startProcess(on: id) }
        follow(directory, as: .directory)
    }

    /// Creates a cluster that the caller drives by itself.
    convenience init(_ settings: ClusterSettings, _ profile: SimulationProfile) {
        let workload: SimulationWorkload<KVStore> = SimulationWorkload(script: { _, _ in
            ScriptResult()
        })
        var profile: SimulationProfile = profile
        profile.versions.endsAtNewest = true
        self.init(
            on: SimulatedCluster(seed: 1, profile: profile, environment: (), workload: workload),
            settings)
    }

    /// The nodes that have joined the cluster and have not left it.
    var nodeIDs: [MemberID] { directory.configuration.members.map(\.id) }

    var profile: SimulationProfile { directory.profile }

    var settlement: SettlementChecker { SettlementChecker(cluster: self) }

    /// The data groups of the newest map.
    var dataGroupNumbers: [GroupNumber] { groups.map?.groups.map(\.id) ?? [] }

    /// The group that owns a slot. That is the directory until the cluster is sharded.
    func owner(of slot: UInt16) -> GroupNumber { groups.map?.owners[slot].group ?? .directory }

    func group(_ number: GroupNumber) -> SimulatedCluster<KVStore>? {
        number == .directory ? directory : dataGroups[number]
    }

    func host(_ id: MemberID) -> SimulatedHost? { directory.hosts.first { $0.id == id } }

    /// The running replicas of a group, by node.
    func replicas(of group: GroupNumber) -> [ReplicaServer] {
        directory.members.compactMap { processes[$0]?.replica(of: group) }
    }

    /// The running replica that leads a group in the highest term.
    func leader(of number: GroupNumber) -> ReplicaServer? {
        guard let group = group(number), let member = group.leader else { return nil }
        return processes[group.host(of: member)]?.replica(of: number)
    }

    /// True if a node runs, and knows of the machine version that allows keys in different slots on the proxy port.
    func acceptsAnyKeys(_ node: MemberID) -> Bool {
        guard let server = processes[node]?.directory, server.appliedIndex > .zero,
            // An I/O thread gets a new table a little later.
            server.gateway.frontEnds.allSatisfy({ $0.routing?.supportsTransactions != false })
        else { return false }
        return server.gateway.routing?.supportsTransactions
            ?? (server.status.machineVersion ?? .first
                >= StoreFeature.crossGroupTransactions.version)
    }

    /// True if a node runs, and knows of the machine version that lets a sharded cluster have the databases 1 to 15.
    func acceptsDatabases(_ node: MemberID) -> Bool {
        guard acceptsAnyKeys(node), let server = processes[node]?.directory else { return false }
        return server.status.machineVersion ?? .first >= StoreFeature.shardedDatabases.version
            && server.gateway.frontEnds.allSatisfy { $0.routing?.supportsDatabases != false }
    }

    /// False while a running replica has applied entries, but not yet the machine version of a feature.
    func allGroupsSupport(_ feature: StoreFeature) -> Bool {
        dataGroupNumbers.flatMap(replicas).allSatisfy {
            $0.appliedIndex == .zero || $0.status.machineVersion ?? .first >= feature.version
        }
    }

    /// False while a node may refuse or execute commands by the rules of an earlier machine version.
    var isUpgraded: Bool {
        profile.versions.count <= 1
            || nodeIDs.allSatisfy(acceptsAnyKeys)
                && ([.directory] + dataGroupNumbers).flatMap(replicas).allSatisfy {
                    $0.appliedIndex == .zero
                        || $0.status.machineVersion == KVStore.machineVersions.upperBound
                }
    }

    private func startProcess(on id: MemberID) -> DirectoryServer? {
        guard let process = host(id)?.process else { return nil }
        let node: NodeProcess = NodeProcess(
            process, in: self, random: SplitMix64(seed: random.next()))
        if id.rawValue > profile.members, profile.versions.count > 1 {
            cover(.joinedDuringUpgrade)
        }
        processes[id] = node
        replication.downSince[id] = nil
        process.onEnd = { [unowned self] in
            replication.downSince[id] = scheduler.now
            // The gateway refers to it until the simulator has failed the member's calls.
            scheduler.after(.milliseconds(0)) { [node = processes.removeValue(forKey: id)] in
                withExtendedLifetime(node) {}
            }
        }
        return node.directory
    }

    private func follow(_ group: SimulatedCluster<KVStore>, as number: GroupNumber) {
        groups.clocks.follow(group, as: number)
        group.scriptedFront?.onCommit = { [unowned self, unowned group] entry in
            group.peekAtReference { store in
                groups.observe(store, of: number)
                transactions.observe(entry, store, of: number)
                if profile.has(.databases) { databases.observe(store, of: number) }
                onCommit(number, store)
            }
            if number == .directory { addNewGroups() }
            checkVersion(of: number, after: entry)
            replication.observe(group.configuration, of: number)
            onEntry(entry, number)
        }
    }

    private func checkVersion(of group: GroupNumber, after entry: LogEntry) {
        guard entry.kind == .versions, let version = try? entry.versions().machine,
            profile.versions.count > 1
        else { return }
        let known: [MachineVersion] =
            replicas(of: .directory).compactMap(\.status.machineVersion)
            + (group == .directory ? [version] : [])
        directoryVersion = known.reduce(directoryVersion, max)
        guard version > directoryVersion else { return }
        violations.report(
            "a data group uses no version that a node may lack",
            found: "version \(version) in group \(group)", expected: "at most \(directoryVersion)")
    }

    private func addNewGroups() {
        for record in groups.map?.groups ?? [] where dataGroups[record.id] == nil {
            // A standby lists a group before it has chosen its nodes.
            guard !record.initialNodes.isEmpty else { continue }
            do throws(RaftError) {
                let group: SimulatedCluster<KVStore> = try directory.addGroup(
                    GroupID(UInt64(record.id)), on: record.initialNodes,
                    startingAt: ClusterTime(milliseconds: record.createdAt),
                    adjust: { $0.awaitDirectoryClock() })
                dataGroups[record.id] = group
                follow(group, as: record.id)
            } catch {
                violations.report(
                    "a new group has valid members", found: error.message,
                    expected: "nodes of the cluster")
            }
        }
    }
}
