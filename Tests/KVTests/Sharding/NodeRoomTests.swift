// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVControl
@testable import KVGateway
@testable import KVStateMachine

extension NodeRoom {
    /// Nodes from 1 on with these limits, and groups from 1 on with these sizes, all in megabytes.
    fileprivate init(limits: [Int], sizes: [Int], evicts: Bool = false) {
        let replicas = zip(1..., sizes).map {
            NodeCapacity.Replica(group: $0, bytes: $1 * 1_000_000)
        }
        self.init(
            zip(1..., limits).map {
                (
                    nodeID($0),
                    NodeCapacity(limit: $1 * 1_000_000, evicts: evicts, replicas: replicas)
                )
            })
    }
}

@Suite struct `Plans for nodes with memory limits` {
    /// The replicas that a third node gets when two groups of 10 MB lack one each.
    private func replicasOfNewNode(limits: [Int], sizes: [Int] = [10, 10], evicts: Bool) throws
        -> Int
    {
        var map = try ClusterMap(runningOn: 2)
        try map.require(.node(nodeID(3), zone: ""))
        try map.plan {
            $0.room = NodeRoom(limits: limits, sizes: sizes, evicts: evicts)
            _ = $0.repair()
        }
        return map.replicaCounts[2]
    }

    @Test(arguments: [true, false])
    func `give a new node only the missing replicas that fit`(evicts: Bool) throws {
        #expect(try replicasOfNewNode(limits: [30, 30, 30], evicts: evicts) == 2)
        #expect(try replicasOfNewNode(limits: [30, 30, 15], evicts: evicts) == 1)
        #expect(try replicasOfNewNode(limits: [30, 30, 5], evicts: evicts) == 0)
        #expect(try replicasOfNewNode(limits: [30, 30], evicts: evicts) == 0)
        #expect(try replicasOfNewNode(limits: [30, 30, 30], sizes: [10], evicts: evicts) == 1)
    }

