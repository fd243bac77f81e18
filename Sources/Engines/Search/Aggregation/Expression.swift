// SPDX-License-Identifier: Apache-2.0

/// An expression of `APPLY` or `FILTER`, as a program for a stack machine. An operand of the wrong type gives null.
struct Expression {
    private enum Operation {
        case constant(Value)
        case property([UInt8])
        case call(ExpressionFunction, count: Int)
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
            case .call(let function, let count):
                let operands: [Value] = stack.suffix(count)
                let bytes: Int = operands.reduce(0) { $0 + $1.byteCount }
                meter.charge(function.cost.steps + bytes / function.cost.bytesPerStep)
                if function.convertsText { meter.charge(operands[0].bytes?.conversionSteps ?? 0) }
                try meter.check()
                stack.removeLast(count)
                stack.append(try function.apply(operands))
            }
        }
        return stack.last ?? .null
    }

    // MARK: Parsing

    private mutating func read(level: Int, from scanner: inout QueryScanner) throws {
        guard level < Self.levels.count else { return try readOperand(from: &scanner) }
        try read(level: level + 1, from: &scanner)
        var powers: Int = 0
        while let name = Self.levels[level].first(where: { scanner.take($0) }) {
            try read(level: level + 1, from: &scanner)
            if name == "^", scanner.rules != .release3 {
                powers += 1
            } else {
                try call(name, count: 2, scanner)
            }
        }
        // Powers group from the right.
        for _ in 0..<powers { try call("^", count: 2, scanner) }
    }

    private mutating func readOperand(from scanner: inout QueryScanner) throws {
        try scanner.enter()
        defer { scanner.leave() }
        if let sign = ["!", "-"].first(where: { scanner.take($0) }) {
            if sign == "-" { operations.append(.constant(.number(0))) }
            // A `!` negates a whole comparison.
            let isLoose: Bool = sign == "!" && scanner.rules != .release3
            try read(level: isLoose ? 2 : Self.levels.count, from: &scanner)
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
        guard ExpressionFunction.named(name.keyword, scanner.rules) != nil else {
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
        guard let function = ExpressionFunction.named(name, scanner.rules),
            function.arity.contains(count)
        else {
            throw scanner.error("\(name) does not take \(count) arguments")
        }
        operations.append(.call(function, count: count))
    }
}
