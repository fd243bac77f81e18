// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
import KVStateMachine
import Raft
import Testing

/// Members of different programs apply one log side by side, so what a command does in a machine version stays for ever.
///
/// `Logs` has a file for each version, written by the program that brought it: commands as they stand in a log, each with a
/// checksum of its reply and of the state's hash behind it. Who makes this test fail needs a new version, not a new file.
@Suite struct `Logs of earlier programs` {
    private static let folder = URL(filePath: #filePath).deletingLastPathComponent().appending(
        path: "Logs")
    private static let newest = KVStore.machineVersions.upperBound

    @Test(arguments: KVStore.functionVersion.rawValue...newest.rawValue)
    func `give the same replies and the same states`(number: UInt32) throws {
        let file = Self.folder.appending(path: "version-\(number).commands")
        guard let bytes = try? Data(contentsOf: file) else {
            try #require(number == Self.newest.rawValue, "\(file.path) is gone")
            try Data(Self.record()).write(to: file)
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
        bench.now += 7
        var writer = ByteWriter()
        bench.apply(command).write(to: &writer)
        writer.write(bench.stateHash ?? 0)
        // Commands are refused by it.
        if version >= KVStore.dataLimitVersion { writer.write(Int64(bench.store.datasetBytes)) }
        let bytes = writer.bytes
        return CRC32C.checksum(bytes.span.bytes)
    }

    private static func record() throws -> [UInt8] {
        let bench = StoreBench().withShortScripts()
        var fuzzer = CommandFuzzer(seed: UInt64(newest.rawValue))
        var writer = ByteWriter()
        for _ in 0..<5 {
            let furnishing = try (["FLUSHALL".words] + CommandFuzzer.furnishing).map {
                try KVCommand($0)
            }
            for command in furnishing + (0..<600).map({ _ in fuzzer.command() }) {
                var its = ByteWriter()
                command.write(to: &its)
                writer.write(counted: its.bytes)
                writer.write(outcome(of: command, on: bench, in: newest))
            }
        }
        return writer.bytes
    }
}
