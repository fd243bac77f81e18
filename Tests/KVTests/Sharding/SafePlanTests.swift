// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVControl
@testable import KVGateway
@testable import KVRouting
@testable import KVStateMachine

@Suite struct `The directory of an initial member` {
    @Test func `is the first whose tag reaches the map`() throws {
        var map = try ClusterMap(runningOn: 3)
        map.groups[0] = ClusterMap.Group(map.groups[0].placement, isRestored: true)
        let results = [7, 8].map {
            map.apply(.replicaCreated(group: 1, member: nodeID(1), tag: $0))
        }
        #expect(results == [true, false])
        try map.require(.replicaState(group: 1, member: nodeID(1), .lost))
        #expect(map.groups[0].replicas.map(\.tag) == [7, nil, nil])
    }
}

@Suite struct `Plans while nodes are down` {
    @Test func `give an absent node no replica, and take its replicas first`() throws {
        var map = try ClusterMap(runningOn: 4)
        try map.plan(absent: [4]) { try $0.addGroups(3) }
        #expect(map.placements.dropFirst(2).allSatisfy { Set($0) == Set([1, 2, 3].map(nodeID)) })
        try map.plan(absent: [1]) {
            try $0.setReplicaCount(2)
            try $0.rebalance()
        }
        #expect(map.replicaCounts[0] == 0)
    }

