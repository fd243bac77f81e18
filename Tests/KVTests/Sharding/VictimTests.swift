// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVControl
@testable import KVGateway
@testable import KVStateMachine
@testable import Raft

@Suite struct `Victims from several groups` {
    private func offer(_ ranks: Int64..., hasMore: Bool = false) -> VictimOffer {
        VictimOffer(ranks: ranks, sizes: ranks.map { _ in 10 }, hasMore: hasMore)
    }

    /// The idle times in seconds, the longest first.
    private func idleTimes(in group: GroupBench, _ times: WriteTimes, after seconds: Int64)
        -> [Int64]
    {
        var random = SplitMix64(seed: 1)
        let now = group.leader.now + seconds * 1000
        group.leader.store.recordReads(atMilliseconds: now)
        return EvictionSample.victims(
            for: 1, of: .data, from: group.leader.store, by: .allKeysLRU, times, at: now,
            using: &random
        ).victims.map { -$0.rank / 1000 }
    }

    @Test func `the best of all offers are taken until enough is free`() {
        #expect(
            VictimOffer.choose(freeing: 25, from: [offer(9), offer(1, 4), offer(2, 3)]) == [
                0, 1, 2,
            ])
    }

    @Test func `a worse victim is not taken while another group may have better ones`() {
        #expect(
            VictimOffer.choose(freeing: 99, from: [offer(9), offer(1, 2, hasMore: true)]) == [0, 2])
        #expect(VictimOffer.choose(freeing: 99, from: [offer(9), offer(1, 2)]) == [1, 2])
    }

    @Test func `a key ages from its last write or read, also in a group without writes`() throws {
        let group = try GroupBench.owningAll()
        var times = WriteTimes()
        group.leader.store.recordReads(true)
        for key in ["read", "old", "new"] {
            group.leader.now += 100_000
            try group.run("SET \(key) 1")
            times.record(group.leader.store, isNext: true)
        }
        #expect(idleTimes(in: group, times, after: 10) == [210, 110, 10])
        try group.run("GET read")
        #expect(idleTimes(in: group, times, after: 30) == [130, 30, 20])
    }

    @Test func `a key that has moved ages from its arrival`() throws {
        let (source, target) = try (GroupBench.owningAll(1), GroupBench.dataGroup(2))
        var times = WriteTimes()
        try source.run("SET queue 1")
        target.leader.index += 1000
        let move = try MoveBench("queue".slots, from: source, to: target)
        try move.finishPass()
        times.record(target.leader.store, isNext: true)
        target.leader.now += 100_000
        try move.finish()
        times.record(target.leader.store, isNext: true)
        #expect(idleTimes(in: target, times, after: 5) == [5])
    }

    @Test func `the time of a write is known to a sixteenth of its age`() throws {
        var times = WriteTimes()
        let time: (Int64) -> Int64 = { $0 + $0 / 100 * 60_000 }
        for revision: Int64 in 1...5000 {
            times.record(revision: UInt64(revision), at: time(revision), isNext: true)
        }
        for revision: Int64 in stride(from: 1, through: 5000, by: 33) {
            let error: Int64 =
                try #require(times.time(of: UInt64(revision), epoch: 1)) - time(revision)
            #expect(abs(error) <= (time(5000) - time(revision)) / 16)
        }
    }
}
