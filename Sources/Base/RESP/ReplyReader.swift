// SPDX-License-Identifier: Apache-2.0

/// Splits a stream of RESP2 or RESP3 replies into parts, and checks their syntax and sizes.
///
/// The reader keeps at most one incomplete line, so a long value can be passed on piece by piece. ``ReplyParser`` builds
/// whole values from the parts. A RESP3 type is reported as the RESP2 part of the same shape; ``type`` tells them apart.
package struct ReplyReader: Sendable {
    /// A reply, or a part of one.
    package enum Part: Equatable, Sendable {
        /// A simple string, or the text of a double, a boolean or a big number.
        case status(String)
        case error(String)
        case integer(Int64)
        case null
        /// The start of an aggregate with this many elements. An entry of a map counts as two.
        case list(Int)
        /// The start of a bulk string with this many bytes.
        case value(Int)
        /// The next bytes of the bulk string, as a range of the input.
        case bytes(Range<Int>)
        /// The end of the bulk string.
        case valueEnd
    }

    /// The type byte of the most recent line, such as `%` for a map.
    private(set) var type: UInt8 = 0
    /// The start of a line whose end has not arrived.
    private(set) var partialLine: [UInt8] = []
    /// The number of bytes of a bulk string that are still to come, including its CR LF.
    private(set) var bulkBytesLeft: Int = 0
    private let limits: ReplyLimits

    /// Creates a reader for one connection. It enforces the limits on lines, bulk strings and elements.
    package init(limits: ReplyLimits = ReplyLimits()) { self.limits = limits }

    /// Reads the next part from the front of the input.
    /// - Parameters:
    ///   - bytes: The input that has not been taken yet.
    ///   - most: The maximum size of a ``Part/bytes(_:)`` part.
    /// - Returns: The part, if one is complete, and the number of bytes taken.
    /// - Throws: ``ReplyError`` if the input is not RESP. The reader cannot continue after that.
    package mutating func next(
        _ bytes: UnsafeRawBufferPointer, most: Int = .max
    ) throws(ReplyError) -> (part: Part?, taken: Int) {
        let typed: UnsafeBufferPointer<UInt8> = unsafe bytes.assumingMemoryBound(to: UInt8.self)
        return try next(in: unsafe typed.span, most: most)
    }

    mutating func next(
        in bytes: Span<UInt8>, most: Int = .max
    ) throws(ReplyError) -> (part: Part?, taken: Int) {
        guard !bytes.isEmpty else { return (nil, 0) }
        if bulkBytesLeft > 0 { return try nextOfBulk(in: bytes, most: most) }
        // A line ends one byte after its first CR.
        var end: Int = -1
        if partialLine.last != ASCII.carriageReturn {
            end = 0
            while end < bytes.count, bytes[end] != ASCII.carriageReturn { end += 1 }
        }
        let length: Int = partialLine.count + end
        guard length <= limits.maximumLineBytes else {
            throw .tooLarge(what: "line", size: Int64(length), limit: limits.maximumLineBytes)
        }
        let taken: Int = end + 2
        if partialLine.isEmpty, taken <= bytes.count {
            return (try part(of: bytes.extracting(first: taken)), taken)
        }
        unsafe bytes.withUnsafeBufferPointer { unsafe partialLine += $0.prefix(taken) }
        guard taken <= bytes.count else { return (nil, bytes.count) }
        let line: [UInt8] = partialLine
        partialLine = []
        return (try part(of: line.span), taken)
    }

    @inline(__always)
    private mutating func nextOfBulk(
        in bytes: Span<UInt8>, most: Int
    ) throws(ReplyError) -> (part: Part?, taken: Int) {
        if bulkBytesLeft > 2 {
            let count: Int = min(bulkBytesLeft - 2, bytes.count, most)
            bulkBytesLeft -= count
            return (count > 0 ? .bytes(0..<count) : nil, count)
        }
        let count: Int = min(bulkBytesLeft, bytes.count)
        for index in 0..<count {
            let expected: UInt8 = bulkBytesLeft == 2 ? ASCII.carriageReturn : ASCII.lineFeed
            guard bytes[index] == expected else { throw .unterminatedBulk }
            bulkBytesLeft -= 1
        }
        return (bulkBytesLeft == 0 ? .valueEnd : nil, count)
    }

    /// Interprets a whole line, which includes its type byte and its CR LF.
    private mutating func part(of line: Span<UInt8>) throws(ReplyError) -> Part {
        guard line.count > 2, line[line.count - 1] == ASCII.lineFeed else {
            throw .malformed(line.extracting(droppingLast: 2))
        }
        type = line[0]
        let body: Span<UInt8> = line.extracting(1..<line.count - 2)
        switch type {
        case UInt8(ascii: "+"):
            // The most frequent reply needs no UTF-8 validation.
            let isOK: Bool =
                body.count == 2 && body[0] == UInt8(ascii: "O") && body[1] == UInt8(ascii: "K")
            return .status(isOK ? "OK" : Self.text(body))
        case ASCII.minus: return .error(Self.text(body))
        case UInt8(ascii: ":"): return .integer(try Self.integer(body))
        case ASCII.dollar, UInt8(ascii: "="), UInt8(ascii: "!"):
            guard let length = try size(body, of: "bulk string", limits.maximumBulkBytes) else {
                return .null
            }
            bulkBytesLeft = min(length, .max - 2) + 2
            return .value(length)
        case ASCII.asterisk, UInt8(ascii: "~"), UInt8(ascii: ">"):
            return try size(body, of: "aggregate", limits.maximumElements).map { .list($0) }
                ?? .null
        case UInt8(ascii: "%"), UInt8(ascii: "|"):
            return .list(2 * (try size(body, of: "aggregate", limits.maximumElements / 2) ?? 0))
        case UInt8(ascii: "_"):
            guard body.isEmpty else { throw .malformed(body) }
            return .null
        case UInt8(ascii: "#"), UInt8(ascii: ","), UInt8(ascii: "("):
            let text: String = Self.text(body)
            guard isValidScalar(text) else { throw .malformed(body) }
            return .status(text)
        default: throw .unknownType(type)
        }
    }

    /// Reads a length or a count; nil for the null bulk string and the null array of RESP2.
    @inline(__always)
    private func size(_ body: Span<UInt8>, of what: String, _ limit: Int) throws(ReplyError) -> Int?
    {
        let size: Int64 = try Self.integer(body)
        if size == -1, type == ASCII.dollar || type == ASCII.asterisk { return nil }
        guard size >= 0 else { throw .malformed(body) }
        guard size <= limit else { throw .tooLarge(what: what, size: size, limit: limit) }
        return Int(size)
    }

    /// Whether the text is a valid boolean, double or big number, whichever ``type`` says.
    private func isValidScalar(_ text: String) -> Bool {
        switch type {
        case UInt8(ascii: "#"): return text == "t" || text == "f"
        case UInt8(ascii: ","):
            return Double(text)?.isFinite == true
                || ["inf", "+inf", "-inf", "nan", "-nan"].contains(text)
        default:
            let digits = text.utf8.dropFirst(text.utf8.first == ASCII.minus ? 1 : 0)
            return !digits.isEmpty && digits.allSatisfy { $0 >= ASCII.zero && $0 <= ASCII.nine }
        }
    }

    @inline(__always)
    private static func integer(_ body: Span<UInt8>) throws(ReplyError) -> Int64 {
        // RESP3 allows a plus sign.
        let start: Int = !body.isEmpty && body[0] == UInt8(ascii: "+") ? 1 : 0
        guard let value = DecimalInteger.parse(body, from: start, to: body.count) else {
            throw .malformed(body)
        }
        return value
    }

    private static func text(_ bytes: Span<UInt8>) -> String {
        unsafe bytes.withUnsafeBufferPointer { unsafe String(decoding: $0, as: UTF8.self) }
    }
}

extension ReplyError {
    /// The error for a malformed line, with the printable characters of its first 64 bytes.
    static func malformed(_ line: Span<UInt8>) -> ReplyError {
        var shown: String = ""
        for index in 0..<min(line.count, 64) {
            let byte: UInt8 = line[index]
            shown.unicodeScalars.append(byte >= 0x20 && byte < 0x7f ? Unicode.Scalar(byte) : ".")
        }
        return .malformedLine(shown)
    }
}
