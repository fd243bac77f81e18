// SPDX-License-Identifier: Apache-2.0

extension Parser {
    typealias Statement = SyntaxTree.Statement
    typealias Node = SyntaxTree.Node

    private var isAtEndOfBlock: Bool {
        switch token {
        case .end, .keyword(.end), .keyword(.else), .keyword(.elseif), .keyword(.until): true
        case .name, .string, .number, .keyword, .symbol: false
        }
    }

    /// Statements up to what ends the block. `return` and `break` can only be the last.
    mutating func block() throws(SyntaxFault) -> [Statement] {
        try enter()
        var statements: [Statement] = []
        while !isAtEndOfBlock {
            let line = line
            let kind = try statement()
            statements.append(Statement(line: line, kind: kind))
            _ = try take(.semicolon)
            switch kind {
            case .return, .break:
                leave()
                return statements
            case .local, .localFunction, .assign, .call, .block, .while, .repeat, .if,
                .numericFor, .genericFor:
                continue
            }
        }
        leave()
        return statements
    }

    private mutating func scopedBlock(isLoop: Bool = false) throws(SyntaxFault) -> [Statement] {
        try scoped(isLoop: isLoop) { (parser) throws(SyntaxFault) in try parser.block() }
    }

    private mutating func statement() throws(SyntaxFault) -> Statement.Kind {
        let first = line
        guard case .keyword(let keyword) = token else { return try expressionStatement() }
        switch keyword {
        case .if: return try ifStatement()
        case .while:
            try advance()
            let condition = try expression()
            guard try take(.do) else { throw expected("do") }
            let body = try scopedBlock(isLoop: true)
            try expectEnd(of: .while, at: first)
            return .while(condition, body)
        case .do:
            try advance()
            let body = try scopedBlock()
            try expectEnd(of: .do, at: first)
            return .block(body)
        case .for: return try forStatement()
        case .repeat:
            try advance()
            // The condition sees the variables of the body.
            return try scoped(isLoop: true) { (parser) throws(SyntaxFault) in
                let body = try parser.block()
                try parser.expect(.keyword(.until), "until", toClose: "repeat", at: first)
                return .repeat(body, try parser.expression())
            }
        case .function: return try functionStatement()
        case .local: return try localStatement()
        case .return:
            try advance()
            let isEmpty = isAtEndOfBlock || token == .symbol(.semicolon)
            return .return(isEmpty ? [] : try expressions())
        case .break:
            guard isInLoop else {
                try advance()
                throw fault("no loop to break")
            }
            try advance()
            return .break
        case .and, .else, .elseif, .end, .false, .in, .nil, .not, .or, .then, .true, .until:
            return try expressionStatement()
        }
    }

    private mutating func ifStatement() throws(SyntaxFault) -> Statement.Kind {
        let first = line
        var branches: [(condition: Node?, body: [Statement])] = []
        repeat {
            try advance()
            let condition = try expression()
            guard try take(.then) else { throw expected("then") }
            branches.append((condition, try scopedBlock()))
        } while token == .keyword(.elseif)
        if try take(.else) { branches.append((nil, try scopedBlock())) }
        try expectEnd(of: .if, at: first)
        return .if(branches)
    }

    private mutating func forStatement() throws(SyntaxFault) -> Statement.Kind {
        let first = line
        try advance()
        let name = try name()
        let result: Statement.Kind
        switch token {
        case .symbol(.assign):
            try advance()
            let start = try expression()
            try expect(.comma)
            let limit = try expression()
            let step = try take(.comma) ? try expression() : nil
            let variable = declare(name)
            let body = try loopBody([variable])
            result = .numericFor(variable, start: start, limit: limit, step: step, body)
        case .symbol(.comma), .keyword(.in):
            var variables = [declare(name)]
            while try take(.comma) { variables.append(declare(try self.name())) }
            guard try take(.in) else { throw expected("in") }
            let values = try expressions()
            result = .genericFor(variables, values, try loopBody(variables))
        case .name, .string, .number, .keyword, .symbol, .end:
            throw fault("'=' or 'in' expected")
        }
        try expectEnd(of: .for, at: first)
        return result
    }

    private mutating func loopBody(_ variables: [Int]) throws(SyntaxFault) -> [Statement] {
        guard try take(.do) else { throw expected("do") }
        return try scoped(isLoop: true) { (parser) throws(SyntaxFault) in
            try parser.show(variables)
            return try parser.block()
        }
    }

    private mutating func functionStatement() throws(SyntaxFault) -> Statement.Kind {
        let first = line
        try advance()
        var target = add(try variable(try name()))
        var isMethod = false
        while !isMethod, token == .symbol(.dot) || token == .symbol(.colon) {
            isMethod = token == .symbol(.colon)
            try advance()
            target = add(.index(target, add(.string(try name()))))
        }
        assign(to: target)
        let function = try functionBody(isMethod: isMethod, at: first)
        return .assign([target], [add(.function(function), line: first)])
    }

    private mutating func localStatement() throws(SyntaxFault) -> Statement.Kind {
        try advance()
        let first = line
        if try take(.function) {
            // It sees itself.
            let local = declare(try name())
            try show([local])
            return .localFunction(
                local, add(.function(try functionBody(isMethod: false, at: first))))
        }
        var locals: [Int] = []
        repeat { locals.append(declare(try name())) } while try take(.comma)
        let values = try take(.assign) ? try expressions() : []
        try show(locals)
        return .local(locals, values)
    }

    /// A call, or an assignment.
    private mutating func expressionStatement() throws(SyntaxFault) -> Statement.Kind {
        var targets = [try suffixedExpression()]
        switch tree.expressions[targets[0]] {
        case .call, .method: return .call(targets[0])
        case _: break
        }
        guard isAssignable(targets[0]) else { throw fault("syntax error") }
        while try take(.comma) {
            targets.append(try suffixedExpression())
            try checkAssignment(targets: targets.count)
            guard isAssignable(targets[targets.count - 1]) else { throw fault("syntax error") }
        }
        try expect(.assign)
        for target in targets { assign(to: target) }
        return .assign(targets, try expressions())
    }

    private func isAssignable(_ node: Node) -> Bool {
        switch tree.expressions[node] {
        case .local, .upvalue, .global, .index: true
        case _: false
        }
    }
}
