// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// A type whose description is a decimal integer, which a JSON log writes without quotes.
package protocol LoggedAsNumber {}

/// One event for a log: a fixed message that can be searched for, and named fields with the values.
package struct LogRecord: Equatable, Sendable, CustomStringConvertible {
    /// Names and values, in order. A field whose value is nil is left out.
    package typealias Fields = KeyValuePairs<String, (any CustomStringConvertible)?>

    package struct Field: Equatable, Sendable {
        package let name: String
        package let value: String
        package let isNumber: Bool

        package init(name: String, value: String, isNumber: Bool) {
            self.name = name
            self.value = value
            self.isNumber = isNumber
        }
    }

    package let message: String
    package let fields: [Field]

    /// Creates a record from fields that are already formatted.
    package init(_ message: String, formatted fields: [Field]) {
        self.message = message
        self.fields = fields
    }

    /// Creates a record.
    package init(_ message: String, _ fields: Fields = [:]) {
        self.init(message, pairs: fields.map { ($0.key, $0.value) })
    }

    /// Creates a record from fields that were computed.
    package init(_ message: String, pairs fields: [(String, (any CustomStringConvertible)?)]) {
        self.message = message
        self.fields = fields.compactMap { name, value in
            guard let value else { return nil }
            let isNumber =
                value is any BinaryInteger || value is any LoggedAsNumber
            return Field(name: name, value: value.description, isNumber: isNumber)
        }
    }

    /// One line: `message name=value name="other value"`.
    package var description: String {
        fields.reduce(Self.printable(message)) { line, field in
            let isPlain =
                !field.value.isEmpty
                && field.value.unicodeScalars.allSatisfy {
                    !"\"\\".unicodeScalars.contains($0) && !$0.properties.isWhitespace
                        && Self.escape($0) == nil
                }
            return "\(line) \(field.name)=\(isPlain ? field.value : Self.quoted(field.value))"
        }
    }

    /// The members of a JSON object, without its braces: `"message":"…","name":1`.
    package var jsonMembers: String {
        fields.reduce("\"message\":" + Self.quoted(message)) { members, field in
            "\(members),\"\(field.name)\":\(field.isNumber ? field.value : Self.quoted(field.value))"
        }
    }

    /// The text with escapes in place of the characters that would end a line or control a terminal.
    package static func printable(_ text: String) -> String {
        text.unicodeScalars.map { escape($0) ?? String($0) }.joined()
    }

    /// A list as the value of a field: `1,2,3`.
    package static func list(_ values: some Sequence<some CustomStringConvertible>) -> String {
        values.map(\.description).joined(separator: ",")
    }

    private static func quoted(_ text: String) -> String { JSONEscaping.terminal.quoted(text) }

    private static func escape(_ scalar: Unicode.Scalar) -> String? {
        scalar == "\"" || scalar == "\\" ? nil : JSONEscaping.terminal.escape(scalar)
    }
}
