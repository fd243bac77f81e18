// SPDX-License-Identifier: Apache-2.0

extension Parser {
    /// Puts an expression into the tree.
    mutating func add(_ expression: SyntaxTree.Expression, line: Int? = nil) -> Node {
        tree.expressions.append(expression)
        tree.lines.append(line ?? previousLine)
        return tree.expressions.count - 1
    }

    /// One or more, separated by commas.
    mutating func expressions() throws(SyntaxFault) -> [Node] {
        var nodes = [try expression()]
        while try take(.comma) { nodes.append(try expression()) }
        return nodes
    }

    private enum Operator {
        case arithmetic(Opcode)
        case comparison(SyntaxTree.Comparison)
        case concatenation, and, or
    }

    private static let unaryPriority = 8

    /// An operator between two expressions, and how strongly it binds to the left and to the right.
    private var binaryOperator: (Operator, left: Int, right: Int)? {
        switch token {
        case .keyword(.or): (.or, 1, 1)
        case .keyword(.and): (.and, 2, 2)
        case .symbol(let symbol):
            switch symbol {
            case .less: (.comparison(.init(opcode: .less)), 3, 3)
            case .greater: (.comparison(.init(opcode: .less, isSwapped: true)), 3, 3)
            case .lessOrEqual: (.comparison(.init(opcode: .lessOrEqual)), 3, 3)
            case .greaterOrEqual:
                (.comparison(.init(opcode: .lessOrEqual, isSwapped: true)), 3, 3)
            case .equal: (.comparison(.init(opcode: .equal)), 3, 3)
            case .unequal: (.comparison(.init(opcode: .equal, isNegated: true)), 3, 3)
            case .concatenate: (.concatenation, 5, 4)
            case .plus: (.arithmetic(.add), 6, 6)
            case .minus: (.arithmetic(.subtract), 6, 6)
            case .star: (.arithmetic(.multiply), 7, 7)
            case .slash: (.arithmetic(.divide), 7, 7)
            case .percent: (.arithmetic(.modulo), 7, 7)
            case .caret: (.arithmetic(.power), 10, 9)
            case .hash, .assign, .leftParenthesis, .rightParenthesis, .leftBrace, .rightBrace,
                .leftBracket, .rightBracket, .semicolon, .colon, .comma, .dot, .ellipsis:
                nil
            }
        case .name, .string, .number, .keyword, .end: nil
        }
    }

    /// An expression whose operators bind more strongly than `limit`.
    mutating func expression(above limit: Int = 0) throws(SyntaxFault) -> Node {
        try enter()
        var left = try unaryExpression()
        var chain = 0
        while let (operation, priority, rightPriority) = binaryOperator, priority > limit {
            try advance()
            chain += 1
            try enter(.link)
            let right = try expression(above: rightPriority)
            left = add(combine(operation, left, right))
        }
        leave(.link, count: chain)
        leave()
        return left
    }

    private func combine(
        _ operation: Operator, _ left: Node, _ right: Node
    ) -> SyntaxTree.Expression {
        switch operation {
        case .arithmetic(let opcode): return .arithmetic(opcode, left, right)
        case .comparison(let comparison): return .comparison(comparison, left, right)
        case .and: return .and(left, right)
        case .or: return .or(left, right)
        case .concatenation: return .concatenation(left, right)
        }
    }

    private mutating func unaryExpression() throws(SyntaxFault) -> Node {
        let isNot = token == .keyword(.not)
        guard isNot || token == .symbol(.minus) || token == .symbol(.hash) else {
            return try simpleExpression()
        }
        let opcode: Opcode = token == .symbol(.minus) ? .negate : .length
        try advance()
        let operand = try expression(above: Self.unaryPriority)
        if isNot { return add(.not(operand)) }
        if opcode == .negate, case .number(let number) = tree.expressions[operand] {
            return add(.number(-number))
        }
        return add(.unary(opcode, operand))
    }

    private mutating func simpleExpression() throws(SyntaxFault) -> Node {
        let expression: SyntaxTree.Expression
        switch token {
        case .number(let number): expression = .number(number)
        case .string(let bytes): expression = .string(bytes)
        case .keyword(.nil): expression = .nil
        case .keyword(.true): expression = .true
        case .keyword(.false): expression = .false
        case .symbol(.ellipsis):
            guard isVariadic else { throw fault("cannot use '...' outside a vararg function") }
            expression = .varargs
        case .symbol(.leftBrace): return try table()
        case .keyword(.function):
            let first = line
            try advance()
            return add(.function(try functionBody(isMethod: false, at: first)))
        case .name, .keyword, .symbol, .end: return try suffixedExpression()
        }
        try advance()
        return add(expression)
    }

    /// A name or something in parentheses, with all that is called or taken from it.
    mutating func suffixedExpression() throws(SyntaxFault) -> Node {
        let first = line
        var node: Node
        switch token {
        case .name(let name):
            try advance()
            node = add(try variable(name))
        case .symbol(.leftParenthesis):
            try advance()
            let inner = try expression()
            try expect(
                .symbol(.rightParenthesis), ")", toClose: "(", at: first)
            node = add(.parentheses(inner))
        case .string, .number, .keyword, .symbol, .end: throw fault("unexpected symbol")
        }
        var chain = 0
        defer { leave(.link, count: chain) }
        while true {
            chain += 1
            try enter(.link)
            switch token {
            case .symbol(.dot):
                try advance()
                let key = add(.string(try name()))
                node = add(.index(node, key))
            case .symbol(.leftBracket):
                try advance()
                let key = try expression()
                try expect(.rightBracket)
                node = add(.index(node, key))
            case .symbol(.colon):
                try advance()
                let method = try name()
                let line = line
                node = add(.method(node, method, try arguments()), line: line)
            case .symbol(.leftParenthesis), .symbol(.leftBrace), .string:
                let line = line
                node = add(.call(node, try arguments()), line: line)
            case .name, .number, .keyword, .symbol, .end: return node
            }
        }
    }

    private mutating func arguments() throws(SyntaxFault) -> [Node] {
        let first = line
        switch token {
        case .string(let bytes):
            try advance()
            return [add(.string(bytes))]
        case .symbol(.leftBrace): return [try table()]
        case .symbol(.leftParenthesis):
            if first != previousLine {
                throw fault("ambiguous syntax (function call x new statement)")
            }
            try advance()
            if try take(.rightParenthesis) { return [] }
            let nodes = try expressions()
            try expect(
                .symbol(.rightParenthesis), ")", toClose: "(", at: first)
            return nodes
        case .name, .number, .keyword, .symbol, .end: throw fault("function arguments expected")
        }
    }

    private mutating func table() throws(SyntaxFault) -> Node {
        let first = line
        try advance()
        var fields: [SyntaxTree.Field] = []
        while token != .symbol(.rightBrace) {
            if case .name(let name) = token, try peek() == .symbol(.assign) {
                try advance()
                try advance()
                let key = add(.string(name))
                fields.append(.pair(key, try expression()))
            } else if try take(.leftBracket) {
                let key = try expression()
                try expect(.rightBracket)
                try expect(.assign)
                fields.append(.pair(key, try expression()))
            } else {
                fields.append(.item(try expression()))
            }
            if try take(.comma) { continue }
            guard try take(.semicolon) else { break }
        }
        try expect(.symbol(.rightBrace), "}", toClose: "{", at: first)
        return add(.table(fields), line: first)
    }
}
