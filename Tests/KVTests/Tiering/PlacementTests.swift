// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import RaftSimulation
import SwiftRaftLua
import Testing

@testable import KVStateMachine
@testable import Raft

/// A store whose values are cold behaves like one that has them all in memory.
struct PlacementTests {
    @Test(arguments: quickSample(CommandScenarios.groups))
    func `every command gives the same reply, state and events, and waits for its values`(
        group: String
    )
        throws
    {
        let size = ScenarioBench.Size(count: 150, padding: 100)
        let disk = ValueDisk()
        let plain = try ScenarioBench(size, stepsAtOnce: 64)
        let tiered = try ScenarioBench(size, stepsAtOnce: 64, on: StoreBench(on: disk))
        for (number, (line, id)) in CommandScenarios.inGroup(group).enumerated() {
            let words = try plain.prepare(line)
            _ = try tiered.prepare(line)
            tiered.bench.settle()
            #expect(tiered.bench.store.allocator.cache?.cachedBytes == 0)
            let blockingLoads = disk.statistics.blockingLoads
            if id.kind == .read, !id.isScript, !line.contains("RAND") {
                #expect(try tiered.bench.read(words) == plain.bench.read(words), "\(line)")
                tiered.bench.settle()
            }
            let route = CommandRoute.allCases[number % 3]
            let command = try route.command(words, id, in: 0) ?? KVCommand(words)
            let expected = CommandObservation(command, on: plain.bench, steps: 256)
            let found = CommandObservation(command, on: tiered.bench, steps: 256)
            #expect(found.reply == expected.reply, "\(line)")
            #expect(
                found.stateHash == expected.stateHash && found.events == expected.events, "\(line)")
            #expect(disk.statistics.blockingLoads == blockingLoads, "\(line)")
            tiered.bench.store._checkInvariants()
        }
    }

    @Test func `hashes whose fields all expire share an empty page, but not its changes`() throws {
        let bench = StoreBench(on: ValueDisk())
        for key in ["a", "b", "c"] {
            try bench.run("HSETEX \(key) EX 99 FIELDS 1 timed \(key)")
            if key != "c" { try bench.run("HSET \(key) lasting \(key)") }
        }
        try bench.run("HSETEX d EX 99 FIELDS 1 timed d")
        let roots = ["c", "d"].map { key in
            key.bytes.withView {
                bench.store.databases.first.storedEntry(Key($0))?.tree.map {
                    ObjectIdentifier($0.root)
                }
            }
        }
        #expect(roots[0] != nil && roots[0] == roots[1])
        try bench.run("HSET c lasting c")
        let values = try ["a", "b", "c", "d"].map { try bench.ask("HGET \($0) lasting") }
        #expect(values == [.text("a"), .text("b"), .text("c"), .null])
        bench.store._checkInvariants()
    }

    @Test(.slow, arguments: [(0, 1), (0, 2), (6000, 3), (40_000, 4)] as [(Int, UInt64)])
    func `random commands, snapshots, restarts and compactions leave the same state`(
        cacheBytes: Int, seed: UInt64
    ) throws {
        try Self.compareRandomRuns(cacheBytes: cacheBytes, seed: seed, count: 400)
        for more in 1..<UInt64(ScenarioBench.Size.factor == 1 ? 1 : 12) {
            try Self.compareRandomRuns(cacheBytes: cacheBytes, seed: seed + 4 * more, count: 1000)
        }
    }

    /// A command that meets damage has to run to its end, after which the member discards the state.
    @Test(.slow) func `commands survive values that cannot be read`() throws {
        let disk = ValueDisk()
        let bench = StoreBench(on: disk)
        for words in Self.furnishing { _ = bench.apply(try KVCommand(words)) }
        try bench.takeSnapshot(to: disk, steps: 256)
        for name in disk.fileNames { disk.disk.makeUnreadable("values/\(name)", 0..<1 << 20) }
        var (fuzzer, failures) = (CommandFuzzer(seed: 5), 0)
        for _ in 0..<(ScenarioBench.Size.factor == 1 ? 600 : 60_000) {
            bench.store.scripting.machine = ScriptMachine(LuaLimits(steps: 5000))
            let words = fuzzer.words { $0.kind == .read || $0.kind == .write }
            guard let command = try? KVCommand(words) else { continue }
            _ = bench.apply(command)
            guard disk.files.hasFailed || bench.store.count < 10 else { continue }
            failures += disk.files.hasFailed ? 1 : 0
            disk.directory.clearSuspects()
            try disk.load(into: bench)
        }
        #expect(failures > 50)
    }

    @Test func `the purge of hash fields ends when their values cannot be read`() throws {
        let disk = ValueDisk()
        let bench = StoreBench(on: disk)
        let pairs = (0..<300).map { "field\($0) \(String(repeating: "v", count: 50))" }
        try bench.run("HSET h kept 1")
        try bench.run("HSETEX h PX 100 FIELDS 300 \(pairs.joined(separator: " "))")
        try bench.takeSnapshot(to: disk, steps: 256)
        try disk.load(into: bench)
        for name in disk.fileNames { disk.disk.makeUnreadable("values/\(name)", 0..<1 << 20) }
        bench.now += 1000
        _ = bench.apply(try KVCommand("SET k v".words))
        #expect(disk.files.hasFailed)
    }

    @Test func `the keys of unreadable values can be removed, and only those`() throws {
        let disk = ValueDisk()
        let (bench, plain) = (StoreBench(on: disk), StoreBench())
        let members = (0..<400).map { "\($0) member\($0)" }.joined(separator: " ")
        try bench.run("ZADD set\u{1B} \(members)")
        try bench.run("SET string value")
        try bench.takeSnapshot(to: disk, steps: 256)
        let damaged = disk.fileNames
        for bench in [bench, plain] { try bench.run("RPUSH kept \(members)") }
        try bench.takeSnapshot(to: disk, steps: 256)
        for name in damaged { disk.disk.makeUnreadable("values/\(name)", 0..<1 << 20) }
        #expect(
            bench.store.removeUnreadableValues().sorted() == [
                #"database 0, key "set\x1b""#, #"database 0, key "string""#,
            ])
        #expect(bench.store.count == 1 && !disk.files.hasFailed)
        #expect(try bench.read("LRANGE kept 0 -1".words) == plain.read("LRANGE kept 0 -1".words))
    }

    private static func compareRandomRuns(cacheBytes: Int, seed: UInt64, count: Int) throws {
        let (disk, plainDisk) = (ValueDisk(cacheBytes: cacheBytes), ValueDisk())
        let (plain, tiered) = (StoreBench(), StoreBench(on: disk))
        // Scripts that loop end soon.
        func limitScripts() {
            for bench in [plain, tiered] {
                bench.store.scripting.machine = ScriptMachine(LuaLimits(steps: 50_000))
            }
        }
        var fuzzer = CommandFuzzer(seed: seed)
        func apply(_ command: KVCommand) {
            for bench in [plain, tiered] { bench.now += 7 }
            let expected = CommandObservation(command, on: plain, steps: nil)
            let found = CommandObservation(command, on: tiered, steps: fuzzer.pick([3, 256]))
            #expect(found.reply == expected.reply, "seed \(seed): \(command)")
            #expect(
                found.stateHash == expected.stateHash && found.events == expected.events,
                "seed \(seed): \(command)")
        }
        limitScripts()
        var loads = 0
        for step in 0..<count {
            if step % 200 == 0 { for words in furnishing { apply(try KVCommand(words)) } }
            apply(fuzzer.command())
            tiered.settle()
            let words = fuzzer.words { $0.kind == .read && !$0.name.description.contains("rand") }
            if (try? KVCommand(words)) != nil {
                let text = words.map { String(decoding: $0.prefix(30), as: UTF8.self) }
                #expect(try tiered.read(words) == plain.read(words), "seed \(seed): \(text)")
            }
            guard step % 100 == 99 else { continue }
            tiered.compact()
            let expected = try plain.takeSnapshot(to: plainDisk)
            let isRestarting = step % 200 == 99
            let found = try tiered.takeSnapshot(to: disk, steps: 3) {
                if !isRestarting { apply(fuzzer.command()) }
                tiered.settle()
            }
            #expect(found == expected, "seed \(seed)")
            #expect(try disk.content(of: found) == plainDisk.content(of: expected), "seed \(seed)")
            tiered.store._checkInvariants()
            guard isRestarting else { continue }
            loads += Int(disk.statistics.loadTimes.count)
            try disk.load(into: tiered)
            try plainDisk.load(into: plain, isTiered: false)
            limitScripts()
        }
        #expect(loads > 10)
    }

    /// The fuzzer's data, with collections of several runs.
    private static let furnishing: [[[UInt8]]] = {
        let names = (0..<120).map { "\($0)" + String(repeating: "z", count: 40 + $0 % 5 * 30) }
        let pairs = names.enumerated().map { "\($0 % 40) \($1)" }.joined(separator: " ")
        let doubles = names.map { "\($0) \($0)" }.joined(separator: " ")
        let lines =
            ["RPUSH list1 \(pairs)", "SADD set1 \(pairs)", "ZADD sorted-set1 \(pairs)"]
            + ["HSET hash1 \(doubles)", "HSETEX hash2 PX 900 FIELDS 120 \(doubles)"]
            + names.prefix(60).enumerated().map { "XADD stream1 \(50 + $0)-1 a \($1)" }
            + ["XREADGROUP GROUP a b COUNT 80 STREAMS stream1 >"]
        return CommandFuzzer.furnishing + lines.map(\.words)
    }()
}
