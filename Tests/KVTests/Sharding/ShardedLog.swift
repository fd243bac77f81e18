// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftNumerics

@testable import KVStateMachine

/// The logs of a small cluster that becomes sharded and moves slots. Together they have every step and every change.
enum ShardedLog: String, CaseIterable {
    case directory, group

    /// The commands, which are ``GroupBench/interval`` apart.
    func record() throws -> [KVCommand] {
        let directory: GroupBench = GroupBench()
        for words in CommandFuzzer.furnishing {
            try directory.run(KVCommand(words))
        }
        try directory.run("KV.SETUSER app on")
        try directory.require(KVCommand(DirectoryChange.enable(groups: 2, replicas: 1)))
        try plan(in: directory)
        try write(to: directory, from: 1)

        let (group, other): (GroupBench, GroupBench) = (try .dataGroup(1), try .dataGroup(2))
        try group.require(Definitions(of: directory.leader.store, at: .zero).update)
        try directory.require(KVCommand(DirectoryChange.startMove(KeySlot.all)))
        try MoveBench("a".slots, from: directory, to: group, id: 2).freeze()
        try directory.require(KVCommand(MoveStep.abort(id: 2)))
        try group.require(KVCommand(MoveStep.discard(id: 2)))
        try directory.require(
            KVCommand(DirectoryChange.finishMove(id: 2, .aborted(thawed: "a".slots))))

        try directory.require(KVCommand(DirectoryChange.startMove(KeySlot.all)))
        let move: MoveBench = try MoveBench(from: directory, to: group, id: 3)
        move.chunkBytes = 3000
        try move.finishPass()
        try write(to: directory, from: 3)
        try move.finish()
        try directory.require(KVCommand(DirectoryChange.finishMove(id: 3, .moved(KeySlot.all))))
        try write(to: directory, from: 5)
        try write(to: group, from: 3)
        try MoveBench(0...8000, from: group, to: other, id: 4).finish()
        try write(to: group, from: 5)
        try repair(group, in: directory)
        return self == .directory ? directory.log : group.log
    }

    private func repair(_ group: GroupBench, in directory: GroupBench) throws {
        try group.require(KVCommand(MoveStep.hold(BackupBarrier(id: 7, milliseconds: 250))))
        try group.require(KVCommand(MoveStep.resume(barrier: 7)))
        for version in [0, group.leader.store.definitionsVersion] {
            var route: SlotRoute = group.route("a".slot)
            route.definitions = DefinitionsStamp(version: version)
            try group.apply(KVCommand("INCR", "a").routed(route))
        }
        guard let map = directory.map else { throw KVError("there is no map") }
        let survivor = RepairSource.Survivor(node: nodeID(2), group: 1, member: nodeID(2))
        let parts = zip(
            [.survivors([survivor]), .upload(9), .nothing], [[], [0...9000], [9001...9999]]
        ).map(RepairPlan.Part.init)
        let changes: [DirectoryChange] = [
            .replicaVotes(group: 1, member: nodeID(2), term: 2, plan: map.planNumber),
            .nodeOffline(nodeID(1), true), .pause(until: 9), .pauseFor(milliseconds: 0),
            .repair(RepairPlan(for: map.groups[0], in: map, on: [nodeID(2)], parts: parts)),
        ]
        for change in changes { try directory.require(KVCommand(change)) }
        guard let adoption = directory.map?.groups[0].repair?.adoption else {
            throw KVError("there is no repair")
        }
        try group.require(KVCommand(MoveStep.adopt(adoption)))
        try write(to: group, from: 7)
    }

    private func plan(in directory: GroupBench) throws {
        let ids: [MemberID] = [1, 2, 3].compactMap { MemberID($0 as UInt64) }
        for id in ids { try directory.require(KVCommand(DirectoryChange.node(id, zone: "z\(id)"))) }
        guard let map = directory.map else { throw KVError("there is no map") }
        var plan: ClusterPlan = ClusterPlan(of: map)
        plan.placements = [1, 2].map { ClusterMap.Placement(group: $0, nodes: [ids[0]]) }
        plan.placements[1].isRetiring = true
        plan.goal = SlotOwners(1)
        plan.drainingNodes = [ids[2]]
        let replica = ClusterMap.Replica(node: ids[1], member: ids[1], addedAt: 4, invitation: [1])
        let changes: [DirectoryChange] = [
            .plan(plan), .leader(group: 1, node: ids[0], term: 2), .replicaAdded(group: 1, replica),
            .replicaState(group: 1, member: ids[1], .created),
            .replicaCreated(group: 2, member: ids[0], tag: .max),
            .replicaRemoved(group: 1, member: ids[0]), .groupRemoved(2), .nodeRemoved(ids[2]),
            .pause(until: 1),
        ]
        for change in changes { try directory.require(KVCommand(change)) }
    }

    private func write(to group: GroupBench, from sequence: UInt64) throws {
        try group.run("INCR a", as: .stamp(sequence, ack: sequence - 1))
        try group.run("RPUSH b x", as: .stamp(sequence + 1))
        try group.run("INCR a", as: .named("t\(sequence)"))
        for line in [
            "SPOP set1 3", "DEL list\(sequence % 4 / 3)", "FCALL a 1 a INCR a", "FCALL a 1 a GET b",
            "SCAN 0 COUNT 5", "RANDOMKEY", "PUBLISH c x", "KV.SLOTKEYS \("a".slot) 5",
        ] {
            try group.run(line)
        }
        try group.apply(KVCommand("GET", "a"))
    }
}
