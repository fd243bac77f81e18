// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVControl
@testable import KVGateway
@testable import KVRouting
@testable import KVStateMachine
@testable import Raft

@Suite struct StagedKeyTests {
    let source: GroupBench
    let target: GroupBench
    let move: MoveBench

    /// The target owns the slot of `own`, and has staged 50 keys with TTLs.
    init() throws {
        (source, target) = try (.owningAll(1), .dataGroup(2))
        try MoveBench("own".slots, from: source, to: target).finish()
        for number in 0..<50 { try source.run("SET {moving}\(number) value EX 1000") }
        move = try MoveBench("moving".slots, from: source, to: target, id: 4)
        try move.finishPass()
    }

    @Test(arguments: [EvictionPolicy.allKeysLRU, .volatileLRU, .volatileTTL])
    func `eviction chooses only among the keys that a group owns`(policy: EvictionPolicy) throws {
        var random = SplitMix64(seed: 1)
        func eviction() -> KVCommand? {
            EvictionSample.command(
                freeing: 1 << 20, from: target.leader.store, by: policy, using: &random)?.command
        }
        #expect(eviction() == nil)
        try target.run("SET own value")
        #expect((eviction() != nil) == (policy == .allKeysLRU))
        try target.run("EXPIRE own 1000")
        #expect(try target.apply(#require(eviction())) == .integer(1))
        try move.finish()
        #expect(try target.apply(#require(eviction())) == .integer(50))
    }

    @Test func `staged keys do not count against the node's limit`() throws {
        let (harness, node) = (GatewayHarness(), NodeMemory(node: nodeID(1)))
        node.change { $0.limits.data = 1000 }
        let memory = ReplicaMemory(2, harness.backEnd.member, node)
        memory.activate()
        memory.measure(target.leader.store)
        #expect(memory.data?.used == 0)
        try move.finish()
        memory.measure(target.leader.store)
        let size = target.leader.store.datasetBytes
        #expect(memory.data?.used == size)
    }

    @Test func `staged keys do not stop commands that expand data`() throws {
        for bench in [target.leader, target.follower] { bench.store.limits.margin = 0 }
        try target.run("KV.DATALIMIT 1000 1")
        #expect(try target.run("SETBIT own 1 1") == .integer(0))
        try move.finish()
        #expect(try target.run("SETBIT own 1 1") == .error(.outOfMemory))
    }

    @Test func `staged keys count as memory but not as keys`() throws {
        let staged = target.leader.store.statistics
        #expect(staged.keys == 0 && staged.keysWithDeadline == 0)
        try move.finish()
        let owned = target.leader.store.statistics
        #expect(owned.keys == 50 && owned.datasetBytes == staged.datasetBytes)
    }
}
