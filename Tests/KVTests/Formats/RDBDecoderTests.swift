// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftRDB
import Testing

@Suite struct `The RDB decoder` {
    private static let limits = RDBLimits(stringBytes: 100, packedBytes: 1000, entryFields: 4)

    /// What Redis 8.8 dumped for a stream with two delivered entries, of which XNACK has released the first.
    private static let stream = """
        1b 01 10 0000000000000001 0000000000000001 26 26000000 0f00 0201 0001 0101 816102 0001 0201 0001 0001 0101 0401
        0201 0101 0001 0201 0401 ff 02 0201 0101 0000 02 01 0167 0201 02 02 0000000000000001 0000000000000001
        0000000000000000 01 0000000000000002 0000000000000001 f81dfbb5a2010000 01 01 0163 f81dfbb5a2010000
        f81dfbb5a2010000 01 0000000000000002 0000000000000001 01 0000000000000001 0000000000000001 4064 4064 00 00 00
        """

    /// Values without the payload's version and checksum.
    private static let values: [(hex: String, version: UInt8, elements: [RDBElement])] = [
        ("00 c1feff", 6, [.string(text("-2"))]),
        ("00 c3 04 05 0078 4000", 6, [.string(text("xxxxx"))]),
        ("01 02 0161 c007", 6, [.listItem(text("a")), .listItem(text("7"))]),
        (
            "03 02 0161 03312e35 0162 ff", 6,
            [.scoredMember(text("a"), score: 1.5), .scoredMember(text("b"), score: -.infinity)]
        ),
        ("09 09 01 0161 01 02 62 0000 ff", 2, [.field(text("a"), value: text("b"), expiry: nil)]),
        ("0b 0a 02000000 01000000 f9ff", 6, [.setMember(text("-7"))]),
        ("0e 01 0d 0d000000 0a000000 0100 00f4 ff", 9, [.listItem(text("3"))]),
        (
            "12 02 01 0161 02 0a 0a000000 0100 dfff02 ff", 11,
            [.listItem(text("a")), .listItem(text("-1"))]
        ),
        ("16 01 09 0161 0162", 12, [.field(text("a"), value: text("b"), expiry: 9)]),
        ("16 01 0161 0162 0900000000000000", 80, [.field(text("a"), value: text("b"), expiry: 9)]),
        (
            "16 01 0161 0162 ffffffffffffffff", 80,
            [.field(text("a"), value: text("b"), expiry: nil)]
        ),
        (
            "18 0700000000000000 01 03 0161 0162", 12,
            [.field(text("a"), value: text("b"), expiry: 9)]
        ),
        (
            "19 0900000000000000 0f 0f000000 0300 816102 816202 0901 ff", 12,
            [.field(text("a"), value: text("b"), expiry: 9)]
        ),
        ("1c 01 01 00 00 03 0178", 14, [.unsupported("its type is array")]),
        ("07 81 45e25238df912c03 05 0178 00", 9, [.document(text("x"))]),
        (
            "07 81 45e25238df912c04 05 0178 00", 9,
            [
                .unsupported(
                    "it is a JSON document in encoding 4, and kvd reads only encoding 3; copy it with JSON.GET and JSON.SET"
                )
            ]
        ),
        (
            "07 81 45e25238df913003 05 0178 00", 9,
            [.unsupported("its type is the module type ReJSON-RM")]
        ),
        ("00 c3 02 4065 0078", 9, [.unsupported("it has a string of more than 100 bytes")]),
    ]

    private static func text(_ text: String) -> [UInt8] { Array(text.utf8) }

    private func bytes(_ hex: String) -> [UInt8] {
        let digits = hex.compactMap(\.hexDigitValue)
        return stride(from: 0, to: digits.count, by: 2).map {
            UInt8(digits[$0] * 16 + digits[$0 + 1])
        }
    }

    private func payload(_ value: [UInt8], version: UInt8) -> [UInt8] {
        let body = value + [version, 0]
        var sum = CRC64()
        sum.update(body[...])
        return body
            + (0..<8).map { (place: Int) in UInt8(truncatingIfNeeded: sum.value >> (8 * place)) }
    }

    private func decode(_ payload: [UInt8]) throws(RDBError) -> [RDBElement] {
        var decoder = try RDBPayloadDecoder(payload, limits: Self.limits)
        var elements: [RDBElement] = []
        while let element = try decoder.next() {
            if element != .progress { elements.append(element) }
        }
        return elements
    }

