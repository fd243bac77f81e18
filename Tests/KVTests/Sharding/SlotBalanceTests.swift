// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVServer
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
