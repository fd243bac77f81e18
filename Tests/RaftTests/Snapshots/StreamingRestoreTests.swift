// SPDX-License-Identifier: Apache-2.0

import RaftSimulation
import Testing

@testable import Raft

@Suite struct `A reader that streams` {
    private func reader(_ bytes: [UInt8], failingFrom bad: Int = .max) -> ByteReader {
        ByteReader(
            streaming: ByteStream(count: bytes.count, bufferSize: 16) {
                $0.upperBound > bad ? nil : Array(bytes[$0])
            })
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func `behaves like a reader over an array, for old ranges and at the end too`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let bytes = (0..<400).map { _ in UInt8(truncatingIfNeeded: random.next()) }
        let steps = (0..<120).map { _ in (random.next(below: 5), Int(random.next(below: 40))) }
        func transcript(_ reader: ByteReader) -> [String] {
            var (reader, ranges) = (reader, [0..<0])
            return steps.map { kind, count in
                do throws(DecodingFailure) {
                    switch kind {
                    case 0: return "\(try reader.read(UInt8.self))"
                    case 1: return "\(try reader.read(UInt64.self))"
                    case 2: return "\(try reader.read(count: count))"
                    case 3: ranges.append(try reader.skip(count))
                    default: ranges.swapAt(count % ranges.count, ranges.count - 1)
                    }
                    let seen = reader.withBytes(in: ranges[ranges.count - 1]) { Array($0) }
                    return "\(seen) \(reader.position) \(reader.remaining)"
                } catch {
                    return "\(error)"
                }
            }
        }
        #expect(transcript(reader(bytes)) == transcript(ByteReader(bytes)))
    }

    @Test func `decodes Codable values, whose decoder moves backwards`() throws {
        struct Value: Codable, Equatable {
            var names: [String: [Int?]]
            var absent: String?
            var text: String
        }
        let names = (0..<30).map { ("a rather long name, number \($0)", [$0, nil, 1 << $0]) }
        let value = Value(names: Dictionary(uniqueKeysWithValues: names), text: "the end")
        var writer = ByteWriter()
        writer.encode(value)
        var reader = reader(writer.bytes)
        #expect(try reader.decode(Value.self) == value)
        try reader.finish()
    }

    @Test(arguments: [8, 50]) func `throws where its source is unreadable`(count: Int) throws {
        var reader = reader([UInt8](repeating: 1, count: 100), failingFrom: 20)
        _ = try reader.skip(16)
        #expect(throws: DecodingFailure.self) { try reader.read(count: count) }
    }
}

@Suite struct `Restoring from a snapshot file` {
    /// Reads blocks of one repeated byte without checking them, as a machine may that trusts the checksum.
    private struct Blocks: StateMachine {
        var sum = 0
        var largestBuffer = 0
        var keptReader: ByteReader?

        init(_ keepsReader: Bool) {}
        init(restoring reader: inout ByteReader, _ keepsReader: Bool) throws(DecodingFailure) {
            if keepsReader { keptReader = reader }
            while reader.remaining > 0 {
                let range = try reader.readCountedRange()
                sum += reader.withBytes(in: range) { Int($0[0]) }
                largestBuffer = max(largestBuffer, reader.bytes.count)
            }
        }
        mutating func apply(_ command: Int64, _: ApplyContext) -> Int64 { command }
        static func write(_ capture: Blocks, to writer: inout ByteWriter) {}
    }

    /// The last block is larger than the reader's buffer.
    private static let sizes = Array(repeating: 100_000, count: 7) + [300_000]
    private let identity = StorageRig.founding.identity

    /// A disk with snapshots at indexes 1 and 2, whose blocks repeat that number.
    private func disk() throws -> StorageDisk {
        let disk = StorageDisk()
        var store = SnapshotStore(fileSystem: disk, identity: identity)
        for index: UInt8 in [1, 2] {
            var body = ByteWriter()
            SessionTable().write(to: &body)
            for size in Self.sizes { body.write(counted: [UInt8](repeating: index, count: size)) }
            let last = LogEnd(term: Term(1), index: LogIndex(UInt64(index)))
            try store.begin(Origin(last: last, members: StorageRig.founding.origin.members))
            try store.append(body.bytes)
            _ = try store.finish()
        }
        return disk
    }

    private func load(
        _ disk: StorageDisk, keepsReader: Bool = false
    ) throws -> (machine: Blocks, damaged: [LogIndex]) {
        let loader = try SnapshotLoader(
            in: disk, of: identity, lastTrusted: nil, Applier<Blocks>.restoration(keepsReader))
        let restored = try #require(try loader.newest?.restored.get() as? Restored<Blocks>)
        return (restored.take().machine, loader.damage.map(\.index))
    }

    @Test func `holds only a small part of the file in memory`() throws {
        let machine = try load(disk()).machine
        #expect(machine.sum == 2 * Self.sizes.count)
        #expect(machine.largestBuffer <= 256 << 10)
    }

    @Test func `uses the previous snapshot if the end of the newest is corrupt`() throws {
        let disk = try disk()
        disk.flipBit(SnapshotStore.path(LogIndex(2)), at: 999_000)
        disk.dropCaches()
        let (machine, damaged) = try load(disk)
        #expect(machine.sum == Self.sizes.count && damaged == [LogIndex(2)])
    }

    @Test func `uses the previous snapshot if any read of the newest fails`() throws {
        let original = try disk()
        let counted = original.clone()
        _ = try load(counted)
        let reads = counted.count(of: .read) - original.count(of: .read)
        #expect(reads > 5)
        for number in 1...reads {
            let disk = original.clone()
            disk.fail(.read, number: number, with: .inputOutput)
            let (machine, damaged) = try load(disk)
            #expect(machine.sum == Self.sizes.count && damaged == [LogIndex(2)], "read \(number)")
        }
    }

    @Test func `gives a machine that keeps its reader one that needs no disk`() throws {
        let disk = try disk()
        var reader = try #require(try load(disk, keepsReader: true).machine.keptReader)
        disk.kill()
        for size in Self.sizes {
            let block = try reader.readCounted()
            #expect(block.count == size && block.last == 2)
        }
    }
}
