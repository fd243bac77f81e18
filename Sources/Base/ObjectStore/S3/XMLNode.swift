// SPDX-License-Identifier: Apache-2.0

/// An element of the XML subset that S3 uses. Attributes are ignored, and a DTD is refused.
struct XMLNode {
    var name: String = ""
    var text: String = ""
    var children: [XMLNode] = []

    private static let maximumDepth: Int = 16
    private static let entities: [Substring: String] = [
        "amp": "&", "lt": "<", "gt": ">", "quot": "\"", "apos": "'",
    ]

    /// The text of the first child with a name.
    subscript(name: String) -> String? { children.first { $0.name == name }?.text }

    func all(_ name: String) -> [XMLNode] { children.filter { $0.name == name } }

    /// Returns the root element, or nil if the document is malformed or truncated.
    static func parse(_ bytes: [UInt8]) -> XMLNode? {
        var position: Int = 0
        func take(until end: Unicode.Scalar) -> String? {
            let (start, last): (Int, UInt8) = (position, UInt8(ascii: end))
            while position < bytes.count, bytes[position] != last { position += 1 }
            guard position < bytes.count else { return nil }
            position += 1
            return String(decoding: bytes[start..<position - 1], as: UTF8.self)
        }
        var open: [XMLNode] = []
        while let escaped = take(until: "<"), let text = unescape(escaped),
            let tag = take(until: ">")
        {
            if !open.isEmpty { open[open.count - 1].text += text }
            if tag.hasPrefix("?") || (tag.hasPrefix("!--") && tag.hasSuffix("--")) { continue }
            guard !tag.hasPrefix("!"), open.count <= maximumDepth else { return nil }
            let isEnd: Bool = tag.hasPrefix("/")
            let name: String = String(
                decoding: tag.utf8.dropFirst(isEnd ? 1 : 0).prefix { $0 > 0x20 && $0 != 0x2f },
                as: UTF8.self)
            if !isEnd { open.append(XMLNode(name: name)) }
            guard isEnd || tag.hasSuffix("/") else { continue }
            guard let node = open.popLast(), node.name == name else { return nil }
            if open.isEmpty { return node }
            open[open.count - 1].children.append(node)
        }
        return nil
    }

    static func escape(_ text: String) -> String {
        text.unicodeScalars.map {
            "&<>".unicodeScalars.contains($0) ? "&#\($0.value);" : String($0)
        }.joined()
    }

    private static func unescape(_ text: String) -> String? {
        var rest: Substring.UnicodeScalarView = text[...].unicodeScalars
        var result: String = ""
        while let start = rest.firstIndex(of: "&") {
            guard let end = rest[start...].firstIndex(of: ";"),
                let value = entity(Substring(rest[start..<end].dropFirst()))
            else { return nil }
            result += String(rest[..<start]) + value
            rest = rest[end...].dropFirst()
        }
        return result + String(rest)
    }

    private static func entity(_ name: Substring) -> String? {
        guard name.hasPrefix("#") else { return entities[name] }
        let number: UInt32? =
            name.hasPrefix("#x") ? UInt32(name.dropFirst(2), radix: 16) : UInt32(name.dropFirst())
        return number.flatMap { Unicode.Scalar($0) }.map { String($0) }
    }
}
