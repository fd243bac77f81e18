// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import RaftSimulation
import Testing

@testable import KVStateMachine
@testable import Raft

/// Cold collections whose members are too long to be kept in memory, and sorted sets that are larger than the cache.
struct LongMemberTests {
    private let disk = ValueDisk()
    private let plain = StoreBench()
    private let bench: StoreBench

    init() { bench = StoreBench(on: disk) }

    /// Members differ only at their ends, and some are the beginning of others.
    private func member(_ number: Int, length: Int = 3000) -> [UInt8] {
        Array(repeating: UInt8(ascii: "m"), count: number % 7 == 0 ? 120 + number : length)
            + (number % 7 == 0 ? [] : "\(number)".bytes)
    }

    private func apply(_ words: [[UInt8]]) throws {
        let command = try KVCommand(words)
        #expect(bench.apply(command, steps: 256) == plain.apply(command))
        bench.settle()
    }

    private func fill(_ count: Int = 100) throws {
        for number in (0..<count).map({ $0 * 37 % count }) {
            try apply("ZADD z 1".words + [member(number)])
            try apply("SADD s".words + [member(number)])
            try apply("HSET h".words + [member(number), "v".bytes])
        }
    }

    private func expectEqualReads() throws {
        for number in 0..<110 {
            for line in ["ZRANK z", "ZSCORE z", "SISMEMBER s", "HGET h"] {
                let words = line.words + [member(number)]
                #expect(try bench.read(words) == plain.read(words), "\(line) \(number)")
            }
        }
    }

    @Test(.slow)
    func `long members take no memory while they are cold, and are found all the same`()
        throws
    {
        try fill()
        #expect(bench.store.statistics.allocatedBytes < plain.store.statistics.allocatedBytes / 4)
        let blocking = disk.statistics.blockingLoads
        try expectEqualReads()
        #expect(disk.statistics.blockingLoads == blocking)
        try bench.takeSnapshot(to: disk, steps: 256)
        try disk.load(into: bench)
        try expectEqualReads()
        for number in stride(from: 0, to: 100, by: 3) {
            try apply("ZREM z".words + [member(number)])
        }
        #expect(bench.stateHash == plain.stateHash)
        bench.store._checkInvariants()
    }

    @Test(.slow, arguments: [MachineVersion(14), 15])
    func `a manifest has whole first keys as long as an older release may open it`(
        version: MachineVersion
    ) throws {
        (bench.version, plain.version) = (version, version)
        try fill(30)
        let snapshot = try bench.takeSnapshot(to: disk, steps: 256)
        let isShort = try #require(snapshot.manifestBytes) < snapshot.byteCount / 5
        #expect(isShort == (version == 15))
        try disk.load(into: bench)
        try expectEqualReads()
    }

    @Test(.slow) func `restoring a sorted set reads it a fixed number of times`() throws {
        func reads(members count: Int) throws -> Int {
            let (source, target, restored) = (StoreBench(), ValueDisk(), StoreBench())
            let pairs = (0..<count).flatMap {
                ["\($0 % 50)".bytes, member(7 * $0 + 1, length: 400)]
            }
            _ = source.apply(try KVCommand("ZADD z".words + pairs))
            try source.takeSnapshot(to: target, steps: 256)
            try target.load(into: restored)
            defer { #expect(restored.stateHash == source.stateHash) }
            #expect(try restored.read("ZSCORE z".words + [member(8, length: 400)]) == .double(1))
            return target.disk.count(of: .read)
        }
        #expect(try reads(members: 2000) < 6 * reads(members: 500))
    }

    @Test(.slow, arguments: [false, true])
    func `a large hash is restored only if its field TTLs are consistent`(isAltered: Bool) throws {
        let (source, target, restored) = (StoreBench(), ValueDisk(), StoreBench())
        for number in 0..<500 {
            let expiry = number % 5 == 0 ? "" : "EXAT \(4_000_000_000 + number % 9) "
            let words = "HSETEX h \(expiry)FIELDS 1 f\(number)".words + [member(1, length: 400)]
            _ = source.apply(try KVCommand(words))
        }
        let fields = try #require(
            "h".bytes.withUnsafeBytes {
                source.store.databases.first.entry(of: Key(ByteView($0)))?.tree?.secondary
            }
        )
        if isAltered {
            "f1".bytes.withUnsafeBytes { name in
                withUnsafeBytes(of: UInt64(1).bigEndian) { deadline in
                    ExpiringFields.key(byName: ByteView(name)).withView {
                        _ = fields.put($0, ByteView(deadline))
                    }
                }
            }
        }
        try source.takeSnapshot(to: target, steps: 256)
        do {
            try target.load(into: restored)
            #expect(!isAltered && restored.stateHash == source.stateHash)
        } catch {
            #expect(isAltered && "\(error)".contains("distinct fields"), "\(error)")
        }
    }

    @Test func `a damaged index of a sorted set is rebuilt`() throws {
        for number in 0..<20 { try apply("ZADD z 1".words + [member(number)]) }
        try bench.takeSnapshot(to: disk, steps: 256)
        let index = try #require(
            "z".bytes.withUnsafeBytes {
                bench.store.databases.first.entry(of: Key(ByteView($0)))?.tree?.secondary
            })
        index.elements.visitRuns(0..<1) { node, _ in
            guard let address = node.run?.address else { return false }
            disk.disk.flipBit(ValueDirectory.path(address.file), at: Int(address.offset))
            return false
        }
        #expect(bench.store.removeUnreadableValues().isEmpty && !disk.directory.suspects.isEmpty)
        bench.settle()
        try expectEqualReads()
        bench.store._checkInvariants()
    }
}
