// SPDX-License-Identifier: Apache-2.0

/// A JSONPath, or a legacy path of RedisJSON.
package struct Path {
    let segments: [Segment]
    /// True for a path without the `$`. Commands reply with one result for it, instead of an array.
    package let isLegacy: Bool
    let rules: DocumentRules

    /// The legacy path `.`.
    package static var root: Path { Path(segments: [], isLegacy: true, rules: .current) }

    package var isRoot: Bool { segments.isEmpty }

    /// Whether the path selects at most one value in any document.
    package var isDefinite: Bool {
        segments.allSatisfy { segment in
            switch segment {
            case .members(let labels): labels.count == 1
            case .elements(let positions): positions.count == 1
            case .descendants, .children, .slice, .filter, .union: false
            }
        }
    }

    /// For a path that ends with one name, that member's label and the path of its object.
    package var lastMember: (label: ByteBuffer, parent: Path)? {
        guard case .members(let labels) = segments.last, labels.count == 1 else { return nil }
        return (labels[0], Path(segments: segments.dropLast(), isLegacy: isLegacy, rules: rules))
    }
}

/// One step of a path, from each of some values to others.
enum Segment {
    /// The value itself and the containers within it, for `..`.
    case descendants
    case children
    /// The members with these labels.
    case members([ByteBuffer])
    /// A negative position counts from the end.
    case elements([Int])
    /// A negative step goes backwards.
    case slice(start: Int?, end: Int?, step: Int)
    /// The children for which a condition holds.
    case filter(Condition)
    /// The results of several selectors in one pair of brackets, one after the other.
    case union([Segment])
}

indirect enum Condition {
    case any([Condition])
    case all([Condition])
    case not(Condition)
    case exists(Operand)
    /// Holds if it does for any pair of the operands' values.
    case compare(Operand, Relation, Operand)
}

enum Relation {
    case equal, less, atMost, greater, atLeast
    /// The expression is nil if the right operand comes from the document.
    case matches(RegularExpression?, RegularExpression.Dialect)
}

indirect enum Operand {
    case literal(ParsedValues)
    /// A path that starts at the value that is being tested (`@`).
    case relative([Segment])
    case absolute([Segment])
    case call(ValueFunction, Operand)
}

/// The functions of RFC 9535 that return one value or none.
enum ValueFunction: String, CaseIterable {
    case length, count, value
}
