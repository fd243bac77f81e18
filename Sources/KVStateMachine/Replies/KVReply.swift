// SPDX-License-Identifier: Apache-2.0

public import Raft

/// What the store answers.
public enum KVReply: Hashable, Sendable {
    /// Done.
    case ok
    /// There is no such key, or a condition did not hold.
    case null
    /// A count, a length, a time or a number that was added to.
    case integer(Int64)
    /// A value.
    case bytes([UInt8])
    /// One answer for each key that was asked for.
    case array([KVReply])
    /// What kind of value a key has.
    case type(KVType)
    /// Why not.
    case error(KVError)
    /// A transaction was not carried out: a key that it depends on has changed.
    case unmet
    /// Answers that belong together in another way than a list's.
    case grouped([KVReply], KVGrouping)
    /// A score.
    case double(Double)
    /// Not even an empty list: there is no such key.
    case noArray
    /// A message was published, behind so many others of the same entry. How many have got it is each member's own
    /// affair, and for whoever goes on with the answer, 0.
    case published(UInt32)
    /// Text of a script that is no value.
    case marked([UInt8], KVMark)
    /// What a script holds to be true or not.
    case boolean(Bool)

    /// How deep arrays may nest, deeper than scripts' do: garbage must not exhaust the stack.
    static let maximumDepth = 128
}

/// What a text is if it is no value.
public enum KVMark: UInt8, Hashable, Sendable {
    /// A word such as `PONG`.
    case status = 1
    /// The digits of a number of any size.
    case bigNumber = 2
    /// Text for people to read, behind three letters that say its format, and a colon.
    case verbatim = 3
}

/// How answers belong together.
public enum KVGrouping: UInt8, Hashable, Sendable {
    /// In no order of their own.
    case set = 1
    /// Every second one belongs to the one before it, in no order of their own.
    case map = 2
    /// Every second one belongs to the one before it, in this order.
    case pairs = 3
    /// Every second one belongs to the key before it, in this order.
    ///
    /// A group of exactly three is the reply of a JSON or search command that depends on the protocol: that for RESP2, that for RESP3,
    /// and a null.
    case keyed = 4
}

/// The kinds of values.
public enum KVType: UInt8, Hashable, Sendable, CaseIterable {
    /// No value: there is no such key.
    case none = 0
    /// Bytes.
    case string = 1
    /// Values in an order of their own.
    case list = 2
    /// Members, each once.
    case set = 3
    /// Members in the order of their scores.
    case sortedSet = 4
    /// Fields with values.
    case hash = 5
    /// Entries in the order in which they came, and who has read how far.
    case stream = 6

    /// The kind as TYPE names it.
    public var name: String {
        switch self {
        case .none: "none"
        case .string: "string"
        case .list: "list"
        case .set: "set"
        case .sortedSet: "zset"
        case .hash: "hash"
        case .stream: "stream"
        }
    }
}

extension KVReply: WireCodable {
    /// Reads one byte that names the kind of answer, and what belongs to it.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        try self.init(from: &reader, depth: 0)
    }

    private init(from reader: inout ByteReader, depth: Int) throws(DecodingFailure) {
        let offset = reader.position
        switch try reader.read(UInt8.self) {
        case 0: self = .ok
        case 1: self = .null
        case 2: self = .integer(try reader.read())
        case 3: self = .bytes(try reader.readCounted())
        case 4: self = .array(try Self.replies(from: &reader, depth: depth, at: offset))
        case 5:
            let number = try reader.read(UInt8.self)
            guard let type = KVType(rawValue: number) else {
                throw DecodingFailure("a type of value, not \(number)", at: offset + 1)
            }
            self = .type(type)
        case 6: self = .error(KVError(text: try reader.readCounted()))
        case 7: self = .unmet
        case 8:
            let number = try reader.read(UInt8.self)
            guard let grouping = KVGrouping(rawValue: number) else {
                throw DecodingFailure("a way to belong together, not \(number)", at: offset + 1)
            }
            self = .grouped(try Self.replies(from: &reader, depth: depth, at: offset), grouping)
        case 9: self = .double(Double(bitPattern: try reader.read()))
        case 10: self = .noArray
        case 16: self = .published(try reader.read())
        case 17:
            let number = try reader.read(UInt8.self)
            guard let mark = KVMark(rawValue: number) else {
                throw DecodingFailure("what a text is, not \(number)", at: offset + 1)
            }
            self = .marked(try reader.readCounted(), mark)
        case 18: self = .boolean(try reader.read(UInt8.self) != 0)
        case let byte: throw DecodingFailure("an answer of the store, not \(byte)", at: offset)
        }
    }

    private static func replies(
        from reader: inout ByteReader, depth: Int, at offset: Int
    ) throws(DecodingFailure) -> [KVReply] {
        guard depth < maximumDepth else {
            throw DecodingFailure("arrays \(maximumDepth) deep, not deeper", at: offset)
        }
        let count = try reader.read(UInt32.self)
        var replies: [KVReply] = []
        // The count may be garbage: it is not believed before the elements have been read.
        replies.reserveCapacity(min(Int(count), 1024))
        for _ in 0..<count { replies.append(try KVReply(from: &reader, depth: depth + 1)) }
        return replies
    }

    /// Writes one byte that names the kind of answer, and what belongs to it.
    public func write(to writer: inout ByteWriter) {
        switch self {
        case .ok: writer.write(UInt8(0))
        case .null: writer.write(UInt8(1))
        case .integer(let number):
            writer.write(UInt8(2))
            writer.write(number)
        case .bytes(let bytes):
            writer.write(UInt8(3))
            writer.write(counted: bytes)
        case .array(let replies):
            writer.write(UInt8(4))
            writer.write(UInt32(replies.count))
            for reply in replies { reply.write(to: &writer) }
        case .type(let type):
            writer.write(UInt8(5))
            writer.write(type.rawValue)
        case .error(let error):
            writer.write(UInt8(6))
            writer.write(counted: error.text)
        case .unmet: writer.write(UInt8(7))
        case .grouped(let replies, let grouping):
            writer.write(UInt8(8))
            writer.write(grouping.rawValue)
            writer.write(UInt32(replies.count))
            for reply in replies { reply.write(to: &writer) }
        case .double(let number):
            writer.write(UInt8(9))
            writer.write(number.bitPattern)
        case .noArray: writer.write(UInt8(10))
        case .published(let place):
            writer.write(UInt8(16))
            writer.write(place)
        case .marked(let text, let mark):
            writer.write(UInt8(17))
            writer.write(mark.rawValue)
            writer.write(counted: text)
        case .boolean(let truth):
            writer.write(UInt8(18))
            writer.write(UInt8(truth ? 1 : 0))
        }
    }
}

