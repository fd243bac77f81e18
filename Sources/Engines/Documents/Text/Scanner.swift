// SPDX-License-Identifier: Apache-2.0

/// Reads the tokens that JSON texts and paths share, and writes their canonical texts.
struct Scanner {
    private let input: ByteSpan
    /// What is being read, for errors.
    private let subject: String
    var position: Int = 0
    /// Whether a string may have control characters without escapes.
    var allowsControlCharacters: Bool = false

    init(_ input: ByteSpan, subject: String) { (self.input, self.subject) = (input, subject) }

    var isAtEnd: Bool { position == input.count }

    /// The next byte; 0 at the end.
    var next: UInt8 { position < input.count ? input[position] : 0 }

    var isAtDigit: Bool { next &- 0x30 < 10 }

    func bytes(from start: Int) -> ByteSpan { input.part(start..<position) }

    func error(_ problem: String) -> DocumentError {
        DocumentError(in: subject, at: position, problem)
    }

    func expected(_ what: String) -> DocumentError {
        error(isAtEnd ? "expected \(what), but the text ends" : "expected \(what)")
    }

    mutating func skipSpace() {
        while next == 0x20 || next == 0x0A || next == 0x0D || next == 0x09 { position += 1 }
    }

    mutating func take(_ character: Unicode.Scalar) -> Bool {
        guard next == character.value else { return false }
        position += 1
        return true
    }

    mutating func take(word: String) -> Bool {
        guard input.part(position..<input.count).starts(with: word.utf8) else { return false }
        position += word.utf8.count
        return true
    }

    /// Reads a string, a number or a literal, and writes its text.
    /// - Returns: nil if none begins here.
    mutating func readScalar(to output: ByteBuffer) throws -> Node.Kind? {
        if next == UInt8(ascii: "\"") {
            try readString(to: output)
            return .string
        }
        if next == UInt8(ascii: "-") || isAtDigit { return try readNumber(to: output) }
        let start: Int = position
        let isBoolean: Bool = take(word: "true") || take(word: "false")
        guard isBoolean || take(word: "null") else { return nil }
        try output.append(bytes(from: start))
        return isBoolean ? .boolean : .null
    }

    // MARK: Strings

    /// Reads a string. The next byte is its quote, which in a path may also be a single one.
    mutating func readString(to output: ByteBuffer) throws {
        let quote: UInt8 = next
        try beginString(to: output)
        _ = try continueString(to: output, quote: quote, atMost: input.count)
    }

    /// Passes the opening quote.
    mutating func beginString(to output: ByteBuffer) throws {
        position += 1
        try output.append(UInt8(ascii: "\""))
    }

    /// Reads about as many bytes of a string as the limit says.
    /// - Returns: Whether the string has ended.
    mutating func continueString(to output: ByteBuffer, quote: UInt8 = 0x22, atMost limit: Int)
        throws -> Bool
    {
        let end: Int = position + limit
        while true {
            let start: Int = position
            try skipPlainText(before: quote, until: end)
            if position > start { try output.append(bytes(from: start)) }
            guard !isAtEnd else { throw expected("a closing quote") }
            guard position < end else { return false }
            let byte: UInt8 = next
            guard byte >= 0x20 || allowsControlCharacters else {
                throw error("a control character in a string needs an escape")
            }
            position += 1
            if byte == quote {
                try output.append(UInt8(ascii: "\""))
                return true
            }
            let scalar: Unicode.Scalar =
                byte == UInt8(ascii: "\\") ? try readEscape(in: quote) : Unicode.Scalar(byte)
            try StringText.write(scalar, to: output)
        }
    }

    private mutating func skipPlainText(before quote: UInt8, until end: Int) throws {
        while position < end {
            let byte: UInt8 = next
            if byte >= 0x80 {
                try skipMultibyteCharacter()
            } else if byte < 0x20 || byte == quote || byte == 0x22 || byte == 0x5C {
                return
            } else {
                position += 1
            }
        }
    }

    /// Passes one character of two to four bytes, which must be in its shortest form and not a surrogate.
    mutating func skipMultibyteCharacter() throws {
        let (start, first): (Int, UInt8) = (position, next)
        let length: Int = (~first).leadingZeroBitCount
        var value: UInt32 = UInt32(first & (0x7F >> length))
        position += 1
        while position - start < min(length, 4), next & 0xC0 == 0x80 {
            value = value << 6 | UInt32(next & 0x3F)
            position += 1
        }
        guard length > 1, position - start == length, Unicode.Scalar(value)?.utf8.count == length
        else { throw DocumentError(in: subject, at: start, "the text is not valid UTF-8") }
    }

    /// Reads what follows a backslash.
    private mutating func readEscape(in quote: UInt8) throws -> Unicode.Scalar {
        if let byte = next == quote ? quote : StringText.escaped(by: next) {
            position += 1
            return Unicode.Scalar(byte)
        }
        guard take("u") else { throw expected("an escape such as \\n or \\u00e9") }
        let first: UInt32 = try readHex()
        if let scalar = Unicode.Scalar(first) { return scalar }
        let second: UInt32 = first < 0xDC00 && take(word: "\\u") ? try readHex() : 0
        guard 0xDC00...0xDFFF ~= second,
            let scalar = Unicode.Scalar(0x10000 + (first & 0x3FF) << 10 + second & 0x3FF)
        else { throw error("a surrogate escape lacks its other half") }
        return scalar
    }

    private mutating func readHex() throws -> UInt32 {
        guard let value = StringText.hex(input, at: position) else {
            throw expected("four hexadecimal digits")
        }
        position += 4
        return value
    }

    // MARK: Numbers

    private mutating func readNumber(to output: ByteBuffer) throws -> Node.Kind {
        let start: Int = position
        _ = take("-")
        let isBelowOne: Bool = take("0")
        let whole: Int = isBelowOne ? 1 : try readDigits().count
        let fraction: ByteSpan = take(".") ? try readDigits() : .empty
        let hasExponent: Bool = take("e") || take("E")
        if hasExponent {
            _ = take("+") || take("-")
            _ = try readDigits()
        }
        let token: ByteSpan = bytes(from: start)
        guard token.count <= DocumentLimits.numberBytes else {
            throw DocumentError(in: subject, at: start, "the number is too long", .restricted)
        }
        var text: String { unsafe String(decoding: token.buffer, as: UTF8.self) }
        // Only a real number keeps the sign of -0.
        let isInteger: Bool =
            fraction.isEmpty && !hasExponent && !(isBelowOne && token.count > 1)
            && (whole <= 18 || Int64(text) != nil || UInt64(text) != nil)
        // Up to 15 digits always survive the conversion to a double and back.
        let isCanonical: Bool =
            !fraction.isEmpty && !hasExponent && whole + fraction.count <= 15
            && (fraction.count == 1 || fraction.last != UInt8(ascii: "0"))
            && !(isBelowOne && fraction.starts(with: "00000".utf8))
        if isInteger || isCanonical {
            try output.append(token)
            return isInteger ? .integer : .number
        }
        guard let real = Double(text), real.isFinite else {
            throw DocumentError(in: subject, at: start, "the number is out of range")
        }
        try Number.real(real).text.withSpan(output.append)
        return .number
    }

    mutating func readDigits() throws -> ByteSpan {
        let start: Int = position
        while isAtDigit { position += 1 }
        guard position > start else { throw expected("a digit") }
        return bytes(from: start)
    }
}
