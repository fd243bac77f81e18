// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

/// An operator or a function of an expression.
struct ExpressionFunction: Sendable {
    let arity: ClosedRange<Int>
    /// What a call is charged, and for how many bytes of its operands it is charged one more step.
    private(set) var cost: (steps: Int, bytesPerStep: Int) = (8, 8)
    /// True if it is also charged for looking characters up in the tables of Unicode.
    private(set) var convertsText: Bool = false
    let apply: @Sendable ([Value]) throws -> Value

    static func named(_ name: String, _ rules: SearchRules) -> Self? {
        switch name {
        case "LOWER": changingCase(rules) { rules.lowercased($0) }
        case "UPPER": changingCase(rules) { rules.uppercased($0) }
        default: basic[name] ?? (rules == .release3 ? nil : extended[name])
        }
    }

    private static func changingCase(
        _ rules: SearchRules, _ change: @escaping @Sendable ([UInt8]) -> [UInt8]
    ) -> Self {
        var function: Self = textual(1) { .text(change($0[0])) }
        function.convertsText = rules != .release3
        return function
    }

    private func costing(_ steps: Int, _ bytesPerStep: Int) -> Self {
        Self(arity: arity, cost: (steps, bytesPerStep), apply: apply)
    }

    /// Those that release 0.3.0 lacks. Only looked up.
    private static let extended: [String: Self] = [
        "CASE": Self(arity: 3...3) { $0[0].isTrue ? $0[1] : $0[2] },
        "LOG2": numeric(1) { log2($0[0]) },
        "GEODISTANCE": Self(arity: 2...4, cost: (256, 2), apply: distance),
        "SUBSTR": Self(arity: 3...3, apply: TextFunctions.substring),
        "FORMAT": Self(arity: 1...64, cost: (16, 2), apply: TextFunctions.format),
        "SPLIT": Self(arity: 1...3, cost: (32, 1), apply: TextFunctions.split),
        "CONTAINS": textual(2) { .number(Double(TextFunctions.count($0[1], in: $0[0]))) }.costing(
            16, 1),
        "TIMEFMT": Self(arity: 1...2, cost: (256, 1), apply: TimeFormat.format),
        "PARSETIME": Self(arity: 2...2, cost: (256, 1), apply: TimeFormat.parse),
        "MINUTE": calendar { $0.timestamp - $0.secondOfDay % 60 },
        "HOUR": calendar { $0.timestamp - $0.secondOfDay % 3600 },
        "DAY": calendar { $0.timestamp - $0.secondOfDay },
        "MONTH": calendar { 86_400 * CivilTime.days(before: $0.month, of: $0.year) },
        "YEAR": calendar { $0.year }, "MONTHOFYEAR": calendar { $0.month - 1 },
        "DAYOFMONTH": calendar { $0.day }, "DAYOFWEEK": calendar { $0.weekday },
        "DAYOFYEAR": calendar { $0.dayOfYear },
    ]

    /// Only looked up.
    private static let basic: [String: Self] = [
        "||": test(2) { $0[0].isTrue || $0[1].isTrue },
        "&&": test(2) { $0[0].isTrue && $0[1].isTrue },
        "!": test(1) { !$0[0].isTrue }, "EXISTS": test(1) { $0[0] != .null },
        "==": test(2) { compare($0) == 0 }, "!=": test(2) { compare($0) != 0 },
        "<": test(2) { compare($0) == -1 }, "<=": test(2) { compare($0) ?? 1 <= 0 },
        ">": test(2) { compare($0) == 1 }, ">=": test(2) { compare($0) ?? -1 >= 0 },
        "+": numeric(2) { $0[0] + $0[1] }, "-": numeric(2) { $0[0] - $0[1] },
        "*": numeric(2) { $0[0] * $0[1] }, "/": numeric(2) { $0[0] / $0[1] },
        "%": numeric(2) { $0[0].truncatingRemainder(dividingBy: $0[1]) },
        "^": numeric(2) { Maths.power($0[0], $0[1]) },
        "ABS": numeric(1) { abs($0[0]) }, "SQRT": numeric(1) { $0[0].squareRoot() },
        "CEIL": numeric(1) { $0[0].rounded(.up) }, "FLOOR": numeric(1) { $0[0].rounded(.down) },
        "LOG": numeric(1) { Maths.log($0[0]) }, "EXP": numeric(1) { Maths.exp($0[0]) },
        "TO_NUMBER": numeric(1) { $0[0] }, "TO_STR": textual(1) { .text($0[0]) },
        "STRLEN": textual(1) { .number(Double($0[0].count)) },
        "STARTSWITH": textual(2) { .number($0[0].starts(with: $0[1]) ? 1 : 0) },
    ]

    private static func test(_ arity: Int, _ body: @escaping @Sendable ([Value]) -> Bool)
        -> Self
    {
        Self(arity: arity...arity) { .number(body($0) ? 1 : 0) }
    }

    private static func numeric(_ arity: Int, _ body: @escaping @Sendable ([Double]) -> Double)
        -> Self
    {
        Self(arity: arity...arity) { operands in
            let numbers: [Double] = operands.compactMap(\.number)
            return numbers.count == arity ? Value(body(numbers)) : .null
        }
    }

    private static func textual(_ arity: Int, _ body: @escaping @Sendable ([[UInt8]]) -> Value)
        -> Self
    {
        Self(arity: arity...arity) { operands in
            let texts: [[UInt8]] = operands.compactMap(\.bytes)
            return texts.count == arity ? body(texts) : .null
        }
    }

    /// Compares two operands, as numbers if one is a number.
    /// - Returns: -1, 0 or 1; nil if they cannot be compared.
    private static func compare(_ operands: [Value]) -> Int? {
        var (a, b): (Value, Value) = (operands[0], operands[1])
        if a == b { return 0 }
        if a.typedNumber != nil || b.typedNumber != nil {
            guard let left = a.number, let right = b.number else { return nil }
            (a, b) = (.number(left), .number(right))
        } else if a.bytes == nil || b.bytes == nil {
            return nil
        }
        return a.precedes(b).map { $0 ? -1 : 1 } ?? 0
    }

    private static func calendar(_ body: @escaping @Sendable (CivilTime) -> Int) -> Self {
        numeric(1) { $0[0] < 0 ? .nan : CivilTime($0[0]).map { Double(body($0)) } ?? .nan }
    }

    /// It is exact for the powers of two.
    private static func log2(_ number: Double) -> Double {
        number > 0 && number.significand == 1
            ? Double(number.exponent) : Maths.log(number) / Maths.log(2)
    }

    /// The meters between two places, each of which is a text or two numbers.
    private static func distance(_ operands: [Value]) -> Value {
        var rest: ArraySlice<Value> = operands[...]
        func takePoint() -> GeoPoint? {
            guard let first = rest.popFirst() else { return nil }
            guard let longitude = first.number else {
                return first.bytes.flatMap { try? GeoPoint($0) }
            }
            guard let latitude = rest.popFirst()?.number, abs(longitude) <= 180, abs(latitude) <= 90
            else { return nil }
            return GeoPoint(longitude: longitude, latitude: latitude)
        }
        guard let start = takePoint(), let end = takePoint(), rest.isEmpty else { return .null }
        return Value((start.distance(to: end) * 100).rounded() / 100)
    }
}