/// What a reading command answers: values where they lie, good until the store changes.
package enum KVAnswer {
    /// The bytes of a value.
    case value(ByteView)
    /// One answer for each thing that was asked for.
    case array([KVAnswer])
    /// Elements of a collection.
    case elements(ElementAnswer)
    /// Entries of streams, each with the key before it.
    case streams([StreamAnswer])
    /// What is not found yet: see ``found(in:)``.
    case later(LongAnswer)
    /// Something of its own.
    case reply(KVReply)
}

extension KVAnswer {
    /// About how many bytes it has when it is sent.
    package var byteCount: Int {
        switch self {
        case .value(let value): value.count + 16
        case .array(let answers): answers.reduce(16) { $0 + $1.byteCount }
        case .elements(let elements): elements.byteCount + 16 * elements.count
        case .streams(let streams):
            streams.reduce(16) { $0 + $1.entries.byteCount + 16 * $1.entries.count + $1.key.count }
        // Whoever asks is to wait for it.
        case .later: .max / 4
        case .reply(let reply): 64 + reply.valueBytes
        }
    }
}

extension KVReply {
    /// Copies what an answer points to.
    init(_ answer: KVAnswer) {
        switch answer {
        case .value(let value): self = .bytes(value.bytes)
        case .array(let answers): self = .array(answers.map(KVReply.init))
        case .elements(let elements):
            var replies: [KVReply] = []
            elements.forEach { replies.append(KVReply($0)) }
            self = elements.grouping.map { .grouped(replies, $0) } ?? .array(replies)
        case .streams(let streams):
            self = .grouped(
                streams.flatMap { [.bytes($0.key), KVReply(.elements($0.entries))] }, .keyed)
        case .later: preconditionFailure("an answer that is not found yet")
        case .reply(let reply): self = reply
        }
    }
}

extension KVAnswer {
    /// Whether it only has to be given.
    var isFound: Bool {
        if case .later = self { return false }
        return true
    }

    /// How many bytes of values it holds, and what it takes to hold them.
    var valueBytes: Int {
        switch self {
        case .value(let value): value.count
        case .array(let answers): answers.reduce(0) { $0 + $1.valueBytes + KVReply.overhead }
        case .elements(let elements): elements.byteCount + KVReply.overhead * elements.count
        case .streams(let streams):
            streams.reduce(0) { $0 + $1.entries.byteCount + KVReply.overhead * $1.entries.count }
        case .later: 0
        case .reply(let reply): reply.valueBytes
        }
    }
}

extension KVReply {
    /// A reply that has another shape in RESP3. The store does not know a client's protocol, and a public enum cannot gain a case.
    static func byProtocol(resp2: KVReply, resp3: KVReply) -> KVReply {
        .grouped([resp2, resp3, .null], .keyed)
    }

    /// Chooses from a group that ``byProtocol(resp2:resp3:)`` has made; nil for any other group.
    package static func variant(of replies: [KVReply], _ grouping: KVGrouping, isRESP3: Bool)
        -> KVReply?
    {
        grouping == .keyed && replies.count == 3 ? replies[isRESP3 ? 1 : 0] : nil
    }
}

extension KVReply {
    /// What each reply among others takes besides its bytes, about: there may be very many without any.
    static let overhead = 32

    /// How many bytes of values it holds, and what it takes to hold them.
    var valueBytes: Int {
        switch self {
        case .bytes(let bytes), .marked(let bytes, _): bytes.count
        // The variants for the two protocols share their values.
        case .grouped(let replies, .keyed) where replies.count == 3:
            max(replies[0].valueBytes, replies[1].valueBytes)
        case .array(let replies), .grouped(let replies, _):
            replies.reduce(0) { $0 + $1.valueBytes + Self.overhead }
        // Only a script makes long ones.
        case .error(let error): error.text.count > 1 << 10 ? error.text.count : 0
        case .ok, .null, .integer, .type, .unmet, .double, .noArray, .published, .boolean: 0
        }
    }
}
