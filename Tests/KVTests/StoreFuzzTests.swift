// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import RESP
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
        store.scriptMachine = ScriptMachine(LuaLimits(steps: 20_000, memory: 1 << 20))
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

    @Test func `commands do the same in one go as in parts and after snapshots`() throws {
        for seed in FuzzingRounds(10) {
            var fuzzer = CommandFuzzer(seed: seed)
            let whole = try StoreBench.furnished()
            var parted = try whole.restored()
            for _ in 0..<300 {
                let command = fuzzer.command()
                whole.now += fuzzer.pick([0, 0, 1, 40])
                parted.now = whole.now
                let replies = (
                    whole.apply(command), parted.apply(command, steps: fuzzer.pick([1, 3, 256]))
                )
                try #require(replies.0 == replies.1, "seed \(seed): \(command)")
                try #require(whole.stateHash == parted.stateHash, "seed \(seed): \(command)")
                // Commands are refused by it, and the hash does not cover it.
                let sizes = (whole.store.datasetBytes, parted.store.datasetBytes)
                try #require(sizes.0 == sizes.1, "seed \(seed): \(command)")
                if fuzzer.chance(100) { parted = try parted.restored() }
            }
            whole.store._checkInvariants()
            parted = try parted.restored()
            try #require(whole.captured == parted.captured, "seed \(seed)")
        }
    }

    @Test func `an altered snapshot is refused, or is a sound store`() throws {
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

    @Test func `altered requests are answered in whole replies, and others are served`() throws {
        let tokens = [
            "\r\n", "\n", "*", "$", "-1", "*0\r\n", "$0\r\n\r\n", "\"", "9999999999999999999",
        ].map(\.bytes)
        for seed in FuzzingRounds(3) {
            var fuzzer = CommandFuzzer(seed: seed)
            let harness = GatewayHarness()
            let bystander = harness.connect()
            bystander.send(CommandFuzzer.furnishing.flatMap(Self.request))
            _ = bystander.call()
            for _ in 0..<100 {
                // An endless script would have all its steps here.
                let commands = (0..<8).map { _ in fuzzer.words { $0.group != .scripting } }
                var bytes = commands.map { Self.stopsOthers($0) ? ["PING".bytes] : $0 }
                    .flatMap(Self.request)
                if fuzzer.chance(5) { bytes = "MULTI\r\n".bytes + bytes + "EXEC\r\n".bytes }
                while fuzzer.chance(2) { bytes.alter(with: tokens, using: &fuzzer.random) }
                let client = harness.connect()
                let cut = Int.random(in: bytes.indices, using: &fuzzer.random)
                for piece in [bytes[...cut], bytes[(cut + 1)...]]
                where !piece.isEmpty && !client.isClosed {
                    client.send(Array(piece))
                    harness.run()
                }
                var parser = ReplyParser()
                parser.append(client.receivedBytes)
                let text = String(decoding: bytes, as: UTF8.self).debugDescription
                #expect(throws: Never.self, "seed \(seed): \(text)") {
                    while try parser.next() != nil {}
                }
                try #require(parser.bufferedBytes == 0, "seed \(seed): \(text)")
                if !client.isClosed { client.hangUp() }
            }
            #expect(bystander.call("DEL nothing") == ":0", "seed \(seed)")
        }
    }

    /// True for `CLIENT KILL` and `CLIENT PAUSE`, whose purpose is that other clients are not served.
    private static func stopsOthers(_ words: [[UInt8]]) -> Bool {
        let name = words.prefix(2).map { String(decoding: $0, as: UTF8.self).lowercased() }
        return name == ["client", "kill"] || name == ["client", "pause"]
    }

    private static func request(_ words: [[UInt8]]) -> [UInt8] {
        "*\(words.count)\r\n".bytes + words.flatMap { "$\($0.count)\r\n".bytes + $0 + [13, 10] }
    }
}