    @Test func `count a group that has not reported its size as an average one`() {
        let room = NodeRoom(limits: [15], sizes: [10])
        #expect(room.fits(1, on: nodeID(1), in: [.init(group: 1, nodes: [])]))
        #expect(
            !room.fits(
                1, on: nodeID(1),
                in: [.init(group: 1, nodes: []), .init(group: 2, nodes: [nodeID(1)])]))
    }

    @Test(arguments: [true, false])
    func `restore the replicas of full nodes on a node of the same size`(evicts: Bool) throws {
        #expect(try replicasOfNewNode(limits: [20, 20, 20], evicts: evicts) == 2)
        #expect(try replicasOfNewNode(limits: [20, 20, 19], evicts: evicts) == 1)
    }

    @Test func `fill a node to its limit only if one of the group's nodes is about as full`() {
        let placements = [[1, 2, 4], [1, 3, 4], [2, 3], [1, 2, 3]].enumerated().map {
            ClusterMap.Placement(group: GroupNumber($0 + 1), nodes: $1.map(nodeID))
        }
        func accepts(limits: [Int]) -> Bool {
            NodeRoom(limits: limits, sizes: [10, 10, 10, 10])
                .accepts(3, on: nodeID(4), in: placements)
        }
        #expect(accepts(limits: [32, 32, 32, 32]))
        #expect(!accepts(limits: [32, 32, 32, 29]) && !accepts(limits: [40, 40, 40, 32]))
    }

    @Test(arguments: ["rebalance", "undrain", "add", "recreate"])
    func `leave replicas waiting for room when an operator changes something else`(change: String)
        throws
    {
        var map = try ClusterMap(runningOn: 2)
        try map.require(.node(nodeID(3), zone: ""))
        var planner = ClusterPlanner(map)
        planner.room = NodeRoom(limits: [30, 30, 5], sizes: [10, 10], evicts: true)
        switch change {
        case "rebalance": try planner.rebalance()
        case "undrain": try planner.drain(nodeID(3), false)
        case "add": try planner.addGroups(1)
        case _: planner.recreate(1, without: [])
        }
        #expect(planner.plan.placements.prefix(2).map(\.nodes.count) == [2, 2])
    }

    @Test(arguments: [true, false])
    func `put a new group on the full nodes that its slots come from, not on a small one`(
        evicts: Bool
    ) throws {
        var map = try ClusterMap(runningOn: 3)
        try map.require(.node(nodeID(4), zone: ""))
        var planner = ClusterPlanner(map)
        let usage = SlotUsage(bytes: Array(repeating: 1220, count: 16_384))
        let room = NodeRoom(limits: [21, 21, 21, 2], sizes: [10, 10], evicts: evicts)
        (planner.usage, planner.room) = (usage, room)
        try planner.addGroups(1)
        #expect(planner.plan.placements.last?.nodes.sorted() == [1, 2, 3].map(nodeID))
        #expect(MemoryExcess(of: planner.plan, in: map, room, usage).steps == [])
    }

    @Test(arguments: [
        ([15, 15], false, true), ([15, 15], true, false), ([30, 15], true, true),
    ])
    func `need a confirmation to overfill a node, except among the equal nodes of a cache`(
        limits: [Int], evicts: Bool, needsConfirmation: Bool
    ) throws {
        var map = ClusterMap(nodes: 2, replicas: 1)
        try map.plan { try $0.addGroups(2) }
        try map.moveSlots()
        let room = NodeRoom(limits: limits, sizes: [10, 10], evicts: evicts)
        let usage = SlotUsage(bytes: Array(repeating: 1220, count: 16_384))
        var (draining, moving) = (ClusterPlanner(map), ClusterPlanner(map))
        try draining.drain(nodeID(1), true)
        try moving.move(0...16_383, to: 2)
        for excess in [
            MemoryExcess(of: draining.plan, in: map, room, nil),
            MemoryExcess(of: moving.plan, in: map, room, usage),
            MemoryExcess(of: moving.plan, in: map, room, nil),
        ] {
            #expect(excess.steps.count == 1 && excess.steps[0].contains("of node 2 (19.0"))
            #expect(excess.needsConfirmation == needsConfirmation)
        }
    }

    @Test func `need a confirmation to add data to a node that has not reported its limit`() throws
    {
        var map = ClusterMap(nodes: 2, replicas: 1)
        try map.plan { try $0.addGroups(2) }
        try map.moveSlots()
        func excess(movingTo group: GroupNumber) throws -> MemoryExcess {
            var planner = ClusterPlanner(map)
            try planner.move(0...16_383, to: group)
            return MemoryExcess(
                of: planner.plan, in: map, NodeRoom(limits: [30], sizes: [10, 10]), nil)
        }
        #expect(try excess(movingTo: 2).needsConfirmation)
        #expect(try excess(movingTo: 1).steps == [])
    }

    @Test(arguments: [(500, true), (700, false)])
    func `count a database twice while it moves within a node`(limit: Int, isTooMuch: Bool) throws {
        var map = try ClusterMap(runningOn: 3)
        let slots = [1, 2].map { DatabaseSlot.of($0)...DatabaseSlot.of($0) }
        try map.plan { for range in slots { try $0.move(range, to: 1) } }
        try map.moveSlots()
        var usage = SlotUsage()
        for number in 1...2 { usage.databases[number].bytes = 200_000_000 }
        let room = NodeRoom(limits: [limit, limit, limit], sizes: [400, 0], evicts: true)
        var (manual, automatic) = (ClusterPlanner(map), ClusterPlanner(map))
        try manual.move(slots[0], to: 2)
        #expect(MemoryExcess(of: manual.plan, in: map, room, usage).needsConfirmation == isTooMuch)
        automatic.room = room
        automatic.balanceSlotsWithinRoom(usage)
        #expect(automatic.plan.goal.databases(of: 2).isEmpty == isTooMuch)
    }

    @Test func `use the sizes of measured slots although another group has not answered`() throws {
        var map = ClusterMap(nodes: 3, replicas: 1)
        try map.plan { try $0.addGroups(3) }
        try map.moveSlots()
        var usage = SlotUsage(unmeasured: [3])
        usage.bytes[0] = 5_000_000
        var planner = ClusterPlanner(map)
        try planner.move(0...0, to: 2)
        let room = NodeRoom(limits: [50, 1, 50], sizes: [5, 0])
        #expect(MemoryExcess(of: planner.plan, in: map, room, usage).needsConfirmation)
    }

    @Test func `do not fill a small node to its limit only to balance the replicas`() throws {
        var map = ClusterMap(nodes: 3)
        try map.plan { try $0.addGroups(3) }
        try map.moveSlots()
        try map.require(.node(nodeID(4), zone: ""))
        var planner = ClusterPlanner(map)
        planner.room = NodeRoom(limits: [330, 330, 330, 101], sizes: [100, 100, 100])
        try planner.rebalance()
        #expect(!planner.plan.placements.contains { $0.nodes.contains(nodeID(4)) })
    }

    @Test func `keep a group that is planned again off a small node`() throws {
        var map = try ClusterMap(runningOn: 3)
        try map.moveSlots()
        try map.plan { try $0.addGroups(1) }
        try map.require(.node(nodeID(4), zone: ""))
        func nodes(absent: [Int]) -> [MemberID]? {
            var planner = ClusterPlanner(map, absent: Set(absent.map(nodeID)))
            planner.room = NodeRoom(limits: [50, 50, 50, 1], sizes: [10, 10, 0], evicts: true)
            planner.recreate(3, without: [])
            return planner.plan.placements.dropFirst(3).first?.nodes.sorted()
        }
        #expect(nodes(absent: []) == [1, 2, 3].map(nodeID))
        #expect(nodes(absent: [3]) == [1, 2].map(nodeID))
        #expect(nodes(absent: [2, 3]) == nil)
    }

    @Test func `count an empty group with the slots that it is about to get`() throws {
        var map = try ClusterMap(runningOn: 3)
        try map.moveSlots()
        try map.plan { try $0.addGroups(1) }
        let room = NodeRoom(limits: [50, 50, 50, 6], sizes: [9, 9, 0])
        let placements = ClusterPlan(of: map).placements
        #expect(room.fits(3, on: nodeID(4), in: placements))
        #expect(!room.expectingMoves(of: map).fits(3, on: nodeID(4), in: placements))
    }

    @Test func `do not take a loading group to be as small as the slot that moves to it`() throws {
        var map = ClusterMap(nodes: 3)
        try map.plan { try $0.addGroups(2) }
        try map.moveSlots()
        let slot = try #require(map.owners.runs.first { $0.group == 1 }).slots.lowerBound
        try map.plan { try $0.move(slot...slot, to: 2) }
        let room = NodeRoom(limits: [50, 50, 50, 6], sizes: [9]).expectingMoves(of: map)
        #expect(!room.fits(2, on: nodeID(4), in: ClusterPlan(of: map).placements))
    }

    @Test func `give a small node only the groups that fit after the slots have moved`() throws {
        var map = ClusterMap(nodes: 3)
        try map.plan { try $0.addGroups(4) }
        try map.moveSlots()
        try map.require(.node(nodeID(4), zone: ""))
        try map.plan {
            $0.usage = SlotUsage(bytes: (0..<16_384).map { $0 < 4000 ? 3000 : 0 })
            $0.room = NodeRoom(limits: [32, 32, 32, 4], sizes: [12, 0, 0, 0])
            try $0.rebalance()
        }
        #expect(map.replicaCounts[3] == 1 && map.remainingSlotCount > 0)
    }

    @Test(arguments: [true, false])
    func `trade size for load only if the nodes have room`(isAutomatic: Bool) throws {
        var map = ClusterMap(nodes: 3, replicas: 1)
        try map.plan { try $0.addGroups(3) }
        try map.moveSlots()
        var usage = SlotUsage(
            bytes: Array(repeating: 1600, count: 16_384),
            requestsPerMinute: Array(repeating: 10, count: 16_384))
        usage.requestsPerMinute[7] = 160_000
        func movesSlots(limit: Int) throws -> Bool {
            var planner = ClusterPlanner(map)
            planner.room = NodeRoom(limits: [limit, limit, limit], sizes: [9, 9, 9])
            planner.usage = usage
            if isAutomatic {
                planner.balanceSlotsWithinRoom(usage)
            } else {
                try planner.rebalance()
            }
            return !planner.plan.goal.differences(from: map.owners).isEmpty
        }
        #expect(try movesSlots(limit: 20))
        #expect(try !movesSlots(limit: 10))
    }

    @Test func `a repair names the nodes that a cache has to evict on, and a node with room`()
        throws
    {
        var map = ClusterMap(nodes: 3, replicas: 1)
        try map.plan { try $0.addGroups(2) }
        try map.moveSlots()
        let placement = RepairPlacement(
            of: 2, from: .upload(1), on: nodeID(1), in: map, absent: [nodeID(2)],
            room: NodeRoom(limits: [15, 15, 15], sizes: [10], evicts: true))
        #expect(placement.roomierNode == nodeID(3))
        #expect(placement.notes.first?.contains("--max-memory on node 1") == true)
    }
}
