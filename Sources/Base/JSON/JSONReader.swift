// SPDX-License-Identifier: Apache-2.0

/// Why a text is not JSON, and where.
package struct JSONSyntaxError: Error, CustomStringConvertible {
    package let message: String
    package let position: JSON.Position

    init(_ message: String, at position: JSON.Position) {
        self.message = message
        self.position = position
    }

    package var description: String { "\(position): \(message)" }
}

extension JSON {
    /// Reads a text that holds one value and nothing else.
    ///
    /// Comments, trailing commas and duplicate names in an object are errors.
    /// - Parameters:
    ///   - maximumDepth: How deep arrays and objects may nest, so that the stack is not exhausted.
    ///   - integersOnly: Whether a number that is not a 64-bit integer is an error. If not, it
    ///     becomes ``Content/verbatim(_:)``.
    /// - Complexity: O(n).
    package init(text: [UInt8], maximumDepth: Int, integersOnly: Bool) throws(JSONSyntaxError) {
        var reader = JSONReader(text, maximumDepth: maximumDepth, integersOnly: integersOnly)
        self = try reader.readDocument()
    }
}

/// Reads JSON from bytes, front to back.
struct JSONReader {
    let text: [UInt8]
    var position = 0
    private var line = 1
    private var lineStart = 0
    private let maximumDepth: Int
    private let integersOnly: Bool

    init(_ text: [UInt8], maximumDepth: Int, integersOnly: Bool) {
        self.text = text
        self.maximumDepth = maximumDepth
        self.integersOnly = integersOnly
    }

    var place: JSON.Position { JSON.Position(line: line, column: position - lineStart + 1) }

    func error(_ message: String) -> JSONSyntaxError { JSONSyntaxError(message, at: place) }

    /// The next byte; nil at the end.
    var next: UInt8? { position < text.count ? text[position] : nil }

    /// The next byte in words.
    private var nextInWords: String {
        guard let next else { return "end of input" }
        return (0x21...0x7E).contains(next)
            ? "'\(Character(Unicode.Scalar(next)))'" : "byte \(next)"
    }

    mutating func readDocument() throws(JSONSyntaxError) -> JSON {
        skipSpace()
        let value = try readValue(depth: 0)
        skipSpace()
        guard next == nil else { throw error("unexpected \(nextInWords) after the value") }
        return value
    }

    private mutating func skipSpace() {
        while let byte = next {
            switch byte {
            case UInt8(ascii: " "), UInt8(ascii: "\t"), UInt8(ascii: "\r"): position += 1
            case UInt8(ascii: "\n"):
                position += 1
                line += 1
                lineStart = position
            default: return
            }
        }
    }

    private mutating func readValue(depth: Int) throws(JSONSyntaxError) -> JSON {
        guard depth <= maximumDepth else {
            throw error("nesting deeper than \(maximumDepth) levels")
        }
        let start = place
        guard let next else { throw error("expected a value, got end of input") }
        switch next {
        case UInt8(ascii: "{"): return JSON(.object(try readObject(depth)), at: start)
        case UInt8(ascii: "["): return JSON(.array(try readArray(depth)), at: start)
        case UInt8(ascii: "\""): return JSON(.string(try readString()), at: start)
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"):
            return JSON(try readNumber(), at: start)
        default: break
        }
        for (word, content) in [
            ("true", JSON.Content.bool(true)), ("false", .bool(false)), ("null", .null),
        ] where text[position...].starts(with: word.utf8) {
            position += word.utf8.count
            return JSON(content, at: start)
        }
        throw error("expected a value, got \(nextInWords)")
    }

    private mutating func readArray(_ depth: Int) throws(JSONSyntaxError) -> [JSON] {
        var values: [JSON] = []
        position += 1
        skipSpace()
        if take(UInt8(ascii: "]")) { return values }
        while true {
            skipSpace()
            values.append(try readValue(depth: depth + 1))
            skipSpace()
            if take(UInt8(ascii: "]")) { return values }
            try expect(UInt8(ascii: ","), "',' or ']'")
        }
    }

    private mutating func readObject(_ depth: Int) throws(JSONSyntaxError) -> [JSON.Member] {
        var members: [JSON.Member] = []
        var names: Set<String> = []
        position += 1
        skipSpace()
        if take(UInt8(ascii: "}")) { return members }
        while true {
            skipSpace()
            let start = place
            guard next == UInt8(ascii: "\"") else {
                throw error("expected a field name, got \(nextInWords)")
            }
            let name = try readString()
            guard names.insert(name).inserted else {
                throw JSONSyntaxError("duplicate field \"\(name)\"", at: start)
            }
            skipSpace()
            try expect(UInt8(ascii: ":"), "':'")
            skipSpace()
            members.append(JSON.Member(name, try readValue(depth: depth + 1), at: start))
            skipSpace()
            if take(UInt8(ascii: "}")) { return members }
            try expect(UInt8(ascii: ","), "',' or '}'")
        }
    }

    private mutating func readNumber() throws(JSONSyntaxError) -> JSON.Content {
        let start = position
        let isNegative = take(UInt8(ascii: "-"))
        let digits = try readDigits()
        guard digits.count == 1 || digits.first != UInt8(ascii: "0") else {
            throw error("number has a leading zero")
        }
        let magnitude = UInt64(String(decoding: digits, as: UTF8.self))
        let isInteger = !".eE".utf8.contains { $0 == next }
        if let magnitude, isInteger {
            return .integer(magnitude: magnitude, isNegative: isNegative && magnitude > 0)
        }
        if integersOnly {
            throw error(isInteger ? "number does not fit in 64 bits" : "number is not an integer")
        }
        if take(UInt8(ascii: ".")) { _ = try readDigits() }
        if take(UInt8(ascii: "e")) || take(UInt8(ascii: "E")) {
            _ = take(UInt8(ascii: "+")) || take(UInt8(ascii: "-"))
            _ = try readDigits()
        }
        return .verbatim(String(decoding: text[start..<position], as: UTF8.self))
    }

    private mutating func readDigits() throws(JSONSyntaxError) -> ArraySlice<UInt8> {
        let start = position
        while let digit = next, (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(digit) {
            position += 1
        }
        guard position > start else { throw error("expected a digit, got \(nextInWords)") }
        return text[start..<position]
    }

    mutating func take(_ byte: UInt8) -> Bool {
        guard next == byte else { return false }
        position += 1
        return true
    }

    private mutating func expect(_ byte: UInt8, _ what: String) throws(JSONSyntaxError) {
        guard take(byte) else { throw error("expected \(what), got \(nextInWords)") }
    }
}
