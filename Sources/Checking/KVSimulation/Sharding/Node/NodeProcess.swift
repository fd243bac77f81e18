// SPDX-License-Identifier: Apache-2.0

internal import KVControl
internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Owns the servers of one incarnation of a node. It stands in for kvd's `Server` and `ReplicaHost`.
final class NodeProcess: NodeServices, RepairServices {
    let id: MemberID
    let directory: DirectoryServer
    let storedReplicas: [ReplicaName]

    private unowned let cluster: ShardedCluster
    private let process: HostProcess
    private let directories: ReplicaDirectories<SimulatedFolder>
    private var replicas: [GroupNumber: DataServer] = [:]
    /// The members of the directory; nil if they may have changed.
    private var members: [MemberID]?
    private var isLeaving: Bool = false
    /// The nodes to which the connection is broken. Their packets are lost.
    private var severed: [MemberID] = []

    init(_ process: HostProcess, in cluster: ShardedCluster, random: SplitMix64) {
        self.process = process
        self.cluster = cluster
        id = process.host.id
        directories = ReplicaDirectories(SimulatedFolder(volume: process.host.volume))
        storedReplicas = (try? directories.recover()) ?? []
        directory = DirectoryServer(on: id, in: cluster, random: random, now: process.now)
        process.onShutDown = { [weak self] in self?.shutDown() }
        directory.onEvent = { [weak self] event in
            self?.members = nil
            if case .removed = event { self?.shutDown() }
        }
        // The gateway reads the store, which the server gets only after this call.
        onLoop(after: 0) { $0.attachGateway(random: random.split("node")) }
    }

    /// The running replicas of data groups, by group.
    var dataReplicas: [DataServer] { replicas.keys.sorted().compactMap { replicas[$0] } }

    /// The replicas that have a complete data directory now.
    var directoryNames: [ReplicaName] { ((try? directories.list()) ?? []).sorted() }

    func replica(of group: GroupNumber) -> ReplicaServer? {
        group == .directory ? directory : replicas[group]
    }

    private func attachGateway(random: SplitMix64) {
        var random: SplitMix64 = random
        let settings: ClusterSettings = cluster.settings
        var options: NodeOptions = NodeOptions(
            node: id, seed: random.next(), wakeGateway: { [weak directory] in directory?.wake() },
            wakeFrontEnd: { [weak directory] in directory?.wake(frontEnd: $0) })
        if settings.zoneCount > 0 { options.zone = "zone-\(Int(id.rawValue) % settings.zoneCount)" }
        options.initialGroupCount = settings.groupCount
        options.replicaCount = settings.replicaCount
        options.replaceAfter = settings.replaceAfter
        options.rebalancesAutomatically = settings.rebalancesAutomatically
        options.repairServices = self
        directory.gateway.allowSharding(self, options)
        directory.backEnd?.locate = { [weak self] in self?.locate() ?? [] }
        process.setPacketHandler { [weak directory, unowned process] sender, packet in
            directory?.gateway.receive(packet: packet, from: sender, now: process.now)
            directory?.wake()
        }
    }

    /// Hands over the leaderships, lets the clients finish and ends the process, as kvd does on SIGTERM.
    private func shutDown() {
        guard !exchange(&isLeaving, with: true) else { return }
        onLoop(after: 0) { node in
            node.directory.gateway.retireGroups()
            if node.directory.status.role == .leader {
                node.directory.calls.transferLeadership(to: nil) { _ in }
            }
        }
        onLoop(after: 100) { $0.directory.backEnd?.retire() }
        onLoop(after: 200) { $0.directory.backEnd?.drain() }
        onLoop(after: 400) { $0.process.stop() }
    }

    // MARK: Other nodes

    func send(packet: [UInt8], to node: MemberID) {
        if !severed.contains(node) { process.send(packet: packet, to: node) }
    }

    /// Breaks the connection to a node for just long enough that the gateway notices. No group elects a leader because of it.
    func sever(from node: MemberID) {
        severed.append(node)
        onLoop(after: 120) { $0.severed.removeFirst() }
    }

    private func locate() -> [MemberPlace] {
        members = members ?? directory.status.configuration?.members.map(\.id)
        return (members ?? []).filter { $0 == id || process.contacts[$0] != nil }.map { node in
            var place: MemberPlace = MemberPlace(
                id: node, host: node.clientHost + cluster.settings.domain, port: Int(node.rawValue))
            place.isDown = process.contacts[node] == false || severed.contains(node)
            return place
        }
    }

    // MARK: Replicas

    func hasReplica(_ name: ReplicaName) -> Bool { process.host.volume[name.directory] != nil }

