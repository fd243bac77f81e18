// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVStateMachine
@testable import Raft

@Suite struct `Retry records of a sharded store` {
    let source: GroupBench
    let target: GroupBench

    init() throws {
        source = try .owningAll()
        target = try .dataGroup(2)
        (source.disturbance, target.disturbance) = (.restore, .restore)
    }

    @Test func `a stamped write runs once, in any order, until it is acknowledged`() throws {
        #expect(try source.run("INCR a", as: .stamp(2)) == .integer(1))
        #expect(try source.run("INCR a", as: .stamp(1)) == .integer(2))
        #expect(try source.run("INCR a", as: .stamp(2)) == .integer(1))
        #expect(try source.run("INCR a", as: .stamp(1, session: 2)) == .integer(3))
        #expect(try source.run("INCR a", as: .stamp(3, ack: 1)) == .integer(4))
        #expect(try source.run("INCR a", as: .stamp(1)) == .error(.acknowledged))
        #expect(try source.run("INCR a", as: .stamp(2)) == .integer(1))
        #expect(try source.run("INCR a", as: .stamp(1026)) == .error(.outOfWindow))
        #expect(try source.run("INCR a", as: .stamp(1025)) == .integer(5))
    }

    @Test func `a token names one command for its window`() throws {
        #expect(try source.run("INCR a", as: .named("t", window: 500)) == .integer(1))
        #expect(try source.run("INCR a", as: .named("t")) == .integer(1))
        #expect(try source.run("DECR a", as: .named("t")) == .error(.tokenMismatch))
        source.leader.now += 500
        #expect(try source.run("INCR a", as: .named("t")) == .integer(2))
    }

    @Test func `a reply that is too long to keep still prevents a second run`() throws {
        let long: [UInt8] = Array(repeating: 1, count: 5000)
        try source.run("SET a", long)
        #expect(try source.run("GETDEL a", as: .stamp(1)) == .bytes(long))
        try source.run("SET a 1")
        #expect(try source.run("GETDEL a", as: .stamp(1)).text?.hasPrefix("REPLYGONE") == true)
        #expect(try source.run("GET a") == .text("1"))
    }

    @Test func `a redirect is not recorded`() throws {
        let stale: SlotRoute = SlotRoute(slot: "a".slot, epoch: 1)
        #expect(try source.apply(KVCommand("INCR", "a").routed(stale, as: .stamp(1))) == .redirect)
        #expect(try source.run("INCR a", as: .stamp(1)) == .integer(1))
    }

    @Test func `expired records are dropped`() throws {
        try source.run("DEL a", as: .named("x"))
        let small: Int = source.leader.captured.count
        for number: UInt64 in 2..<12 {
            try source.run("DEL a", as: .stamp(1, session: number))
            try source.run("DEL a", as: .named("\(number)"))
        }
        // A session loses its replies first, and is forgotten later.
        for _ in 0..<2 {
            source.leader.now += 86_400_001
            try source.run("DEL a", as: .named("x"))
        }
        #expect(source.leader.captured.count == small)
    }

    @Test func `move with their slots, there and back`() throws {
        try source.run("INCR a", as: .stamp(1))
        try source.run("INCR a", as: .stamp(2, ack: 1))
        try source.run("INCR b", as: .stamp(3))
        let move: MoveBench = try MoveBench("a".slots, from: source, to: target)
        move.chunkBytes = 40
        try move.finishPass()
        try source.run("INCR a", as: .named("t"))
        try move.finish()
        #expect(try target.run("INCR a", as: .stamp(1)) == .error(.acknowledged))
        #expect(try target.run("INCR a", as: .stamp(2)) == .integer(2))
        #expect(try target.run("INCR a", as: .named("t")) == .integer(3))
        #expect(try target.run("INCR a", as: .stamp(4)) == .integer(4))
        #expect(try source.run("INCR b", as: .stamp(3)) == .integer(1))
        try MoveBench("a".slots, from: target, to: source, id: 4).finish()
        #expect(try source.run("INCR a", as: .stamp(2)) == .integer(2))
        #expect(try source.run("INCR a", as: .stamp(4)) == .integer(4))
        #expect(try source.run("GET a") == .text("4"))
    }

    @Test func `are taken over from the library when sharding is enabled`() throws {
        var applier: Applier<KVStore> = Applier(())
        try applier.begin(
            at: Origin(members: [], versions: Versions(machine: StoreFeature.sharding.version)))
        var next: UInt64 = 1
        func commit(_ batch: ProposalBatch) throws {
            let count: Int = batch.count
            let chunks = batch.stamped(
                stream: StreamID(rawValue: 1 << 63 | 1 << 47 | 1), first: next)
            next += UInt64(count)
            let entry: LogEntry = LogEntry(
                kind: .commands, group: .first, term: Term(1), index: applier.index.next,
                time: ClusterTime(milliseconds: 1_000_000), commandCount: UInt32(count),
                commands: chunks.map { $0.bytes[...] })
            _ = try applier.apply(entry, awaiting: nil)
        }
        func stamp(_ sequence: UInt64) -> SessionStamp {
            SessionStamp(session: SessionID(1), sequence: sequence, acknowledgedThrough: 0)
        }
        let increment: KVCommand = try KVCommand("INCR", "a")
        try commit(ProposalBatch(.open(lifetime: .seconds(60))))
        var batch: ProposalBatch = ProposalBatch()
        batch.append(increment, as: stamp(1))
        batch.append(increment, as: CommandToken("t".bytes))
        batch.append(KVCommand(DirectoryChange.enable(groups: 2, replicas: 1)))
        // These are refused as not routed, so their retries have to run.
        batch.append(increment, as: stamp(2))
        batch.append(increment, as: CommandToken("u".bytes))
        try commit(batch)
        let wantsMore: Bool = applier.machine.wantsCachedOutputs
        #expect(!wantsMore)

        var writer: ByteWriter = ByteWriter()
        KVStore.write(applier.machine.capture(), to: &writer)
        let directory: GroupBench = try GroupBench(restoring: writer.bytes, at: applier.index)
        let group: GroupBench = try .dataGroup(1)
        #expect(try directory.run("INCR a", as: .stamp(1)) == .integer(1))
        try MoveBench("a".slots, from: directory, to: group).finish()
        let identities: [RetryIdentity] = [.stamp(1), .named("t"), .stamp(2), .named("u")]
        let replies: [KVReply] = try identities.map { try group.run("INCR a", as: $0) }
        #expect(replies == [.integer(1), .integer(2), .integer(3), .integer(4)])
    }
}
