// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

extension ClusterMap {
    /// The failures that an operator should know about, in sentences.
    func warnings(downNodes: [MemberID]) -> [String] {
        var warnings: [String] = downNodes.map { "node \($0) is unreachable" }
        for group in groups where group.leader != nil {
            let members: [Replica] = group.replicas.filter { $0.state != .planned }
            let running: Int = members.count { $0.state != .lost && !downNodes.contains($0.node) }
            if 2 * running <= members.count {
                warnings.append(
                    "group \(group.id) has no majority: \(running) of \(members.count) replicas are reachable"
                )
            } else if group.placement.nodes.count < replicaCount {
                warnings.append(
                    "group \(group.id) has nodes for only \(group.placement.nodes.count) of \(replicaCount) replicas: add a node"
                )
            }
        }
        return warnings
    }
}
