// SPDX-License-Identifier: Apache-2.0

/// Strings of JSON.
public enum JSONText {
    /// A text in quotes, with escapes where RFC 8259 wants some.
    public static func quoted(_ text: String) -> String {
        var bytes: [UInt8] = []
        appendQuoted(text, to: &bytes)
        return String(decoding: bytes, as: UTF8.self)
    }

    /// By bytes: keys and values are long, and are written on the member's loop.
    fileprivate static func appendQuoted(_ text: String, to bytes: inout [UInt8]) {
        var text = text
        bytes.append(UInt8(ascii: "\""))
        text.withUTF8 { utf8 in
            var start = 0
            for place in utf8.indices {
                let byte = unsafe utf8[place]
                guard byte < 0x20 || byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") else {
                    continue
                }
                if start < place { unsafe bytes += utf8[start..<place] }
                bytes += escapes[Int(byte)]
                start = place + 1
            }
            unsafe bytes += utf8[start...]
        }
        bytes.append(UInt8(ascii: "\""))
    }

    /// By byte, up to the backslash.
    private static let escapes: [[UInt8]] = (0...UInt8(ascii: "\\")).map { byte in
        let escape =
            switch Unicode.Scalar(byte) {
            case "\"": "\""
            case "\\": "\\"
            case "\n": "n"
            case "\r": "r"
            case "\t": "t"
            default: "u00" + (byte < 16 ? "0" : "") + String(byte, radix: 16)
            }
        return Array(("\\" + escape).utf8)
    }
}

/// A value of JSON that is written down.
enum JSON: ExpressibleByStringLiteral, ExpressibleByIntegerLiteral {
    case null
    case bool(Bool)
    case number(String)
    case string(String)
    case array([JSON])
    /// The members in their order.
    case object([(name: String, value: JSON)])

    init(stringLiteral text: String) { self = .string(text) }
    init(integerLiteral number: Int) { self = .number(String(number)) }
    init(_ number: some BinaryInteger) { self = .number(String(number)) }
    init(_ text: String?) { self = text.map { .string($0) } ?? .null }

    /// The value as it travels.
    var text: String {
        var bytes: [UInt8] = []
        append(to: &bytes)
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Writes it behind other bytes.
    func append(to bytes: inout [UInt8]) {
        switch self {
        case .null: bytes += "null".utf8
        case .bool(let truth): bytes += (truth ? "true" : "false").utf8
        case .number(let digits): bytes += digits.utf8
        case .string(let text): JSONText.appendQuoted(text, to: &bytes)
        case .array(let values):
            bytes.append(UInt8(ascii: "["))
            for (place, value) in values.enumerated() {
                if place > 0 { bytes.append(UInt8(ascii: ",")) }
                value.append(to: &bytes)
            }
            bytes.append(UInt8(ascii: "]"))
        case .object(let members):
            bytes.append(UInt8(ascii: "{"))
            for (place, member) in members.enumerated() {
                if place > 0 { bytes.append(UInt8(ascii: ",")) }
                JSONText.appendQuoted(member.name, to: &bytes)
                bytes.append(UInt8(ascii: ":"))
                member.value.append(to: &bytes)
            }
            bytes.append(UInt8(ascii: "}"))
        }
    }
}
