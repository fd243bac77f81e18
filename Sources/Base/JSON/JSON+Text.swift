// SPDX-License-Identifier: Apache-2.0

extension JSON {
    /// The value on one line.
    /// - Parameters:
    ///   - escaping: Which characters of strings are escaped.
    ///   - spaced: Whether a space follows each comma and colon.
    package func text(_ escaping: JSONEscaping = .minimal, spaced: Bool = false) -> String {
        var bytes: [UInt8] = []
        append(to: &bytes, escaping, spaced: spaced)
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Appends the bytes of ``text(_:spaced:)``.
    package func append(
        to bytes: inout [UInt8], _ escaping: JSONEscaping = .minimal, spaced: Bool = false
    ) {
        func separate(with separator: Unicode.Scalar, _ bytes: inout [UInt8]) {
            bytes.append(UInt8(ascii: separator))
            if spaced { bytes.append(UInt8(ascii: " ")) }
        }
        switch content {
        case .null: bytes += "null".utf8
        case .bool(let value): bytes += (value ? "true" : "false").utf8
        case .integer(let magnitude, let isNegative):
            if isNegative { bytes.append(UInt8(ascii: "-")) }
            bytes += String(magnitude).utf8
        case .string(let text): escaping.append(text, to: &bytes)
        case .verbatim(let text): bytes += text.utf8
        case .array(let values):
            bytes.append(UInt8(ascii: "["))
            for (index, value) in values.enumerated() {
                if index > 0 { separate(with: ",", &bytes) }
                value.append(to: &bytes, escaping, spaced: spaced)
            }
            bytes.append(UInt8(ascii: "]"))
        case .object(let members):
            bytes.append(UInt8(ascii: "{"))
            for (index, member) in members.enumerated() {
                if index > 0 { separate(with: ",", &bytes) }
                escaping.append(member.name, to: &bytes)
                separate(with: ":", &bytes)
                member.value.append(to: &bytes, escaping, spaced: spaced)
            }
            bytes.append(UInt8(ascii: "}"))
        }
    }

    /// The value as the contents of a file. Arrays and objects that exceed 100 columns get one line per element.
    package var indentedText: String { indented(by: "", usedColumns: 0) + "\n" }

    /// - Parameter usedColumns: The width of the name before the value and of the comma after it.
    private func indented(by indentation: String, usedColumns: Int) -> String {
        let line: String = text(spaced: true)
        guard indentation.utf8.count + usedColumns + line.utf8.count > 100 else { return line }
        let inner: String = indentation + "  "
        func enclose(_ open: String, _ lines: [String], _ close: String) -> String {
            "\(open)\(lines.map { "\n" + inner + $0 }.joined(separator: ","))\n\(indentation)\(close)"
        }
        switch content {
        case .null, .bool, .integer, .string, .verbatim: return line
        case .array(let values):
            return enclose("[", values.map { $0.indented(by: inner, usedColumns: 1) }, "]")
        case .object(let members):
            let lines: [String] = members.map { member in
                let name: String = JSONEscaping.minimal.quoted(member.name) + ": "
                return name + member.value.indented(by: inner, usedColumns: name.utf8.count + 1)
            }
            return enclose("{", lines, "}")
        }
    }
}
