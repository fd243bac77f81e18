// SPDX-License-Identifier: Apache-2.0

/// A version of a state machine's behavior.
///
/// A program that changes how commands behave declares a new version in
/// ``StateMachine/machineVersions``, and keeps the old behavior until that version is *active*.
///
/// The active version is part of the replicated state. A cluster is bootstrapped with the highest
/// version that all members support. When all members support a higher one, a log entry activates
/// it. The version never decreases. Behavior therefore changes at the same index on all members,
/// regardless of when each was upgraded.
public struct MachineVersion: Hashable, Comparable, Sendable, ExpressibleByIntegerLiteral,
    CustomStringConvertible
{
    /// The version number. Valid versions start at 1.
    public let rawValue: UInt32

    /// Creates a version from its number.
    ///
    /// If ``StateMachine/machineVersions`` includes version 0, creating a node throws `invalidConfiguration`.
    public init(_ rawValue: UInt32) {
        self.rawValue = rawValue
    }

    /// Creates a version from an integer literal, which must be at least 1.
    public init(integerLiteral value: UInt32) { self.init(value) }

    /// Version 1, which is the version of a state machine that declares no versions.
    public static let first = MachineVersion(1)

    /// Orders versions by number.
    public static func < (a: MachineVersion, b: MachineVersion) -> Bool {
        a.rawValue < b.rawValue
    }

    /// The number in decimal.
    public var description: String { "\(rawValue)" }
}

extension MachineVersion: WireCodable {
    /// Reads a machine version from 4 bytes, and rejects version 0.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        let offset = reader.position
        let number = try reader.read(UInt32.self)
        guard number > 0 else { throw DecodingFailure("a machine version, not 0", at: offset) }
        self.init(number)
    }

    /// Writes the machine version in 4 bytes.
    public func write(to writer: inout ByteWriter) { writer.write(rawValue) }
}

extension ClosedRange<MachineVersion> {
    /// Why a state machine cannot declare this range of machine versions; nil if the range is valid.
    package var problem: String? {
        lowerBound < .first ? "machineVersions includes version 0; versions start at 1" : nil
    }

    /// The range of machine versions as text, for use in a message.
    package var words: String {
        lowerBound == upperBound ? "\(lowerBound) alone" : "\(lowerBound) to \(upperBound)"
    }
}
