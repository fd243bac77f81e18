// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

private func encoded(_ value: some Encodable) -> ByteWriter {
    var writer = ByteWriter()
    writer.encode(value)
    return writer
}

private func decoded<Value: Decodable>(_ bytes: [UInt8], as _: Value.Type) throws -> Value {
    var reader = ByteReader(bytes)
    let value = try reader.decode(Value.self)
    try reader.finish()
    return value
}

@Suite(.largeStack) struct CodingEvolutionTests {
    private func expect<New: Decodable & Equatable>(_ old: some Encodable, becomes new: New) throws
    {
        #expect(try decoded(encoded(old).bytes, as: New.self) == new)
        #expect(
            try decoded(encoded(["a": [old, old]]).bytes, as: [String: [New]].self) == [
                "a": [new, new]
            ])
    }

    @Test func `a number changes its type if the value fits`() throws {
        try expect(-3, becomes: -3.0)
        try expect(3, becomes: Float?.some(3))
        try expect(3.0, becomes: 3)
        try expect(Float(0.1), becomes: 0.1)
        try expect(0.1, becomes: Float(0.1))
        try expect(Int.min, becomes: Int128(Int.min))
        for number in [Int128.min, -1, 1 << 64, .max] { try expect(number, becomes: number) }
        try expect(UInt128.max, becomes: UInt128.max)
        for number in [0.5, 1e300, .nan] {
            #expect(throws: DecodingFailure.self) {
                try decoded(encoded(number).bytes, as: Int.self)
            }
        }
        #expect(throws: DecodingFailure.self) { try decoded(encoded(1e300).bytes, as: Float.self) }
    }

    @Test func `a collection changes its type`() throws {
        struct Named: Decodable, Equatable {
            enum CodingKeys: String, CodingKey { case first = "1" }
            var first: Int
        }
        try expect([1, 200] as [UInt8], becomes: [1, 200])
        try expect([1, 200] as [UInt8], becomes: Set<Double>([1, 200]))
        try expect([1, 200], becomes: [1, 200] as [UInt8])
        try expect([1: 2], becomes: ["1": 2.0])
        try expect(["1": 2], becomes: Named(first: 2))
    }

    @Test func `a migration catches the errors that it would with JSON`() throws {
        struct Migrated: Decodable {
            enum CodingKeys: CodingKey { case name }
            var name = ""
            init(from decoder: any Decoder) throws {
                let container = try decoder.container(keyedBy: CodingKeys.self)
                do { name = try container.decode(String.self, forKey: .name) } catch DecodingError
                    .typeMismatch
                {
                    name = "number"
                } catch DecodingError.keyNotFound { name = "absent" } catch DecodingError
                    .valueNotFound
                { name = "null" }
            }
        }
        let old: [[String: Int?]] = [["name": 1], [:], ["name": nil]]
        #expect(
            try decoded(encoded(old).bytes, as: [Migrated].self).map(\.name) == [
                "number", "absent", "null",
            ])
    }

    @Test func `a changed property leaves the values around it as they were`() throws {
        enum Either<First: Decodable & Equatable, Second: Decodable & Equatable>: Decodable,
            Equatable
        {
            case first(First)
            case second(Second)
            init(from decoder: any Decoder) throws {
                let item = try decoder.singleValueContainer()
                self =
                    try (try? .first(item.decode(First.self))) ?? .second(item.decode(Second.self))
            }
        }
        struct Old: Encodable { var before = 2.0, price = 1, after = [2.0] }
        struct New: Decodable, Equatable {
            var before = Either<Int, Double>.second(2)
            var price = 1.0
            var after = Either<[Int], [Double]>.second([2])
        }
        try expect(Array(repeating: Old(), count: 40), becomes: Array(repeating: New(), count: 40))

        struct Inline: Decodable {
            enum CodingKeys: CodingKey { case before, price, after }
            init(from decoder: any Decoder) throws {
                let container = try decoder.container(keyedBy: CodingKeys.self)
                #expect((try? container.decode(Int.self, forKey: .before)) == nil)
                _ = try container.decode(Double.self, forKey: .price)
                #expect((try? container.decode([Int].self, forKey: .after)) == nil)
            }
        }
        _ = try decoded(encoded(Old()).bytes, as: Inline.self)
    }

    @Test(.slow) func `conversions in deep and wide values stay within the limit on work`() throws {
        struct Tree<Number: Codable>: Codable {
            var unchanged: [UInt8] = []
            var children: [Tree] = []
            var numbers: [Number]
        }
        let leaf = Tree(unchanged: Array(repeating: 0, count: 1 << 20), numbers: Array(0..<5000))
        let deep = (0..<250).reduce(leaf) { Tree(children: [$0], numbers: [$1]) }
        #expect(try decoded(encoded(deep).bytes, as: Tree<Double>.self).numbers == [249])
    }

    @Test func `a type that tries several number types reads the one that was written`() throws {
        struct Number: Decodable {
            let isInteger: Bool
            init(from decoder: any Decoder) { isInteger = (try? Int(from: decoder)) != nil }
        }
        #expect(try !decoded(encoded(2.0).bytes, as: Number.self).isInteger)
    }
}

