// SPDX-License-Identifier: Apache-2.0

/// One value of a document. A document is the sequence of its nodes, each container followed by all that it contains.
///
/// A *record* is a node as it is stored. Lengths have one byte, or 255 and four more. Numbers are little-endian.
///
/// | Bytes | Contents |
/// | --- | --- |
/// | 1 or 5 | The length of the rest |
/// | 1 or 5 | The length of the label |
/// | | The label |
/// | 1 | The kind |
/// | | For a scalar, its text. For a container, `count` and `span` in four bytes each. |
///
/// Labels and texts are canonical JSON, so equal strings have equal bytes, and a reply only has to join them.
package struct Node {
    package enum Kind: UInt8 {
        case null = 1
        case boolean, integer, number, string, array, object

        package var isContainer: Bool { self == .array || self == .object }

        /// The reply of `JSON.TYPE`.
        package var name: String {
            switch self {
            case .null: "null"
            case .boolean: "boolean"
            case .integer: "integer"
            case .number: "number"
            case .string: "string"
            case .array: "array"
            case .object: "object"
            }
        }
    }

    package private(set) var kind: Kind = .null
    /// For a member of an object, its name in quotes and a colon. Otherwise it is empty.
    package private(set) var label: ByteSpan = .empty
    /// The kind, and what follows it in the record.
    private(set) var body: ByteSpan = .empty
    /// The number of elements or members.
    package private(set) var count: Int = 0
    /// The number of nodes, including this one and all that it contains. It is at least 1.
    package private(set) var span: Int = 1

    /// Takes the place of a node that cannot be read.
    static var missing: Node { Node() }

    private init() {}

    /// Returns nil if the record is malformed.
    package init?(record: ByteSpan) {
        guard let contents = record.counted(at: 0),
            let name = record.counted(at: contents.lowerBound),
            name.upperBound < contents.upperBound,
            let kind = Kind(rawValue: record[name.upperBound])
        else { return nil }
        self.kind = kind
        label = record.part(name)
        body = record.part(name.upperBound..<contents.upperBound)
        guard kind.isContainer else { return }
        guard body.count == 9 else { return nil }
        (count, span) = (body.number(at: 1), body.number(at: 5))
        guard count < span else { return nil }
    }

    /// The text of a scalar.
    package var text: ByteSpan { body.isEmpty ? .empty : body.part(1..<body.count) }

    /// The name of a member, without escapes.
    package var name: [UInt8] { StringText.decode(label.part(0..<max(0, label.count - 1))) }

    /// Keeps the node within a document whose nodes are inconsistent.
    mutating func limit(toSpan limit: Int) {
        span = max(1, min(span, limit))
        count = min(count, span - 1)
    }

    /// Appends the record of a node.
    static func write(label: ByteSpan, body: ByteSpan, to records: inout [UInt8]) {
        records.append(length: (label.count < 255 ? 1 : 5) + label.count + body.count)
        records.append(length: label.count)
        records.append(span: label)
        records.append(span: body)
    }
}
