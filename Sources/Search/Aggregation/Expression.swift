// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftMath

/// An expression of `APPLY` or `FILTER`, as a program for a stack machine. An operand of the wrong type gives null.
struct Expression {
    private enum Operation {
        case constant(Value)
        case property([UInt8])
        case call(Function)
    }

    private struct Function: Sendable {
        let arity: Int
        let apply: @Sendable ([Value]) -> Value
    }

    private var operations: [Operation] = []

    /// The operators, from the weakest to the strongest.
    private static let levels: [[String]] = [
        ["||"], ["&&"], ["==", "!=", "<=", ">=", "<", ">"], ["+", "-"], ["*", "/", "%"], ["^"],
    ]

    init(_ text: [UInt8], parameters: [[UInt8]: [UInt8]], _ rules: SearchRules) throws {
        var scanner: QueryScanner = try QueryScanner(text, parameters: parameters, rules)
        try read(level: 0, from: &scanner)
        scanner.skipSpace()
        guard scanner.current == nil else { throw scanner.expected("an operator") }
    }

    var operationCount: Int { operations.count }

    /// The properties that it reads.
    var inputs: [[UInt8]] {
        operations.compactMap { if case .property(let name) = $0 { name } else { nil } }
    }

    func value(in row: Row, _ meter: SearchMeter) throws -> Value {
        var stack: [Value] = []
        for operation in operations {
            switch operation {
            case .constant(let value): stack.append(value)
            case .property(let name):
                meter.charge(row.steps(toFind: name))
                stack.append(row[name])
            case .call(let function):
                let operands: [Value] = stack.suffix(function.arity)
                meter.charge(8 + operands.reduce(0) { $0 + $1.byteCount } / 8)
                try meter.check()
                stack.removeLast(function.arity)
                stack.append(function.apply(operands))
            }
        }
        return stack.last ?? .null
    }

    // MARK: Parsing

    private mutating func read(level: Int, from scanner: inout QueryScanner) throws {
        guard level < Self.levels.count else { return try readOperand(from: &scanner) }
        try read(level: level + 1, from: &scanner)
        while let name = Self.levels[level].first(where: { scanner.take($0) }) {
            try read(level: level + 1, from: &scanner)
            try call(name, count: 2, scanner)
        }
    }

    private mutating func readOperand(from scanner: inout QueryScanner) throws {
        try scanner.enter()
        defer { scanner.leave() }
        if let sign = ["!", "-"].first(where: { scanner.take($0) }) {
            if sign == "-" { operations.append(.constant(.number(0))) }
            try readOperand(from: &scanner)
            try call(sign, count: sign == "-" ? 2 : 1, scanner)
        } else if scanner.take("(") {
            try read(level: 0, from: &scanner)
            try scanner.expect(")")
        } else if scanner.take("@") {
            operations.append(.property(try scanner.name(of: "a property")))
        } else if scanner.current == "\"" || scanner.current == "'" {
            let text: [UInt8] = QueryScanner.unescape(try scanner.quoted()) { byte, _ in byte }
            operations.append(.constant(.text(text)))
        } else if let text = try scanner.parameter() {
            operations.append(.constant(text.number.map { .numeral($0, text) } ?? .text(text)))
        } else if let first = scanner.current, "0123456789.".unicodeScalars.contains(first) {
            operations.append(.constant(.number(try Self.readNumber(from: &scanner))))
        } else {
            try readCall(from: &scanner)
        }
    }

    private static func readNumber(from scanner: inout QueryScanner) throws -> Double {
        let start: Int = scanner.offset
        while scanner.takeAdjacent("e-") || scanner.takeAdjacent("e+")
            || "0123456789.eE".contains(where: { scanner.takeAdjacent(String($0)) })
        {}
        guard let number = Array(scanner.text[start..<scanner.offset]).number else {
            throw SearchError(at: start, "expected a number")
        }
        return number
    }

    private mutating func readCall(from scanner: inout QueryScanner) throws {
        let name: [UInt8] = scanner.word()
        if name.keyword == "NULL" { return operations.append(.constant(.null)) }
        if name.keyword == "INF" { return operations.append(.constant(.number(.infinity))) }
        guard !name.isEmpty, scanner.take("(") else { throw scanner.expected("a value") }
        guard Self.function(name.keyword, scanner.rules) != nil else {
            throw SearchError.unsupported(name, in: "an expression")
        }
        var count: Int = 0
        repeat {
            try read(level: 0, from: &scanner)
            count += 1
        } while scanner.take(",")
        try scanner.expect(")")
        try call(name.keyword, count: count, scanner)
    }

    private mutating func call(_ name: String, count: Int, _ scanner: QueryScanner) throws {
        guard let function = Self.function(name, scanner.rules), function.arity == count else {
            throw scanner.error("\(name) does not take \(count) arguments")
        }
        operations.append(.call(function))
    }

    // MARK: Functions

    private static func function(_ name: String, _ rules: SearchRules) -> Function? {
        switch name {
        case "LOWER": textual(1) { .text(rules.lowercased($0[0])) }
        case "UPPER": textual(1) { .text(rules.uppercased($0[0])) }
        default: functions[name]
        }
    }

    /// Only looked up.
    private static let functions: [String: Function] = [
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
        -> Function
    {
        Function(arity: arity) { .number(body($0) ? 1 : 0) }
    }

    private static func numeric(_ arity: Int, _ body: @escaping @Sendable ([Double]) -> Double)
        -> Function
    {
        Function(arity: arity) { operands in
            let numbers: [Double] = operands.compactMap(\.number)
            return numbers.count == arity ? Value(body(numbers)) : .null
        }
    }

    private static func textual(_ arity: Int, _ body: @escaping @Sendable ([[UInt8]]) -> Value)
        -> Function
    {
        Function(arity: arity) { operands in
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
}
