// SPDX-License-Identifier: Apache-2.0

internal import KVServer
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Owns one incarnation of a node: its member of the directory, its gateway, and its replicas of data groups.
///
/// It stands in for kvd's `Server` and `ReplicaHost`.
final class NodeProcess: NodeServices {
    let scheduler: ProcessScheduler
    /// Differs from process to process.
    let incarnation: UInt64
    let directory: ReplicaLoop
    let front: NodeGateway
    let storedReplicas: [ReplicaName]

    private unowned let cluster: ShardedCluster
    private var replicas: [GroupNumber: ReplicaLoop] = [:]
    /// The incarnation of each node from which there is a connection.
    private var connections: [MemberID: UInt64] = [:]
    /// The nodes whose client addresses are known, because they have been connected.
    private var contacts: Set<MemberID> = []
    private var members: [MemberID]?
    private var isLeaving: Bool = false
    private var isStopping: Bool = false

    init(on hardware: NodeHardware, in cluster: ShardedCluster) {
        self.cluster = cluster
        let settings: ClusterSettings = cluster.settings
        scheduler = ProcessScheduler(cluster.scheduler, hardware)
        incarnation = hardware.random.next()
        storedReplicas = hardware.replicaNames
        let founders: [Peer] = cluster.nodes.prefix(settings.nodeCount).map {
            Peer(id: $0.id, address: "node-\($0.id):7000")
        }
        directory = ReplicaLoop(
            ReplicaName(group: .directory, member: hardware.id), on: hardware.directoryDisk,
            initialMembers: hardware.id.rawValue <= settings.nodeCount ? founders : [], scheduler,
            cluster)
        front = NodeGateway(directory, settings)
        directory.server = front
        var options: NodeOptions = NodeOptions(
            node: id, seed: hardware.random.next(),
            wakeGateway: { [weak directory] in directory?.wake() },
            wakeFrontEnd: { [weak front] in front?.wake(frontEnd: $0) })
        if settings.zoneCount > 0 { options.zone = "zone-\(Int(id.rawValue) % settings.zoneCount)" }
        (options.initialGroupCount, options.replicaCount) = (
            settings.groupCount, settings.replicaCount
        )
        front.gateway.allowSharding(self, options)
        front.backEnd.locate = { [weak self] in self?.locate() ?? [] }
        directory.onEvent = { [weak self] event in
            self?.members = nil
            if case .removed = event { self?.shutDown() }
        }
        directory.onEnd = { [weak self] error in
            guard let self else { return }
            check(error, of: directory)
            self.cluster.exited(id, because: error)
        }
    }

    var id: MemberID { scheduler.hardware.id }

    /// The running replicas of data groups, by group.
    var dataReplicas: [ReplicaLoop] { replicas.keys.sorted().compactMap { replicas[$0] } }

    func replica(of group: GroupNumber) -> ReplicaLoop? {
        group == .directory ? directory : replicas[group]
    }

    /// Hands over the leaderships, lets the clients finish and ends the process, as kvd does on SIGTERM.
    func shutDown() {
        guard !isLeaving else { return }
        isLeaving = true
        onLoop(after: 0) { process in
            process.front.gateway.retireGroups()
            if process.directory.node.status.role == .leader {
                process.directory.node.calls.transferLeadership(to: nil) { _ in }
            }
        }
        onLoop(after: 100) { $0.front.backEnd.retire() }
        onLoop(after: 200) { $0.front.backEnd.drain() }
        onLoop(after: 400) { process in
            process.isStopping = true
            for replica in process.dataReplicas { replica.deliver(.stop) }
            if process.replicas.isEmpty { process.directory.deliver(.stop) }
        }
    }

    /// Ends the process in the middle of its work.
    func discard() {
        scheduler.end()
        front.closeClients()
        for replica in [directory] + dataReplicas {
            replica.node.threads.abandon()
            replica.server = nil
        }
    }

    // MARK: Other nodes

    func receive(_ message: PacketNetwork.Message, from sender: MemberID) {
        switch message {
        case .frame(let frame, let group, let member):
            guard let replica = replica(of: group), replica.name.member == member else { return }
            replica.receive(frame, from: sender)
        case .packet(let packet):
            front.gateway.receive(packet: packet, from: sender, now: scheduler.moment.monotonic)
            directory.wake()
        }
    }

