// SPDX-License-Identifier: Apache-2.0

/// The id of a stream entry: a time in milliseconds and a sequence number. Entries are sorted by their ids.
package struct EntryID: Hashable, Sendable {
    let milliseconds: UInt64
    let sequence: UInt64

    static let zero = EntryID(0, 0)
    static let greatest = EntryID(.max, .max)

    init(_ milliseconds: UInt64, _ sequence: UInt64) {
        self.milliseconds = milliseconds
        self.sequence = sequence
    }

    /// Parses an id of the form `milliseconds[-sequence]`.
    /// - Parameter sequence: The sequence number to use if the text has none.
    init?(_ text: ByteView, sequence: UInt64 = 0) {
        guard text.count <= Self.longestText else { return nil }
        let dash = (0..<text.count).first { text[$0] == UInt8(ascii: "-") }
        guard let milliseconds = Self.number(text[0..<(dash ?? text.count)]) else { return nil }
        guard let dash else {
            self.init(milliseconds, sequence)
            return
        }
        guard let sequence = Self.number(text[dash + 1..<text.count]) else { return nil }
        self.init(milliseconds, sequence)
    }

    /// The maximum length of an id's text, including leading zeros, as in Redis.
    static let longestText = 127

    /// Parses the milliseconds or the sequence number of an id.
    static func number(_ text: ByteView) -> UInt64? {
        guard text.count > 0 else { return nil }
        var value: UInt64 = 0
        for index in 0..<text.count {
            let digit = text[index] &- 0x30
            guard digit <= 9 else { return nil }
            let (tenfold, isTooLong) = value.multipliedReportingOverflow(by: 10)
            let (next, isTooLarge) = tenfold.addingReportingOverflow(UInt64(digit))
            guard !isTooLong, !isTooLarge else { return nil }
            value = next
        }
        return value
    }

    /// The id in the form `milliseconds-sequence`.
    var text: [UInt8] {
        var text: InlineArray<41, UInt8> = InlineArray(repeating: UInt8(ascii: "-"))
        var start: Int = text.count
        @inline(__always) func prepend(_ number: UInt64) {
            var rest: UInt64 = number
            repeat {
                start &-= 1
                text[start] = UInt8(ascii: "0") + UInt8(rest % 10)
                rest /= 10
            } while rest > 0
        }
        prepend(sequence)
        start -= 1
        prepend(milliseconds)
        var bytes: [UInt8] = []
        unsafe text.span.withUnsafeBytes {
            unsafe bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: $0[start...]))
        }
        return bytes
    }

    /// The next higher id; nil if this is the greatest possible id.
    var next: EntryID? {
        if sequence < .max { return EntryID(milliseconds, sequence + 1) }
        return milliseconds < .max ? EntryID(milliseconds + 1, 0) : nil
    }

    /// The next lower id; nil if this is 0-0.
    var previous: EntryID? {
        if sequence > 0 { return EntryID(milliseconds, sequence - 1) }
        return milliseconds > 0 ? EntryID(milliseconds - 1, .max) : nil
    }
}

extension EntryID: Comparable {
    package static func < (a: EntryID, b: EntryID) -> Bool {
        (a.milliseconds, a.sequence) < (b.milliseconds, b.sequence)
    }
}
