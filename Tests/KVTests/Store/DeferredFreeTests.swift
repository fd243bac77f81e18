// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVStateMachine
@testable import Raft

/// Nothing here runs between the commands, as when a member replays its log or is never idle.
@Suite struct `Memory that commands release` {
    private static let members = (0..<100).map {
        "\($0)".bytes + [UInt8](repeating: 7, count: 3000)
    }

    @Test(arguments: [
        ["ZUNIONSTORE target 1 source"], ["SUNIONSTORE target source", "DEL target"],
        ["SORT source ALPHA STORE target", "LTRIM target 0 0"],
        ["SUNIONSTORE target source", "PEXPIRE target 1"],
        [
            "SUNIONSTORE target source", "MOVE target 1",
            "EVAL redis.call('select',1)redis.call('flushdb') 0",
        ],
    ])
    func `is freed as fast as they release it`(lines: [String]) throws {
        let bench = StoreBench()
        _ = bench.apply(try KVCommand("SADD source".words + Self.members))
        let size = bench.store.datasetBytes
        for _ in 0..<15 {
            for line in lines {
                bench.now += 1
                #expect(bench.apply(try KVCommand(line.words), steps: 256).text == nil)
                #expect(bench.store.deferredBytes <= 3 * size)
            }
        }
        while bench.store.hasLeftovers { _ = bench.store.proceed(256) }
        #expect(bench.store.deferredBytes == 0)
    }

    @Test func `is freed in the middle of a script`() throws {
        let bench = StoreBench()
        _ = bench.apply(try KVCommand("SADD source".words + Self.members))
        let size = bench.store.datasetBytes
        let loop = "for i = 1, 15 do redis.call('SUNIONSTORE', 'target', 'source') end"
        _ = bench.apply(try KVCommand("EVAL", loop, "0"), steps: 256)
        #expect(bench.store.deferredBytes <= 2 * size)
    }

    @Test func `makes commands wait only while they release more than is freed`() {
        var pace = FreeingPace()
        // One large removal, then a small one, then another large one.
        let rounds = [
            (1000, 990), (990, 980), (1080, 1070), (1070, 980), (2980, 2500), (2500, 2000),
        ]
        #expect(
            rounds.map { pace.hasFreed(from: $0, to: $1) } == [
                true, true, false, true, false, true,
            ])
    }

    @Test func `does not delay a snapshot`() throws {
        var applier = Applier<KVStore>(())
        let context = ApplyContext(index: LogIndex(1), term: Term(1), now: .zero)
        for words in ["SADD a".words + Self.members, "FLUSHALL".words, "SET b 1".words] {
            _ = applier.machine.apply(try KVCommand(words), context)
        }
        var expected = ByteWriter()
        KVStore.write(applier.machine.capture(), to: &expected)
        let hasLeftovers = applier.machine.hasLeftovers
        let part = applier.capture(.begin) { _ in false }
        #expect(hasLeftovers && part?.progress == .done)
        #expect(
            (try? part?.bytes()).map { Array($0.suffix(expected.bytes.count)) } == expected.bytes)
    }
}
