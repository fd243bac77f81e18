// SPDX-License-Identifier: Apache-2.0

extension Compiler {
    typealias Node = SyntaxTree.Node

    /// The variable's register, if the node is one that lives in a register.
    private func plainLocal(_ node: Node) -> Int? {
        guard case .local(let local) = tree.expressions[node], !tree.locals[local].needsCell
        else { return nil }
        return register(ofLocal: local)
    }

    /// Where the value is: a variable's register, a constant, or the next free register.
    mutating func operand(_ node: Node) throws(SyntaxFault) -> Int {
        if let register = plainLocal(node) { return register }
        if let constant = constantValue(of: node) { return try operand(constant) }
        return try push(node)
    }

    /// The register where the value is: a variable's, or the next free one.
    mutating func register(_ node: Node) throws(SyntaxFault) -> Int {
        if let register = plainLocal(node) { return register }
        return try push(node)
    }

    /// Computes a value into the next free register.
    @discardableResult
    mutating func push(_ node: Node) throws(SyntaxFault) -> Int {
        let chain: Chain = Chain(endingAt: node, in: tree)
        for link in chain.links { _ = try allocate(reservedRegisters(of: link)) }
        var register: Int = try push(startOfChain: chain.start)
        for link in chain.links { register = try apply(link, to: register) }
        return register
    }

    /// How far below its input a link puts its result.
    private func reservedRegisters(of link: Node) -> Int {
        switch (dialect, tree.expressions[link]) {
        case (.extended, _), (.basic, .call): 0
        case (.basic, .method): 2
        case (.basic, _): 1
        }
    }

    /// Applies an operation to the value in the last register.
    /// - Returns: The register of the result, which is now the last.
    private mutating func apply(_ link: Node, to input: Int) throws(SyntaxFault) -> Int {
        let target: Int = input - reservedRegisters(of: link)
        switch tree.expressions[link] {
        case .call(_, let arguments): try call(link, at: target, arguments, results: 1)
        case .method(_, let name, let arguments):
            if target == input { _ = try allocate() }
            try method(link, name, of: input, into: target)
            try call(link, at: target, arguments, results: 1)
        case .index(_, let key): try index(link, input, key, into: target)
        case .arithmetic(let opcode, _, let right):
            try arithmetic(link, opcode, input, right, into: target)
        case .comparison(let comparison, _, let right):
            let jump: Int = try compare(link, comparison, input, right, jumpIf: true)
            load(trueAfter: [jump], into: target)
        case _: break
        }
        release(from: target + 1)
        return target
    }

    private mutating func push(startOfChain node: Node) throws(SyntaxFault) -> Int {
        switch tree.expressions[node] {
        case .call, .method:
            _ = try call(node, results: 1)
            return try allocate()
        case .table(let fields):
            let target = try allocate()
            try table(fields, in: target, line: tree.lines[node])
            return target
        case _:
            let target = try allocate()
            try expression(node, into: target)
            return target
        }
    }

    /// Computes a value. `target` may be a variable's register if ``isWrittenLast(_:)``.
    mutating func expression(_ node: Node, into target: Int) throws(SyntaxFault) {
        if let constant = constantValue(of: node) { return load(constant, into: target) }
        let first = free
        defer { release(from: first) }
        switch tree.expressions[node] {
        case .nil, .true, .false, .number, .string: break
        case .varargs: emit(Instruction(.varargs, a: target, b: 2))
        case .local(let local):
            let register = register(ofLocal: local)
            if tree.locals[local].needsCell {
                emit(Instruction(.getCell, a: target, b: register))
            } else if register != target {
                emit(Instruction(.move, a: target, b: register))
            }
        case .upvalue(let index):
            let opcode: Opcode = code.captures[index].isCell ? .getUpvalueCell : .getUpvalue
            emit(Instruction(opcode, a: target, b: index))
        case .global(let name):
            emit(Instruction(.getGlobal, a: target, long: constant(.string(name))))
        case .index(let table, let key): try index(node, register(table), key, into: target)
        case .call, .method:
            let result = try call(node, results: 1)
            emit(Instruction(.move, a: target, b: result))
        case .function(let index): try closure(index, into: target)
        case .arithmetic(let opcode, let left, let right):
            try arithmetic(node, opcode, operand(left), right, into: target)
        case .comparison, .not: load(trueAfter: try condition(node, jumpIf: true), into: target)
        case .concatenation:
            let start = free
            var rest: Node = node
            while case .concatenation(let left, let right) = tree.expressions[rest] {
                try push(left)
                rest = right
            }
            try push(rest)
            line = tree.lines[node]
            emit(Instruction(.concatenate, a: target, b: start, c: free - 1))
        case .unary(let opcode, let operand):
            let operand = try register(operand)
            line = tree.lines[node]
            emit(Instruction(opcode, a: target, b: operand))
        case .and, .or: try logical(LogicalChain(endingAt: node, in: tree), into: target)
        case .table: emit(Instruction(.move, a: target, b: try push(node)))
        case .parentheses(let inner): try expression(inner, into: target)
        }
    }

