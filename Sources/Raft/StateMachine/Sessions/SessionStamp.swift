// SPDX-License-Identifier: Apache-2.0

/// The id of a client session, which is the same on every member.
///
/// Ids increase in the order in which sessions are opened, and are never reused. A new cluster
/// counts from 1. A cluster restored from a backup continues in a random range of its own.
public struct SessionID: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The id as a number, which is at least 1.
    public let rawValue: UInt64

    /// Creates a session id from its number.
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }

    /// Orders sessions by when they were opened.
    public static func < (a: SessionID, b: SessionID) -> Bool { a.rawValue < b.rawValue }

    /// The number in decimal.
    public var description: String { "\(rawValue)" }
}

/// The identity of a command in a session, which lets any member recognize a retry.
///
/// The design follows the dissertation (§6.3), with acknowledgements from RIFL (SOSP '15).
public struct SessionStamp: Hashable, Sendable {
    /// The session the command belongs to.
    public var session: SessionID
    /// The command's sequence number, starting at 1. It is unique in the session and reused for
    /// retries.
    public var sequence: UInt64
    /// The sequence number up to which the client will not retry commands.
    ///
    /// Members can discard those commands' outputs, and never execute any that are still
    /// outstanding.
    public var acknowledgedThrough: UInt64

    /// Creates the stamp that identifies a command in a client session.
    public init(session: SessionID, sequence: UInt64, acknowledgedThrough: UInt64) {
        self.session = session
        self.sequence = sequence
        self.acknowledgedThrough = acknowledgedThrough
    }
}

extension SessionStamp: WireCodable {
    /// Reads 24 bytes: the session, the sequence number and the acknowledged sequence number.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        session = SessionID(try reader.read())
        sequence = try reader.read()
        acknowledgedThrough = try reader.read()
    }

    /// Writes 24 bytes: the session, the sequence number and the acknowledged sequence number.
    public func write(to writer: inout ByteWriter) {
        writer.write(session.rawValue)
        writer.write(sequence)
        writer.write(acknowledgedThrough)
    }
}

/// An operation that opens, renews or closes a session.
public enum SessionOperation: Hashable, Sendable {
    /// Opens a session that expires after being idle for the given span of cluster time.
    ///
    /// The lifetime is rounded to milliseconds and clamped to between one second and one day.
    case open(lifetime: Interval)
    /// Renews a session by resetting its idle time.
    case keepAlive(SessionID)
    /// Closes a session immediately.
    case close(SessionID)

    /// The idle time after which a session expires, if the client does not specify one.
    public static let defaultLifetime = Interval.seconds(60)
}

extension SessionOperation: WireCodable {
    /// Reads a session operation: a 1-byte case tag, and the lifetime or the session id in 8 bytes.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        let offset = reader.position
        let kind = try reader.read(UInt8.self)
        let argument = try reader.read(UInt64.self)
        switch kind {
        case 1: self = .open(lifetime: Interval(nanoseconds: argument))
        case 2: self = .keepAlive(SessionID(argument))
        case 3: self = .close(SessionID(argument))
        default: throw DecodingFailure("an operation on a session, not \(kind)", at: offset)
        }
    }

    /// Writes the session operation: a 1-byte case tag, and the lifetime or the session id in 8 bytes.
    public func write(to writer: inout ByteWriter) {
        switch self {
        case .open(let lifetime):
            writer.write(UInt8(1))
            writer.write(lifetime.nanoseconds)
        case .keepAlive(let session):
            writer.write(UInt8(2))
            writer.write(session.rawValue)
        case .close(let session):
            writer.write(UInt8(3))
            writer.write(session.rawValue)
        }
    }
}
