// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVStateMachine
@testable import Raft

@Suite struct StandbyShardingTests {
    @Test func `a standby with several databases is sharded alike with and without a restore`()
        throws
    {
        let original = StoreBench()
        try original.run("SET k v")
        try original.run("MOVE k 1")
        original.store.becomeStandby([])
        let restored = try StoreBench(restoring: original.captured)
        restored.store.restore(localState: original.store.localState)
        let context = ApplyContext(
            index: LogIndex(9), term: Term(1), now: ClusterTime(milliseconds: original.now),
            version: original.version, steps: 256)
        for bench in [original, restored] {
            let reply = bench.store.applyOnStandby(
                KVCommand(DirectoryChange.prepareCopy([1, 2])), context)
            #expect(reply == .ok)
        }
    }

    enum Restart: CaseIterable { case never, beforePromotion, afterPromotion }

    @Test(arguments: Restart.allCases)
    func `a standby that has sharded itself recognizes retries after its promotion`(
        restart: Restart
    ) throws {
        var bench: StoreBench = StoreBench()
        try bench.run("SET a 1")
        let time: ClusterTime = ClusterTime(milliseconds: bench.now)
        func context(_ index: UInt64) -> ApplyContext {
            ApplyContext(
                index: LogIndex(index), term: Term(1), now: time,
                version: StoreFeature.groupVersions.version, steps: 256)
        }
        var sessions: SessionTable = SessionTable()
        _ = sessions.tokens.use(CommandToken("t".bytes), for: 0, at: LogIndex(1), time)
        var reply: ByteWriter = ByteWriter()
        KVReply.integer(1).write(to: &reply)
        sessions.tokens.keep(reply.bytes)

        bench.store.becomeStandby([])
        _ = bench.store.applyOnStandby(KVCommand(DirectoryChange.prepareCopy([1])), context(8))
        if restart == .beforePromotion {
            let localState: [UInt8] = bench.store.localState
            bench = try StoreBench(restoring: bench.captured)
            bench.store.restore(localState: localState)
        }
        bench.store.becomePrimary([], context(9))
        if restart == .afterPromotion { bench = try StoreBench(restoring: bench.captured) }

        let slots: GroupSlots? = bench.store.slots
        let epoch: UInt32 = try #require(slots).owners["a".slot].epoch
        let retry: KVCommand = try KVCommand("INCR", "a")
            .routed(SlotRoute(slot: "a".slot, epoch: epoch), as: .named("t"))
        let early: KVReply = bench.store.apply(retry, context(10))
        #expect(early == .redirect)
        let wantsOutputs: Bool = bench.store.wantsCachedOutputs
        try #require(wantsOutputs)
        bench.store.take(CachedOutputs(sessions))
        let late: KVReply = bench.store.apply(retry, context(11))
        #expect(late == .integer(1))
    }
}