    private mutating func index(_ node: Node, _ table: Int, _ key: Node, into target: Int)
        throws(SyntaxFault)
    {
        let isField: Bool = if case .string = tree.expressions[key] { true } else { false }
        let key: Int = try operand(key)
        line = tree.lines[node]
        if isField, key >= FunctionCode.firstConstant {
            emit(Instruction(.getField, a: target, b: table, c: key - FunctionCode.firstConstant))
        } else {
            emit(Instruction(.getIndex, a: target, b: table, c: key))
        }
    }

    private mutating func arithmetic(
        _ node: Node, _ opcode: Opcode, _ left: Int, _ right: Node, into target: Int
    ) throws(SyntaxFault) {
        let right: Int = try operand(right)
        line = tree.lines[node]
        emit(Instruction(opcode, a: target, b: left, c: right))
    }

    /// - Returns: The jump that is taken if the comparison's result is `truth`.
    private mutating func compare(
        _ node: Node, _ comparison: SyntaxTree.Comparison, _ left: Int, _ right: Node,
        jumpIf truth: Bool
    ) throws(SyntaxFault) -> Int {
        let right: Int = try operand(right)
        line = tree.lines[node]
        emit(
            Instruction(
                comparison.opcode, a: truth != comparison.isNegated ? 1 : 0,
                b: comparison.isSwapped ? right : left, c: comparison.isSwapped ? left : right))
        return jump()
    }

    /// Loads true if one of the jumps is taken, and false otherwise.
    private mutating func load(trueAfter jumps: [Int], into target: Int) {
        load(.false, into: target)
        let end: Int = jump()
        land(jumps)
        load(.true, into: target)
        land([end])
    }

    private mutating func logical(_ chain: LogicalChain, into target: Int) throws(SyntaxFault) {
        if chain.isOr {
            let (ends, others): ([Int], [Int]) = try alternative(chain.operands[0], into: target)
            land(others)
            try expression(chain.operands[1], into: target)
            land(ends)
        } else {
            try expression(chain.operands[0], into: target)
        }
        for operand in chain.operands.dropFirst(chain.isOr ? 2 : 1) {
            emit(Instruction(.test, a: chain.isOr ? 1 : 0, b: target))
            let end: Int = jump()
            try expression(operand, into: target)
            land([end])
        }
    }

    /// The first part of an `or`: computes the value, and jumps away if it counts as true.
    /// - Returns: Those jumps, and others that go to the second part.
    private mutating func alternative(
        _ node: Node, into target: Int
    ) throws(SyntaxFault) -> (ends: [Int], others: [Int]) {
        if case .and(let left, let right) = tree.expressions[node] {
            // `a and b or c`: what `a` was is of no matter.
            let others = try condition(left, jumpIf: false)
            let (ends, more) = try alternative(right, into: target)
            return (ends, others + more)
        }
        try expression(node, into: target)
        switch constantValue(of: node) {
        case .nil?, .false?: return ([], [])
        case .true?, .number?, .string?: return ([jump()], [])
        case nil:
            emit(Instruction(.test, a: 1, b: target))
            return ([jump()], [])
        }
    }

    /// Whether the value's instructions write their target when they have read all else.
    func isWrittenLast(_ node: Node) -> Bool {
        switch tree.expressions[node] {
        case .and, .or: false
        case .parentheses(let inner): isWrittenLast(inner)
        case .nil, .true, .false, .varargs, .number, .string, .local, .upvalue, .global, .index,
            .call, .method, .function, .arithmetic, .comparison, .concatenation, .unary, .not,
            .table:
            true
        }
    }

    /// Jumps if the value counts as `truth`, and goes on if not.
    /// - Returns: The jumps, which are to be given their target.
    mutating func condition(_ node: Node, jumpIf truth: Bool) throws(SyntaxFault) -> [Int] {
        let first = free
        defer { release(from: first) }
        switch tree.expressions[node] {
        case .nil, .false: return truth ? [] : [jump()]
        case .true, .number, .string: return truth ? [jump()] : []
        case .not(let operand): return try condition(operand, jumpIf: !truth)
        case .parentheses(let inner): return try condition(inner, jumpIf: truth)
        case .and, .or: return try condition(LogicalChain(endingAt: node, in: tree), jumpIf: truth)
        case .comparison(let comparison, let left, let right):
            return [try compare(node, comparison, operand(left), right, jumpIf: truth)]
        case .varargs, .local, .upvalue, .global, .index, .call, .method, .function, .arithmetic,
            .concatenation, .unary, .table:
            emit(Instruction(.test, a: truth ? 1 : 0, b: try register(node)))
            return [jump()]
        }
    }

    private mutating func condition(_ chain: LogicalChain, jumpIf truth: Bool) throws(SyntaxFault)
        -> [Int]
    {
        // A true operand decides an `or` early, and a false one decides an `and`.
        var early: [Int] = []
        for operand in chain.operands.dropLast(truth == chain.isOr ? 0 : 1) {
            var jumps: [Int] = try condition(operand, jumpIf: chain.isOr)
            // Otherwise every level of nesting would copy the longer list.
            if jumps.count > early.count { swap(&jumps, &early) }
            early += jumps
        }
        if truth == chain.isOr { return early }
        let jumps: [Int] = try condition(chain.operands[chain.operands.count - 1], jumpIf: truth)
        land(early)
        return jumps
    }

