// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVControl
@testable import KVGateway
@testable import KVStateMachine

@Suite struct `Balancing by size and load` {
    private var map = ClusterMap(nodes: 4)
    private var usage = SlotUsage()

    init() throws {
        try map.plan { try $0.addGroups(4) }
        try map.moveSlots()
    }

    /// - Returns: The number of slots that have moved.
    private mutating func rebalance() throws -> Int {
        try map.plan { [usage] in
            $0.usage = usage
            try $0.rebalance()
        }
        return try map.moveSlots()
    }

    /// The largest group's part of some figures, divided by the smallest.
    private func spread(_ figures: [Int]) -> Double {
        let sums = map.groups.map {
            map.owners.slots(of: $0.id).joined().reduce(0) { $0 + figures[Int($1)] }
        }
        return Double(sums.max() ?? 0) / Double(sums.min() ?? 0)
    }

    @Test mutating func `evens out data and load that are in different slots`() throws {
        usage.bytes = (0..<16_384).map { $0 < 1638 ? 36_000 : 1000 }
        usage.requestsPerMinute = (0..<16_384).map { $0 > 15_000 ? 100 : 1 }
        #expect(try rebalance() < 8000)
        #expect(spread(usage.bytes) < 1.15 && spread(usage.requestsPerMinute) < 1.15)
        #expect(try rebalance() == 0)
    }

    @Test mutating func `does not pass a hot slot around, whatever the noise`() throws {
        var random = SplitMix64(seed: 1)
        usage.bytes = Array(repeating: 1000, count: 16_384)
        for round in 0..<5 {
            usage.requestsPerMinute = (0..<16_384).map { _ in Int(random.next(below: 10)) }
            usage.requestsPerMinute[7] = 100_000 + Int(random.next(below: 20_000))
            #expect(try rebalance() == 0 || round == 0)
            #expect(map.owners[7].group == 1)
        }
    }

    @Test mutating func `keeps equal numbers of slots for little or even data`() throws {
        usage.bytes[0] = 1_000_000
        #expect(try rebalance() == 0)
        usage.bytes = (0..<16_384).map { 1000 + $0 / 200 }
        #expect(try rebalance() == 0)
    }

    /// Puts databases of these sizes in megabytes into group 1, beside 164 MB in the hash slots.
    private mutating func fillDatabases(_ sizes: Int...) throws {
        usage.bytes = Array(repeating: 10_000, count: 16_384)
        for (slot, size) in zip(DatabaseSlot.all, sizes) {
            usage.databases[Int(DatabaseSlot.database(of: slot))].bytes = size * 1_000_000
            try map.plan { try $0.move(slot...slot, to: 1) }
        }
        try map.moveSlots()
    }

    @Test mutating func `evens out with hash slots if the databases of a group fit its share`()
        throws
    {
        try fillDatabases(20, 20)
        _ = try rebalance()
        let sizes = usage.sizes(under: map.owners)
        #expect(map.owners.databases(of: 1) == [1, 2])
        #expect(map.groups.allSatisfy { 46e6...56e6 ~= sizes[$0.id, default: 0] })
        #expect(try rebalance() == 0)
    }

    @Test mutating func `parts large databases by moving the smaller, and leaves a tiny one`()
        throws
    {
        try fillDatabases(300, 200, 1)
        _ = try rebalance()
        #expect(map.owners.databases(of: 1) == [1, 3] && map.owners.count(of: 1) < 1000)
        let balancer = try #require(SlotBalancer(usage, among: map.groups.map(\.id)))
        #expect(balancer.imbalance(of: map.owners) < SlotBalancer.tolerance)
        #expect(try rebalance() == 0)
    }

    @Test mutating func `parts busy databases`() throws {
        try fillDatabases(0, 0)
        for number in 1...2 { usage.databases[number].requestsPerMinute = 600_000 }
        _ = try rebalance()
        #expect(map.owners.databases(of: 1).count == 1)
    }

    @Test mutating func `gives the databases of a removed group to different groups`() throws {
        try fillDatabases(300, 200)
        try map.plan { [usage] in
            $0.usage = usage
            try $0.remove(1)
        }
        #expect(!map.goal.includes(1))
        #expect(map.goal[DatabaseSlot.of(1)].group != map.goal[DatabaseSlot.of(2)].group)
    }

    @Test mutating func `counts a moving database against the room of its new group`() throws {
        try fillDatabases(30)
        try map.plan { try $0.move(DatabaseSlot.of(1)...DatabaseSlot.of(1), to: 2) }
        let replicas: [NodeCapacity.Replica] = [
            .init(group: 1, bytes: 40, databases: [.init(number: 1, bytes: 30)]),
            .init(group: 2, bytes: 10),
        ]
        let room = NodeRoom([
            (nodeID(1), NodeCapacity(limit: nil, evicts: false, replicas: replicas))
        ])
        #expect(room.expectingMoves(of: map).sizes[2] == 40)
    }

    @Test mutating func `takes the size of a database from one replica, and its load from all`() {
        usage.databases[15] = SlotUsage.Database(bytes: 7, requestsPerMinute: 3)
        var sum = SlotUsage()
        for _ in 0..<2 { sum.add(usage.encoded) }
        #expect(sum.databases[15].bytes == 7 && sum.databases[15].requestsPerMinute == 6)
    }

    @Test func `a survey finds the size of each slot`() throws {
        let group = try GroupBench.owningAll()
        try group.run("MSET " + (0..<5000).map { "{a}\($0 + 1000) v" }.joined(separator: " "))
        try group.run("SET b", Array(repeating: 1, count: 9000))
        var (survey, steps) = (SlotSurvey(), 1)
        while !survey.proceed(in: group.leader.store) { steps += 1 }
        #expect(
            steps == 2 && survey.bytes[Int("a".slot)] == 5000 * 72
                && survey.bytes[Int("b".slot)] == 9065)
    }
}