@Suite(.timeLimit(.minutes(1))) struct CodingLimitsTests {
    struct Custom: Encodable {
        let body: (any Encoder) throws -> Void
        func encode(to encoder: any Encoder) throws { try body(encoder) }
    }

    struct Endless: Codable {
        init() {}
        init(from decoder: any Decoder) throws {
            self = try decoder.singleValueContainer().decode(Self.self)
        }
        func encode(to encoder: any Encoder) throws {
            var container = encoder.singleValueContainer()
            try container.encode(self)
        }
    }

    @Test func `a value that fails to encode leaves a reason and no bytes`() {
        let throwing = Custom { _ in throw CancellationError() }
        let ignoring = Custom {
            var container = $0.unkeyedContainer()
            try? container.encode(throwing)
        }
        let twice = Custom { for number in 1...2 { try number.encode(to: $0) } }
        for value in [throwing, ignoring, twice, Custom(body: Endless().encode)] {
            let writer = encoded(["a": value, "b": value])
            #expect(writer.bytes.isEmpty && writer.encodingFailure != nil)
        }
    }

    @Test(.slow) func `recursion without containers ends with an error`() {
        #expect(throws: DecodingFailure.self) { try decoded([0], as: Endless.self) }
        struct Converting: Decodable {
            init(from decoder: any Decoder) throws {
                _ = try Double(from: decoder)
                self = try decoder.singleValueContainer().decode(Self.self)
            }
        }
        #expect(throws: DecodingFailure.self) { try decoded([0], as: Converting.self) }
    }

    @Test func `repeated keys do not multiply the work`() throws {
        struct Folder: Decodable {
            init(from decoder: any Decoder) throws { _ = try [String: Folder](from: decoder) }
        }
        var bytes: [UInt8] = [0xA0]
        for _ in 0..<100 { bytes = [0xA2, 0x60] + bytes + [0x60, 0xA0] }
        _ = try decoded(bytes, as: Folder.self)
    }

    @Test(.slow) func `a type that tries alternatives cannot take exponential time`() {
        struct Either: Decodable {
            init(from decoder: any Decoder) throws {
                _ = try (try? [Either](from: decoder)) ?? [Either](from: decoder)
            }
        }
        var bytes: [UInt8] = [0]
        for _ in 0..<60 { bytes = [0x98, 200] + bytes + [UInt8](repeating: 0, count: 199) }
        let error = #expect(throws: DecodingFailure.self) { try decoded(bytes, as: Either.self) }
        #expect(error?.expected.contains("over and over") == true)
    }

    @Test func `a large map can be read in any order`() throws {
        struct Key: CodingKey {
            let stringValue: String
            var intValue: Int? { Int(stringValue) }
            init(stringValue: String) { self.stringValue = stringValue }
            init(intValue: Int) { stringValue = "\(intValue)" }
        }
        struct Backwards: Decodable {
            var values: [String: Int] = [:]
            init(from decoder: any Decoder) throws {
                let container = try decoder.container(keyedBy: Key.self)
                for key in container.allKeys.reversed() + [Key(stringValue: "absent")] {
                    values[key.stringValue] = try container.decodeIfPresent(Int.self, forKey: key)
                }
            }
        }
        let values = Dictionary(
            uniqueKeysWithValues: (0..<300).map { ($0 < 150 ? "\($0)" : "k\($0)", $0) })
        #expect(try decoded(encoded(values).bytes, as: Backwards.self).values == values)
    }
}
