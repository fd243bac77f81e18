// SPDX-License-Identifier: Apache-2.0

/// Tests the conditions of a path for one value.
struct Filter {
    /// The values of an operand.
    private struct Values {
        let document: Document
        /// Locations in the selector; nil for a literal.
        let locations: Range<Int>?

        var count: Int { locations?.count ?? 1 }
    }

    private let selector: PathSelector
    private let candidate: Int
    private var meter: WorkMeter { selector.document.meter }

    /// - Parameter candidate: The location of the value that `@` stands for.
    init(_ selector: PathSelector, candidate: Int) {
        (self.selector, self.candidate) = (selector, candidate)
    }

    func holds(_ condition: Condition) throws -> Sliced<Bool> {
        meter.charge(4)
        switch condition {
        case .any(let parts): return try meter.contains(parts.indices) { try holds(parts[$0]) }
        case .all(let parts):
            return try meter.contains(parts.indices) { try holds(parts[$0]).map(!) }.map(!)
        case .not(let condition): return try holds(condition).map(!)
        case .exists(let operand): return try values(of: operand).map { $0.count > 0 }
        case .compare(let left, let relation, let right):
            return try values(of: left).then { left in
                try values(of: right).then { right in
                    try meter.contains(0..<left.count * right.count) { pair in
                        try compare(
                            index(pair / right.count, of: left), in: left.document, relation,
                            index(pair % right.count, of: right), in: right.document)
                    }
                }
            }
        }
    }

    private func values(of operand: Operand) throws -> Sliced<Values> {
        let found: Sliced<Range<Int>>
        switch operand {
        case .literal(let value):
            return .done(Values(document: Document(value, meter), locations: nil))
        case .relative(let segments): found = try selector.select(segments, from: candidate)
        case .absolute(let segments): found = try selector.select(segments, from: 0)
        case .call(let function, let argument):
            return try values(of: argument).map { try result(of: function, for: $0) }
        }
        return try found.map { Values(document: selector.document, locations: $0) }
    }

    private func result(of function: ValueFunction, for argument: Values) throws -> Values {
        let nothing: Values = Values(document: selector.document, locations: 0..<0)
        switch function {
        case .count: return try values(of: argument.count)
        case .value: return argument.count == 1 ? argument : nothing
        case .length:
            guard argument.count == 1 else { return nothing }
            let node: Node = argument.document.node(at: index(0, of: argument))
            if node.kind.isContainer { return try values(of: node.count) }
            guard node.kind == .string else { return nothing }
            meter.charge(bytes: 2 * node.text.count)
            return try values(of: StringText.decode(node.text).count { $0 & 0xC0 != 0x80 })
        }
    }

    private func values(of number: Int) throws -> Values {
        meter.charge(16)
        let value: ParsedValues = try Number.integer(Int64(number)).text.withSpan {
            try ParsedValues(.integer, text: $0)
        }
        return Values(document: Document(value, meter), locations: nil)
    }

    private func index(_ number: Int, of values: Values) -> Int {
        values.locations.map { selector.index(at: $0.lowerBound + number) } ?? 0
    }

    private func compare(
        _ left: Int, in leftDocument: Document, _ relation: Relation, _ right: Int,
        in rightDocument: Document
    ) throws -> Sliced<Bool> {
        let (a, b): (Node, Node) = (leftDocument.node(at: left), rightDocument.node(at: right))
        meter.charge(4)
        meter.charge(bytes: a.text.count + b.text.count)
        switch relation {
        case .equal where a.kind.isContainer:
            return try leftDocument.equals(
                left, right, of: rightDocument, mixesNumbers: selector.rules != .release3)
        case .equal: return .done(Self.order(a, b) == 0)
        case .less: return .done(Self.order(a, b) == -1)
        case .greater: return .done(Self.order(a, b) == 1)
        case .atMost: return .done(Self.order(a, b).map { $0 <= 0 } ?? false)
        case .atLeast: return .done(Self.order(a, b).map { $0 >= 0 } ?? false)
        case .matches(let compiled, let dialect):
            // A pattern in the document may be any string, so an invalid one is not an error.
            guard a.kind == .string, b.kind == .string,
                let expression = compiled
                    ?? (try? RegularExpression(StringText.decode(b.text), dialect, meter))
            else { return .done(false) }
            return try expression.isFound(in: StringText.decode(a.text), meter)
        }
    }

    /// -1, 0 or 1; nil for containers, and for values of different types.
    private static func order(_ a: Node, _ b: Node) -> Int? {
        if let a = Number(a), let b = Number(b) { return a < b ? -1 : b < a ? 1 : 0 }
        guard a.kind == b.kind, !a.kind.isContainer else { return nil }
        if a.text == b.text { return 0 }
        let isLess: Bool =
            a.kind == .string
            ? StringText.decode(a.text).lexicographicallyPrecedes(StringText.decode(b.text))
            : a.text.lexicographicallyPrecedes(b.text)
        return isLess ? -1 : 1
    }
}
