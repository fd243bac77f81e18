// SPDX-License-Identifier: Apache-2.0

internal import RESP

extension KV {
    /// The ID of a stream entry, such as `1700000000000-0`.
    public struct StreamID: Sendable, Hashable, Comparable, LosslessStringConvertible {
        /// The first part: by default, when the entry was added, in milliseconds since 1970.
        public var milliseconds: UInt64
        /// The second part, which orders the entries of one millisecond.
        public var sequence: UInt64

        /// The ID before all entries.
        public static let zero = StreamID(milliseconds: 0)

        /// Creates an ID from its parts.
        public init(milliseconds: UInt64, sequence: UInt64 = 0) {
            self.milliseconds = milliseconds
            self.sequence = sequence
        }

        /// Parses an ID, or returns nil if the text is not two numbers with a hyphen between them.
        public init?(_ description: String) {
            let parts = description.split(separator: "-", omittingEmptySubsequences: false)
            guard parts.count == 2, let first = UInt64(parts[0]), let second = UInt64(parts[1])
            else { return nil }
            self.init(milliseconds: first, sequence: second)
        }

        /// The ID as Redis writes it.
        public var description: String { "\(milliseconds)-\(sequence)" }

        /// Compares IDs in the order of the stream.
        public static func < (a: Self, b: Self) -> Bool {
            (a.milliseconds, a.sequence) < (b.milliseconds, b.sequence)
        }
    }

    /// An entry of a stream.
    public struct StreamEntry: Sendable, Equatable {
        /// A field exactly as it is stored.
        public struct Field: Sendable, Equatable {
            /// The field's name.
            public let name: [UInt8]
            /// The field's value.
            public let value: [UInt8]
        }

        /// The key of the stream.
        public let streamBytes: [UInt8]
        /// The key of the stream as text. Bytes that are not UTF-8 become U+FFFD.
        public var stream: String { String(decoding: streamBytes, as: UTF8.self) }
        /// The entry's ID.
        public let id: StreamID
        /// The entry's fields; empty for a pending entry that was deleted from the stream.
        public let pairs: [Field]
        /// The fields by name. Of names that are equal as Swift strings, it has only the last; ``pairs`` has all.
        public let fields: [String: [UInt8]]

        /// Decodes the value of a field, or returns nil if the entry has no such field.
        /// - Parameters:
        ///   - field: The field's name.
        ///   - type: The type that was stored.
        /// - Throws: An error that shows the value and why it does not fit the type.
        public func value<T: Decodable>(of field: String, as type: T.Type = String.self) throws
            -> T?
        {
            let pair: Field? = pairs.last { $0.name.elementsEqual(field.utf8) }
            return try ValueCoding.decodeIfPresent(type, from: pair?.value)
        }
    }

    /// Where reading a stream starts.
    public enum StreamPosition: Sendable, Equatable {
        /// With the first entry.
        case start
        /// With the next entry that is added.
        case end
        /// With the entry that follows this ID.
        case after(StreamID)

        var text: String {
            switch self {
            case .start: "0-0"
            case .end: "$"
            case .after(let id): id.description
            }
        }
    }

    /// Which entries a stream keeps when it is trimmed.
    public enum StreamTrim: Sendable, Equatable {
        /// This many of the newest entries.
        case maximumLength(Int)
        /// The entries from this ID on.
        case minimumID(StreamID)

        var words: [String] {
            switch self {
            case .maximumLength(let count): ["MAXLEN", "\(count)"]
            case .minimumID(let id): ["MINID", id.description]
            }
        }
    }

    /// An entry that a consumer has received and not acknowledged.
    public struct PendingEntry: Sendable, Equatable {
        /// The entry's ID.
        public let id: StreamID
        /// The consumer that owns the entry.
        public let consumer: String
        /// The time since the last delivery.
        public let idle: Duration
        /// How often the entry was delivered.
        public let deliveryCount: Int
    }

    /// The state of a consumer group.
    public struct ConsumerGroup: Sendable, Equatable {
        /// The group's name.
        public let name: String
        /// The number of consumers.
        public let consumerCount: Int
        /// The number of entries that were delivered and not acknowledged.
        public let pendingCount: Int
        /// The ID of the last delivered entry.
        public let lastDeliveredID: StreamID
        /// The number of entries that were not delivered yet; nil if the server cannot tell.
        public let lag: Int?
    }
}

extension Value {
    func asStreamID() throws -> KV.StreamID {
        guard let id = KV.StreamID(try asText()) else {
            throw CodingFailure("expected a stream ID, got \(self)")
        }
        return id
    }

    func asEntries(of stream: [UInt8]) throws -> [KV.StreamEntry] {
        try asArray().map { entry in
            let parts = try entry.asArray(minimumCount: 2)
            let pairs: [KV.StreamEntry.Field] = try parts[1].asPairs().map {
                KV.StreamEntry.Field(name: try $0.asBytes(), value: try $1.asBytes())
            }
            let fields = pairs.map { (String(decoding: $0.name, as: UTF8.self), $0.value) }
            return KV.StreamEntry(
                streamBytes: stream, id: try parts[0].asStreamID(), pairs: pairs,
                fields: Dictionary(fields) { $1 })
        }
    }

    /// The reply of `XREAD` or `XREADGROUP`.
    func asEntriesOfStreams() throws -> [KV.StreamEntry] {
        try asArray().flatMap { stream in
            let parts = try stream.asArray(minimumCount: 2)
            return try parts[1].asEntries(of: parts[0].asBytes())
        }
    }

    func asPendingEntry() throws -> KV.PendingEntry {
        let parts = try asArray(minimumCount: 4)
        return KV.PendingEntry(
            id: try parts[0].asStreamID(), consumer: try parts[1].asText(),
            idle: .milliseconds(try parts[2].asInt()), deliveryCount: try parts[3].asInt())
    }

    func asConsumerGroup() throws -> KV.ConsumerGroup {
        let fields = Dictionary(try asPairs().map { (try $0.asText(), $1) }) { $1 }
        func field(_ name: String) -> Value { fields[name] ?? .null }
        return KV.ConsumerGroup(
            name: try field("name").asText(), consumerCount: try field("consumers").asInt(),
            pendingCount: try field("pending").asInt(),
            lastDeliveredID: try field("last-delivered-id").asStreamID(),
            lag: try field("lag").nonNull?.asInt())
    }
}
