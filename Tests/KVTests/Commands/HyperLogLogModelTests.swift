// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

/// A HyperLogLog that keeps one byte for each register, and encodes them one by one.
private struct PlainLog {
    var registers = [UInt8](repeating: 0, count: count)

    static let count = 16384

    init() {}

    /// Sets this many registers, at random places.
    init(filling filled: Int, upTo highest: UInt8, _ random: inout SplitMix64) {
        for _ in 0..<filled {
            registers[Int(random.next() % 16384)] = .random(in: 1...highest, using: &random)
        }
    }

    /// The encoded value, as it is stored in a key.
    var bytes: [UInt8] {
        let sparse = sparseCode
        // The last eight bytes of the header are Redis' cached cardinality. Their highest bit marks the cache as
        // invalid.
        var header = "HYLL".bytes + Array(repeating: 0, count: 12)
        header[4] = sparse == nil ? 0 : 1
        header[15] = 0x80
        return header + (sparse ?? denseCode)
    }

    var denseCode: [UInt8] {
        var code: [UInt8] = []
        for index in 0..<Self.count / 4 {
            let four = (0..<4).reduce(UInt32(0)) {
                $0 | UInt32(registers[4 * index + $1]) << UInt32(6 * $1)
            }
            for shift in [0, 8, 16] {
                code.append(UInt8(truncatingIfNeeded: four >> UInt32(shift)))
            }
        }
        return code
    }

    /// The sparse encoding; nil if it would be too long, or if a register exceeds 32, which it cannot represent.
    private var sparseCode: [UInt8]? {
        var code: [UInt8] = []
        var at = 0
        while at < Self.count {
            let value = registers[at]
            guard value <= 32, code.count < 3000 else { return nil }
            var end = at + 1
            while end < Self.count, registers[end] == value, value == 0 || end - at < 4 { end += 1 }
            let length = end - at - 1
            if value > 0 {
                code.append(0x80 | (value - 1) << 2 | UInt8(length))
            } else if length < 64 {
                code.append(UInt8(length))
            } else {
                code += [0x40 | UInt8(length >> 8), UInt8(length & 0xFF)]
            }
            at = end
        }
        return code
    }

    /// - Returns: Whether a register has changed.
    mutating func add(_ element: String) -> Bool {
        let hash = element.bytes.withView { $0.murmurHash(seed: 0xADC8_3B19) }
        let index = Int(hash % UInt64(Self.count))
        let rest = hash >> 14 | 1 << 50
        let run = UInt8(rest.trailingZeroBitCount + 1)
        guard run > registers[index] else { return false }
        registers[index] = run
        return true
    }

    var estimate: KVReply {
        var histogram = RegisterHistogram()
        for register in registers { histogram.add(register, times: 1) }
        return .integer(histogram.estimate)
    }

    /// Encodings that only other programs write: dense whatever the size, and sparse with one opcode for each register.
    var foreignValues: [[UInt8]] {
        let cache: [UInt8] = [0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0]
        let dense = "HYLL".bytes + [0] + cache + denseCode
        guard registers.allSatisfy({ $0 <= 32 }) else { return [dense] }
        return [
            dense,
            "HYLL".bytes + [1] + cache + registers.map { $0 == 0 ? 0 : 0x80 | ($0 - 1) << 2 },
        ]
    }
}

@Suite struct `HyperLogLogs store the same bytes as a plain implementation` {
    let kv = StoreBench()

