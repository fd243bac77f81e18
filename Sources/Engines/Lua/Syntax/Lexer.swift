// SPDX-License-Identifier: Apache-2.0

/// Cuts a text into tokens.
struct Lexer {
    private let text: [UInt8]
    private let name: String
    let dialect: Dialect
    private var position = 0
    /// Where the present token begins, for error messages.
    private var start = 0
    private(set) var line = 1
    /// The latest short name or string for each hash value. Repeated ones share its memory.
    private var recent: [[UInt8]] = Array(repeating: [], count: 64)

    /// The keywords, each with its letters in one integer. None has more than eight.
    private static let keywords: [(letters: UInt64, keyword: Keyword)] = Keyword.allCases.map {
        ($0.rawValue.utf8.reduce(0) { $0 << 8 | UInt64($1) }, $0)
    }

    /// The symbols of one character, indexed by that byte.
    private static let symbols: [Symbol?] = (0...UInt8.max).map {
        Symbol(rawValue: String(Unicode.Scalar($0)))
    }

    init(_ source: Source, in dialect: Dialect) {
        text = source.text
        name = source.name
        self.dialect = dialect
        // The line that says which interpreter to use, and Redis which flags the script has.
        if text.starts(with: "#!".utf8) {
            position = text.firstIndex(of: ASCII.lineFeed) ?? text.count
        }
    }

    /// The position of the present token. It is empty at the end of the text.
    var tokenRange: Range<Int> { start..<position }

    /// A token as it stands in the text.
    func text(ofToken range: Range<Int>) -> [UInt8] {
        range.isEmpty ? Array("<eof>".utf8) : Array(text[range])
    }

    private var byte: UInt8? { position < text.count ? text[position] : nil }
    private func byte(_ offset: Int) -> UInt8? {
        position + offset < text.count ? text[position + offset] : nil
    }

    private mutating func take(_ wanted: UnicodeScalar) -> Bool {
        guard byte == UInt8(ascii: wanted) else { return false }
        position += 1
        return true
    }

    /// An error at a line; `near` is the text of the token that is wrong.
    func fault(_ message: String, near: [UInt8]? = nil, line: Int? = nil) -> SyntaxFault {
        var bytes = Array("\(name):\(line ?? self.line): \(message)".utf8)
        if let near { bytes += Array(" near '".utf8) + near.prefix(500) + [ASCII.apostrophe] }
        return SyntaxFault(message: bytes)
    }

    private func faultHere(_ message: String) -> SyntaxFault {
        fault(message, near: text(ofToken: tokenRange))
    }

    mutating func next() throws(SyntaxFault) -> Token {
        try skipSpace()
        start = position
        guard let byte else { return .end }
        if ASCII.isLetter(byte) { return word() }
        if ASCII.isDigit(byte) { return try number() }
        position += 1
        switch byte {
        case UInt8(ascii: "\""), UInt8(ascii: "'"): return .string(try quoted(byte))
        case UInt8(ascii: "["):
            guard let level = longBracketLevel() else { return .symbol(.leftBracket) }
            return .string(try longString(level, "string"))
        case UInt8(ascii: "."):
            if let next = self.byte, ASCII.isDigit(next) {
                position -= 1
                return try number()
            }
            guard take(".") else { return .symbol(.dot) }
            return .symbol(take(".") ? .ellipsis : .concatenate)
        case UInt8(ascii: "="): return .symbol(take("=") ? .equal : .assign)
        case UInt8(ascii: "<"): return .symbol(take("=") ? .lessOrEqual : .less)
        case UInt8(ascii: ">"): return .symbol(take("=") ? .greaterOrEqual : .greater)
        case UInt8(ascii: "~"):
            guard take("=") else { throw faultHere("unexpected symbol") }
            return .symbol(.unequal)
        case _:
            guard let symbol = Self.symbols[Int(byte)] else { throw faultHere("unexpected symbol") }
            return .symbol(symbol)
        }
    }

    private mutating func skipSpace() throws(SyntaxFault) {
        while let byte {
            if byte == ASCII.lineFeed {
                line += 1
                position += 1
            } else if ASCII.isSpace(byte) {
                position += 1
            } else if byte == ASCII.minus, self.byte(1) == ASCII.minus {
                start = position
                position += 2
                if take("["), let level = longBracketLevel() {
                    _ = try longString(level, "comment")
                } else {
                    while let byte = self.byte, !endsComment(byte) { position += 1 }
                }
            } else {
                return
            }
        }
    }

    private func endsComment(_ byte: UInt8) -> Bool {
        byte == ASCII.lineFeed || byte == ASCII.carriageReturn && dialect == .extended
    }

    private mutating func word() -> Token {
        var letters: UInt64 = 0
        while let byte, ASCII.isLetter(byte) || ASCII.isDigit(byte) {
            letters = letters << 8 | UInt64(byte)
            position += 1
        }
        if position - start <= 8, let known = Self.keywords.first(where: { $0.letters == letters })
        {
            return .keyword(known.keyword)
        }
        return .name(sharedBytes(start..<position))
    }

