// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Makes the replies to `TIME`: strictly increasing microseconds, from a clock that counts milliseconds.
///
/// A *reading* is the start of the current millisecond, or one microsecond after the previous reading if that is later. So
/// more than 1,000 readings in a millisecond run ahead of the time. All times are those that clients see.
package struct MicrosecondClock: Equatable, Sendable {
    /// The latest reading; 0 before the first.
    package private(set) var latest: Int64 = 0

    /// A reading that is ahead by more microseconds than this counts as wrong.
    ///
    /// It exceeds the steps in which steering changes the time, and is less than any correction.
    private static var maximumLead: Int64 { 2_000_000 }

    package init() {}

    /// Returns a new reading.
    /// - Parameter fraction: The microseconds since the start of the millisecond, if they are known.
    package mutating func next(at milliseconds: Int64, plus fraction: Int64 = 0) -> Int64 {
        latest = max(latest + 1, Self.microseconds(milliseconds) + fraction)
        return latest
    }

    /// Makes the following readings later than one of another clock, unless that is far ahead of the time.
    package mutating func raise(to reading: Int64, at milliseconds: Int64) {
        if !Self.isWrong(reading, at: milliseconds) { latest = max(latest, reading) }
    }

    /// Lets the readings go back if the time has been corrected backwards. They would otherwise almost stand still.
    package mutating func followCorrection(to milliseconds: Int64) {
        if Self.isWrong(latest, at: milliseconds) { latest = Self.microseconds(milliseconds) }
    }

    /// The elements of the reply to `TIME`.
    package static func words(of reading: Int64) -> [[UInt8]] {
        [Array(String(reading / 1_000_000).utf8), Array(String(reading % 1_000_000).utf8)]
    }

    /// Saturates, so that no sum of readings overflows.
    static func microseconds(_ milliseconds: Int64) -> Int64 {
        min(max(0, milliseconds), 1 << 52) * 1000
    }

    private static func isWrong(_ reading: Int64, at milliseconds: Int64) -> Bool {
        reading > microseconds(milliseconds) + maximumLead
    }
}

extension MicrosecondClock: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        latest = try reader.reading()
    }

    package func write(to writer: inout ByteWriter) { writer.write(latest) }
}

extension ByteReader {
    /// Reads a reading of a ``MicrosecondClock``.
    mutating func reading() throws(DecodingFailure) -> Int64 {
        let reading: Int64 = try read()
        guard 1..<1 << 62 ~= reading else {
            throw DecodingFailure("a time in microseconds", at: position)
        }
        return reading
    }
}
