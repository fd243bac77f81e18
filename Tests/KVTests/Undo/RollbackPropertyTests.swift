// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

/// Two stores get the same commands. Only one also gets scripts and transactions that a limit stops.
private final class Twins {
    let disk: ValueDisk
    let reference = StoreBench()
    let subject: StoreBench
    var fuzzer: CommandFuzzer
    private let seed: UInt64
    private(set) var undoneCount = 0

    /// Calls the commands in its arguments over and over. Each follows the number of its words.
    private static let script = """
        while true do
            local i = 1
            while i <= #ARGV do
                redis.pcall(unpack(ARGV, i + 1, i + ARGV[i]))
                i = i + ARGV[i] + 1
            end
        end
        """
    private static let names = (0..<90).map {
        "\($0)" + String(repeating: "z", count: 40 + $0 % 5 * 30)
    }
    private static let furnishing: [[[UInt8]]] = {
        let pairs = names.enumerated().map { "\($0 % 40) \($1)" }.joined(separator: " ")
        let doubles = names.map { "\($0) \($0)" }.joined(separator: " ")
        let lines = [
            "RPUSH list1 \(pairs)", "SADD set1 \(pairs)", "ZADD sorted-set1 \(pairs)",
            "HSET hash1 \(doubles)", "HSETEX hash2 PX 900 FIELDS 90 \(doubles)",
            "PEXPIRE list1 9000",
            "SETRANGE string2 9000 end", "FT.CREATE hashes PREFIX 1 hash SCHEMA 0 TAG 2 TAG",
            "FT.CREATE documents ON JSON PREFIX 1 json SCHEMA $.a AS a NUMERIC",
        ]
        return ["FLUSHDB".words] + CommandFuzzer.furnishing + lines.map(\.words)
    }()
    /// Writes that random arguments rarely make, because they have to fit the data.
    private static let fitting = """
        APPEND string2 tail|SETRANGE string2 8990 across-the-end|SETBIT string2 77 1|PEXPIRE string2 5000|SET string2 short
        LTRIM list1 3 -40|LTRIM list1 0 1|LSET list1 7 x|PERSIST list1|ZREMRANGEBYRANK sorted-set1 5 -3|ZPOPMIN sorted-set1 9
        ZINCRBY sorted-set1 1 \(names[7])|ZREMRANGEBYRANK sorted-set1 0 -1|SPOP set1 50|HSET hash1 0 9|HDEL hash1 2 1
        HPERSIST hash1 FIELDS 1 1|HDEL hash2 \(names[3])|HSET hash9 0 9|XADD stream1 MAXLEN 30 * a b|XACK stream1 a 0-1
        JSON.SET json1 $.a 9|JSON.ARRPOP json1 $.b 3|MOVE list1 1|SELECT 1|SWAPDB 0 1|FLUSHDB|FLUSHALL|PUBLISH a b
        RENAME sorted-set1 list1|FT.SEARCH hashes *|FT.DROPINDEX hashes DD|FUNCTION FLUSH|SCRIPT FLUSH
        """.split { $0 == "|" || $0 == "\n" }.map { String($0).words }
    private static let queries =
        [
            "FT.SEARCH hashes * NOCONTENT", "FT.SEARCH hashes @0:{9}",
            "FT.SEARCH hashes @2:{2} NOCONTENT",
        ].map(\.words) + [["FT.SEARCH", "documents", "@a:[1 2]", "NOCONTENT"].map(\.bytes)]

    init(seed: UInt64, isCold: Bool) {
        (self.seed, fuzzer, disk) = (seed, CommandFuzzer(seed: seed), ValueDisk())
        subject = isCold ? StoreBench(on: disk) : StoreBench()
    }

    func furnish() throws { for words in Self.furnishing { both(try KVCommand(words)) } }

    func both(_ command: KVCommand) {
        let replies = [reference, subject].map { $0.apply(command, steps: 256) }
        #expect(replies[0] == replies[1], "seed \(seed): \(command)")
    }

    private func write() -> [[UInt8]] {
        fuzzer.chance(2)
            ? fuzzer.pick(Self.fitting)
            : fuzzer.words { $0.kind == .write && !$0.flags.contains(.noscript) }
    }

    func stopOne() throws {
        let steps = Int.random(
            in: 1000...(fuzzer.chance(6) ? 300_000 : 12_000), using: &fuzzer.random)
        both(ScriptSettings.command(steps: steps, memory: nil))
        both(fuzzer.command())
        for bench in [reference, subject] {
            bench.pass(20)
            bench.settle()
            _ = bench.store.news.takeMessages()
        }
        let calls = (0..<fuzzer.pick([1, 3, 8])).map { _ in write() }
        var command = try KVCommand(
            ["EVAL", Self.script, "0"].map(\.bytes) + calls.flatMap { ["\($0.count)".bytes] + $0 })
        var earlier: [KVCommand] = []
        if fuzzer.chance(2) {
            earlier = (0..<6).compactMap { _ in try? KVCommand(write()) }
            command = KVCommand(atomically: earlier + [command, try KVCommand("SET", "late", "1")])
        }
        let note: Comment = "seed \(seed): \(earlier) \(calls.map { try? KVCommand($0) })"
        let seen = CommandObservation(command, on: subject, steps: fuzzer.pick([1, 7, 256]))
        let expected = CommandObservation(try KVCommand("DBSIZE"), on: reference, steps: nil)
        try #require(seen.reply.text?.hasSuffix("nothing changed") == true, note)
        #expect(seen.events == expected.events && subject.store.news.takeMessages().isEmpty, note)
        // As after any error, the script stays cached.
        both(try KVCommand("SCRIPT", "FLUSH"))
        try #require(subject.stateHash == reference.stateHash, note)
        for words in Self.queries {
            #expect(try subject.read(words) == reference.read(words), note)
        }
        undoneCount += 1
    }
}

struct RollbackPropertyTests {
    @Test(.slow, arguments: 1...UInt64(testSize(quick: 4, full: 100)))
    func `a stopped script or transaction leaves no trace in data, indexes, events or snapshots`(
        seed: UInt64
    ) throws {
        let twins = Twins(seed: seed, isCold: seed % 2 == 0)
        let plainDisk = ValueDisk()
        for _ in 0..<3 {
            try twins.furnish()
            for _ in 0..<12 { try twins.stopOne() }
            let expected = try twins.reference.takeSnapshot(to: plainDisk)
            let found = try twins.subject.takeSnapshot(to: twins.disk, steps: 3) {
                try twins.stopOne()
            }
            #expect(try twins.disk.content(of: found) == plainDisk.content(of: expected))
            #expect(twins.subject.captured == twins.reference.captured)
            twins.subject.store._checkInvariants()
        }
        #expect(twins.undoneCount > 40)
    }
}
