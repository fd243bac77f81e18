// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVControl
@testable import KVGateway
@testable import KVStateMachine

/// A standby has its groups on three of five nodes, and its primary adds a group.
struct StandbyPlacementTests {
    private func initialNodes(
        members: [Int] = [1, 2, 3, 4, 5], absent: [Int], hasWaited: Bool = true
    ) throws
        -> Set<MemberID>?
    {
        var (own, source) = (try ClusterMap(runningOn: 3), try ClusterMap(runningOn: 3))
        for node in 4...5 { try own.require(.node(nodeID(node), zone: "")) }
        try source.plan { try $0.addGroups(1) }
        var map = StandbyDirectory(StandbySettings(), map: own).map(following: source)
        let plan = ClusterPlanner.initialPlan(
            of: map, members: members.map(nodeID), absent: Set(absent.map(nodeID)),
            hasWaited: hasWaited)
        guard let plan else { return nil }
        try map.require(.plan(plan))
        return Set(try #require(map.group(3)).initialNodes)
    }

    @Test func `the group avoids dead nodes, although they have the least load`() throws {
        #expect(try initialNodes(absent: []) == Set([1, 4, 5].map(nodeID)))
        #expect(try initialNodes(absent: [4, 5]) == Set([1, 2, 3].map(nodeID)))
    }

    @Test func `absent nodes get at most a minority of its replicas`() throws {
        #expect(try initialNodes(absent: [3, 4, 5]) == Set([1, 2, 4].map(nodeID)))
        #expect(try initialNodes(absent: [2, 3, 4, 5], hasWaited: false) == nil)
        #expect(try initialNodes(absent: [2, 3, 4, 5]) == [nodeID(1)])
        #expect(try initialNodes(absent: [1, 2, 3, 4, 5]) == nil)
    }

    @Test func `the group waits until a removed node has left the map`() throws {
        #expect(try initialNodes(members: [1, 2, 3, 4, 6], absent: []) == nil)
    }
}
