// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
internal import Raft

extension ClusterPlan {
    /// What is left to do to carry the plan out, in sentences.
    package func steps(from map: ClusterMap) -> [String] {
        var steps: [String] = []
        for placement in placements where !placement.isRetiring {
            let name: String = "group \(placement.group)"
            guard let group = map.group(placement.group), let leader = group.leader else {
                let verb: String = map.group(placement.group)?.repair == nil ? "create" : "rebuild"
                steps.append("\(verb) \(name) on nodes \(placement.nodes.list())")
                continue
            }
            for node in placement.nodes.sorted() where group.replica(on: node)?.state != .created {
                steps.append("add a replica of \(name) on node \(node)")
            }
            for replica in group.replicas where !placement.nodes.contains(replica.node) {
                steps.append("remove the replica of \(name) on node \(replica.node)")
            }
            if let preferred = placement.nodes.first, preferred != leader,
                map.node(preferred)?.isOffline != true
            {
                steps.append("transfer the leadership of \(name) to node \(preferred)")
            }
        }
        for (slots, source, target) in map.owners.differences(from: goal) {
            steps.append("move \(slots.name) from group \(source) to group \(target)")
        }
        return steps + placements.filter(\.isRetiring).map { "remove group \($0.group)" }
    }
}

extension [MemberID] {
    /// The ids in order, for a message.
    func list(_ separator: String = ", ") -> String {
        sorted().map { "\($0)" }.joined(separator: separator)
    }

    /// Such as `node 2` or `nodes 2, 3`.
    var named: String { (count == 1 ? "node " : "nodes ") + list() }
}
