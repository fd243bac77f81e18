// SPDX-License-Identifier: Apache-2.0

/// Reads JSON Lines token by token. It builds no tree, because a history holds millions of numbers.
struct JSONLineScanner {
    private static let maximumDepth: Int = 64

    private let bytes: [UInt8]
    /// Where the text ends without its trailing white space.
    private let end: Int
    private var offset: Int = 0
    private var line: Int = 1
    private var lineStart: Int = 0

    init(_ bytes: [UInt8]) {
        self.bytes = bytes
        end = bytes.lastIndex { !" \t\r\n".utf8.contains($0) }.map { $0 + 1 } ?? 0
    }

    var hasMoreLines: Bool { offset < end }

    /// The next byte. The end of the text reads as a line feed.
    private var next: UInt8 { offset < end ? bytes[offset] : 0x0A }

    func error(_ reason: String) -> HistoryFormatError {
        HistoryFormatError(line: line, column: offset - lineStart + 1, reason: reason)
    }

    private func expected(_ what: String) -> HistoryFormatError {
        error("expected \(what)" + (next == 0x0A ? ", but the line ends" : ""))
    }

    private mutating func skipSpace() {
        while next == 0x20 || next == 0x09 || next == 0x0D { offset += 1 }
    }

    mutating func endLine() throws(HistoryFormatError) {
        guard take("\n") else { throw error("expected the end of the line") }
        line += 1
        lineStart = offset
    }

    /// Consumes the character if it is next.
    mutating func take(_ character: Unicode.Scalar) -> Bool {
        skipSpace()
        guard next == UInt8(ascii: character) else { return false }
        offset += 1
        return true
    }

    mutating func take(word: String) -> Bool {
        skipSpace()
        guard bytes[offset...].starts(with: word.utf8) else { return false }
        offset += word.utf8.count
        return true
    }

    mutating func expect(_ character: Unicode.Scalar) throws(HistoryFormatError) {
        guard take(character) else { throw expected("'\(character)'") }
    }

    /// After an element: consumes a comma and returns true, or consumes the closing bracket and returns false.
    mutating func continues(until close: Unicode.Scalar) throws(HistoryFormatError) -> Bool {
        if take(",") { return true }
        guard take(close) else { throw expected("',' or '\(close)'") }
        return false
    }

    mutating func integer() throws(HistoryFormatError) -> Int {
        let sign: Int = take("-") ? -1 : 1
        let start: Int = offset
        var value: Int = 0
        while next >= UInt8(ascii: "0"), next <= UInt8(ascii: "9") {
            let shifted = value.multipliedReportingOverflow(by: 10)
            let sum = shifted.partialValue.addingReportingOverflow(
                sign * Int(next - UInt8(ascii: "0")))
            guard !shifted.overflow, !sum.overflow else {
                throw error("the integer does not fit in 64 bits")
            }
            value = sum.partialValue
            offset += 1
        }
        guard offset > start, next != UInt8(ascii: "."), next | 0x20 != UInt8(ascii: "e") else {
            throw expected("an integer")
        }
        return value
    }

    mutating func string() throws(HistoryFormatError) -> String {
        guard take("\"") else { throw expected("a string") }
        var text: [UInt8] = []
        while next != UInt8(ascii: "\"") {
            let byte: UInt8 = next
            guard byte >= 0x20 else { throw expected("the closing quote") }
            offset += 1
            if byte == UInt8(ascii: "\\") { text += try escape().utf8 } else { text.append(byte) }
        }
        guard let string = String(validating: text, as: UTF8.self) else {
            throw error("the string is not valid UTF-8")
        }
        offset += 1
        return string
    }

    /// The character that the text after a backslash stands for.
    private mutating func escape() throws(HistoryFormatError) -> Unicode.Scalar {
        let letter: UInt8 = next
        if let match = zip(#""\/bfnrt"#.utf8, "\"\\/\u{8}\u{C}\n\r\t".utf8).first(where: {
            $0.0 == letter
        }) {
            offset += 1
            return Unicode.Scalar(match.1)
        }
        var code: UInt32 = try codeUnit(after: "u")
        if (0xD800..<0xDC00).contains(code) {
            let low: UInt32 = try codeUnit(after: "\\u")
            if (0xDC00..<0xE000).contains(low) {
                code = 0x10000 + (code - 0xD800) << 10 + (low - 0xDC00)
            }
        }
        guard let scalar = Unicode.Scalar(code) else { throw error("invalid escape in a string") }
        return scalar
    }

    private mutating func codeUnit(after prefix: String) throws(HistoryFormatError) -> UInt32 {
        let digits: ArraySlice<UInt8> = bytes[offset...].dropFirst(prefix.utf8.count).prefix(4)
        guard bytes[offset...].starts(with: prefix.utf8), digits.count == 4,
            digits.allSatisfy({ $0 >= UInt8(ascii: "0") }),
            let code = UInt32(String(decoding: digits, as: UTF8.self), radix: 16)
        else { throw error("invalid escape in a string") }
        offset = digits.endIndex
        return code
    }

    /// Skips any JSON value.
    mutating func skipValue(depth: Int = 0) throws(HistoryFormatError) {
        guard depth < Self.maximumDepth else {
            throw error("the value is nested more than \(Self.maximumDepth) levels deep")
        }
        if take("[") {
            if take("]") { return }
            repeat { try skipValue(depth: depth + 1) } while try continues(until: "]")
        } else if take("{") {
            if take("}") { return }
            repeat {
                _ = try string()
                try expect(":")
                try skipValue(depth: depth + 1)
            } while try continues(until: "}")
        } else if next == UInt8(ascii: "\"") {
            _ = try string()
        } else if !(take(word: "null") || take(word: "true") || take(word: "false")) {
            let start: Int = offset
            while "+-.0123456789Ee".utf8.contains(next) { offset += 1 }
            guard Double(String(decoding: bytes[start..<offset], as: UTF8.self)) != nil else {
                throw expected("a value")
            }
        }
    }
}
