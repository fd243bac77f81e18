// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVControl
@testable import KVGateway
@testable import KVStateMachine

func nodeID(_ number: Int) -> MemberID {
    guard let id = MemberID(UInt64(number)) else { preconditionFailure("member \(number)") }
    return id
}

extension ClusterMap {
    /// A map with one node for each zone, and no groups.
    init(zones: [String], replicas: Int = 3) {
        self.init(replicaCount: replicas, initialGroupCount: 1)
        for (index, zone) in zones.enumerated() { _ = apply(.node(nodeID(index + 1), zone: zone)) }
    }

    init(nodes: Int, replicas: Int = 3) {
        self.init(zones: Array(repeating: "", count: nodes), replicas: replicas)
    }

    /// A map with two groups whose replicas all exist.
    init(runningOn nodes: Int) throws {
        self.init(nodes: nodes)
        try plan { try $0.addGroups(2) }
        for group in groups {
            for replica in group.replicas {
                try require(.replicaState(group: group.id, member: replica.member, .created))
            }
        }
    }

    mutating func require(_ change: DirectoryChange) throws {
        let isApplied: Bool = apply(change)
        try #require(isApplied, "\(change)")
    }

    func refuses(_ change: DirectoryChange) -> Bool {
        var copy: ClusterMap = self
        return !copy.apply(change) && copy == self
    }

    /// Adopts a plan, and gives new groups a leader.
    mutating func plan(absent: [Int] = [], _ change: (inout ClusterPlanner) throws -> Void) throws {
        var planner: ClusterPlanner = ClusterPlanner(self, absent: Set(absent.map(nodeID)))
        try change(&planner)
        try require(.plan(planner.plan))
        for group in groups {
            _ = apply(.leader(group: group.id, node: group.initialNodes[0], term: 1))
        }
    }

    /// Carries out all moves of the plan.
    /// - Returns: The number of slots that have moved.
    @discardableResult
    mutating func moveSlots() throws -> Int {
        let count: Int = remainingSlotCount
        for (slots, _, _) in owners.differences(from: goal) {
            try require(.startMove(slots))
            try require(.finishMove(id: lastMove, .moved(slots)))
        }
        return count
    }

    var slotCounts: [Int] { groups.map { owners.count(of: $0.id) } }
    var placements: [[MemberID]] { groups.map(\.placement.nodes) }
    var replicaCounts: [Int] {
        nodes.map { node in placements.count { $0.contains(node.id) } }
    }
    var leaderCounts: [Int] {
        nodes.map { node in placements.count { $0[0] == node.id } }
    }

    /// The replicas that the plan has in addition to an earlier one.
    func addedReplicas(since old: ClusterMap) -> Int {
        zip(placements, old.placements).reduce(0) { $0 + Set($1.0).subtracting($1.1).count }
    }
}
