// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVControl
@testable import KVGateway
@testable import KVStateMachine

/// A move of some slots from group 1 to group 2, with the records of both groups at each stage.
@Suite struct `Backing up a sharded cluster` {
    private let slots: SlotRange = 100...199
    private let directory = GroupSlots(group: .directory, owners: SlotOwners(.elsewhere))
    private var sources: [String: GroupSlots] = [:]
    private var targets: [String: GroupSlots] = [:]
    private var maps: [String: ClusterMap] = [:]
    private let node: MemberID

    init() throws {
        node = try #require(MemberID(1))
        let (source, target): (GroupBench, GroupBench) = (try .owningAll(1), try .dataGroup(2))
        (sources["before"], targets["before"]) = (source.slots, target.slots)
        let move: MoveBench = try MoveBench(slots, from: source, to: target)
        try move.freeze()
        (sources["frozen"], targets["ready"]) = (source.slots, target.slots)
        try target.require(KVCommand(MoveStep.own(id: move.id, try move.release())))
        (sources["released"], targets["owned"]) = (source.slots, target.slots)

        var map: ClusterMap = ClusterMap(replicaCount: 1, initialGroupCount: 2)
        (map.lastMove, map.cluster) = (2, 7)
        map.owners.assign(0...16_383, to: 1, epoch: 2)
        var plan: ClusterPlan = ClusterPlan(of: map)
        plan.placements = [1, 2, 3].map { ClusterMap.Placement(group: $0, nodes: [node]) }
        plan.goal = SlotOwners(1)
        plan.goal.assign(slots, to: 2)
        let changes: [(String, DirectoryChange)] = [
            ("before", .plan(plan)), ("before", .leader(group: 2, node: node, term: 1)),
            ("moving", .startMove(slots)), ("after", .finishMove(id: 3, .moved(slots))),
        ]
        for (name, change) in changes {
            let isApplied: Bool = map.apply(change)
            try #require(isApplied)
            maps[name] = map
        }
    }

    @Test func `only snapshots that hold every slot exactly once are accepted`() {
        var accepted: Set<String> = []
        for (first, map) in maps {
            for (second, source) in sources {
                for (third, target) in targets {
                    let coverage = SlotCoverage(of: [directory, source, target], by: map)
                    if coverage.conflictingGroups.isEmpty {
                        accepted.insert("\(first) \(second) \(third)")
                    }
                }
            }
        }
        #expect(
            accepted == [
                // Group 2 has no data by this map, so it starts empty.
                "before before before", "before before ready", "before before owned",
                "moving before before", "moving before ready", "moving frozen before",
                "moving frozen ready", "moving released ready", "moving released owned",
                "after released owned",
            ])
    }

    @Test func `the target of a move is needed although it has no slots yet`() throws {
        let records: [GroupSlots] = [directory, try #require(sources["before"])]
        #expect(SlotCoverage(of: records, by: try #require(maps["before"])).missingGroups == [])
        #expect(SlotCoverage(of: records, by: try #require(maps["moving"])).missingGroups == [2])
    }

    @Test func `a restored map keeps its slots and moves, and places the groups on the new nodes`()
        throws
    {
        let old: ClusterMap = try #require(maps["moving"])
        let other: MemberID = try #require(MemberID(9))
        var map: ClusterMap = old
        #expect(map.isFromOtherCluster(than: ClusterID(high: 8, low: 0)))
        let changes: [DirectoryChange] = [.restore(cluster: 8), .node(other, zone: "")]
        #expect(changes.map { map.apply($0) } == [true, true])
        var planner: ClusterPlanner = ClusterPlanner(map)
        try planner.placeInitialGroups()
        // A late duplicate must not forget the new replicas.
        #expect([.plan(planner.plan), changes[0]].map { map.apply($0) } == [true, false])
        #expect(map.owners == old.owners && map.goal == old.goal && map.moves == old.moves)
        #expect(map.groups.map(\.initialNodes) == [[other], [other], [other]])
        #expect(map.groups.map(\.isRestored) == [true, true, false])
        #expect(map.groups.allSatisfy { $0.leader == nil && $0.replicas.first?.state == .planned })
    }

    @Test func `a restored directory's definitions replace later ones in a group`() throws {
        let directory: GroupBench = try .directory()
        try directory.run("KV.SETUSER app on")
        let restored = try GroupBench(
            restoring: directory.leader.captured, at: LogIndex(directory.leader.index))
        try directory.run("KV.SETUSER app off")
        try restored.require(KVCommand(DirectoryChange.restore(cluster: 8)))
        #expect(
            restored.leader.store.definitionsVersion > directory.leader.store.definitionsVersion)
    }
}