    func hasReplica(_ name: ReplicaName, taggedWith tag: UInt64) -> Bool {
        process.host.volume[name.directory]?.visibleImage(ReplicaName.fileName(ofTag: tag)) != nil
    }

    func tagReplica(
        _ name: ReplicaName, with tag: UInt64, completion: @escaping (RaftError?) -> Void
    ) {
        changeVolume(then: completion) { [directories] () throws(RaftError) in
            try directories.tag(name, with: tag)
        }
    }

    func createReplica(
        _ name: ReplicaName, from origin: ReplicaOrigin, completion: @escaping (RaftError?) -> Void
    ) {
        changeVolume(then: completion) { [directories] () throws(RaftError) in
            try directories.create(name, from: origin)
        }
    }

    func recoverReplica(
        _ name: ReplicaName, from survivor: ReplicaName, mayBeDamaged: Bool,
        completion: @escaping (RaftError?) -> Void
    ) {
        changeVolume(then: completion) { [directories] () throws(RaftError) in
            let source: any FileSystem = try directories.folder.open(survivor.directory)
            try DisasterRecovery<KVStore>.recover(in: source, acceptingLoss: mayBeDamaged)
            try directories.create(name) { files throws(RaftError) in
                _ = try Backup.copy(Backup.path, of: source, into: files)
            }
        }
    }

    func upload(_: UInt64, at _: Int, _: [UInt8], completion: @escaping (RaftError?) -> Void) {
        completion(Self.noUploads)
    }

    func restoreReplica(
        _: ReplicaName, fromUpload _: UInt64, completion: @escaping (RaftError?) -> Void
    ) { completion(Self.noUploads) }

    private static var noUploads: RaftError {
        RaftError(.directoryUnusable, "a simulated node takes no uploads")
    }

    func deleteReplica(_ name: ReplicaName, completion: @escaping (RaftError?) -> Void) {
        cluster.replication.checkDeletion(of: name)
        changeVolume(then: completion) { [directories] () throws(RaftError) in
            try directories.delete(name)
        }
    }

    func startReplica(_ launch: GroupLaunch) {
        let name: ReplicaName = launch.name
        guard replicas[name.group] == nil, let disk = process.host.volume[name.directory],
            let group = cluster.group(name.group), group.members.contains(name.member)
        else {
            return cluster.violations.report(
                "a node starts only stored replicas, one for each group",
                found: "node \(id) starts \(name)",
                expected: "a data directory, and no running member of that group")
        }
        let server: DataServer = DataServer(name, of: group, in: cluster)
        group.scriptedFront?.serverFactory = { _, _ in server }
        do throws(RaftError) {
            try group.startReplica(name.member, on: disk, in: process) {
                [weak self] error in
                if error?.code == .inputOutput || error?.code == .noSpace {
                    self?.cluster.replication.failed.insert(name)
                }
                self?.replicas.removeValue(forKey: name.group)?.close(because: error)
            }
        } catch {
            return launch.fail(error)
        }
        replicas[name.group] = server
        group.limitMachineVersion(of: name.member, launch.versionLimit)
        server.serve(launch, at: process.now)
    }

    func stopReplica(_ name: ReplicaName) { cluster.group(name.group)?.stopReplica(name.member) }

    func log(_ message: String, isWarning: Bool, _ fields: KeyValuePairs<String, String>) {
        cluster.scheduler.log(
            "node \(id): \(message) " + fields.map { "\($0)=\($1)" }.joined(separator: " "))
    }

    /// The process may die during the change, or between the change and the callback.
    private func changeVolume(
        then completion: @escaping (RaftError?) -> Void,
        _ change: @escaping () throws(RaftError) -> Void
    ) {
        process.changeVolume { [weak self] in
            guard let self else { return }
            if process.host.process == nil { cluster.findings.reach(.diedChangingDirectory) }
            directories.removeIncomplete()
            var failure: RaftError?
            do throws(RaftError) { try change() } catch { failure = error }
            onLoop(after: 1) { [failure] _ in completion(failure) }
        }
    }

    private func onLoop(after milliseconds: UInt64, _ body: @escaping (NodeProcess) -> Void) {
        process.after(.milliseconds(milliseconds)) { [weak self] in
            guard let self else { return }
            body(self)
            directory.wake()
        }
    }
}

private struct SimulatedFolder: ReplicaFolder {
    let volume: SimulatedVolume

    func list() -> [String] { volume.names }
    func open(_ name: String) throws(RaftError) -> any FileSystem { try volume.open(name) }
    func remove(_ name: String) throws(RaftError) { try volume.remove(name) }
    func sync() throws(RaftError) { try volume.sync() }
    func rename(_ name: String, to newName: String) throws(RaftError) {
        try volume.rename(name, to: newName)
    }
}
