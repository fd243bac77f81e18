// SPDX-License-Identifier: Apache-2.0

/// The canonical text of a string: valid UTF-8 in double quotes, with escapes only for quotes, backslashes and control codes.
package enum StringText {
    private static let quote: UInt8 = UInt8(ascii: "\"")
    private static let backslash: UInt8 = UInt8(ascii: "\\")
    private static let letters: [UInt8] = Array("\"\\bfnrt".utf8)
    private static let codes: [UInt8] = [0x22, 0x5C, 8, 12, 10, 13, 9]

    /// The bytes that a canonical text stands for.
    package static func decode(_ text: ByteSpan) -> [UInt8] {
        guard text.count >= 2 else { return [] }
        var bytes: [UInt8] = [UInt8](span: text.part(1..<text.count - 1))
        guard var index = bytes.firstIndex(of: backslash) else { return bytes }
        var end: Int = index
        while index < bytes.count {
            var (byte, length): (UInt8, Int) = (bytes[index], 1)
            if byte == backslash {
                // The indexes of the text count its opening quote.
                let known: UInt8? = escaped(by: text[index + 2])
                byte = known ?? UInt8(truncatingIfNeeded: hex(text, at: index + 3) ?? 0)
                length = known == nil ? 6 : 2
            }
            bytes[end] = byte
            (index, end) = (index + length, end + 1)
        }
        bytes.removeSubrange(end...)
        return bytes
    }

    /// The number of bytes that a canonical text stands for.
    package static func length(of text: ByteSpan) -> Int {
        var (length, index): (Int, Int) = (0, 1)
        while index + 1 < text.count {
            index += text[index] != backslash ? 1 : text[index + 1] == UInt8(ascii: "u") ? 6 : 2
            length += 1
        }
        return length
    }

    /// Appends a character as a canonical text has it.
    static func write(_ scalar: Unicode.Scalar, to output: ByteBuffer) throws {
        if let code = UInt8(exactly: scalar.value), let known = codes.firstIndex(of: code) {
            try output.append(backslash)
            return try output.append(letters[known])
        }
        guard scalar.value < 0x20 else {
            for byte in scalar.utf8 { try output.append(byte) }
            return
        }
        let digits: String = String(0x100 + scalar.value, radix: 16)
        for byte in "\\u00\(digits.dropFirst())".utf8 { try output.append(byte) }
    }

    /// The label of a member with a name. Invalid UTF-8 is replaced.
    package static func label(for name: [UInt8]) throws -> ByteBuffer {
        let output: ByteBuffer = ByteBuffer(capacity: 6 * name.count + 3)
        try output.append(quote)
        for scalar in String(decoding: name, as: UTF8.self).unicodeScalars {
            try write(scalar, to: output)
        }
        try output.append(quote)
        try output.append(UInt8(ascii: ":"))
        return output
    }

    /// The character that a letter after a backslash stands for, except `u`.
    static func escaped(by letter: UInt8) -> UInt8? {
        switch Unicode.Scalar(letter) {
        case "\"", "\\", "/": letter
        case "b": 8
        case "t": 9
        case "n": 10
        case "f": 12
        case "r": 13
        default: nil
        }
    }

    /// The value of four hexadecimal digits.
    static func hex(_ text: ByteSpan, at offset: Int) -> UInt32? {
        guard offset + 4 <= text.count else { return nil }
        var value: UInt32 = 0
        for byte in text.part(offset..<offset + 4) {
            switch byte {
            case 0x30...0x39: value = value << 4 | UInt32(byte - 0x30)
            case 0x41...0x46, 0x61...0x66: value = value << 4 | UInt32(byte & 7 + 9)
            default: return nil
            }
        }
        return value
    }
}
