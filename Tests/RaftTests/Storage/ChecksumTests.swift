// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct `A checksum` {
    @Test func `is CRC32C, by the examples of RFC 3720`() {
        func checksum(_ bytes: [UInt8]) -> UInt32 { CRC32C.checksum(bytes, in: 0..<bytes.count) }
        #expect(checksum(Array("123456789".utf8)) == 0xE306_9283)
        #expect(checksum(Array(repeating: 0, count: 32)) == 0x8A91_36AA)
        #expect(checksum(Array(repeating: 0xFF, count: 32)) == 0x62A8_AB43)
        #expect(checksum(Array(0..<32)) == 0x46DD_794E)
        #expect(checksum([]) == 0)
    }

    @Test func `of bytes behind others is told from those of both`() {
        var random = SplitMix64(seed: 2)
        let bytes = (0..<5000).map { _ in UInt8(truncatingIfNeeded: random.next()) }
        for _ in 0..<100 {
            let middle = Int(random.next(below: 5001))
            let first = CRC32C.checksum(bytes, in: 0..<middle)
            let second = CRC32C.checksum(bytes, in: middle..<5000)
            let both = CRC32C.checksum(first, followedBy: second, count: 5000 - middle)
            #expect(both == CRC32C.checksum(bytes, in: 0..<5000))
        }
    }

    /// A log written on one processor is read on another.
    @Test func `is the same with and without the instruction, of any part of any bytes`() {
        var random = SplitMix64(seed: 1)
        let bytes = (0..<300).map { _ in UInt8(truncatingIfNeeded: random.next()) }
        for _ in 0..<1000 {
            let start = Int(random.next(below: 300))
            let range = start..<start + Int(random.next(below: UInt64(301 - start)))
            let previous = UInt32(truncatingIfNeeded: random.next())
            let byTables = bytes.withUnsafeBytes {
                CRC32C.byTables(.init(rebasing: $0[range]), continuing: previous)
            }
            #expect(CRC32C.checksum(bytes, in: range, continuing: previous) == byTables)
        }
    }

    @Test(arguments: [767, 768, 769, 1567, 12_287, 12_288, 12_289, 25_383])
    func `is the same where the instruction works on three blocks at once`(count: Int) {
        var random = SplitMix64(seed: 2)
        let bytes = (0...count).map { _ in UInt8(truncatingIfNeeded: random.next()) }
        let byTables = bytes[1...].withUnsafeBytes { CRC32C.byTables($0, continuing: 7) }
        #expect(CRC32C.checksum(bytes, in: 1..<bytes.count, continuing: 7) == byTables)
    }
}