    func setConnections(_ new: [MemberID: UInt64]) {
        let changed: [MemberID] = cluster.nodes.map(\.id).filter { connections[$0] != new[$0] }
        for node in changed {
            contacts.insert(node)
            for replica in [directory] + dataReplicas {
                if connections[node] != nil { replica.connectionChanged(from: node, isUp: false) }
                if new[node] != nil { replica.connectionChanged(from: node, isUp: true) }
            }
        }
        connections = new
    }

    func send(packet: [UInt8], to node: MemberID) {
        cluster.network.send(.packet(packet), from: id, to: node)
    }

    private func locate() -> [MemberPlace] {
        members = members ?? directory.node.status.configuration?.members.map(\.id)
        return (members ?? []).filter { $0 == id || contacts.contains($0) }.map { node in
            var place: MemberPlace = MemberPlace(
                id: node, host: "node-\(node)", port: Int(node.rawValue))
            place.isDown = node != id && connections[node] == nil
            return place
        }
    }

    // MARK: Replicas

    func createReplica(
        _ name: ReplicaName, from origin: ReplicaOrigin, completion: @escaping (RaftError?) -> Void
    ) {
        let invitation: Invitation =
            switch origin {
            case .invited(let invitation): invitation
            case .initial(let cluster, let members, let time):
                Invitation(
                    identity: Identity(cluster: cluster, member: name.member),
                    origin: Origin(
                        time: time, members: members,
                        versions: Versions(machine: KVStore.shardingVersion)))
            }
        changeDisk(then: completion) { hardware throws(RaftError) in
            let disk: SimulatedDisk = SimulatedDisk()
            disk.fill(hardware.fullness)
            try invitation.accept(in: disk)
            hardware.replicaDisks[name] = disk
        }
    }

    func deleteReplica(_ name: ReplicaName, completion: @escaping (RaftError?) -> Void) {
        changeDisk(then: completion) { $0.replicaDisks[name] = nil }
    }

    func startReplica(_ launch: GroupLaunch) {
        let name: ReplicaName = launch.name
        guard replicas[name.group] == nil, let disk = scheduler.hardware.replicaDisks[name] else {
            return scheduler.world.violations.report(
                "a node starts only stored replicas, one for each group",
                found: "node \(id) starts \(name)",
                expected: "a data directory, and no running member of that group")
        }
        cluster.groups.started(name, on: disk)
        let loop: ReplicaLoop = ReplicaLoop(name, on: disk, scheduler, cluster)
        let server: GroupServer = GroupServer(
            launch, node: loop.node.calls, now: scheduler.moment.monotonic
        ) {
            [weak loop] in loop?.wake()
        }
        loop.server = server
        loop.onEnd = { [weak self, unowned loop, unowned server] error in
            guard let self else { return }
            check(error, of: loop)
            server.close(because: error)
            disk.kill()
            (loop.server, replicas[name.group]) = (nil, nil)
            if isStopping, replicas.isEmpty { directory.deliver(.stop) }
        }
        replicas[name.group] = loop
    }

    func stopReplica(_ name: ReplicaName) { replicas[name.group]?.deliver(.stop) }

    func log(_ message: String, isWarning: Bool, _ fields: KeyValuePairs<String, String>) {
        scheduler.world.log(
            "node \(id): \(message) " + fields.map { "\($0)=\($1)" }.joined(separator: " "))
    }

    /// The process may die before the change, or between the change and the callback.
    private func changeDisk(
        then completion: @escaping (RaftError?) -> Void,
        _ change: @escaping (NodeHardware) throws(RaftError) -> Void
    ) {
        scheduler.at(scheduler.hardware.diskDone(after: scheduler.world.now)) { [weak self] in
            guard let self else { return }
            var failure: RaftError?
            do throws(RaftError) { try change(scheduler.hardware) } catch { failure = error }
            onLoop(after: 1) { [failure] _ in completion(failure) }
        }
    }

    private func onLoop(after milliseconds: UInt64, _ body: @escaping (NodeProcess) -> Void) {
        scheduler.after(.milliseconds(milliseconds)) { [weak self] in
            guard let self else { return }
            body(self)
            directory.wake()
        }
    }

    private func check(_ error: RaftError?, of replica: ReplicaLoop) {
        scheduler.world.log("\(replica) ends: \(error?.message ?? "on request")")
        guard let error, error.code != .removed, !cluster.hasDiskFaults else { return }
        scheduler.world.violations.report(
            "a member runs as long as its disk works", found: "\(replica): \(error)",
            expected: "no error")
    }
}
