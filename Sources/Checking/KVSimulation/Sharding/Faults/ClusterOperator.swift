// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation

/// Changes the plan and the nodes of a running cluster at random, with an operator's commands.
///
/// A careless one sends several commands at once, and also takes a node down for a while.
final class ClusterOperator {
    var isActive: Bool

    private unowned let cluster: ShardedCluster
    private let profile: SimulationProfile
    private var random: SplitMix64
    private var joinCount: Int = 0
    /// The nodes whose removal was requested and not refused.
    private var leaving: [MemberID] = []
    private var hasStoppedNode: Bool = false

    init(_ cluster: ShardedCluster, random: SplitMix64) {
        self.cluster = cluster
        self.random = random
        profile = cluster.profile
        isActive = profile.has(.adminCommands)
    }

    /// Sends the next command after a while.
    func start() {
        let longest: UInt64 = cluster.groups.map == nil ? 2000 : 500
        cluster.scheduler.after(.milliseconds(random.next(below: longest))) { [weak self] in
            self?.act()
        }
    }

    private func act() {
        guard isActive else { return }
        if profile.has(.carelessOperator), random.isOne(in: 12),
            !exchange(&hasStoppedNode, with: true)
        {
            let fault: Fault = .crash(
                .member(random.one(of: cluster.nodeIDs)), .kill, downFor: .seconds(5))
            cluster.directory.plan([DatedFault(at: .milliseconds(0), fault)])
            return cluster.scheduler.after(ReplicationChecker.noticeTime) { [unowned self] in
                send([removal()])
            }
        }
        let count: Int = profile.has(.carelessOperator) ? random.one(of: [1, 1, 2, 3]) : 1
        let removes: Bool =
            profile.has(.hastyRemovals) && cluster.groups.map != nil && random.isOne(in: 5)
        send(removes ? [removal(), removal()] : (0..<count).map { _ in draw() }[...])
    }

    /// Sends each command to any node, together with the previous one or just after its reply.
    private func send(_ commands: ArraySlice<[String]>) {
        guard isActive, let command = commands.first else { return start() }
        if commands.count > 1 { cluster.findings.reach(.commandsBackToBack) }
        if cluster.nodeIDs.contains(where: { cluster.processes[$0] == nil }) {
            cluster.findings.reach(.commandWhileNodeDown)
        }
        let waits: Bool = commands.count == 1 || random.isOne(in: 2)
        let connection: ClientConnection = cluster.connectToAnyNode(&random)
        connection.call([command], timeout: .seconds(1)) { [weak self, unowned connection] result in
            connection.close()
            if command.starts(with: ["KV.MEMBER", "REMOVE"]),
                result.replies.first?.errorCode == "ERR"
            {
                self?.leaving.removeAll { "\($0)" == command[2] }
                self?.cluster.findings.reach(.removalRefused)
            }
            if waits { self?.send(commands.dropFirst()) }
        }
        if !waits { send(commands.dropFirst()) }
    }

    /// Removes a node if three stay, and otherwise only lists them.
    private func removal() -> [String] {
        let staying: [MemberID] = cluster.nodeIDs.filter { !leaving.contains($0) }
        guard staying.count > 3, !profile.has(.unmountedVolumes) else {
            return ["KV.MEMBER", "LIST"]
        }
        let node: MemberID =
            staying.first { cluster.groups.map?.node($0)?.isDraining == true }
            ?? random.one(of: staying)
        // Without faults that destroy data, it is for kvd to refuse a removal that a group cannot survive.
        guard
            profile.faults.budget == .none || cluster.directory.hosting?.takeLoss(on: node) == true
        else { return ["KV.MEMBER", "LIST"] }
        leaving.append(node)
        return ["KV.MEMBER", "REMOVE", "\(node)"]
    }

    private func addition() -> [String] {
        guard joinCount < profile.spares else { return ["KV.MEMBER", "LIST"] }
        joinCount += 1
        return ["KV.MEMBER", "ADD", "joined-\(joinCount):7000"]
    }

    private func draw() -> [String] {
        guard profile.has(.sharding) else { return random.isOne(in: 2) ? addition() : removal() }
        guard let map = cluster.groups.map else {
            return [
                "KV.GROUP", "ADD", "\(random.number(in: 1...2))", "REPLICAS",
                "\(cluster.settings.replicaCount)", "CONFIRM",
            ]
        }
        guard !map.groups.isEmpty, !map.nodes.isEmpty else { return ["KV.GROUP", "STATUS"] }
        let (group, node) = (random.one(of: map.groups).id, random.one(of: map.nodes))
        switch random.next(below: 24) {
        case 0 where map.groups.count < 4, 1 where map.groups.count < 3:
            return ["KV.GROUP", "ADD", "\(random.number(in: 1...2))"]
        case 2: return ["KV.GROUP", "REMOVE", "\(group)"]
        case 3, 4: return ["KV.GROUP", "REBALANCE"]
        case 5: return ["KV.GROUP", "CANCEL"]
        case 6: return ["KV.GROUP", "PAUSE", "\(random.next(below: 500))"]
        case 7,
            8 where joinCount == 0:
            return addition()
        case 9, 10: return ["KV.GROUP", node.isDraining ? "UNDRAIN" : "DRAIN", "\(node.id)"]
        case 11: return removal()
        case 12: return ["KV.GROUP", "LIST"]
        case 13..<19 where profile.has(.databases):
            let slot: UInt16 = DatabaseRoles.slotToMove(profile, &random)
            return .move(
                slot,
                to: map.groups.map(\.id).filter { $0 != map.owners[slot].group }.randomElement(
                    using: &random) ?? group)
        case _:
            let slot: Int = Int(random.one(of: ShardedWorkloads.tagSlots))
            let reach: Int = random.one(of: [0, 100, 3000])
            let others: [ClusterMap.Group] = map.groups.filter {
                $0.id != map.owners[UInt16(slot)].group
            }
            let target: GroupNumber = others.isEmpty ? group : random.one(of: others).id
            return [
                "KV.GROUP", "MOVE", "\(max(0, slot - reach))", "\(min(16_383, slot + reach))",
                "\(target)",
            ]
        }
    }
}
