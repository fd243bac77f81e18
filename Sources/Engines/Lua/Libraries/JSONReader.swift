// SPDX-License-Identifier: Apache-2.0

/// Cuts JSON into tokens as cjson does it.
struct JSONReader {
    enum Token: Equatable {
        /// Its bytes are in the buffer that was given.
        case string
        case number(Double)
        case boolean(Bool)
        case null, openObject, closeObject, openArray, closeArray, colon, comma, end
        case wrong(String)

        /// What error messages call it.
        var name: String {
            switch self {
            case .string: "T_STRING"
            case .number: "T_NUMBER"
            case .boolean: "T_BOOLEAN"
            case .null: "T_NULL"
            case .openObject: "T_OBJ_BEGIN"
            case .closeObject: "T_OBJ_END"
            case .openArray: "T_ARR_BEGIN"
            case .closeArray: "T_ARR_END"
            case .colon: "T_COLON"
            case .comma: "T_COMMA"
            case .end: "T_END"
            case .wrong(let reason): reason
            }
        }
    }

    let text: ByteView
    let takesInvalidNumbers: Bool
    private(set) var index = 0
    /// Where the last token begins.
    private(set) var start = 0

    init(text: ByteView, takesInvalidNumbers: Bool) {
        self.text = text
        self.takesInvalidNumbers = takesInvalidNumbers
    }

    mutating func next(_ buffer: inout Block<UInt8>) -> Token {
        while index < text.count, [9, 10, 13, 32].contains(text[index]) { index += 1 }
        start = index
        guard index < text.count else { return .end }
        index += 1
        switch text[start] {
        case UInt8(ascii: "{"): return .openObject
        case UInt8(ascii: "}"): return .closeObject
        case UInt8(ascii: "["): return .openArray
        case UInt8(ascii: "]"): return .closeArray
        case UInt8(ascii: ":"): return .colon
        case UInt8(ascii: ","): return .comma
        case UInt8(ascii: "\""): return string(&buffer)
        case ASCII.minus, UInt8(ascii: "0")...UInt8(ascii: "9"): return number()
        case _:
            if take("true") { return .boolean(true) }
            if take("false") { return .boolean(false) }
            if take("null") { return .null }
            // `inf`, `nan` and what begins with a plus sign.
            if takesInvalidNumbers, case .number(let number) = number() { return .number(number) }
            index = start
            return .wrong("invalid token")
        }
    }

    /// Takes a word whose first letter was taken.
    private mutating func take(_ word: StaticString) -> Bool {
        let count = word.utf8CodeUnitCount
        guard text.count - start >= count else { return false }
        for offset in 0..<count where unsafe text[start + offset] != word.utf8Start[offset] {
            return false
        }
        index = start + count
        return true
    }

    private mutating func number() -> Token {
        index = start
        if text[index] == ASCII.minus || text[index] == UInt8(ascii: "+") { index += 1 }
        let first = index
        takeDigits()
        if index < text.count, text[index] == UInt8(ascii: ".") {
            index += 1
            takeDigits()
        }
        // An `e` without digits is no part of it.
        let end = index
        if index < text.count, text[index] | 0x20 == UInt8(ascii: "e") {
            index += 1
            if index < text.count, text[index] == ASCII.minus || text[index] == UInt8(ascii: "+") {
                index += 1
            }
            let digits = index
            takeDigits()
            if index == digits { index = end }
        }
        // `inf`, `nan` and `0x10` are words.
        if index == first || index == first + 1 && index < text.count && text[index] | 0x20 == 120 {
            while index < text.count, ASCII.isDigit(text[index]) || ASCII.isAlphabetic(text[index])
            {
                index += 1
            }
        }
        let digits = text[start..<index]
        guard let number = NumberText.parse(digits), takesInvalidNumbers || isStrict(digits) else {
            index = start
            return .wrong("invalid number")
        }
        return .number(number)
    }

    private mutating func takeDigits() {
        while index < text.count, ASCII.isDigit(text[index]) { index += 1 }
    }

    private func isStrict(_ digits: ByteView) -> Bool {
        let first = digits[0] == ASCII.minus ? 1 : 0
        guard digits.count > first, ASCII.isDigit(digits[first]) else { return false }
        guard digits[first] == ASCII.zero, digits.count > first + 1 else { return true }
        return !ASCII.isDigit(digits[first + 1]) && digits[first + 1] | 0x20 != UInt8(ascii: "x")
    }

    // MARK: Strings

    private mutating func string(_ buffer: inout Block<UInt8>) -> Token {
        buffer.truncate(to: 0)
        while index < text.count {
            let byte = text[index]
            index += 1
            if byte == UInt8(ascii: "\"") { return .string }
            guard byte == ASCII.backslash else {
                buffer.append(byte)
                continue
            }
            let place = index - 1
            guard index < text.count else { break }
            let escaped = text[index]
            index += 1
            switch escaped {
            case UInt8(ascii: "\""), ASCII.backslash, UInt8(ascii: "/"): buffer.append(escaped)
            case UInt8(ascii: "b"): buffer.append(8)
            case UInt8(ascii: "t"): buffer.append(9)
            case UInt8(ascii: "n"): buffer.append(10)
            case UInt8(ascii: "f"): buffer.append(12)
            case UInt8(ascii: "r"): buffer.append(13)
            case UInt8(ascii: "u"):
                guard let scalar = scalar() else {
                    start = place
                    return .wrong("invalid unicode escape code")
                }
                for byte in UTF8.encode(scalar) ?? UTF8.encodedReplacementCharacter {
                    buffer.append(byte)
                }
            case _:
                start = place
                return .wrong("invalid escape code")
            }
        }
        start = text.count
        return .wrong("unexpected end of string")
    }

    private mutating func scalar() -> UnicodeScalar? {
        guard let high = unit() else { return nil }
        guard high & 0xF800 == 0xD800 else { return UnicodeScalar(high) }
        guard high & 0x400 == 0, index + 1 < text.count, text[index] == ASCII.backslash,
            text[index + 1] == UInt8(ascii: "u")
        else { return nil }
        index += 2
        guard let low = unit(), low & 0xFC00 == 0xDC00 else { return nil }
        return UnicodeScalar((high & 0x3FF) << 10 + (low & 0x3FF) + 0x10000)
    }

    private mutating func unit() -> UInt32? {
        guard text.count - index >= 4 else { return nil }
        var unit: UInt32 = 0
        for _ in 0..<4 {
            guard let digit = ASCII.hexValue(text[index]) else { return nil }
            unit = unit << 4 | UInt32(digit)
            index += 1
        }
        return unit
    }
}