    // MARK: Several values

    /// Computes values into the next registers.
    /// - Returns: How many, or nil if the last is a call or `...` that gives any number.
    mutating func pushAll(_ nodes: [Node]) throws(SyntaxFault) -> Int? {
        try checkList(count: nodes.count)
        for (index, node) in nodes.enumerated() {
            if index == nodes.count - 1, try pushOpen(node) { return nil }
            try push(node)
        }
        return nodes.count
    }

    /// Computes all the values of a call or `...`, if the node is one.
    private mutating func pushOpen(_ node: Node) throws(SyntaxFault) -> Bool {
        switch tree.expressions[node] {
        case .call, .method: _ = try call(node, results: nil)
        case .varargs: emit(Instruction(.varargs, a: free, b: 0))
        case _: return false
        }
        return true
    }

    /// Computes as many values as there are places for them, into the next registers.
    mutating func push(_ nodes: [Node], count: Int) throws(SyntaxFault) {
        try checkList(count: count)
        let first = free
        for (index, node) in nodes.enumerated() {
            // A larger count fits no operand. `allocate` refuses it below, with the line of the last value.
            let missing = min(count - index, dialect.maximumRegisters)
            guard index == nodes.count - 1, missing > 1 else {
                try push(node)
                if missing <= 0 { release(from: free - 1) }
                continue
            }
            switch tree.expressions[node] {
            case .call, .method: _ = try call(node, results: missing)
            case .varargs: emit(Instruction(.varargs, a: free, b: missing + 1))
            case _:
                try push(node)
                emit(Instruction(.loadNil, a: free, b: missing - 1))
            }
        }
        if nodes.isEmpty, count > 0 { emit(Instruction(.loadNil, a: first, b: count)) }
        release(from: first)
        _ = try allocate(count)
    }

    /// Calls a function; its results are in the next registers, which are still free.
    /// - Parameter results: How many are wanted; nil for all.
    /// - Returns: The first of the registers.
    mutating func call(
        _ node: Node, results: Int?, isTail: Bool = false
    ) throws(SyntaxFault) -> Int {
        let base = free
        switch tree.expressions[node] {
        case .method(let object, let name, let arguments):
            _ = try allocate(2)
            try method(node, name, of: register(object), into: base)
            try call(node, at: base, arguments, results: results, isTail: isTail)
        case .call(let function, let arguments):
            try push(function)
            try call(node, at: base, arguments, results: results, isTail: isTail)
        case _: break
        }
        return base
    }

    /// Puts a method into register `base`, and its object into the next.
    private mutating func method(_ node: Node, _ name: [UInt8], of object: Int, into base: Int)
        throws(SyntaxFault)
    {
        line = tree.lines[node]
        let key: Int = constant(.string(name))
        guard key <= Int(UInt16.max) || dialect == .extended else {
            throw fault("constant table overflow")
        }
        emit(Instruction(.getMethod, a: base, b: object, c: key))
        release(from: base + 2)
    }

    /// Calls the function in register `base`. The registers in use after it are its first arguments.
    private mutating func call(
        _ node: Node, at base: Int, _ arguments: [Node], results: Int?, isTail: Bool = false
    ) throws(SyntaxFault) {
        let extra: Int = free - base - 1
        let count = try pushAll(arguments)
        line = tree.lines[node]
        let operand = count.map { $0 + extra + 1 } ?? 0
        if isTail {
            emit(Instruction(.tailCall, a: base, b: operand))
        } else {
            emit(Instruction(.call, a: base, b: operand, c: results.map { $0 + 1 } ?? 0))
        }
        release(from: base)
    }

    // MARK: Tables

    private static let valuesAtOnce = 50

    /// Makes a table in the last register taken; the values to come stand behind it.
    private mutating func table(
        _ fields: [SyntaxTree.Field], in table: Int, line: Int
    ) throws(SyntaxFault) {
        self.line = line
        let items = fields.count { if case .item = $0 { true } else { false } }
        emit(
            Instruction(
                .newTable, a: table, b: min(items, 0xFFFF), c: min(fields.count - items, 0xFFFF)))
        var stored = 0
        var waiting = 0
        for (index, field) in fields.enumerated() {
            switch field {
            case .item(let node):
                if index == fields.count - 1, try pushOpen(node) {
                    emit(Instruction(.setList, a: table, b: 0, long: stored + 1))
                    return release(from: table + 1)
                }
                try push(node)
                waiting += 1
            case .pair(let key, let value):
                let first = free
                let key = try operand(key)
                let value = try operand(value)
                emit(Instruction(.setIndex, a: table, b: key, c: value))
                release(from: first)
            }
            if waiting == Self.valuesAtOnce || waiting > 0 && index == fields.count - 1 {
                emit(Instruction(.setList, a: table, b: waiting, long: stored + 1))
                stored += waiting
                waiting = 0
                release(from: table + 1)
            }
        }
    }
}