    private func add(_ elements: [String], to model: inout PlainLog) throws -> Bool {
        let hasRisen = elements.map { model.add($0) }.contains(true)
        #expect(
            try kv.run("PFADD k " + elements.joined(separator: " ")) == .integer(hasRisen ? 1 : 0))
        return hasRisen
    }

    @Test(.slow) func `while they grow from sparse to dense`() throws {
        var (model, next) = (PlainLog(), 0)
        let batches =
            [1, 1, 5, 700, 900] + Array(repeating: 15, count: 10) + [1, 1, 3000, 1, 1, 1, 2]
        for count in batches {
            _ = try add((next..<next + count).map { "e\($0)" } + ["e\(next)"], to: &model)
            next += count
            #expect(try kv.ask("GET k") == .bytes(model.bytes), "after \(next) elements")
            #expect(try kv.ask("PFCOUNT k") == model.estimate)
        }
    }

    @Test(
        .slow,
        arguments: [(0, 1), (40, 33), (300, 32), (1690, 3), (6000, 51), (60_000, 1)]
            as [(Int, UInt8)])
    func `whatever encoding they had before`(filled: Int, highest: UInt8) throws {
        var random = SplitMix64(seed: UInt64(filled))
        let start = PlainLog(filling: filled, upTo: highest, &random)
        let other = PlainLog(filling: filled / 8, upTo: highest, &random)
        var union = start
        union.registers = zip(start.registers, other.registers).map(max)
        let unionBytes = union.bytes
        try kv.run("SET other", other.bytes)
        for value in [start.bytes] + start.foreignValues {
            var (model, expected) = (start, value)
            try kv.run("SET k", value)
            #expect(try kv.ask("PFCOUNT k") == start.estimate)
            #expect(try kv.ask("PFCOUNT k other") == union.estimate)
            try kv.run("DEL union")
            try kv.run("PFMERGE union k other")
            #expect(try kv.ask("GET union") == .bytes(unionBytes))
            for _ in 0..<testSize(quick: 3, full: 60) {
                if try add(["\(random.next())"], to: &model) { expected = model.bytes }
                #expect(try kv.ask("GET k") == .bytes(expected))
            }
        }
        kv.store._checkInvariants()
    }

    @Test(.slow) func `when one element makes a dense value short enough to be sparse`() throws {
        var model = PlainLog()
        _ = model.add("x")
        let index = try #require(model.registers.firstIndex { $0 > 0 })
        let value = model.registers[index]
        model.registers.replaceSubrange(index - 1...index + 1, with: [value, 0, value])
        // Alternating registers at the other end take one byte each.
        var next = index > 8192 ? 0 : 12_000
        for offset in 0..<2990 { model.registers[next + offset] = 1 + UInt8(offset % 2) }
        next += 2990
        while model.bytes[4] == 1 {
            model.registers[next] = 1 + UInt8(next % 2)
            next += 1
        }
        try kv.run("SET k", model.bytes)
        _ = try add(["x"], to: &model)
        #expect(model.bytes[4] == 1)
        #expect(try kv.ask("GET k") == .bytes(model.bytes))
    }

    @Test func `and a count is never that of another database`() throws {
        // These eight bytes make the digest ignore the eight that follow them.
        let mask = (0..<8).map {
            UInt8(truncatingIfNeeded: (17 &* 0xA076_1D64_78BD_642F as UInt64) >> (8 * $0))
        }
        let values = [0, 1].map { (byte: UInt8) in
            HyperLogLog.denseHeader + mask + Array(repeating: byte, count: 8)
                + Array(repeating: 0, count: HyperLogLog.denseBytes - 32)
        }
        #expect(values[0].withView { ValueDigest($0) } == values[1].withView { ValueDigest($0) })
        kv.countsEntries = false
        for (database, value) in values.enumerated() {
            _ = kv.apply(try KVCommand("SET k".words + [value], database: UInt8(database)))
        }
        let counts = try [0, 1].map { try KVCommand("PFCOUNT k".words, database: $0) }
        let expected = counts.map { kv.apply($0) }
        #expect(expected[0] != expected[1])
        #expect(counts.map { kv.store.answer($0) } == expected)
    }

    @Test func `and a count is never that of an earlier value`() throws {
        kv.countsEntries = false
        for count in 1...3 {
            try kv.run("PFADD k \(count)")
            #expect(try kv.ask("PFCOUNT k") == .integer(Int64(count)))
            #expect(try kv.ask("PFCOUNT k") == .integer(Int64(count)))
        }
        try kv.run("APPEND k x")
        #expect(try kv.ask("PFCOUNT k").text == "INVALIDOBJ Corrupted HLL object detected")
    }
}
