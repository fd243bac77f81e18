// SPDX-License-Identifier: Apache-2.0

/// The permanent id of a member within its group.
///
/// The id is small because it is part of every `StreamID`.
public struct MemberID: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The id as a number from 1 to 65,535.
    public let rawValue: UInt16

    /// Creates an id, or returns `nil` if the number is out of range.
    /// - Parameter rawValue: A number from 1 to 65,535.
    public init?(_ rawValue: UInt64) {
        guard let value = UInt16(exactly: rawValue), value > 0 else { return nil }
        self.rawValue = value
    }

    private init(known number: UInt16) { rawValue = number }

    /// The highest possible id. It is a placeholder for a process that has no id yet.
    package static let highest = MemberID(known: .max)

    /// Orders ids by number.
    public static func < (a: MemberID, b: MemberID) -> Bool { a.rawValue < b.rawValue }

    /// The number in decimal.
    public var description: String { "\(rawValue)" }
}

/// A Raft term: the logical clock of leadership (dissertation §3.3).
public struct Term: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The number of the term; 0 before the first election.
    public let rawValue: UInt64

    /// Creates a term from its number.
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }

    /// The term of a member that has never seen an election.
    public static let zero = Term(0)

    /// The following term, which an election started in this term would use.
    public var next: Term { Term(rawValue + 1) }

    /// Orders terms from older to newer.
    public static func < (a: Term, b: Term) -> Bool { a.rawValue < b.rawValue }

    /// The number in decimal.
    public var description: String { "\(rawValue)" }
}

/// The position of an entry in the replicated log; the first entry has index 1.
public struct LogIndex: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The index as a number. Zero is the position before the first entry.
    public let rawValue: UInt64

    /// Creates an index from its position.
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }

    /// The position before the first entry.
    public static let zero = LogIndex(0)

    /// The following position.
    public var next: LogIndex { LogIndex(rawValue == .max ? .max : rawValue + 1) }

    /// The preceding position, or zero if this index is zero.
    public var previous: LogIndex { LogIndex(rawValue == 0 ? 0 : rawValue - 1) }

    /// Returns the index `distance` entries after `index`, or the nearest index that exists.
    public static func + (index: LogIndex, distance: Int) -> LogIndex {
        let step: UInt64 = UInt64(distance.magnitude)
        if distance < 0 { return LogIndex(index.rawValue - min(step, index.rawValue)) }
        return LogIndex(index.rawValue + min(step, .max - index.rawValue))
    }

    /// Returns the distance from `b` to `a`, which is negative if `a` comes first.
    public static func - (a: LogIndex, b: LogIndex) -> Int {
        a < b ? -Int(clamping: b.rawValue - a.rawValue) : Int(clamping: a.rawValue - b.rawValue)
    }

    /// Orders indexes by position.
    public static func < (a: LogIndex, b: LogIndex) -> Bool { a.rawValue < b.rawValue }

    /// The number in decimal.
    public var description: String { "\(rawValue)" }
}

extension LogIndex: Codable {
    /// Decodes the index from a single number.
    public init(from decoder: any Decoder) throws {
        self.init(try decoder.singleValueContainer().decode(UInt64.self))
    }

    /// Encodes the index as a single number.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(rawValue)
    }
}

/// The id of the Raft group that an entry or message belongs to. A node serves exactly one group.
///
/// To run many groups in one process, see ``RaftHost``.
public struct GroupID: Hashable, Comparable, Sendable {
    /// The number of the group.
    public let rawValue: UInt64

    /// Creates a group id from its number.
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }

    /// The id to use in a process that serves only one group.
    public static let first = GroupID(1)

    /// Orders groups by number.
    public static func < (a: GroupID, b: GroupID) -> Bool { a.rawValue < b.rawValue }
}

/// A cluster's random 128-bit id, generated once at bootstrap.
///
/// Members of different clusters refuse each other's connections, whatever their addresses.
public struct ClusterID: Hashable, Sendable, CustomStringConvertible {
    /// The upper 64 bits.
    public let high: UInt64
    /// The lower 64 bits.
    public let low: UInt64

    /// Creates an id from its two halves.
    public init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// The id as 32 hexadecimal digits.
    public var description: String { hexadecimal(high) + hexadecimal(low) }
}

/// The id of the stream of commands that one incarnation of a member proposes.
///
/// Each command in the log carries its stream id and sequence number. The proposing member uses
/// them to match outputs to waiting callers.
@_documentation(visibility: internal)
public struct StreamID: Hashable, Comparable, Sendable {
    /// The encoded id: a set top bit, a 16-bit member id and a 47-bit incarnation number.
    public let rawValue: UInt64

    /// Creates the id of a member's stream.
    /// - Parameters:
    ///   - member: The member that accepts the commands.
    ///   - boot: The member's incarnation number, kept by its storage. Only its lower 47 bits count.
    public init(member: MemberID, boot: UInt64) {
        rawValue = 1 << 63 | UInt64(member.rawValue) << 47 | boot & (1 << 47 - 1)
    }

    /// Creates an id from its encoded form in a log entry or message.
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    /// The member that owns the stream, or `nil` if the id contains no valid member id.
    public var member: MemberID? { MemberID(rawValue >> 47 & 0xFFFF) }

    /// The member's incarnation number.
    public var boot: UInt64 { rawValue & (1 << 47 - 1) }

    /// Orders streams by raw value.
    public static func < (a: StreamID, b: StreamID) -> Bool { a.rawValue < b.rawValue }
}

extension MemberID: Codable {
    /// Decodes the id from a number.
    /// - Throws: If the number is not a valid id.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let number = try container.decode(UInt64.self)
        guard let id = MemberID(number) else {
            throw DecodingError.dataCorruptedError(
                in: container, debugDescription: "\(number) is not a member id")
        }
        self = id
    }

    /// Encodes the id as a number.
    /// - Throws: Any error of the encoder.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(UInt64(rawValue))
    }
}
