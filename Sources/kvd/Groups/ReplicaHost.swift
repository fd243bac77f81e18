// SPDX-License-Identifier: Apache-2.0

import KVArchive
import KVControl
import KVGateway
import KVRouting
import KVStateMachine
import Raft
import RaftTransport
import SwiftRaftPlatform

/// Runs this node's replicas of data groups for the gateway. Confined to the directory's event loop.
final class ReplicaHost: NodeServices, RestoreServices, RepairServices, @unchecked Sendable {
    let host: RaftHost
    let storedReplicas: [ReplicaName]
    private var options: ServerOptions
    private let budget: MemoryBudget?
    /// All replicas of the node share these.
    let scrubRate: ScrubRate
    let retention: LogRetentionBudget
    let clientTraffic: ClientTraffic = ClientTraffic()
    private let directories: ReplicaDirectories<GroupsFolder>
    private let restored: RestoredSnapshots
    private let repairs: RepairFiles
    /// False if the cluster was created without `--groups`.
    private let mayCreateGroups: Bool
    private let loop: EventLoop
    private let process: ReplicaWiring.Process
    /// Called when ``replicaCount`` may have changed.
    var onCountChanged: (() -> Void)?
    private var nodes: [ReplicaName: RaftNode<KVStore>] = [:]
    private var onStopped: (() -> Void)?
    /// Creates and deletes directories. It starts with the first such job.
    private lazy var worker: Worker<@Sendable () -> Void> = Worker(
        name: "kvd-files", capacity: 1 << 12
    ) {
        [directories] jobs in
        directories.removeIncomplete()
        for job in jobs { job() }
    }

    init(
        _ options: ServerOptions, budget: MemoryBudget?, transport: TCPTransport, loop: EventLoop
    ) throws(RaftError) {
        self.options = options
        self.budget = budget
        scrubRate = ScrubRate(bytesPerSecond: options.scrub.bytesPerSecond)
        retention = LogRetentionBudget(maximumBytes: options.retainedLogBytes)
        self.loop = loop
        process = ReplicaWiring.Process(
            write: { Log.shared.write($0, $1) },
            hasConnection: { transport.hasConnection(from: $0) })
        directories = ReplicaDirectories(in: options.dataDirectory)
        restored = RestoredSnapshots(in: options.dataDirectory)
        host = try RaftHost(
            transport: transport,
            threads: options.sharding.threadCount ?? min(max(2, UsableCores.ofProcess()), 16))
        storedReplicas = try directories.recover()
        repairs = RepairFiles(in: options.dataDirectory, budget: budget)
        // The folder records that the first start had the option, in case that start is interrupted.
        if options.sharding.groupCount > 1, ServerOptions.isNew(options.dataDirectory) {
            try StoredMember.checkAccess(to: POSIXFileSystem(directory: options.dataDirectory))
            try directories.folder.create()
        }
        mayCreateGroups = Files.exists(directories.folder.root)
        // A new directory group would give out the same group numbers and member ids again.
        if !storedReplicas.isEmpty,
            try StoredMember.read(from: POSIXFileSystem(directory: options.dataDirectory)) == nil
        {
            throw RaftError(
                .directoryUnusable,
                "\(options.dataDirectory) holds replicas in groups/ but no identity file; start with an empty or restored directory"
            )
        }
        // The node would bootstrap an empty cluster.
        if restored.exist, ServerOptions.isNew(options.dataDirectory) {
            throw RaftError(
                .directoryUnusable,
                "the restore into \(options.dataDirectory) was interrupted; run kvcli snapshot restore again"
            )
        }
    }

    /// The replicas of data groups that this node has, or is about to have.
    var replicaCount: Int {
        max(
            nodes.count, storedReplicas.count,
            options.sharding.groupCount > 1 ? options.sharding.groupCount : 0)
    }

