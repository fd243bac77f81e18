// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

/// The text of a small file that a person wrote, in whichever Unicode encoding the editor chose.
public struct TextFile: Sendable {
    /// How the text was stored.
    public enum Encoding: Sendable {
        /// UTF-8 without a byte-order mark. Invalid bytes were replaced with U+FFFD.
        case utf8
        /// UTF-8 after a byte-order mark.
        case markedUTF8
        /// UTF-16 in either byte order, as Windows PowerShell writes it.
        case utf16
        /// UTF-32 in either byte order.
        case utf32
    }

    /// The text, without a byte-order mark.
    public let text: String
    /// How the text was stored.
    public let encoding: Encoding

    /// Decodes the contents of a file.
    public static func decode(_ bytes: [UInt8]) -> TextFile {
        if bytes.starts(with: [0xEF, 0xBB, 0xBF]) {
            return TextFile(
                text: String(decoding: bytes[3...], as: UTF8.self), encoding: .markedUTF8)
        }
        for width in [4, 2] where bytes.count >= width && bytes.count % width == 0 {
            for isBigEndian in [false, true] {
                var units = units(of: bytes, width: width, isBigEndian: isBigEndian)[...]
                if units.first == 0xFEFF {
                    units.removeFirst()
                } else if units.count(where: { (1...0x7F).contains($0) }) * 2 <= units.count {
                    // Without a mark, only text that is mostly ASCII can be recognized.
                    continue
                }
                return width == 4
                    ? TextFile(text: String(decoding: units, as: UTF32.self), encoding: .utf32)
                    : TextFile(
                        text: String(decoding: units.map { UInt16($0) }, as: UTF16.self),
                        encoding: .utf16)
            }
        }
        return TextFile(text: String(decoding: bytes, as: UTF8.self), encoding: .utf8)
    }

    /// Reads a file or a pipe to its end. Blocks.
    /// - Throws: `EFBIG` if it has more than `limit` bytes.
    public static func bytes(at path: String, limit: Int) throws(SystemError) -> [UInt8] {
        let file = try Files.open(path)
        defer { file.close() }
        var bytes: [UInt8] = []
        do throws(SystemError) {
            while bytes.count <= limit, case .bytes = try file.read(appendingTo: &bytes) {}
        } catch {
            throw SystemError(call: "read", errno: error.errno, subject: path)
        }
        guard bytes.count <= limit else {
            throw SystemError(call: "read", errno: EFBIG, subject: path)
        }
        return bytes
    }

    private static func units(of bytes: [UInt8], width: Int, isBigEndian: Bool) -> [UInt32] {
        stride(from: 0, to: bytes.count, by: width).map { start in
            (0..<width).reduce(0) { unit, offset in
                unit << 8 | UInt32(bytes[start + (isBigEndian ? offset : width - 1 - offset)])
            }
        }
    }
}

extension Character {
    /// True for white space, and for the invisible characters that editors and web pages add to text.
    package var isBlank: Bool {
        unicodeScalars.allSatisfy {
            // Zero-width spaces and direction marks, word joiner, byte-order mark, end of a DOS file.
            $0.properties.isWhitespace || (0x200B...0x200F).contains($0.value)
                || [0x2060, 0xFEFF, 0x1A].contains($0.value)
        }
    }

    /// The quotation mark that closes this one; nil if this character opens no quotation.
    public var closingQuote: Character? {
        switch self {
        case "\"", "'": self
        case "\u{201C}": "\u{201D}"
        case "\u{2018}": "\u{2019}"
        default: nil
        }
    }
}

extension StringProtocol where SubSequence == Substring {
    /// The text without blank characters at either end.
    package var withoutBlankEnds: Substring {
        var text = drop(while: \.isBlank)
        while text.last?.isBlank == true { text.removeLast() }
        return text
    }

    /// The text inside the quotation marks, if one pair of them surrounds all of it.
    public var insideQuotes: Substring? {
        guard let quote = first?.closingQuote, count >= 2, last == quote else { return nil }
        let inside = dropFirst().dropLast()
        return inside.contains(quote) ? nil : inside
    }
}