    @Test func `refuse a drain that only an absent node could take over`() throws {
        var map = try ClusterMap(runningOn: 4)
        let error = #expect(throws: KVError.self) {
            try map.plan(absent: [4]) { try $0.drain(nodeID(1), true) }
        }
        #expect(error?.message.contains("too few reachable nodes") == true)
    }

    @Test func `a cancel gives up a new group whose nodes have died`() throws {
        var map = try ClusterMap(runningOn: 3)
        try map.moveSlots()
        var planner = ClusterPlanner(map)
        try planner.addGroups(1)
        try map.require(.plan(planner.plan))
        try map.plan(absent: [2, 3]) { $0.cancel() }
        #expect(map.canRemove(3) && map.placements.prefix(2).allSatisfy { $0.count == 3 })
    }

    @Test(arguments: [true, false], [true, false])
    func
        `a cancel that races with a move out of the directory leaves a plan that can be carried out`(
            isCancelFirst: Bool, isTargetRetiring: Bool
        ) throws
    {
        var map = try ClusterMap(runningOn: 3)
        try map.require(.startMove(0...9))
        if isTargetRetiring { try map.plan { try $0.remove(1) } }
        var planner = ClusterPlanner(map)
        planner.cancel()
        let changes: [DirectoryChange] = [
            .plan(planner.plan), .finishMove(id: map.lastMove, .moved(0...9)),
        ]
        for change in isCancelFirst ? changes : changes.reversed() { try map.require(change) }
        try map.plan { $0.acceptFinishedMoves() }
        #expect(map.isSettled && map.owners[0].group == 1)
    }

    @Test func `a learner does not make up for a voter that would miss a move`() throws {
        var map = try ClusterMap(runningOn: 6)
        try map.require(
            .replicaAdded(
                group: 1,
                ClusterMap.Replica(node: nodeID(4), member: nodeID(4), addedAt: 9, invitation: [])))
        func mayMove(absent: Int...) -> Bool {
            NodeChange.refusal(toMove: nodeID(1), in: map, absent: Set(absent.map(nodeID))) == nil
        }
        #expect(mayMove(absent: 1) && !mayMove(absent: 1, 2))
    }

    @Test func `a removal counts only replicas that are present, staying and known to vote`() throws
    {
        var map = try ClusterMap(runningOn: 6)
        func mayRemove(absent: Int...) -> Bool {
            NodeChange.refusal(toRemove: nodeID(1), from: map, absent: Set(absent.map(nodeID)))
                == nil
        }
        #expect(mayRemove() && mayRemove(absent: 1, 4) && !mayRemove(absent: 2))
        try map.require(.replicaState(group: 1, member: nodeID(2), .leaving))
        #expect(!mayRemove())
        try map.require(
            .replicaAdded(
                group: 1,
                ClusterMap.Replica(node: nodeID(4), member: nodeID(4), addedAt: 9, invitation: [])))
        try map.require(.replicaState(group: 1, member: nodeID(4), .created))
        #expect(!mayRemove())
        #expect(
            map.refuses(.replicaVotes(group: 1, member: nodeID(2), term: 0, plan: map.planNumber)))
        #expect(
            map.refuses(
                .replicaVotes(group: 1, member: nodeID(2), term: 1, plan: map.planNumber - 1)))
        try map.require(.replicaVotes(group: 1, member: nodeID(4), term: 1, plan: map.planNumber))
        #expect(mayRemove())
    }

    @Test func `a removal does not count on an initial member that has not been created`() throws {
        var map = ClusterMap(nodes: 6)
        try map.plan { try $0.addGroups(2) }
        func mayRemove() -> Bool {
            NodeChange.refusal(toRemove: nodeID(1), from: map, absent: []) == nil
        }
        for member in [1, 2] {
            try map.require(.replicaState(group: 1, member: nodeID(member), .created))
        }
        #expect(!mayRemove())
        try map.require(.replicaState(group: 1, member: nodeID(3), .created))
        #expect(mayRemove())
    }

    @Test func `a dead learner does not count against the majority of its group`() throws {
        var map = try ClusterMap(runningOn: 6)
        let learner = ClusterMap.Replica(
            node: nodeID(4), member: nodeID(4), addedAt: 9, invitation: [], isLearner: true)
        try map.require(.replicaAdded(group: 1, learner))
        try map.require(.replicaState(group: 1, member: nodeID(4), .created))
        let dead: Set<MemberID> = [nodeID(3), nodeID(4)]
        #expect(map.group(1)?.hasMajority(without: dead) == true)
        try map.require(.replicaVotes(group: 1, member: nodeID(4), term: 1, plan: map.planNumber))
        #expect(map.group(1)?.hasMajority(without: dead) == false)
    }

    @Test func `the directory's votes go to other zones, and leave dead nodes`() {
        let map = ClusterMap(zones: "aaaaaaabbbccc".map(String.init))
        var voters = (1...7).map(nodeID)
        func settle(dead: [MemberID]) -> [Int] {
            for _ in 0..<20 {
                guard
                    let (voter, learner) = DirectoryVoters(voters, in: map, absent: Set(dead))
                        .exchange(dead: dead)
                else {
                    return ["a", "b", "c"].map { zone in voters.count { map.node($0)?.zone == zone }
                    }
                }
                voters = voters.map { $0 == voter ? learner : $0 }
            }
            return []
        }
        #expect(settle(dead: []) == [3, 2, 2])
        #expect(settle(dead: [nodeID(8)]) == [3, 2, 2] && !voters.contains(nodeID(8)))
    }

    @Test func `a dead voter without a successor loses its vote until it returns`() throws {
        var map = try ClusterMap(runningOn: 4)
        let last = nodeID(4)
        func step(voters: Int, dead: [MemberID], mayShrink: Bool = true) -> DirectoryVoters.Step? {
            DirectoryVoters((1...voters).map(nodeID), in: map, absent: Set(dead)).nextStep(
                dead: dead, mayShrink: mayShrink)
        }
        #expect(step(voters: 3, dead: []) == nil)
        #expect(step(voters: 4, dead: [last], mayShrink: false) == nil)
        #expect(step(voters: 4, dead: [last]) == .record(.nodeOwedVote(last, true)))
        try map.require(.nodeOwedVote(last, true))
        #expect(step(voters: 4, dead: [last]) == .change([.demote(last)]))
        #expect(step(voters: 3, dead: [nodeID(3), last]) == nil)
        #expect(step(voters: 3, dead: []) == .change([.promote(last)]))
        #expect(step(voters: 4, dead: []) == .record(.nodeOwedVote(last, false)))
    }

    @Test func `the status names the machine version that a dead node blocks`() throws {
        let warnings = ClusterWarnings(
            map: try ClusterMap(runningOn: 4), downNodes: [nodeID(4)], awaitedVersion: 16)
        #expect(warnings.all.contains { $0.hasPrefix("node 4 blocks machine version 16") })
    }

    @Test
    func `a flush starts at the source of a move, and fails instead of emptying a group twice`()
        throws
    {
        var map = try ClusterMap(runningOn: 3)
        try map.moveSlots()
        try map.plan { try $0.move(0...9, to: 2) }
        let table = RoutingTable(node: map.nodes[0].id, map: map, places: [], reports: [])
        var early = FlushProgress(of: nil, in: table.groupsWithKeys(isForwarded: true), table)
        var late = early
        #expect(early.nextGroups(in: map) == [1])
        early.finish(1, map.owners)
        late.finish(2, map.owners)
        try map.moveSlots()
        #expect(early.nextGroups(in: map) == [2] && late.nextGroups(in: map) == nil)
    }
}
