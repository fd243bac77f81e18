// SPDX-License-Identifier: Apache-2.0

internal import KVServer
internal import KVStateMachine
internal import RESP
internal import Raft

/// Changes the plan and the nodes of a running cluster at random, with an operator's commands.
final class ClusterOperator {
    var isActive: Bool = true

    private unowned let cluster: ShardedCluster
    private unowned let faults: ClusterFaults
    private var random: SplitMix64
    private var joinCount: Int = 0

    init(_ cluster: ShardedCluster, _ faults: ClusterFaults, random: SplitMix64) {
        self.cluster = cluster
        self.faults = faults
        self.random = random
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
        let command: [String] = draw()
        let connection: ClientConnection = ClientConnection(
            to: random.one(of: cluster.nodeIDs), kind: .proxy, in: cluster)
        connection.call([command], timeout: .seconds(1)) { [weak self, unowned connection] result in
            connection.close()
            if command.starts(with: ["KV.MEMBER", "ADD"]),
                case .bulk(let invitation)? = result.replies.first?[position: 2]
            {
                self?.cluster.join(invitation)
            }
            self?.start()
        }
    }

    private func draw() -> [String] {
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
            return ["KV.GROUP", "ADD", "1"]
        case 2: return ["KV.GROUP", "REMOVE", "\(group)"]
        case 3, 4: return ["KV.GROUP", "REBALANCE"]
        case 5: return ["KV.GROUP", "CANCEL"]
        case 6: return ["KV.GROUP", "PAUSE", "\(random.next(below: 500))"]
        case 7 where joinCount < 2, 8 where joinCount < 1:
            joinCount += 1
            return ["KV.MEMBER", "ADD", "joined-\(joinCount):7000"]
        case 9, 10: return ["KV.GROUP", node.isDraining ? "UNDRAIN" : "DRAIN", "\(node.id)"]
        case 11 where map.nodes.count > 3 && faults.takeLoss():
            return ["KV.MEMBER", "REMOVE", "\((map.nodes.first(where: \.isDraining) ?? node).id)"]
        case 12: return ["KV.GROUP", "LIST"]
        case _:
            let (slot, reach) = (
                Int(random.one(of: ShardedWorkloads.tagSlots)), random.one(of: [0, 100, 3000])
            )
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