    @Test(arguments: 0...9) func `computes the checksum of Redis, in any two pieces`(split: Int) {
        var sum = CRC64()
        sum.update(Self.text("123456789")[..<split])
        sum.update(Self.text("123456789")[split...])
        #expect(sum.value == 0xE9C6_D914_C4B8_D9CA)
    }

    @Test func `computes the same checksum for a long input as byte by byte`() {
        let bytes = (0..<70).map { UInt8(truncatingIfNeeded: $0 * 151) }
        var single = CRC64()
        for end in bytes.indices {
            single.update(bytes[end...end])
            var whole = CRC64()
            whole.update(bytes[...end])
            #expect(whole.value == single.value)
        }
    }

    @Test func `reads each encoding`() throws {
        for (hex, version, elements) in Self.values {
            #expect(try decode(payload(bytes(hex), version: version)) == elements, "\(hex)")
        }
    }

    @Test func `reads a stream with its group, consumer and released entry`() throws {
        let (first, second) = (
            RDBStreamID(milliseconds: 1, sequence: 1), RDBStreamID(milliseconds: 2, sequence: 1)
        )
        let time: Int64 = 1_798_349_463_032
        let expected: [RDBStreamElement] = [
            .entry(first, fields: [[97], [49]]), .entry(second, fields: [[97], [50]]),
            .state(length: 2, lastID: second, maxDeletedID: .zero, entriesAdded: 2),
            .group([103], lastID: second, entriesRead: 2),
            .pending(first, deliveryTime: 0, deliveryCount: 1),
            .pending(second, deliveryTime: time, deliveryCount: 1),
            .consumer([99], seenTime: time, activeTime: time), .owned(second), .released(first),
            .idempotency(seconds: 100, maxSize: 100), .idempotencyCounters(added: 0, duplicates: 0),
        ]
        #expect(
            try decode(payload(bytes(Self.stream), version: 14)) == expected.map { .stream($0) })
    }

    @Test func `refuses a wrong checksum, and a version that no server loads`() {
        var altered = payload([0, 1, 97], version: 11)
        altered[2] = 98
        for bad in [
            altered, payload([0, 1, 97], version: 15), payload([0, 1, 97], version: 81), [0],
        ] {
            #expect(#expect(throws: RDBError.self) { try decode(bad) }?.kind == .versionOrChecksum)
        }
    }

    @Test func `refuses every value that is cut short`() {
        for (hex, version, _) in Self.values + [(Self.stream, 14, [])] {
            let whole = bytes(hex)
            for length in whole.indices {
                let cut = payload(Array(whole[..<length]), version: version)
                #expect(throws: RDBError.self, "\(hex) at \(length)") { try decode(cut) }
            }
        }
    }

    @Test(arguments: [0, 1, 2, 3, 4, 5, 14, 15, 18, 22, 27, 28] as [UInt8])
    func `refuses a length beyond all memory`(type: UInt8) {
        let value = [type, 0x81] + Array(repeating: 0xFF, count: 8)
        #expect(throws: RDBError.self) { try decode(payload(value, version: 14)) }
    }

    @Test func `verifies a long payload in several calls`() throws {
        let long = payload([0, 0] + Array(repeating: 0, count: 200_000), version: 11)
        var decoder = try RDBPayloadDecoder(long, limits: Self.limits)
        #expect(try decoder.next() == .progress)
        #expect(decoder.kind == nil && decoder.work == 64 << 10)
    }

    @Test func `Fuzz: an altered value with a valid checksum stays within the limits`() {
        let samples = (Self.values + [(Self.stream, 14, [])]).map { (bytes($0.hex), $0.version) }
        for seed in FuzzingRounds(5000) {
            var random = SplitMix64(seed: seed)
            var (value, version) = samples[
                seed.isMultiple(of: 2) ? samples.count - 1 : Int(seed / 2) % samples.count]
            for _ in 0...seed % 3 {
                value[Int.random(in: value.indices, using: &random)] = UInt8.random(
                    in: 0...255, using: &random)
            }
            for element in (try? decode(payload(value, version: version))) ?? [] {
                if case .string(let string) = element { #expect(string.count <= 100) }
                if case .stream(.entry(_, let fields)) = element { #expect(fields.count <= 8) }
            }
        }
    }
}
