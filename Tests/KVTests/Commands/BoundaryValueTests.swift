// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import RESP
import Raft
import SwiftRaftRDB
import Testing

@testable import KVStateMachine

/// A trap fails these tests. The quick run takes a sample of the calls, and the long run takes all.
@Suite struct BoundaryValueTests {
    private static let groups: [CommandSpec.Group] = Set(CommandSpec.all.map(\.group)).subtracting([
        .transactions, .connection, .cluster,
    ]).sorted { $0.rawValue < $1.rawValue }

    private static func sample<Item>(_ items: [Item], from start: Int = 0) -> [Item] {
        let step = testSize(quick: 47, full: 1)
        return stride(from: start % step, to: items.count, by: step).map { items[$0] }
    }

    /// Fills the last database, from which each call gets fresh copies.
    private func furnished(_ bench: StoreBench) throws -> StoreBench {
        for words in BoundaryCommands.furnishing + BoundaryCommands.longValues {
            try #require(bench.apply(try KVCommand(words, database: 15)).text == nil)
        }
        return bench
    }

    private func copyKeys(of call: [String], on bench: StoreBench) throws {
        for key in Set(call).sorted() where BoundaryCommands.types.contains(where: key.hasPrefix) {
            _ = bench.apply(try KVCommand("COPY \(key) \(key) DB 0 REPLACE".words, database: 15))
        }
    }

    /// The gateway passes a read to the store without validating its arguments.
    private func readUnchecked(_ id: CommandID, _ words: [[UInt8]], on bench: StoreBench) {
        guard id.kind == .read, id.spec.wordCounts.contains(words.count) else { return }
        var writer = ByteWriter()
        for word in words.dropFirst() { writer.write(counted: word) }
        writer.bytes.withUnsafeBytes {
            _ = KVReply(bench.store.answer(id, $0, at: bench.now).found(in: bench.store))
        }
    }

    @Test(.slow, arguments: groups, 0...3)
    func `boundary arguments have the same effect in memory and in slices on cold values`(
        group: CommandSpec.Group, keys: Int
    ) throws {
        let (plain, cold) = try (furnished(StoreBench()), furnished(StoreBench(on: ValueDisk())))
        let ids = CommandID.all.filter {
            $0.spec.group == group && $0.kind != .gateway && $0.spec.isListed
        }
        for id in ids {
            let calls = BoundaryCommands.calls(of: id.spec, onKeys: keys)
            for (turn, call) in Self.sample(calls, from: Int(id.place) + 12 * keys).enumerated() {
                let words = call.map(\.bytes)
                readUnchecked(id, words, on: plain)
                guard let direct = try? KVCommand(words) else { continue }
                let script = ["EVAL", "return redis.pcall(unpack(ARGV))", "0"].map(\.bytes)
                let command = turn % 4 == keys ? try KVCommand(script + words) : direct
                for bench in [plain, cold] { try copyKeys(of: call, on: bench) }
                cold.settle()
                let isSame = plain.apply(command) == cold.apply(command, steps: 8)
                try #require(isSame && plain.stateHash == cold.stateHash, "\(command)")
            }
        }
        plain.store._checkInvariants()
        #expect(try StoreBench(restoring: plain.captured).stateHash == plain.stateHash)
    }

    @Test(.slow) func `the gateway keeps serving after boundary arguments to its own commands`() {
        for spec in CommandSpec.all where spec.kind == .gateway || spec.flags.contains(.blocking) {
            let harness = GatewayHarness()
            let observer = harness.connect()
            for call in Self.sample(BoundaryCommands.calls(of: spec, onKeys: 0), from: 3) {
                let client = harness.connect()
                client.send("*\(call.count)\r\n")
                client.send(call.map { "$\($0.utf8.count)\r\n\($0)\r\n" }.joined())
                harness.run()
                client.hangUp()
                #expect(observer.call("CLIENT UNPAUSE") == "+OK", "\(call.map { $0.prefix(30) })")
            }
        }
    }

    private static let uses = """
        DUMP k|SORT k ALPHA|SPOP k|ZINCRBY k 1 1|ZPOPMAX k|HTTL k FIELDS 1 1|HEXPIRETIME k FIELDS 1 1|HSCAN k 0|HDEL k 1
        XINFO STREAM k FULL|XINFO CONSUMERS k a|XPENDING k a - + 9|XREADGROUP GROUP a a CLAIM 0 STREAMS k >
        XAUTOCLAIM k a b 1 0|XADD k IDMP 1 2 * a 1|XTRIM k MAXLEN 0 DELREF|XGROUP DELCONSUMER k a a|XINFO GROUPS k
        """.split { "|\n".contains($0) }.map(String.init)

    @Test(
        .slow, arguments: ["list2", "set2", "hash0", "hash2", "sorted-set2", "stream0", "stream2"])
    func `a payload with a boundary value anywhere is refused or restores a usable value`(
        key: String
    ) throws {
        let source = try furnished(StoreBench())
        try copyKeys(of: [key], on: source)
        let sound = Array(try source.dump(key).dropLast(8))
        var payloads: [[UInt8]] = []
        for offset in 0..<sound.count - 2 {
            func replace(_ count: Int, with bytes: [UInt8]) {
                payloads.append(sound[..<offset] + bytes + sound.dropFirst(offset + count))
            }
            for byte: UInt8 in [0, 1, 255] { replace(1, with: [byte]) }
            for number in [Int64.min, -1, .max] {
                let bytes = withUnsafeBytes(of: number.littleEndian, Array.init)
                replace(8, with: bytes)
                // A length or a counter in its 64-bit form.
                replace(1, with: [0x81] + bytes.reversed())
            }
        }
        let bench = StoreBench()
        for payload in Self.sample(payloads) {
            var checksum = CRC64()
            checksum.update(payload[...])
            let signed = payload + withUnsafeBytes(of: checksum.value.littleEndian, Array.init)
            guard try bench.restore("k", signed, "REPLACE") == .ok else { continue }
            try #require(StoreBench(restoring: bench.captured).stateHash == bench.stateHash)
            for line in Self.uses { try bench.run(line) }
            bench.store._checkInvariants()
        }
    }
}
