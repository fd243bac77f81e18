// SPDX-License-Identifier: Apache-2.0

/// A JSON value (RFC 8259). An object keeps the order of its members.
///
/// ```swift
/// let status: JSON = ["id": .integer(id), "leader": .string(leader)]  // nil becomes null
/// status.text()
/// ```
package struct JSON: Equatable, Sendable {
    package enum Content: Equatable, Sendable {
        case null
        case bool(Bool)
        /// An integer from -2^64 + 1 to 2^64 - 1.
        case integer(magnitude: UInt64, isNegative: Bool)
        case string(String)
        case array([JSON])
        case object([Member])
        /// Text that is valid JSON already, such as a formatted decimal number.
        case verbatim(String)
    }

    /// A name and its value in an object.
    package struct Member: Equatable, Sendable {
        package let name: String
        package let value: JSON
        /// Where the name starts, if it was parsed.
        package let position: Position?

        package init(_ name: String, _ value: JSON, at position: Position? = nil) {
            self.name = name
            self.value = value
            self.position = position
        }

        /// Compares names and values, but not positions.
        package static func == (a: Member, b: Member) -> Bool {
            a.name == b.name && a.value == b.value
        }
    }

    /// A position in a text. Lines and columns count from 1, and columns count bytes.
    package struct Position: Hashable, Sendable, CustomStringConvertible {
        package let line: Int
        package let column: Int

        package init(line: Int, column: Int) {
            self.line = line
            self.column = column
        }

        package var description: String { "line \(line), column \(column)" }
    }

    package let content: Content
    /// Where the value starts, if it was parsed.
    package let position: Position?

    package init(_ content: Content, at position: Position? = nil) {
        self.content = content
        self.position = position
    }

    /// Compares contents, but not positions.
    package static func == (a: JSON, b: JSON) -> Bool { a.content == b.content }
}

// Constructors. Those that take an optional turn nil into null.
extension JSON: ExpressibleByDictionaryLiteral {
    package static var null: JSON { JSON(.null) }

    package static func bool(_ value: Bool?) -> JSON { JSON(value.map { .bool($0) } ?? .null) }

    /// An integer of at most 64 bits.
    package static func integer(_ value: (some BinaryInteger)?) -> JSON {
        guard let value else { return .null }
        return JSON(.integer(magnitude: UInt64(value.magnitude), isNegative: value < 0))
    }

    package static func string(_ value: String?) -> JSON {
        JSON(value.map { .string($0) } ?? .null)
    }

    package static func array(_ values: [JSON]) -> JSON { JSON(.array(values)) }

    package static func object(_ members: [(name: String, value: JSON)]) -> JSON {
        JSON(.object(members.map { Member($0.name, $0.value) }))
    }

    /// Text that is valid JSON already. It is written without any check or escape.
    package static func verbatim(_ text: String) -> JSON { JSON(.verbatim(text)) }

    package init(dictionaryLiteral members: (String, JSON)...) { self = .object(members) }
}
