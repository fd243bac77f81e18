// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

/// A value of a result.
package enum Value: Hashable {
    case null
    /// A computed number. It is never NaN.
    case number(Double)
    /// A number of a document, with the text that it has there.
    case numeral(Double, [UInt8])
    case text([UInt8])
    case list([Value])

    /// The result of a computation.
    init(_ number: Double) { self = number.isNaN ? .null : .number(number) }

    /// What a client gets; nil for a list or null.
    package var bytes: [UInt8]? {
        switch self {
        case .null, .list: nil
        case .number(let number): [UInt8](number.text)
        case .numeral(_, let text), .text(let text): text
        }
    }

    /// Its number, unless it is a text.
    var typedNumber: Double? {
        switch self {
        case .number(let number), .numeral(let number, _): number
        case .null, .text, .list: nil
        }
    }

    /// Its number, or the one that it spells.
    var number: Double? { if case .text(let text) = self { text.number } else { typedNumber } }

    var isTrue: Bool {
        switch self {
        case .null: false
        case .number(let number), .numeral(let number, _): number != 0
        case .text(let text): !text.isEmpty
        case .list(let values): !values.isEmpty
        }
    }

    /// About how much memory it owns.
    var byteCount: Int {
        switch self {
        case .null, .number: 0
        case .numeral(_, let text), .text(let text): 48 + text.count
        case .list(let values): values.reduce(48) { $0 + 24 + $1.byteCount }
        }
    }

    /// The same for numbers that are equal, however they are written.
    var normalized: Value { typedNumber.map(Value.number) ?? self }

    /// Numbers come before texts. Null comes last in both directions, and lists count as null.
    /// - Returns: nil if they are equal.
    func precedes(_ other: Value, isDescending: Bool = false) -> Bool? {
        switch (typedNumber, other.typedNumber) {
        case (let a?, let b?): return a == b ? nil : (a < b) != isDescending
        case (let a, let b):
            switch (self, other) {
            case (.text(let a), .text(let b)):
                return a == b ? nil : a.lexicographicallyPrecedes(b) != isDescending
            case (.text, _): return b == nil || isDescending
            case (_, .text): return a != nil && !isDescending
            case (_, _): return a == nil && b == nil ? nil : a != nil
            }
        }
    }
}

/// One result: a document's fields, or a row of an aggregation.
package struct Row {
    package internal(set) var hit: Hit = Hit()
    package internal(set) var fields: [(name: [UInt8], value: Value)] = []

    /// A missing field is null.
    subscript(name: [UInt8]) -> Value {
        get { fields.first { $0.name == name }?.value ?? .null }
        set {
            guard let index = fields.firstIndex(where: { $0.name == name }) else {
                return fields.append((name, newValue))
            }
            fields[index].value = newValue
        }
    }

    /// The row with its final score.
    func normalized(for request: SearchRequest, highest: Double) -> Row {
        guard request.scoring == .bm25ByHighest, request.hasScores else { return self }
        var row: Row = self
        row.hit.score = request.scoring.normalized(hit.score, highest: highest)
        if request.isAggregation { row[[UInt8]("__score")] = Value(row.hit.score) }
        return row
    }

    /// The steps that finding a field may take.
    func steps(toFind name: [UInt8]) -> Int { fields.count * (1 + name.count / 64) }

    /// About how much memory it owns.
    var byteCount: Int { fields.reduce(128 + hit.key.count) { $0 + 32 + $1.value.byteCount } }
}

extension Double {
    /// All digits of an integer, and otherwise 12 significant ones, as in RediSearch.
    var text: String {
        guard isFinite else { return self < 0 ? "-inf" : "inf" }
        if let whole = Int64(exactly: self) { return String(whole) }
        var (digits, scale): ([UInt8], Int) = DoubleText.decompose(magnitude.description)
        guard digits.count > 12 else { return DoubleText.text(of: self) }
        scale += digits.count - 12
        let rounded: Int = (Int(Array(digits[..<12]).string) ?? 0) + (digits[12] >= 0x35 ? 1 : 0)
        return DoubleText.text(of: Double("\(self < 0 ? "-" : "")\(rounded)e\(scale)") ?? self)
    }
}