    /// Lets a gateway use the replicas. Call it before the loop runs.
    func attach(_ gateway: Gateway, node: MemberID, threads: ClientThreads) {
        var settings: NodeOptions = NodeOptions(
            node: node, seed: SystemRandom.uint64(), wakeGateway: { [loop] in loop.wake() },
            wakeFrontEnd: threads.wake)
        settings.zone = options.sharding.zone
        // A standby gets the groups of its primary.
        settings.initialGroupCount =
            options.standby.primary.isEmpty ? options.sharding.groupCount : 1
        settings.replicaCount = options.sharding.replicaCount
        settings.mayCreateGroups = mayCreateGroups
        settings.replaceAfter = options.sharding.replaceAfter
        settings.rebalancesAutomatically = options.sharding.rebalancesAutomatically
        (settings.folder, settings.repairServices) = (directories.folder.root, self)
        if restored.exist { settings.restoreServices = self }
        gateway.allowSharding(self, settings)
        let packets: PacketInbox = PacketInbox(for: gateway, on: loop)
        host.setPacketHandler { packets.add($1, from: $0) }
    }

    /// Changes the setting of the running replicas, and of those that start later.
    func setUsesLeases(_ isOn: Bool) {
        options.usesLeases = isOn
        for node in nodes.values { node.setUsesLeases(isOn) }
    }

    /// Stops all replicas, and calls back when they have closed their logs.
    func stop(then done: @escaping () -> Void) {
        guard !nodes.isEmpty else { return done() }
        onStopped = done
        for node in nodes.values { node.stop() }
    }

    func createReplica(
        _ name: ReplicaName, from origin: ReplicaOrigin, completion: @escaping (RaftError?) -> Void
    ) {
        onWorker(completion) { [directories] () throws(RaftError) in
            try directories.create(name, from: origin)
        }
    }

    func restoreReplica(_ name: ReplicaName, completion: @escaping (RaftError?) -> Void) {
        onWorker(completion) { [directories, restored] () throws(RaftError) in
            try directories.create(name, restoring: restored.path(of: name.group))
        }
    }

    func hasReplica(_ name: ReplicaName) -> Bool { Files.exists(directories.path(of: name)) }

    func hasReplica(_ name: ReplicaName, taggedWith tag: UInt64) -> Bool {
        Files.exists("\(directories.folder.root)/\(name.path(ofTag: tag))")
    }

    func tagReplica(
        _ name: ReplicaName, with tag: UInt64, completion: @escaping (RaftError?) -> Void
    ) {
        onWorker(completion) { [directories] () throws(RaftError) in
            try directories.tag(name, with: tag)
        }
    }

    func upload(
        _ token: UInt64, at offset: Int, _ bytes: [UInt8],
        completion: @escaping (RaftError?) -> Void
    ) {
        onWorker(completion) { [repairs] () throws(RaftError) in
            try repairs.upload(token, at: offset, bytes)
        }
    }

    func restoreReplica(
        _ name: ReplicaName, fromUpload token: UInt64, completion: @escaping (RaftError?) -> Void
    ) {
        onWorker(completion) { [repairs] () throws(RaftError) in
            try repairs.restore(name, fromUpload: token)
        }
    }

    func recoverReplica(
        _ name: ReplicaName, from survivor: ReplicaName, mayBeDamaged: Bool,
        completion: @escaping (RaftError?) -> Void
    ) {
        onWorker(completion) { [repairs] () throws(RaftError) in
            try repairs.recover(name, from: survivor, mayBeDamaged: mayBeDamaged)
        }
    }

    func deleteRestoredSnapshots() {
        let report: (RaftError?) -> Void = { [self] error in
            guard let error else { return }
            log("cannot delete the restored snapshots", isWarning: true, ["error": error.message])
        }
        onWorker(report) { [restored] () throws(RaftError) in try restored.delete() }
    }

    func deleteReplica(_ name: ReplicaName, completion: @escaping (RaftError?) -> Void) {
        onWorker(completion) { [directories] () throws(RaftError) in try directories.delete(name) }
    }

