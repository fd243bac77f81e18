// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

/// What a user can rely on who writes `Codable` and nothing else.
@Suite(.largeStack) struct CodableTests {
    enum Order: Codable, Hashable {
        case buy(item: String, count: Int, note: String?)
        case cancel(UInt64)
        case flush
    }

    struct Shop: Codable, Equatable {
        var names: [String: Int] = [:]
        var numbers: [Int: [UInt8]] = [:]
        var orders: [Order: Set<String>] = [:]
        var latest: ClusterTime?
        var price = 0.1
        var ratio: Float = -0.0
        var extremes = [Int64.min, -1, 0, 23, 24, 255, 256, 65_536, 1 << 32, .max]
        var largest = UInt64.max
        var isOpen = true
    }

    private func bytes(_ value: some Encodable) -> [UInt8] {
        var writer = ByteWriter()
        writer.encode(value)
        return writer.bytes
    }

    private func copy<Value: Decodable>(
        _ bytes: [UInt8], as _: Value.Type = Value.self
    ) throws -> Value {
        var reader = ByteReader(bytes)
        let value = try reader.decode(Value.self)
        try reader.finish()
        return value
    }

    private func shop(_ order: some Sequence<Int>) -> Shop {
        var shop = Shop()
        for number in order {
            shop.names["\(number)"] = number
            shop.names["00\(number)"] = -number
            shop.numbers[number] = [1, 2, UInt8(number)]
            let order = Order.buy(item: "item \(number)", count: number, note: nil)
            shop.orders[order] = ["a", "b", "\(number)"]
        }
        shop.latest = ClusterTime(milliseconds: 7)
        return shop
    }

    @Test func `every value comes back as it was`() throws {
        let shop = shop(0..<100)
        #expect(try copy(bytes(shop)) == shop)
        #expect(try copy(bytes(Shop())) == Shop())
        let orders = [Order.buy(item: "ü", count: -1, note: "n"), .cancel(.max), .flush]
        #expect(try copy(bytes(orders)) == orders)
        // As a number the last key with one is the first without.
        let alike = ["7": 1, "07": 2, "007": 3]
        #expect(try copy(bytes(alike)) == alike)
        let oddity = Double(bitPattern: 0x7FF8_0000_0000_1234)
        #expect(try copy(bytes(oddity), as: Double.self).bitPattern == oddity.bitPattern)
        #expect(try copy(bytes([Int?.none, 5]), as: [Int?].self) == [nil, 5])
    }

    @Test func `equal values have equal bytes, in whatever order they came about`() {
        #expect(bytes(shop(0..<100)) == bytes(shop((0..<100).reversed())))
        #expect(bytes(Set(0..<1000)) == bytes(Set((0..<1000).reversed())))
    }

    @Test func `bytes are CBOR, and stay what they are`() {
        // {"buy": {"item": "tea", "count": 500}}
        let expected: [UInt8] = [
            0xA1, 0x63, 0x62, 0x75, 0x79, 0xA2, 0x64, 0x69, 0x74, 0x65, 0x6D, 0x63, 0x74, 0x65,
            0x61, 0x65, 0x63, 0x6F, 0x75, 0x6E, 0x74, 0x19, 0x01, 0xF4,
        ]
        #expect(bytes(Order.buy(item: "tea", count: 500, note: nil)) == expected)
        #expect(bytes([-1, 1000]) == [0x82, 0x20, 0x19, 0x03, 0xE8])
        #expect(bytes([1: true, 0: false]) == [0xA2, 0x00, 0xF4, 0x01, 0xF5])
        #expect(bytes([UInt8]([7, 8])) == [0x42, 7, 8])
        #expect(bytes(0.5) == [0xFB, 0x3F, 0xE0, 0, 0, 0, 0, 0, 0])
    }

    struct Lease: Codable, Equatable {
        var owner: String
        var end: Int
    }
    struct NewerLease: Codable, Equatable {
        var note: String?
        var end: Int
        var owner: String
    }

    @Test func `a type may get an optional property, and its properties other places`() throws {
        let older = Lease(owner: "me", end: 5)
        let newer = NewerLease(note: nil, end: 5, owner: "me")
        #expect(try copy(bytes(older)) == newer)
        #expect(try copy(bytes(newer)) == older)
        #expect(try copy(bytes(NewerLease(note: "n", end: 5, owner: "me"))) == older)
        #expect(throws: DecodingFailure.self) { try copy(bytes(["owner": "me"]), as: Lease.self) }
    }

