// SPDX-License-Identifier: Apache-2.0

extension Compiler {
    /// Compiles statements; the registers of their variables are free afterwards.
    mutating func block(_ statements: [SyntaxTree.Statement]) throws(SyntaxFault) {
        let first = free
        for statement in statements { try self.statement(statement) }
        endLocals(from: first)
        release(from: first)
    }

    private mutating func statement(_ statement: SyntaxTree.Statement) throws(SyntaxFault) {
        line = statement.line
        switch statement.kind {
        case .local(let locals, let values):
            let first = free
            try push(values, count: locals.count)
            declare(locals, from: first)
        case .localFunction(let local, let function): try localFunction(local, function)
        case .assign(let targets, let values): try assign(targets, values)
        case .call(let node): _ = try call(node, results: 0)
        case .block(let body): try block(body)
        case .while(let condition, let body):
            let start = here
            let exits = try self.condition(condition, jumpIf: false)
            try loopBody { (compiler) throws(SyntaxFault) in
                try compiler.block(body)
                compiler.jump(back: start)
                compiler.land(exits)
            }
        case .repeat(let body, let condition):
            let (start, first) = (here, free)
            try loopBody { (compiler) throws(SyntaxFault) in
                for statement in body { try compiler.statement(statement) }
                let again = try compiler.condition(condition, jumpIf: false)
                let end = compiler.jump()
                compiler.land(again)
                compiler.jump(back: start)
                compiler.land([end])
            }
            endLocals(from: first)
            release(from: first)
        case .if(let branches):
            var ends: [Int] = []
            for (index, branch) in branches.enumerated() {
                var others: [Int] = []
                if let condition = branch.condition {
                    others = try self.condition(condition, jumpIf: false)
                }
                try block(branch.body)
                if index < branches.count - 1 { ends.append(jump()) }
                land(others)
            }
            land(ends)
        case .numericFor(let variable, let start, let limit, let step, let body):
            let base = free
            try push(start)
            try push(limit)
            if let step {
                try push(step)
            } else {
                load(.number((1 as Double).bitPattern), into: try allocate())
            }
            line = statement.line
            let entry = emit(Instruction(.prepareLoop, a: base))
            try loop([variable], body, entry: entry) { compiler, start in
                compiler.line = statement.line
                compiler.emit(Instruction(.loop, a: base, long: start - compiler.here - 1))
            }
        case .genericFor(let variables, let values, let body):
            let base = free
            try push(values, count: 3)
            try loop(variables, body, entry: jump()) { compiler, start in
                compiler.line = statement.line
                compiler.emit(Instruction(.iterate, a: base, b: variables.count))
                compiler.emit(Instruction(.loopIterator, a: base, long: start - compiler.here - 1))
            }
        case .return(let values): try `return`(values)
        case .break: breaks[breaks.count - 1].append(jump())
        }
    }

    private mutating func loopBody(
        _ body: (inout Compiler) throws(SyntaxFault) -> Void
    ) throws(SyntaxFault) {
        breaks.append([])
        try body(&self)
        land(breaks.removeLast())
    }

    /// A `for` loop whose three registers of control are taken.
    /// - Parameters:
    ///   - entry: The jump that goes to the loop's end before the first round.
    ///   - next: Compiles that end, which goes back to a start.
    private mutating func loop(
        _ variables: [Int], _ body: [SyntaxTree.Statement], entry: Int,
        _ next: (inout Compiler, Int) -> Void
    ) throws(SyntaxFault) {
        let control = free - 3
        try loopBody { (compiler) throws(SyntaxFault) in
            let start = compiler.here
            let first = try compiler.allocate(variables.count)
            compiler.declare(variables, from: first)
            try compiler.block(body)
            compiler.endLocals(from: first)
            compiler.release(from: first)
            compiler.land([entry])
            next(&compiler, start)
        }
        release(from: control)
    }

    private mutating func localFunction(_ local: Int, _ node: Node) throws(SyntaxFault) {
        let register = try allocate()
        guard tree.locals[local].needsCell else {
            declare([local], from: register)
            return try expression(node, into: register)
        }
        emit(Instruction(.loadNil, a: register, b: 1))
        declare([local], from: register)
        let closure = try push(node)
        emit(Instruction(.setCell, a: register, b: closure))
        release(from: register + 1)
    }

    private mutating func `return`(_ values: [Node]) throws(SyntaxFault) {
        let first = free
        defer { release(from: first) }
        if values.count == 1 {
            switch tree.expressions[values[0]] {
            case .call, .method:
                _ = try call(values[0], results: nil, isTail: true)
                // Where a native function was called there is something to come back to.
                emit(Instruction(.return, a: first, b: 0))
                return
            case .varargs: break
            case _:
                emit(Instruction(.return, a: try register(values[0]), b: 2))
                return
            }
        }
        let count = try pushAll(values)
        emit(Instruction(.return, a: first, b: count.map { $0 + 1 } ?? 0))
    }

    // MARK: Assignment

    private enum Target {
        case register(Int), cell(Int), upvalue(Int)
        case global([UInt8])
        case index(table: Int, key: Int)
    }

    private mutating func assign(_ targets: [Node], _ values: [Node]) throws(SyntaxFault) {
        let first = free
        defer { release(from: first) }
        if targets.count == 1, values.count == 1 {
            let target = try target(targets[0], isAlone: true)
            if case .register(let register) = target, isWrittenLast(values[0]) {
                return try expression(values[0], into: register)
            }
            return store(try operand(values[0]), to: target)
        }
        var places: [Target] = []
        for node in targets { places.append(try target(node, isAlone: false)) }
        let start = free
        try push(values, count: targets.count)
        for index in places.indices.reversed() { store(start + index, to: places[index]) }
    }

    /// What an assignment changes. Variables that name it are read before anything is assigned.
    private mutating func target(_ node: Node, isAlone: Bool) throws(SyntaxFault) -> Target {
        switch tree.expressions[node] {
        case .local(let local):
            let register = register(ofLocal: local)
            return tree.locals[local].needsCell ? .cell(register) : .register(register)
        case .upvalue(let index): return .upvalue(index)
        case .global(let name): return .global(name)
        case .index(let table, let key):
            if isAlone { return .index(table: try register(table), key: try operand(key)) }
            return .index(table: try push(table), key: try push(key))
        case _: throw fault("syntax error")
        }
    }

    private mutating func store(_ value: Int, to target: Target) {
        switch target {
        case .register(let register): emit(Instruction(.move, a: register, b: value))
        case .cell(let register): emit(Instruction(.setCell, a: register, b: value))
        case .upvalue(let index): emit(Instruction(.setUpvalue, a: index, b: value))
        case .global(let name):
            emit(Instruction(.setGlobal, b: value, long: constant(.string(name))))
        case .index(let table, let key):
            emit(Instruction(.setIndex, a: table, b: key, c: value))
        }
    }
}
