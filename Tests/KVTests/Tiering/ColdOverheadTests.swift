// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Testing

@testable import KVStateMachine
@testable import Raft

/// The limit on keys protects the process only if a cold collection takes about the memory that it is counted with.
struct ColdOverheadTests {
    @Test(
        .slow, arguments: ["ZADD k # @", "ZADD k -# @", "SADD k @", "XADD k * f @"],
        [100, 520, 800])
    func `a cold collection takes little more memory than the limit on keys counts`(
        line: String, size: Int
    ) throws {
        let (written, restored) = (StoreBench(on: ValueDisk(cacheBytes: 4096)), StoreBench())
        let (source, backup) = (StoreBench(), ValueDisk(cacheBytes: 4096))
        for number in 0..<400_000 / size {
            let element = "\(number)" + String(repeating: "x", count: size)
            let words = line.replacing("#", with: "\(number)").replacing("@", with: element).words
            for bench in [written, source] { _ = bench.apply(try KVCommand(words)) }
        }
        try source.takeSnapshot(to: backup, steps: 256, versions: Versions(machine: source.version))
        try backup.load(into: restored)
        for bench in [written, restored] {
            bench.settle()
            let used = bench.store.databases.first.shards[0].allocator.nodeBytes
            let counted = bench.store.keyBytes
            #expect(used < counted * 5 / 4)
        }
    }
}
