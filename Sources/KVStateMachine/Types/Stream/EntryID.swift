// SPDX-License-Identifier: Apache-2.0

/// What an entry of a stream is known by, and has its place by: a time, and a number among those of that time.
package struct EntryID: Hashable, Sendable {
    let milliseconds: UInt64
    let sequence: UInt64

    static let zero = EntryID(0, 0)
    static let greatest = EntryID(.max, .max)

    init(_ milliseconds: UInt64, _ sequence: UInt64) {
        self.milliseconds = milliseconds
        self.sequence = sequence
    }

    /// Reads an id as clients write it.
    /// - Parameter sequence: The number, if there is only a time.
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

    /// As in Redis, zeros before the numbers included.
    static let longestText = 127

    /// Reads one of the two numbers.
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

    /// The id as clients get it.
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

    /// The least id behind this one; nil behind the greatest.
    var next: EntryID? {
        if sequence < .max { return EntryID(milliseconds, sequence + 1) }
        return milliseconds < .max ? EntryID(milliseconds + 1, 0) : nil
    }

    /// The greatest id before this one; nil before the least.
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

extension CommandCall {
    /// Takes the next argument, which is the id of an entry.
    mutating func entryID() throws(KVError) -> EntryID {
        guard let id = EntryID(next()) else { throw .invalidEntryID }
        return id
    }

    /// Takes all that is left: ids of entries.
    mutating func entryIDs() throws(KVError) -> [EntryID] {
        var ids: [EntryID] = []
        while !isEmpty { ids.append(try entryID()) }
        return ids
    }

    /// Takes a bound of a range of entries: `5-1`, `(5-1` for what is beyond it, `-` for the least id, `+` for the greatest.
    mutating func entryBound(isUpper: Bool) throws(KVError) -> EntryID {
        let text = next()
        if text.matches("-") { return .zero }
        if text.matches("+") { return .greatest }
        let isExclusive = text.count > 1 && text[0] == UInt8(ascii: "(")
        let id = EntryID(
            isExclusive ? text[1..<text.count] : text, sequence: isUpper ? .max : 0)
        guard let id else { throw .invalidEntryID }
        guard isExclusive else { return id }
        guard let other = isUpper ? id.previous : id.next else {
            throw KVError("ERR invalid \(isUpper ? "end" : "start") ID for the interval")
        }
        return other
    }
}

extension KVError {
    /// An argument that is no id of an entry.
    static let invalidEntryID = KVError(
        "ERR Invalid stream ID specified as stream command argument")
}
