// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVControl
@testable import KVGateway
@testable import KVStateMachine

@Suite struct `Changes of the cluster map` {
    private var map: ClusterMap = ClusterMap(nodes: 4)

    init() throws { try map.plan { try $0.addGroups(2) } }

    @Test mutating func `a move starts only if the plan wants it and both groups are free`() throws
    {
        #expect(map.refuses(.startMove(8000...9000)) && map.refuses(.startMove(16_000...20_000)))
        try map.require(.startMove(0...99))
        #expect(map.moves == [ClusterMap.Move(id: 2, slots: 0...99, source: 0, target: 1)])
        #expect(map.refuses(.startMove(9000...9001)))
        #expect(map.refuses(.finishMove(id: 3, .moved(0...99))))
        #expect(map.refuses(.finishMove(id: 2, .moved(200...300))))
        try map.require(.finishMove(id: 2, .moved(0...9)))
        #expect(map.owners[9] == SlotOwners.Run(slots: 0...9, group: 1, epoch: 2))
        #expect(map.refuses(.finishMove(id: 2, .moved(0...9))) && map.refuses(.startMove(0...9)))
    }

    @Test mutating func `an aborted move changes the epoch only of slots that were frozen`() throws
    {
        try map.require(.startMove(0...99))
        try map.require(.finishMove(id: 2, .aborted(thawed: nil)))
        #expect(map.owners == SlotOwners(.directory))
        try map.require(.startMove(0...99))
        try map.require(.finishMove(id: 3, .aborted(thawed: 0...9)))
        #expect(map.owners[0] == SlotOwners.Run(slots: 0...9, group: .directory, epoch: 3))
    }

    @Test
    mutating func `slots stay in their group if a move out of the directory is cancelled too late`()
        throws
    {
        try map.require(.startMove(0...99))
        try map.plan { $0.cancel() }
        #expect(map.moves.map(\.isCancelled) == [true])
        try map.require(.finishMove(id: 2, .moved(0...99)))
        #expect(map.remainingSlotCount == 0 && map.owners.count(of: 1) == 100)
    }

    @Test func `a plan that is stale or unsound is refused`() {
        let changes: [(inout ClusterPlan) -> Void] = [
            { $0.placements.removeLast() }, { $0.placements.reverse() },
            { $0.placements[0].nodes = [] }, { $0.placements[0].nodes = [nodeID(1), nodeID(1)] },
            { $0.goal.assign(0...1, to: 9) }, { $0.goal.assign(16_000...17_000, to: 1) },
            { $0.replicaCount = 0 }, { $0 = ClusterPlan(of: ClusterMap(nodes: 4)) },
            { $0.placements.append(ClusterMap.Placement(group: .max, nodes: [nodeID(1)])) },
        ]
        #expect(!map.refuses(.plan(ClusterPlan(of: map))))
        for (number, change) in changes.enumerated() {
            var plan: ClusterPlan = ClusterPlan(of: map)
            change(&plan)
            #expect(map.refuses(.plan(plan)), "change \(number)")
        }
    }

    @Test mutating func `late reports bring back neither a replica nor a leader`() throws {
        let replica = ClusterMap.Replica(
            node: nodeID(4), member: nodeID(4), addedAt: 9, invitation: [1])
        try map.require(.replicaAdded(group: 1, replica))
        try map.require(.replicaState(group: 1, member: nodeID(4), .created))
        #expect(map.group(1)?.replica(on: nodeID(4))?.invitation == [])
        try map.require(.replicaState(group: 1, member: nodeID(4), .leaving))
        #expect(map.refuses(.replicaState(group: 1, member: nodeID(4), .created)))
        try map.require(.replicaRemoved(group: 1, member: nodeID(4)))
        #expect(map.refuses(.replicaAdded(group: 1, replica)))
        try map.require(.leader(group: 1, node: nodeID(2), term: 5))
        #expect(map.refuses(.leader(group: 1, node: nodeID(3), term: 4)))
    }

    @Test mutating func `a group is removed once it is empty, and its number is not reused`() throws
    {
        try map.moveSlots()
        try map.plan { try $0.remove(2) }
        #expect(map.refuses(.groupRemoved(2)))
        try map.moveSlots()
        try map.require(.groupRemoved(2))
        try map.plan { try $0.addGroups(1) }
        #expect(map.groups.map(\.id) == [1, 3])
    }

