// SPDX-License-Identifier: Apache-2.0

import Raft

/// The times that the scripts of a transaction have read in its ``CallRound``s.
///
/// Each round reads the same times again, so that it makes the same calls. No other script gets them.
struct RoundReadings: Sendable {
    /// The readings in order. The new ones of a round are consecutive, so each round adds at most one range.
    private(set) var ranges: [ClosedRange<Int64>] = []
    /// The range that has this round's next reading, and how many of its readings have been used.
    private var cursor: (range: Int, used: Int64) = (0, 0)

    var isEmpty: Bool { ranges.isEmpty }

    /// The same readings for a new round.
    var rewound: RoundReadings { RoundReadings(ranges: ranges) }

    private init(ranges: [ClosedRange<Int64>]) { self.ranges = ranges }

    init() {}

    /// Returns the next reading of an earlier round, or else records a new one.
    mutating func next(orNew new: () -> Int64) -> Int64 {
        guard cursor.range == ranges.count else {
            let reading: Int64 = ranges[cursor.range].lowerBound + cursor.used
            cursor =
                reading == ranges[cursor.range].upperBound
                ? (cursor.range + 1, 0) : (cursor.range, cursor.used + 1)
            return reading
        }
        let reading: Int64 = new()
        if let last = ranges.last, last.upperBound + 1 == reading {
            ranges[ranges.count - 1] = last.lowerBound...reading
        } else {
            ranges.append(reading...reading)
        }
        cursor.range = ranges.count
        return reading
    }
}

extension RoundReadings: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        for _ in 0..<(try reader.read(UInt32.self)) {
            let (first, last): (Int64, Int64) = try (reader.reading(), reader.reading())
            guard first <= last else {
                throw DecodingFailure("a range of times", at: reader.position)
            }
            ranges.append(first...last)
        }
    }

    func write(to writer: inout ByteWriter) {
        writer.write(UInt32(ranges.count))
        for range in ranges { writer.write(fields: range.lowerBound, range.upperBound) }
    }
}
