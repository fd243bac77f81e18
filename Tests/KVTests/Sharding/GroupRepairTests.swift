// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVControl
@testable import KVGateway
@testable import KVStateMachine

@Suite struct `The repair of a lost group` {
    private var map = ClusterMap(nodes: 3)
    private let source: GroupBench
    private let target: GroupBench

    /// Group 1 owns all slots, and move 3 takes the slot of the key `a` to group 2.
    init() throws {
        try map.plan { try $0.addGroups(2) }
        try map.plan { try $0.move(0...16_383, to: 1) }
        try map.moveSlots()
        try map.plan { try $0.move("a".slots, to: 2) }
        try map.require(.startMove("a".slots))
        (source, target) = (try .owningAll(), try .dataGroup(2))
        (source.disturbance, target.disturbance) = (.restore, .restore)
        for key in ["a", "b"] { try source.run("SET \(key) 1") }
    }

    private mutating func repair(_ number: GroupNumber, from copy: GroupBench) throws {
        let plan = RepairPlan(
            for: try #require(map.group(number)), in: map, on: [nodeID(1)],
            parts: [.init(source: .nothing, slots: [])])
        try map.require(.repair(plan))
        #expect(map.refuses(.repair(plan)) && map.group(number) == nil)
        let step = MoveStep.adopt(try #require(map.groups.last?.repair?.adoption))
        #expect(try copy.step(step) == .ok && copy.step(step) == .outdated)
        copy.check()
    }

    /// Each key is in one group, and both groups agree with the map.
    private func expectKeys(inSource: [String], inTarget: [String]) throws {
        for (group, keys) in [(source, inSource), (target, inTarget)] {
            let slots = try #require(group.slots)
            #expect(Set(group.contents().keys) == Set(keys.map(\.bytes)) && group.stagedCount == 0)
            #expect(slots.owners.digest(of: slots.group) == map.owners.digest(of: slots.group))
        }
    }

    @Test mutating func `gives new epochs and higher revisions, also from the same backup again`()
        throws
    {
        let (old, backup) = (source.route("b".slot), source.leader.captured)
        try repair(1, from: source)
        #expect(try source.apply(KVCommand("INCR", "b").routed(old)).isRedirect)
        #expect(try source.revision(of: "b") > 1 << 39 && source.run("INCR b") == .integer(2))
        let again = try GroupBench(restoring: backup, at: LogIndex(6))
        try repair(3, from: again)
        #expect(again.revision(of: "b") > source.revision(of: "b") + 1 << 39)
    }

    @Test mutating func `deletes the keys of slots that have left since the copy`() throws {
        let copy = try GroupBench(restoring: source.leader.captured, at: LogIndex(6))
        try map.require(.finishMove(id: 3, .moved("a".slots)))
        try repair(1, from: copy)
        #expect(Array(copy.contents().keys) == ["b".bytes])
    }

    @Test(.slow, arguments: [[1], [2], [2, 1]] as [[GroupNumber]], [false, true])
    mutating func `completes a released move, and aborts any other`(
        lost: [GroupNumber], isReleased: Bool
    ) throws {
        let move = try MoveBench("a".slots, from: source, to: target)
        try move.freeze()
        if isReleased { _ = try move.release() }
        for number in lost { try repair(number, from: number == 1 ? source : target) }
        _ = try source.step(.abort(id: 3))
        if case .released(let handover) = source.slots?.outgoing?.stage {
            try target.require(KVCommand(MoveStep.own(id: 3, handover)))
            try map.require(.finishMove(id: 3, .moved(handover.slots)))
        } else {
            try target.require(KVCommand(MoveStep.discard(id: 3)))
            try map.require(
                .finishMove(id: 3, .aborted(thawed: lost.contains(1) ? nil : "a".slots)))
        }
        try expectKeys(
            inSource: isReleased ? ["b"] : ["a", "b"], inTarget: isReleased ? ["a"] : [])
    }

    @Test(arguments: [false, true])
    mutating func `keeps moved keys of which only the copy or only the map knows`(isInCopy: Bool)
        throws
    {
        let move = try MoveBench("a".slots, from: source, to: target)
        try move.freeze()
        let (own, finish) = (
            KVCommand(MoveStep.own(id: 3, try move.release())),
            DirectoryChange.finishMove(id: 3, .moved("a".slots))
        )
        if isInCopy { try target.require(own) } else { try map.require(finish) }
        try repair(2, from: target)
        if isInCopy {
            try target.require(own)
            try map.require(finish)
        }
        try expectKeys(inSource: ["b"], inTarget: ["a"])
    }
}