    @Test func `the directory's store keeps the map, and starts no move during a pause`() throws {
        let directory: GroupBench = try .directory()
        directory.disturbance = .restore
        try directory.require(KVCommand(DirectoryChange.node(nodeID(1), zone: "a")))
        var planner: ClusterPlanner = ClusterPlanner(try #require(directory.map))
        try planner.addGroups(1)
        let changes: [DirectoryChange] = [
            .plan(planner.plan), .leader(group: 1, node: nodeID(1), term: 1),
            .pause(until: directory.leader.now + 1000),
        ]
        for change in changes { try directory.require(KVCommand(change)) }
        let start: KVCommand = KVCommand(DirectoryChange.startMove(0...9))
        #expect(try directory.apply(start) == .outdated)
        directory.leader.now += 1000
        try directory.require(start)
        let restored: ClusterMap? = directory.follower.store.clusterMap
        #expect(restored == directory.map && restored?.moves.count == 1)
    }
}

@Suite struct `The cluster planner` {
    @Test func `gives equal shares, and moves only the slots that have to move`() throws {
        var map: ClusterMap = ClusterMap(nodes: 3)
        try map.plan { try $0.addGroups(3) }
        #expect(try map.moveSlots() == 16_384)
        #expect(map.slotCounts == [5462, 5461, 5461])
        try map.plan { try $0.addGroups(1) }
        #expect(try map.moveSlots() == 4096)
        try map.plan { try $0.rebalance() }
        #expect(try map.moveSlots() == 0)
        try map.plan { try $0.move(0...9, to: 4) }
        #expect(try map.moveSlots() == 10)
        try map.plan { try $0.remove(2) }
        #expect(try map.moveSlots() == 4096)
        #expect(map.slotCounts.sorted() == [0, 5461, 5461, 5462])
    }

    @Test(arguments: [(3, 8), (5, 7), (6, 8), (12, 32)])
    func `spreads replicas and leaders evenly`(nodes: Int, groups: Int) throws {
        var map: ClusterMap = ClusterMap(nodes: nodes)
        try map.plan { try $0.addGroups(groups) }
        #expect(map.placements.allSatisfy { Set($0).count == 3 })
        for counts in [map.replicaCounts, map.leaderCounts] {
            #expect((counts.max() ?? 0) - (counts.min() ?? 0) <= 1, "\(counts)")
        }
    }

    @Test(arguments: ["a a a b b c", "a a a a b", "a b c d a b c d"])
    func `puts a group into as many zones as it can`(layout: String) throws {
        let zones: [String] = layout.split(separator: " ").map(String.init)
        var fresh: ClusterMap = ClusterMap(zones: zones)
        try fresh.plan { try $0.addGroups(6) }
        var labelled: ClusterMap = ClusterMap(nodes: zones.count)
        try labelled.plan { try $0.addGroups(6) }
        for (index, zone) in zones.enumerated() {
            try labelled.require(.node(nodeID(index + 1), zone: zone))
        }
        try labelled.plan { try $0.rebalance() }
        for nodes in fresh.placements + labelled.placements {
            let used: Set<String> = Set(nodes.map { zones[Int($0.rawValue) - 1] })
            #expect(used.count == min(3, Set(zones).count))
        }
    }

    @Test func `moves only the replicas that new nodes take, or that a drained node has`() throws {
        var map: ClusterMap = ClusterMap(nodes: 3)
        try map.plan { try $0.addGroups(8) }
        for number in 4...6 { try map.require(.node(nodeID(number), zone: "")) }
        var old: ClusterMap = map
        try map.plan { try $0.rebalance() }
        #expect(map.replicaCounts == [4, 4, 4, 4, 4, 4] && map.addedReplicas(since: old) == 12)
        old = map
        try map.plan { try $0.rebalance() }
        #expect(map.placements == old.placements)
        try map.plan { try $0.drain(nodeID(2), true) }
        #expect(map.replicaCounts[1] == 0 && map.addedReplicas(since: old) == 4)
        try map.plan { try $0.rebalance() }
        #expect(map.replicaCounts[1] == 0)
    }

