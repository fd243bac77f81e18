// SPDX-License-Identifier: Apache-2.0

/// Which characters of a string are written as escapes. A parser gets the same string back in every case.
package enum JSONEscaping: Sendable {
    /// Only those that RFC 8259 requires.
    case minimal
    /// Also those that control a terminal, end a line, are invisible or reorder text.
    case terminal
    /// Also those that could end an HTML `script` element, or a line in it.
    case script

    /// The text as a JSON string, with its quotes.
    package func quoted(_ text: String) -> String {
        var bytes: [UInt8] = []
        append(text, to: &bytes)
        return String(decoding: bytes, as: UTF8.self)
    }

    /// The escape that replaces a character; nil if the character is written as it is.
    package func escape(_ scalar: Unicode.Scalar) -> String? {
        switch scalar {
        case "\"": return "\\\""
        case "\\": return "\\\\"
        case "\n": return "\\n"
        case "\r": return "\\r"
        case "\t": return "\\t"
        default:
            guard scalar.value < 0x20 || alsoEscapes(scalar.value) else { return nil }
            let digits = String(scalar.value, radix: 16)
            return "\\u" + String(repeating: "0", count: 4 - digits.utf8.count) + digits
        }
    }

    private func alsoEscapes(_ value: UInt32) -> Bool {
        switch (self, value) {
        case (.terminal, 0x7F...0x9F), (.terminal, 0x200B...0x200F), (.terminal, 0x2028...0x202E),
            (.terminal, 0x2060...0x2069), (.terminal, 0xFEFF):
            true
        case (.script, 0x3C), (.script, 0x2028...0x2029): true
        case (.minimal, _), (.terminal, _), (.script, _): false
        }
    }

    /// Appends the text as a JSON string, with its quotes.
    func append(_ text: String, to bytes: inout [UInt8]) {
        bytes.append(UInt8(ascii: "\""))
        if self == .minimal {
            Self.appendMinimally(text, to: &bytes)
        } else {
            for scalar in text.unicodeScalars {
                if let escape = escape(scalar) {
                    bytes += escape.utf8
                } else {
                    bytes += scalar.utf8
                }
            }
        }
        bytes.append(UInt8(ascii: "\""))
    }

    /// Copies whole runs of bytes, because a member writes long keys and values on its event loop.
    private static func appendMinimally(_ text: String, to bytes: inout [UInt8]) {
        var text: String = text
        text.withUTF8 { utf8 in
            var start: Int = 0
            for index in utf8.indices {
                let byte: UInt8 = unsafe utf8[index]
                guard byte < 0x20 || byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") else {
                    continue
                }
                if start < index { unsafe bytes += utf8[start..<index] }
                bytes += minimalEscapes[Int(byte)]
                start = index + 1
            }
            unsafe bytes += utf8[start...]
        }
    }

    /// The escapes by byte, up to the backslash.
    private static let minimalEscapes: [[UInt8]] = (0...UInt8(ascii: "\\")).map {
        Array((minimal.escape(Unicode.Scalar($0)) ?? "").utf8)
    }
}
