// SPDX-License-Identifier: Apache-2.0

/// Makes instructions of a tree.
///
/// Local variables have registers of their own, in the order of their declaration; above them are
/// those of values on the way. An operand is read where it stands if it is a variable or a constant.
struct Compiler {
    let tree: SyntaxTree
    let dialect: Dialect
    private let source: Source
    private var finished: [FunctionCode]
    /// The register of each of the tree's local variables, within the function that declares it.
    private var registers: [Int] = []

    // The function at work.
    var code = FunctionCode()
    /// The places of the constants after the first eight.
    private var constants: [FunctionCode.Constant: Int] = [:]
    /// Indexes into `code.locals` of the variables in scope. Their registers rise.
    private var openLocals: [Int] = []
    /// The first register that nobody uses.
    private(set) var free = 0
    /// The jumps out of each loop around.
    var breaks: [[Int]] = []
    var line = 0

    static func compile(_ tree: SyntaxTree, of source: Source, in dialect: Dialect)
        throws(SyntaxFault) -> [FunctionCode]
    {
        let finished = Array(repeating: FunctionCode(), count: tree.functions.count)
        var compiler = Compiler(tree: tree, source: source, dialect: dialect, finished: finished)
        compiler.registers = Array(repeating: 0, count: tree.locals.count)
        try compiler.function(0, captures: [])
        return compiler.finished
    }

    private init(tree: SyntaxTree, source: Source, dialect: Dialect, finished: [FunctionCode]) {
        self.tree = tree
        self.source = source
        self.dialect = dialect
        self.finished = finished
    }

    private mutating func function(
        _ index: Int, captures: [FunctionCode.Capture]
    ) throws(SyntaxFault) {
        let function = tree.functions[index]
        code.captures = captures
        code.variables = tree.locals
        code.isVariadic = function.isVariadic
        code.parameterCount = function.parameters.count
        code.line = function.line
        line = function.line
        if !function.body.isEmpty {
            code.instructions.reserveCapacity(8)
            code.lines.reserveCapacity(8)
        }
        _ = try allocate(function.parameters.count)
        declare(function.parameters, from: 0)
        try block(function.body)
        line = function.lastLine
        emit(Instruction(.return, b: 1))
        endLocals(from: 0)
        finished[index] = code
    }

    /// Compiles a function inside, and has `target` hold a closure of it.
    mutating func closure(_ index: Int, into target: Int) throws(SyntaxFault) {
        let captures = tree.functions[index].upvalues.map { upvalue in
            FunctionCode.Capture(
                variable: upvalue.local,
                index: upvalue.outer ?? Int16(register(ofLocal: Int(upvalue.local))),
                isRegister: upvalue.outer == nil, isCell: tree.locals[Int(upvalue.local)].needsCell)
        }
        var inner = Compiler(tree: tree, source: source, dialect: dialect, finished: [])
        swap(&inner.finished, &finished)
        swap(&inner.registers, &registers)
        try inner.function(index, captures: captures)
        swap(&inner.finished, &finished)
        swap(&inner.registers, &registers)
        emit(Instruction(.closure, a: target, long: index))
    }

    func fault(_ message: String) -> SyntaxFault {
        SyntaxFault(message: Array("\(source.name):\(line): \(message)".utf8))
    }

    // MARK: Instructions

    /// Appends an instruction; its place.
    @discardableResult
    mutating func emit(_ instruction: Instruction) -> Int {
        code.instructions.append(instruction)
        code.lines.append(Int32(truncatingIfNeeded: line))
        return code.instructions.count - 1
    }

    /// The place of the next instruction.
    var here: Int { code.instructions.count }

    /// A jump whose target is still to come.
    mutating func jump() -> Int { emit(Instruction(.jump)) }

    mutating func land(_ jumps: [Int]) {
        for jump in jumps { code.instructions[jump].long = here - jump - 1 }
    }

    mutating func jump(back target: Int) {
        emit(Instruction(.jump, long: target - here - 1))
    }

    // MARK: Registers

    /// Takes the next registers; the first of them.
    mutating func allocate(_ count: Int = 1) throws(SyntaxFault) -> Int {
        let first = free
        free += count
        guard free <= dialect.maximumRegisters else { throw tooComplex }
        // A call of an iterator needs three more than anybody allocates.
        code.registerCount = max(code.registerCount, free + 3)
        return first
    }

    /// Refuses a list of values that does not fit beside the local variables in the 250 registers of Lua.
    func checkList(count: Int) throws(SyntaxFault) {
        if dialect == .extended, openLocals.count - source.hostLocals + count >= 250 {
            throw tooComplex
        }
    }

    private var tooComplex: SyntaxFault { fault("function or expression too complex") }

    /// Gives registers back, from `first` on.
    mutating func release(from first: Int) { free = first }

    func register(ofLocal local: Int) -> Int { registers[local] }

    /// Has variables live in registers that hold their values.
    mutating func declare(_ locals: [Int], from first: Int) {
        for (offset, local) in locals.enumerated() {
            registers[local] = first + offset
            if tree.locals[local].needsCell { emit(Instruction(.makeCell, a: first + offset)) }
            openLocals.append(code.locals.count)
            code.locals.append(
                FunctionCode.Local(
                    name: tree.locals[local].name, register: first + offset, start: here, end: .max)
            )
        }
    }

    /// Notes that the variables from a register on are gone.
    mutating func endLocals(from first: Int) {
        while let index = openLocals.last, code.locals[index].register >= first {
            code.locals[index].end = here
            openLocals.removeLast()
        }
    }

    // MARK: Constants

    /// The place of a constant.
    mutating func constant(_ constant: FunctionCode.Constant) -> Int {
        // Most functions have few constants, and comparing with those is faster than hashing.
        if let known = code.constants.prefix(8).firstIndex(of: constant) { return known }
        if code.constants.count >= 8 {
            if let known = constants[constant] { return known }
            constants[constant] = code.constants.count
        }
        code.constants.append(constant)
        return code.constants.count - 1
    }

    func constantValue(of node: SyntaxTree.Node) -> FunctionCode.Constant? {
        switch tree.expressions[node] {
        case .nil: .nil
        case .true: .true
        case .false: .false
        case .number(let number): .number(number.bitPattern)
        case .string(let bytes): .string(bytes)
        case .varargs, .local, .upvalue, .global, .index, .call, .method, .function, .arithmetic,
            .comparison, .concatenation, .unary, .not, .and, .or, .table, .parentheses:
            nil
        }
    }

    mutating func load(_ constant: FunctionCode.Constant, into target: Int) {
        emit(Instruction(.loadConstant, a: target, long: self.constant(constant)))
    }

    /// A string as an operand, in a register if there are more constants than an operand can name.
    mutating func operand(_ constant: FunctionCode.Constant) throws(SyntaxFault) -> Int {
        let place: Int = self.constant(constant)
        if place < FunctionCode.operandConstants { return place + FunctionCode.firstConstant }
        let register = try allocate()
        load(constant, into: register)
        return register
    }
}
