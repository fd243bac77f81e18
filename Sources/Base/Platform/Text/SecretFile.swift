// SPDX-License-Identifier: Apache-2.0

/// A password or a secret in a file, with and without what an editor or a shell may have added to it.
///
/// Nothing tells whether a trailing space is part of a password, and somebody may depend on either reading. So a server
/// accepts both ``spellings``, and a client tries them in order.
public struct SecretFile: Equatable, Sendable {
    /// Every byte of the file except the line breaks at its end.
    public let literal: [UInt8]
    /// The text in UTF-8, without a byte-order mark, surrounding white space or surrounding quotes.
    ///
    /// Equal to ``literal`` if the file is not text, or if nothing would be left.
    public let cleaned: [UInt8]
    /// What ``literal`` has and ``cleaned`` has not, such as "a byte-order mark".
    public let irregularities: [String]

    /// ``literal``, followed by ``cleaned`` if that differs.
    public var spellings: [[UInt8]] { cleaned == literal ? [literal] : [literal, cleaned] }

    /// Reads a file or a pipe of at most 64 KiB. Blocks.
    public init(path: String) throws(SystemError) {
        self.init(contents: try TextFile.bytes(at: path, limit: 64 << 10))
    }

    /// Interprets the contents of a file.
    public init(contents: [UInt8]) {
        var literal = contents
        while literal.last == UInt8(ascii: "\n") || literal.last == UInt8(ascii: "\r") {
            literal.removeLast()
        }
        self.literal = literal
        (cleaned, irregularities) = Self.clean(TextFile.decode(contents)) ?? (literal, [])
    }

    private static func clean(_ file: TextFile) -> ([UInt8], [String])? {
        var found: [String] =
            switch file.encoding {
            case .utf8: []
            case .markedUTF8: ["a byte-order mark"]
            case .utf16: ["UTF-16 encoding"]
            case .utf32: ["UTF-32 encoding"]
            }
        var text = file.text[...]
        while ["\n", "\r", "\r\n"].contains(text.last) { text.removeLast() }
        if text.withoutBlankEnds != text { found.append("leading or trailing white space") }
        text = text.withoutBlankEnds
        if let inside = text.insideQuotes {
            found.append("surrounding quotes")
            text = inside
        }
        if text.contains("\r\n") { found.append("CRLF line endings") }
        let isBinary = text.unicodeScalars.contains {
            $0 == "\u{FFFD}" || $0.value < 0x20 && !$0.properties.isWhitespace
        }
        guard !isBinary, !text.isEmpty else { return nil }
        return (Array(String(text.map { $0 == "\r\n" ? "\n" : $0 }).utf8), found)
    }
}
