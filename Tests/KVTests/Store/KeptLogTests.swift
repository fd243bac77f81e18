// SPDX-License-Identifier: Apache-2.0

import Foundation
import KVStateMachine
import Raft
import Testing

/// Members of different programs apply one log side by side, so what a command does in a machine version stays for ever.
///
/// `Logs` has a file for each version, written by the program that brought it: commands as they stand in a log, each with a
/// checksum of its reply and of the state's hash behind it. Who makes this test fail needs a new version, not a new file.
@Suite struct `Logs of earlier programs` {
    private static let folder = URL(filePath: #filePath).appending(path: "../../Logs").standardized
    private static let newest = KVStore.machineVersions.upperBound

    @Test(arguments: StoreFeature.functions.version.rawValue...newest.rawValue)
    func `give the same replies and the same states`(number: UInt32) throws {
        try Self.replay("version-\(number)", in: number) {
            try Self.record(Self.randomCommands())
        }
    }

    @Test(arguments: StoreFeature.sharding.version.rawValue...newest.rawValue, ShardedLog.allCases)
    func `give the same replies, states and snapshots in a sharded cluster`(
        number: UInt32, log: ShardedLog
    ) throws {
        try Self.replay("version-\(number)-\(log.rawValue)", in: number) {
            let bench: StoreBench = StoreBench().withShortScripts()
            var writer: ByteWriter = ByteWriter()
            for command in try log.record() {
                writer.write(counted: command.bytes)
                writer.write(Self.outcome(of: command, on: bench, in: Self.newest))
            }
            return writer.bytes
        }
    }

    @Test(arguments: StoreFeature.search.version.rawValue...newest.rawValue)
    func `give the same replies and states with documents and indexes`(number: UInt32) throws {
        try Self.replay("version-\(number)-search", in: number) {
            try Self.record(SearchLog.commands(seed: UInt64(number)))
        }
    }

    @Test(arguments: StoreFeature.crossGroupTransactions.version.rawValue...newest.rawValue)
    func `give the same replies, states and snapshots with transactions across groups`(
        number: UInt32
    ) throws {
        try Self.replay("version-\(number)-transactions", in: number) {
            let bench = try TransactionBench(.none)
            for (home, other) in [("a", "b"), ("b", "a")] {
                try bench.run(.multi("RPUSH \(home) x y z", "RPUSH \(other) x"), as: .named(home))
                try bench.run(.line("LMOVE \(home) \(other) LEFT LEFT"), as: .stamp(1))
                try bench.run(.line("BLPOP {\(home)}none \(other) 0"))
                try bench.run(
                    .script("redis.call('INCR', '{\(other)}n')", keys: "\(home) \(other)"))
                try bench.run(.multi("DEL \(home)", watching: [(other, UInt64(0))]))
            }
            try bench.one("PEXPIRE b 10")
            var open = try bench.attempt(.line("MSET a 1 b 1"))
            try open.prepare()
            try bench["b"].apply(
                KVCommand("DEL", "b").routed(bench["b"].route("b".slot).spanning, chain: 3))
            try open.abort(1)
            return Self.record(bench["b"].log)
        }
    }

    /// - Parameter record: Gives the contents of the file if the newest version has none yet.
    private static func replay(_ name: String, in number: UInt32, record: () throws -> [UInt8])
        throws
    {
        let file = Self.folder.appending(path: "\(name).commands")
        guard let bytes = try? Data(contentsOf: file) else {
            try #require(number == Self.newest.rawValue, "\(file.path) is gone")
            try Data(record()).write(to: file)
            Issue.record("a new machine version: commit \(file.path)")
            return
        }
        let bench = StoreBench().withShortScripts(in: MachineVersion(number))
        var reader = ByteReader(Array(bytes))
        repeat {
            var its = ByteReader(try reader.readCounted())
            let command = try KVCommand(from: &its)
            let kept = try reader.read(UInt32.self)
            try #require(
                Self.outcome(of: command, on: bench, in: MachineVersion(number)) == kept,
                "entry \(bench.index): \(command)")
        } while reader.remaining > 0
    }

    private static func outcome(
        of command: KVCommand, on bench: StoreBench, in version: MachineVersion
    ) -> UInt32 {
        bench.now += GroupBench.interval
        var writer = ByteWriter()
        bench.apply(command).write(to: &writer)
        writer.write(bench.stateHash ?? 0)
        // Commands are refused by it.
        if version >= StoreFeature.dataLimit.version {
            writer.write(Int64(bench.store.datasetBytes))
        }
        // The state's hash covers the slots and the map only by the commands that have changed them.
        if bench.store.isSharded { writer.write(raw: bench.captured) }
        let bytes = writer.bytes
        return CRC32C.checksum(bytes.span.bytes)
    }

    private static func randomCommands() throws -> [KVCommand] {
        var fuzzer = CommandFuzzer(seed: UInt64(newest.rawValue))
        let furnishing = try (["FLUSHALL".words] + CommandFuzzer.furnishing).map {
            try KVCommand($0)
        }
        return (0..<5).flatMap { _ in furnishing + (0..<600).map { _ in fuzzer.command() } }
    }

    private static func record(_ commands: [KVCommand]) -> [UInt8] {
        let bench = StoreBench().withShortScripts()
        var writer = ByteWriter()
        for command in commands {
            var its = ByteWriter()
            command.write(to: &its)
            writer.write(counted: its.bytes)
            writer.write(outcome(of: command, on: bench, in: newest))
        }
        return writer.bytes
    }
}