    @Test(.slow) func `damaged bytes are refused or give a value, whatever they are`() throws {
        let whole = bytes(shop(0..<10))
        for place in whole.indices {
            var damaged = whole
            damaged[place] ^= UInt8(truncatingIfNeeded: 1 << (place % 8))
            _ = try? copy(damaged, as: Shop.self)
            #expect(throws: DecodingFailure.self) {
                try copy(Array(whole[..<place]), as: Shop.self)
            }
        }
        // Counts and lengths of which nothing is there.
        for first: UInt8 in [0x5B, 0x7B, 0x9B, 0xBB] {
            let greedy = [first] + Array(repeating: 0xFF, count: 8)
            #expect(throws: DecodingFailure.self) { try copy(greedy, as: [[UInt8]].self) }
            #expect(throws: DecodingFailure.self) { try copy(greedy, as: [String: Int].self) }
        }
    }

    indirect enum Tree: Codable, Sendable {
        case leaf
        case node(Tree)

        init(depth: Int) {
            self = .leaf
            for _ in 0..<depth { self = .node(self) }
        }
    }

    struct Forest: StateMachine, Codable {
        var depth = 0
        init(_: Void) {}
        mutating func apply(_ command: Tree, _: ApplyContext) -> Int { 0 }
    }

    @Test(.slow) func `what is too deep for a stack is neither written nor read`() throws {
        _ = try copy(bytes(Tree(depth: 250)), as: Tree.self)
        let bottomless = Array(repeating: UInt8(0x81), count: 100_000) + [0]
        #expect(throws: DecodingFailure.self) { try copy(bottomless, as: Nest.self) }
        var batch = ProposalBatch()
        batch.append { Forest.write(command: Tree(depth: 10), to: &$0) }
        #expect(batch.longestCommand < 1000)
        batch.append { Forest.write(command: Tree(depth: 1000), to: &$0) }
        #expect(batch.longestCommand == .max, "which no member takes")
    }

    struct Nest: Codable {
        var inner: [Nest] = []
        init(from decoder: any Decoder) throws {
            inner = try decoder.singleValueContainer().decode([Nest].self)
        }
    }

    class Animal: Codable {
        var legs = 4
        init() {}
    }
    final class Dog: Animal {
        var name = "Rex"
        override init() { super.init() }
        required init(from decoder: any Decoder) throws {
            let container = try decoder.container(keyedBy: Keys.self)
            name = try container.decode(String.self, forKey: .name)
            try super.init(from: container.superDecoder())
        }
        override func encode(to encoder: any Encoder) throws {
            var container = encoder.container(keyedBy: Keys.self)
            try super.encode(to: container.superEncoder())
            try container.encode(name, forKey: .name)
        }
        enum Keys: CodingKey { case name }
    }

    /// Writes its own properties beside those of what it holds.
    struct Flat: Codable, Equatable {
        var kind = 3
        var lease = Lease(owner: "me", end: 5)
        enum Keys: CodingKey { case kind }
        init() {}
        init(from decoder: any Decoder) throws {
            kind = try decoder.container(keyedBy: Keys.self).decode(Int.self, forKey: .kind)
            lease = try Lease(from: decoder)
        }
        func encode(to encoder: any Encoder) throws {
            var container = encoder.container(keyedBy: Keys.self)
            try container.encode(kind, forKey: .kind)
            try lease.encode(to: encoder)
        }
    }

    @Test func `codings by hand work as they do with JSON`() throws {
        let dog = Dog()
        dog.legs = 3
        let copied = try copy(bytes(dog), as: Dog.self)
        #expect(copied.name == "Rex" && copied.legs == 3)
        #expect(try copy(bytes([Flat(), Flat()])) == [Flat(), Flat()])
    }

    struct Terse: Codable, WireCodable {
        var value: UInt8 = 9
        init() {}
        init(from reader: inout ByteReader) throws(DecodingFailure) { value = try reader.read() }
        func write(to writer: inout ByteWriter) { writer.write(value) }
    }
    struct TerseMachine: StateMachine, Codable {
        init(_: Void) {}
        mutating func apply(_ command: Terse, _: ApplyContext) -> Terse { command }
    }

    @Test func `a form by hand counts where there is one`() throws {
        var writer = ByteWriter()
        TerseMachine.write(command: Terse(), to: &writer)
        TerseMachine.write(output: Terse(), to: &writer)
        #expect(writer.bytes == [9, 9])
    }
}
