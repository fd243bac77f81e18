// SPDX-License-Identifier: Apache-2.0

/// What bytes mean in the "C" locale, whatever the machine's is.
enum ASCII {
    static let lineFeed = UInt8(ascii: "\n")
    static let carriageReturn = UInt8(ascii: "\r")
    static let minus = UInt8(ascii: "-")
    static let zero = UInt8(ascii: "0")
    static let apostrophe = UInt8(ascii: "'")
    static let backslash = UInt8(ascii: "\\")

    @inline(__always)
    static func isDigit(_ byte: UInt8) -> Bool { byte &- 48 < 10 }
    /// A letter, or what counts as one in names.
    @inline(__always)
    static func isLetter(_ byte: UInt8) -> Bool { isAlphabetic(byte) || byte == UInt8(ascii: "_") }
    @inline(__always)
    static func isAlphabetic(_ byte: UInt8) -> Bool { (byte | 0x20) &- 97 < 26 }
    static func isSpace(_ byte: UInt8) -> Bool { byte == 32 || byte &- 9 < 5 }
    static func isControl(_ byte: UInt8) -> Bool { byte < 32 || byte == 127 }
    static func isPunctuation(_ byte: UInt8) -> Bool {
        byte > 32 && byte < 127 && !isAlphabetic(byte) && !isDigit(byte)
    }
    static func isUpper(_ byte: UInt8) -> Bool { byte &- 65 < 26 }
    static func isLower(_ byte: UInt8) -> Bool { byte &- 97 < 26 }
    /// The lower-case digit of a value from 0 to 15.
    static func hexDigit(_ value: UInt8) -> UInt8 { value < 10 ? zero + value : 87 + value }
    static func hexValue(_ byte: UInt8) -> UInt8? {
        if isDigit(byte) { return byte - zero }
        let letter = (byte | 0x20) &- 97
        return letter < 6 ? letter + 10 : nil
    }
}