    /// Returns a part of the text, without an allocation if the same bytes have occurred recently.
    private mutating func sharedBytes(_ range: Range<Int>) -> [UInt8] {
        guard range.count <= 32 else { return Array(text[range]) }
        var hash: UInt32 = 0
        for index in range { hash = (hash ^ UInt32(text[index])) &* 0x9E37_79B1 }
        let slot: Int = Int(hash >> 26)
        let known: [UInt8] = recent[slot]
        if known.count == range.count,
            known.indices.allSatisfy({ known[$0] == text[range.lowerBound + $0] })
        {
            return known
        }
        let bytes: [UInt8] = Array(text[range])
        recent[slot] = bytes
        return bytes
    }

    private mutating func number() throws(SyntaxFault) -> Token {
        while let byte, ASCII.isDigit(byte) || byte == UInt8(ascii: ".") { position += 1 }
        if let byte, byte | 0x20 == UInt8(ascii: "e") {
            position += 1
            if let sign = self.byte, sign == ASCII.minus || sign == UInt8(ascii: "+") {
                position += 1
            }
        }
        while let byte, ASCII.isLetter(byte) || ASCII.isDigit(byte) { position += 1 }
        let digits = text[start..<position]
        guard let number = NumberText.parse(digits) ?? scaledHexadecimal(digits) else {
            throw faultHere("malformed number")
        }
        return .number(number)
    }

    /// A hexadecimal number with a binary exponent, such as `0x1p4`.
    private func scaledHexadecimal(_ digits: ArraySlice<UInt8>) -> Double? {
        guard dialect == .extended, digits.starts(with: "0x".utf8) || digits.starts(with: "0X".utf8)
        else { return nil }
        return Double(String(decoding: digits, as: UTF8.self))
    }

    // MARK: Strings

    private mutating func quoted(_ quote: UInt8) throws(SyntaxFault) -> [UInt8] {
        let first: Int = position
        while let byte, byte != quote, byte != ASCII.backslash, byte != ASCII.lineFeed {
            position += 1
        }
        var bytes: [UInt8] = sharedBytes(first..<position)
        while let byte, byte != ASCII.lineFeed {
            position += 1
            if byte == quote { return bytes }
            guard byte == ASCII.backslash else {
                bytes.append(byte)
                continue
            }
            guard let escaped = self.byte else { break }
            position += 1
            switch escaped {
            case UInt8(ascii: "a"): bytes.append(7)
            case UInt8(ascii: "b"): bytes.append(8)
            case UInt8(ascii: "t"): bytes.append(9)
            case UInt8(ascii: "n"): bytes.append(10)
            case UInt8(ascii: "v"): bytes.append(11)
            case UInt8(ascii: "f"): bytes.append(12)
            case UInt8(ascii: "r"): bytes.append(13)
            case ASCII.carriageReturn where dialect == .extended:
                _ = take("\n")
                fallthrough
            case UInt8(ascii: "\n"):
                line += 1
                bytes.append(10)
            case UInt8(ascii: "0")...UInt8(ascii: "9"):
                var code = Int(escaped - ASCII.zero)
                for _ in 0..<2 {
                    guard let digit = self.byte, ASCII.isDigit(digit) else { break }
                    code = code * 10 + Int(digit - ASCII.zero)
                    position += 1
                }
                guard let byte = UInt8(exactly: code) else {
                    throw faultHere("escape sequence too large")
                }
                bytes.append(byte)
            case _: bytes.append(escaped)
            }
        }
        if byte == nil { throw fault("unfinished string", near: Array("<eof>".utf8)) }
        throw faultHere("unfinished string")
    }

    /// The number of equal signs in `[==[`, of which the first bracket was taken; nil if it is something else.
    private mutating func longBracketLevel() -> Int? {
        var level = 0
        while byte(level) == UInt8(ascii: "=") { level += 1 }
        guard byte(level) == UInt8(ascii: "[") else { return nil }
        position += level + 1
        return level
    }

    private mutating func longString(_ level: Int, _ what: String) throws(SyntaxFault) -> [UInt8] {
        if byte == ASCII.carriageReturn { position += 1 }
        if take("\n") { line += 1 }
        var bytes: [UInt8] = []
        while let byte {
            position += 1
            if byte == UInt8(ascii: "]") {
                var equals = 0
                while self.byte(equals) == UInt8(ascii: "=") { equals += 1 }
                if equals == level, self.byte(equals) == UInt8(ascii: "]") {
                    position += level + 1
                    return bytes
                }
            }
            if byte == ASCII.lineFeed { line += 1 }
            bytes.append(byte)
        }
        throw fault("unfinished long \(what)", near: Array("<eof>".utf8))
    }
}
