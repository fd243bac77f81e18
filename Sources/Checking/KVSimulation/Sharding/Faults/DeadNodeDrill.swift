// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Kills nodes of a settled cluster for good, and checks that it regains its redundancy without a command.
struct DeadNodeDrill {
    let cluster: ShardedCluster

    /// It does nothing if the cluster cannot spare the nodes.
    /// - Returns: The time until every group had all its voters on other nodes; nil if that has not happened.
    @discardableResult
    func run(killing dead: [MemberID], within time: Interval = .seconds(60)) -> Interval? {
        guard !cluster.scheduler.isOver, let map = cluster.groups.map, map.replicaCount >= 3,
            map.nodes.count(where: { !$0.isDraining && !dead.contains($0.id) }) >= map.replicaCount,
            !hasLatentDamage(map)
        else { return nil }
        let start: MonotonicTime = cluster.scheduler.now
        cluster.scheduler.log("nodes \(dead) die for good")
        for node in dead { cluster.directory.inject(.crash(.member(node), .kill, downFor: nil)) }
        while !cluster.scheduler.isOver {
            cluster.scheduler.run(for: .milliseconds(100))
            guard
                let group = cluster.groups.map?.groups.first(where: {
                    !isWhole($0, map.replicaCount, without: dead)
                })
            else {
                cluster.findings.reach(.deadNodeReplaced)
                return cluster.scheduler.now - start
            }
            guard cluster.scheduler.now - start >= time else { continue }
            cluster.violations.report(
                "the replicas of a dead node are rebuilt",
                found: "group \(group.id) is on \(group.replicas.map(\.node))",
                expected: "\(map.replicaCount) voters on other nodes than \(dead)")
        }
        return nil
    }

    /// A replica with damage that it has not noticed yet would be a second failure.
    private func hasLatentDamage(_ map: ClusterMap) -> Bool {
        map.groups.contains { group in
            group.replicas.contains {
                cluster.group(group.id)?.hitMembers.contains($0.member) == true
            }
        }
    }

    private func isWhole(_ record: ClusterMap.Group, _ count: Int, without dead: [MemberID]) -> Bool
    {
        guard let group = cluster.group(record.id) else { return false }
        let nodes: [MemberID] = group.configuration.voters.map(group.host)
        return record.isSettled && nodes.count == count && !nodes.contains(where: dead.contains)
    }
}