    func startReplica(_ launch: GroupLaunch) {
        var configuration: NodeConfiguration = options.nodeConfiguration(
            member: launch.name.member, budget: budget)
        configuration.scrubRate = scrubRate
        configuration.logRetentionBudget = retention
        configuration.clientTraffic = clientTraffic
        // Groups that corrected their time one by one would expire each other's keys.
        configuration.options.correctsClock = false
        configuration.options.awaitDirectoryClock()
        // A node has many of them.
        configuration.options.windowBytes = ServerOptions.windowBytes / 4
        let count: Int = max(2, storedReplicas.count, nodes.count + 1, options.sharding.groupCount)
        options.residentMemory?.fit(&configuration.options, among: count)
        // Without its backup, a directory that has lost its files would bootstrap an empty group.
        if !launch.restoredMembers.isEmpty, directories.hasBackup(launch.name) {
            configuration.initialMembers = launch.restoredMembers
        }
        do throws(RaftError) {
            nodes[launch.name] = try HostedReplica(launch, in: process).start(
                on: host, configuration, directory: directories.path(of: launch.name)
            ) { [self] in loop.perform { [self] in ended(launch.name) } }
        } catch {
            launch.fail(error)
        }
        onCountChanged?()
    }

    func stopReplica(_ name: ReplicaName) { nodes[name]?.stop() }

    func send(packet: [UInt8], to node: MemberID) { host.send(packet: packet, to: node) }

    func log(_ message: String, isWarning: Bool, _ fields: KeyValuePairs<String, String>) {
        Log.shared.write(
            isWarning ? .warning : .info,
            LogRecord(
                message, pairs: fields.map { ($0, Int($1) ?? $1 as any CustomStringConvertible) }))
    }

    private func ended(_ name: ReplicaName) {
        nodes[name] = nil
        if nodes.isEmpty { onStopped.take()?() }
    }

    private func onWorker(
        _ completion: @escaping (RaftError?) -> Void,
        _ job: @escaping @Sendable () throws(RaftError) -> Void
    ) {
        nonisolated(unsafe) let completion: (RaftError?) -> Void = completion
        let finish: @Sendable (RaftError?) -> Void = { [loop] error in
            loop.perform { completion(error) }
        }
        let isQueued: Bool = worker.submit {
            do throws(RaftError) { try job() } catch { return finish(error) }
            finish(nil)
        }
        if !isQueued {
            finish(RaftError(.inputOutput, "too many directories are waiting for the disk"))
        }
    }
}

extension ServerOptions {
    fileprivate static let windowBytes: Int = 32 << 20
    /// Bounds the additional log that a restart has to read.
    private static let extendedLogBytes: Int = 512 << 20

    /// The settings that the directory and the data groups have in common.
    func nodeConfiguration(member: MemberID, budget: MemoryBudget?) -> NodeConfiguration {
        var configuration: NodeConfiguration = NodeConfiguration(member: member)
        // Members join with KV.MEMBER ADD, which is subject to ACL rules and the audit log.
        configuration.acceptsJoinRequests = false
        if let limit = clockJumpLimit { configuration.options.clockJumpLimit = limit }
        configuration.options.core.setElectionTimeout(electionTimeout)
        configuration.options.core.usesLeases = usesLeases
        configuration.options.windowBytes = Self.windowBytes
        configuration.options.allowLargeValues()
        // Redis also looks for expired keys ten times a second.
        configuration.options.idleTickInterval = .milliseconds(100)
        configuration.memoryBudget = budget
        configuration.scrubInterval = scrub.interval
        residentMemory?.fit(&configuration.options, among: 1)
        if let snapshotLogBytes {
            configuration.options.snapshotLogBytes = snapshotLogBytes
        } else {
            configuration.options.extendedLogBytes = Self.extendedLogBytes
        }
        configuration.segmentBytes = min(
            configuration.segmentBytes, configuration.options.snapshotLogBytes)
        return configuration
    }
}
