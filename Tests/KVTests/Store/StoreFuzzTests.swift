// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftLua
import Testing

@testable import KVStateMachine

extension StoreBench {
    /// The same store, whose endless scripts end within a moment.
    func withShortScripts(in version: MachineVersion = KVStore.machineVersions.upperBound)
        -> StoreBench
    {
        self.version = version
        store.scripting.machine = ScriptMachine(LuaLimits(steps: 20_000, memory: 1 << 20))
        return self
    }

    fileprivate static func furnished() throws -> StoreBench {
        let bench = StoreBench().withShortScripts()
        for words in CommandFuzzer.furnishing {
            #expect(bench.apply(try KVCommand(words)).text == nil)
        }
        return bench
    }

    fileprivate func restored() throws -> StoreBench {
        let other = try StoreBench(restoring: captured).withShortScripts()
        other.index = index
        return other
    }
}

@Suite struct `Whatever a store is given` {
    @Test func `a script chooses alike in another database, whoever has taken a snapshot`() throws {
        let fill = "redis.call('select', 1) for i = 1, 300 do redis.call('sadd', 's', i) end"
        let choose = "redis.call('select', 1) return redis.call('srandmember', 's', 5)"
        let choices = try [false, true].map { restores in
            var bench = StoreBench()
            _ = try bench.run("EVAL", fill.bytes, "0".bytes)
            _ = try bench.run("SET x 1")
            if restores { bench = try bench.restored() }
            return try (0..<2).map { _ in try bench.run("EVAL", choose.bytes, "0".bytes) }
        }
        #expect(choices[0] == choices[1] && choices[0][0] != choices[0][1])
    }

    @Test(.slow) func `an altered snapshot is refused, or is a sound store`() throws {
        let tokens: [[UInt8]] = [[0], [255], [255, 255, 255, 255, 127], [255, 255, 0, 0, 0]]
        for seed in FuzzingRounds(2) {
            var fuzzer = CommandFuzzer(seed: seed)
            let bench = try StoreBench.furnished()
            // Most bytes of the large values are text, in which nothing can go wrong.
            if !fuzzer.chance(5) {
                try bench.run("DEL list1 set1 hash1 sorted-set1 stream1 string1")
            }
            for _ in 0..<100 { _ = bench.apply(fuzzer.command()) }
            let sound = bench.captured
            for _ in 0..<200 {
                var bytes = sound
                repeat { bytes.alter(with: tokens, using: &fuzzer.random) } while fuzzer.chance(3)
                guard let restored = try? StoreBench(restoring: bytes) else { continue }
                restored.store._checkInvariants()
                try #require(restored.captured == bytes, "seed \(seed)")
            }
        }
    }
}