    @Test func `undoing a drain keeps the replicas that are still on the node`() throws {
        var map: ClusterMap = try ClusterMap(runningOn: 4)
        let old: [Set<MemberID>] = map.placements.map(Set.init)
        try map.plan { try $0.drain(nodeID(2), true) }
        #expect(map.replicaCounts[1] == 0)
        try map.plan { try $0.drain(nodeID(2), false) }
        #expect(map.placements.map(Set.init) == old)
    }

    @Test func `warns of unreachable nodes, lost majorities and missing replicas`() throws {
        var map: ClusterMap = try ClusterMap(runningOn: 3)
        #expect(ClusterWarnings(map: map, downNodes: []).all.isEmpty)
        #expect(
            ClusterWarnings(map: map, downNodes: [nodeID(3)]).all == [
                "node 3 is unreachable",
                "no other node can take the replicas of node 3: restart it, or add a node",
            ])
        #expect(
            ClusterWarnings(map: map, downNodes: [nodeID(2), nodeID(3)]).all.contains(
                "the replicas of node 2 cannot be rebuilt in groups without a majority: 1, 2"))
        #expect(
            ClusterWarnings(map: map, downNodes: [nodeID(2), nodeID(3)]).all.dropLast().last
                == "group 2 has no majority: 1 of 3 replicas are reachable")
        map = try ClusterMap(runningOn: 2)
        #expect(
            ClusterWarnings(map: map, downNodes: []).all.first
                == "group 1 has nodes for only 2 of 3 replicas: add a node, or raise --max-memory if the nodes are full"
        )
    }

    @Test func `plans a group again only on a majority of the nodes that are expected back`() throws
    {
        var map = ClusterMap(nodes: 3)
        try map.plan { try $0.addGroups(1) }
        func replicas(absent: [Int], gone: [Int]) -> Int? {
            var planner = ClusterPlanner(map, absent: Set(absent.map(nodeID)))
            planner.recreate(1, without: Set(gone.map(nodeID)))
            return planner.plan.placements.dropFirst().first?.nodes.count
        }
        #expect(replicas(absent: [3], gone: []) == 2)
        #expect(replicas(absent: [2, 3], gone: []) == nil)
        #expect(replicas(absent: [2, 3], gone: [2, 3]) == 1)
    }

    @Test func `replaces the replicas of a removed node, and adds those that had no node`() throws {
        var map: ClusterMap = ClusterMap(nodes: 2)
        try map.plan { try $0.addGroups(2) }
        func repair() throws -> Bool {
            var isChanged: Bool = false
            try map.plan { isChanged = $0.repair() }
            return isChanged
        }
        #expect(try repair() == false)
        for number in 3...4 { try map.require(.node(nodeID(number), zone: "")) }
        #expect(try repair() && map.placements.allSatisfy { $0.count == 3 })
        try map.require(.nodeRemoved(nodeID(1)))
        #expect(try repair() && map.replicaCounts == [2, 2, 2])
    }

    @Test func `refuses what is impossible, and says why`() throws {
        var map: ClusterMap = ClusterMap(nodes: 3)
        try map.plan { try $0.addGroups(2) }
        try map.plan { try $0.remove(2) }
        let cases: [(String, (inout ClusterPlanner) throws -> Void)] = [
            ("need 3 nodes, but only 2", { try $0.drain(nodeID(1), true) }),
            ("need 4 nodes, but only 3", { try $0.setReplicaCount(4) }),
            ("expected 1 to 7", { try $0.setReplicaCount(0) }),
            ("no node 9", { try $0.drain(nodeID(9), true) }), ("no group 7", { try $0.remove(7) }),
            ("the last group", { try $0.remove(1) }),
            ("is being removed", { try $0.move(0...1, to: 2) }),
            ("cannot add 255 groups", { try $0.addGroups(255) }),
            ("cannot add 0 groups", { try $0.addGroups(0) }),
        ]
        for (text, change) in cases {
            let error: KVError? = #expect(throws: KVError.self) { try map.plan(change) }
            #expect(error?.message.contains(text) == true, "\(text)")
        }
    }
}
