// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVServer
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

    @Test func `keys that a half-applied entry has staged do not count against the limit`() {
        var limits = DatasetOptions()
        limits.maximumBytes = target.leader.store.stagedBytes.data / 2
        let harness = GatewayHarness { $0.dataset = limits }
        harness.backEnd.dataLimit.share(limits, of: NodeMemory(), among: 1, isDirectory: false)
        let client = harness.connect()
        // The back end is told only when an entry is complete.
        let context = ApplyContext(
            index: LogIndex(1), term: Term(1), now: .zero,
            version: KVStore.machineVersions.upperBound)
        for command in target.log { _ = harness.node.applier.machine.apply(command, context) }
        let staged = harness.node.applier.machine.stagedBytes.data
        #expect(staged > limits.maximumBytes ?? .max)
        client.send("SET own value\r\n")
        harness.turn()
        #expect(harness.writes.count == 1)
    }

    @Test func `moved keys on a lagging replica do not count, unless it is stuck`() throws {
        let (node, limit) = (NodeMemory(), 1 << 20)
        var (lagging, other) = (MemoryShare(of: node), MemoryShare(of: node))
        other.limits.maximumBytes = limit
        func usedKilobytes(at now: UInt64) -> Int {
            lagging.measure(source.leader.store, at: now)
            return (limit - (other.dataRoom ?? 0)) / 10_000 * 10
        }
        try source.run("SETRANGE staying 22000 x")
        try source.run("SETRANGE {moving}large 50000 x")
        // Without a current map, any slot may have moved.
        #expect(usedKilobytes(at: 0) == 0)
        // A map that is older than the replica proves nothing.
        lagging.lag.mapOwners = SlotOwners(.directory)
        #expect(usedKilobytes(at: 0) == 70)
        lagging.lag.mapOwners?.assign("moving".slots, to: 2, epoch: 4)
        #expect(usedKilobytes(at: 1000) == 20)
        #expect(usedKilobytes(at: 61_000) == 70)
        try move.finish()
        #expect(usedKilobytes(at: 62_000) == 20)
        lagging.lag.mapOwners?.assign("empty".slots, to: 2, epoch: 5)
        #expect(usedKilobytes(at: 63_000) == 20)
        lagging.lag.mapOwners?.assign("staying".slots, to: 2, epoch: 6)
        #expect(usedKilobytes(at: 64_000) == 0)
    }

    @Test(arguments: [(true, 0), (false, 61_000)])
    func `without a current map, a replica counts once it has caught up or is stuck`(
        hasCaughtUp: Bool, now: UInt64
    ) {
        let (node, limit) = (NodeMemory(), 1 << 20)
        var (restarted, other) = (MemoryShare(of: node), MemoryShare(of: node))
        other.limits.maximumBytes = limit
        restarted.measure(source.leader.store, at: 0)
        #expect(other.dataRoom == limit)
        restarted.lag.hasCaughtUp = hasCaughtUp
        restarted.measure(source.leader.store, at: now)
        #expect(other.dataRoom == limit - source.leader.store.datasetBytes)
        restarted.lag.mapOwners = SlotOwners(.directory)
        restarted.lag.mapOwners?.assign(0...16_383, to: 2, epoch: 4)
        restarted.measure(source.leader.store, at: now)
        #expect(other.dataRoom ?? 0 > limit - source.leader.store.datasetBytes / 2)
    }

    @Test func `staged keys count as memory but not as keys`() throws {
        let staged = target.leader.store.statistics
        #expect(staged.keys == 0 && staged.keysWithDeadline == 0)
        try move.finish()
        let owned = target.leader.store.statistics
        #expect(owned.keys == 50 && owned.datasetBytes == staged.datasetBytes)
    }
}
