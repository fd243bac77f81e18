// SPDX-License-Identifier: Apache-2.0

public import Raft

/// The store's reply to a command.
public enum KVReply: Hashable, Sendable {
    /// The command succeeded.
    case ok
    /// There is no such key, or a condition did not hold.
    case null
    /// An integer, such as a count, a length, a time or the result of an increment.
    case integer(Int64)
    /// A bulk string.
    case bytes([UInt8])
    /// An array of replies, such as one for each requested key.
    case array([KVReply])
    /// The type of a key's value.
    case type(KVType)
    /// The command failed.
    case error(KVError)
    /// A transaction was not executed, because a watched key has changed.
    case unmet
    /// An aggregate other than a plain array, such as a set or a map.
    case grouped([KVReply], KVGrouping)
    /// A score.
    case double(Double)
    /// A null array, as opposed to an empty one: the key does not exist.
    case noArray
    /// A message was published. The value is the number of messages that the same log entry published before it.
    ///
    /// Each member counts the receivers itself. Code that uses the reply without that count takes it as 0.
    case published(UInt32)
    /// A script's text reply that is not a bulk string, such as a status.
    case marked([UInt8], KVMark)
    /// A Boolean reply of a script.
    case boolean(Bool)

    /// The maximum nesting depth of arrays. It exceeds what scripts can return, and keeps corrupt input from
    /// overflowing the stack.
    static let maximumDepth = 128
}

/// The RESP type of a text reply that is not a bulk string.
public enum KVMark: UInt8, Hashable, Sendable {
    /// A simple string, such as `PONG`.
    case status = 1
    /// The digits of a number of any size.
    case bigNumber = 2
    /// A verbatim string: three letters that name the format, a colon, and human-readable text.
    case verbatim = 3
}

/// How the items of an aggregate reply are grouped.
public enum KVGrouping: UInt8, Hashable, Sendable {
    /// An unordered set.
    case set = 1
    /// An unordered map, as alternating keys and values.
    case map = 2
    /// An ordered list of pairs, such as members and their scores, as alternating items.
    case pairs = 3
    /// An ordered map, as alternating keys and values.
    ///
    /// A group of exactly three items is the protocol-dependent reply of a JSON or search command. It holds the reply
    /// for RESP2, the reply for RESP3, and a null.
    case keyed = 4
}

/// The data type of a value.
public enum KVType: UInt8, Hashable, Sendable, CaseIterable {
    /// No value: there is no such key.
    case none = 0
    /// A string of bytes.
    case string = 1
    /// An ordered list of values.
    case list = 2
    /// A set of unique members.
    case set = 3
    /// Members in the order of their scores.
    case sortedSet = 4
    /// Fields with values.
    case hash = 5
    /// An append-only sequence of entries, with its consumer groups.
    case stream = 6

    /// The name of the type, as `TYPE` returns it.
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
    /// Decodes a reply: a tag byte, followed by the payload.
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
        // The count may be corrupt, so do not trust it for the allocation.
        replies.reserveCapacity(min(Int(count), 1024))
        for _ in 0..<count { replies.append(try KVReply(from: &reader, depth: depth + 1)) }
        return replies
    }

    /// Encodes the reply: a tag byte, followed by the payload.
    public func write(to writer: inout ByteWriter) {
        switch self {
        case .ok: writer.write(UInt8(0))
        case .null: writer.write(UInt8(1))
        case .integer(let number):
            writer.write(UInt8(2))
            writer.write(number)
        case .bytes(let bytes):
            assert(WorkProbe.note(bytes: bytes.count))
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

/// The result of a read. It points to values in the store, so it is valid only until the store changes.
package enum KVAnswer {
    /// The bytes of a value.
    case value(ByteView)
    /// One answer for each thing that was asked for.
    case array([KVAnswer])
    /// Elements of a collection.
    case elements(ElementAnswer)
    /// Entries of streams, each with the key before it.
    case streams([StreamAnswer])
    /// A result that needs further slices of work. See ``found(in:)``.
    case later(LongAnswer)
    /// A reply that owns its bytes, and does not point into the store.
    case reply(KVReply)
}

extension KVAnswer {
    /// The approximate size of the encoded reply in bytes.
    package var byteCount: Int {
        switch self {
        case .value(let value): value.count + 16
        case .array(let answers): answers.reduce(16) { $0 + $1.byteCount }
        case .elements(let elements): elements.byteCount + 16 * elements.count
        case .streams(let streams):
            streams.reduce(16) { $0 + $1.entries.byteCount + 16 * $1.entries.count + $1.key.count }
        // The size is not known yet. A huge value makes the caller wait for the result.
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
    /// True if the result is complete, and only has to be sent.
    var isFound: Bool {
        if case .later = self { return false }
        return true
    }

    /// The size of the values in bytes, plus an overhead for each item.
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
    /// The approximate overhead in bytes of each item in an array. It matters because there may be very many empty
    /// items.
    static let overhead = 32

    /// The size of the values in bytes, plus an overhead for each item.
    package var valueBytes: Int {
        switch self {
        case .bytes(let bytes), .marked(let bytes, _): bytes.count
        // The variants for the two protocols share their values.
        case .grouped(let replies, .keyed) where replies.count == 3:
            max(replies[0].valueBytes, replies[1].valueBytes)
        case .array(let replies), .grouped(let replies, _):
            Self.valueBytes(of: replies)
        // Count only long errors, which only a script can produce.
        case .error(let error): error.text.count > 1 << 10 ? error.text.count : 0
        case .ok, .null, .integer, .type, .unmet, .double, .noArray, .published, .boolean: 0
        }
    }

    private static func valueBytes(of replies: [KVReply]) -> Int {
        var sum: Int = overhead * replies.count
        for index in replies.indices {
            // Passing an item to a call would retain it.
            if case .bytes(let bytes) = replies[index] {
                sum += bytes.count
            } else {
                sum += replies[index].valueBytes
            }
        }
        return sum
    }
}
