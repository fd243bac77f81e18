// SPDX-License-Identifier: Apache-2.0

/// Makes a tree of a text, and finds out which variable each name means.
///
/// Recursion is as deep as the text is nested, which ``enter(_:)`` bounds.
struct Parser {
    var lexer: Lexer
    private(set) var token = Token.end
    private var range: Range<Int> = 0..<0
    /// The line of the present token, and of the one before.
    private(set) var line = 1
    private(set) var previousLine = 1
    private var ahead: (token: Token, range: Range<Int>, line: Int)?

    var tree = SyntaxTree()
    private var scopes: [Scope] = []
    /// The visible local variables of all open functions by name, the innermost last.
    private var visibleByName: [[UInt8]: [Int]] = [:]
    /// For each of `tree.locals`, the innermost open function that has access to it.
    private var reaches: [Reach] = []
    private var depth = 0
    private var meter: CompileMeter
    /// Local variables of the main function that do not count against its limit.
    private let exemptLocals: Int

    private struct Reach {
        /// An index into `scopes`.
        var scope: Int
        /// The variable's index among that function's upvalues; nil if the function declares it.
        var upvalue: Int16?
    }

    /// A function whose end has not come yet.
    private struct Scope {
        let function: Int
        /// The local variables that can be seen, the innermost last.
        var visible: [Int] = []
        var loops = 0
    }

    private static let mostLocals = 200
    private static let mostUpvalues = 250

    static func parse(_ source: Source, in dialect: Dialect, meter: inout CompileMeter)
        throws(SyntaxFault) -> SyntaxTree
    {
        try meter.charge(.byte, count: source.text.count)
        var parser: Parser = Parser(source, in: dialect, meter: meter)
        defer { meter = parser.meter }
        guard source.text.count <= Source.maximumBytes else {
            throw parser.lexer.fault("chunk is longer than \(Source.maximumBytes) bytes")
        }
        try parser.advance()
        parser.tree.functions.append(SyntaxTree.Function(isVariadic: true))
        parser.scopes.append(Scope(function: 0))
        let body = try parser.block()
        guard parser.token == .end else { throw parser.expected("<eof>") }
        parser.tree.functions[0].body = body
        parser.tree.functions[0].lastLine = parser.line
        return parser.tree
    }

    private init(_ source: Source, in dialect: Dialect, meter: CompileMeter) {
        lexer = Lexer(source, in: dialect)
        self.meter = meter
        exemptLocals = dialect == .basic ? 0 : source.hostLocals
    }

    // MARK: Tokens

    mutating func advance() throws(SyntaxFault) {
        try meter.charge(.token)
        previousLine = line
        if let ahead {
            (token, range, line) = ahead
            // Lua does not notice a line break before a token that it has read ahead.
            if lexer.dialect == .extended { previousLine = line }
            self.ahead = nil
            return
        }
        token = try lexer.next()
        range = lexer.tokenRange
        line = lexer.line
    }

    /// The token behind the present one.
    mutating func peek() throws(SyntaxFault) -> Token {
        if let ahead { return ahead.token }
        let next = try lexer.next()
        ahead = (next, lexer.tokenRange, lexer.line)
        return next
    }

    func fault(_ message: String) -> SyntaxFault {
        lexer.fault(message, near: lexer.text(ofToken: range), line: line)
    }
    func expected(_ what: String) -> SyntaxFault { fault("'\(what)' expected") }

    mutating func take(_ symbol: Symbol) throws(SyntaxFault) -> Bool {
        guard token == .symbol(symbol) else { return false }
        try advance()
        return true
    }

    mutating func take(_ keyword: Keyword) throws(SyntaxFault) -> Bool {
        guard token == .keyword(keyword) else { return false }
        try advance()
        return true
    }

    mutating func expect(_ symbol: Symbol) throws(SyntaxFault) {
        guard try take(symbol) else { throw expected(symbol.rawValue) }
    }

    /// Takes what closes something that was opened at a line.
    mutating func expect(
        _ closing: Token, _ text: String, toClose opening: String, at first: Int
    ) throws(SyntaxFault) {
        guard token != closing else { return try advance() }
        if first == line { throw expected(text) }
        throw fault("'\(text)' expected (to close '\(opening)' at line \(first))")
    }

    mutating func expectEnd(of opening: Keyword, at first: Int) throws(SyntaxFault) {
        try expect(.keyword(.end), "end", toClose: opening.rawValue, at: first)
    }

    mutating func name() throws(SyntaxFault) -> [UInt8] {
        guard case .name(let name) = token else { throw fault("'<name>' expected") }
        try advance()
        return name
    }

    // MARK: Depth

    enum Nesting {
        /// A block or an expression. The parser and the compiler recurse for each.
        case level
        case function
        /// An operator, call or index in a chain.
        case link
    }

    private static let levelWeight: Int = 5
    private static let maximumDepth: Int = 200 * levelWeight

    private func weight(of nesting: Nesting) -> Int {
        switch nesting {
        case .level: Self.levelWeight
        case .function: lexer.dialect == .basic ? Self.levelWeight : 0
        case .link: lexer.dialect == .basic ? 1 : 0
        }
    }

    mutating func enter(_ nesting: Nesting = .level) throws(SyntaxFault) {
        depth += weight(of: nesting)
        if depth > Self.maximumDepth {
            throw lexer.fault("chunk has too many syntax levels", line: line)
        }
    }

    mutating func leave(_ nesting: Nesting = .level, count: Int = 1) {
        depth -= weight(of: nesting) * count
    }

    /// Lua allows an assignment one further target for each level of nesting that is left.
    func checkAssignment(targets: Int) throws(SyntaxFault) {
        let limit: Int = (Self.maximumDepth - depth) / Self.levelWeight
        if lexer.dialect == .extended, targets - 1 > limit {
            throw tooMany("variables in assignment", limit, in: scopes.count - 1)
        }
    }

    // MARK: Variables

    /// Adds a local variable, which nobody sees before ``show(_:)``.
    mutating func declare(_ name: [UInt8]) -> Int {
        tree.locals.append(SyntaxTree.Local(name: name))
        reaches.append(Reach(scope: scopes.count - 1))
        return tree.locals.count - 1
    }

    mutating func show(_ locals: [Int]) throws(SyntaxFault) {
        let last = scopes.count - 1
        scopes[last].visible += locals
        for local in locals {
            visibleByName[tree.locals[local].name, default: []].append(local)
        }
        if scopes[last].visible.count > Self.mostLocals + (last == 0 ? exemptLocals : 0) {
            throw tooMany("local variables", Self.mostLocals, in: last)
        }
    }

    private func tooMany(_ what: String, _ limit: Int, in scope: Int) -> SyntaxFault {
        let line = tree.functions[scopes[scope].function].line
        let place = scope == 0 ? "main function" : "function at line \(line)"
        return lexer.fault("\(place) has more than \(limit) \(what)", line: self.line)
    }

    /// What a name means here.
    mutating func variable(_ name: [UInt8]) throws(SyntaxFault) -> SyntaxTree.Expression {
        guard let local = visibleByName[name]?.last else { return .global(name) }
        while reaches[local].scope < scopes.count - 1 { try capture(local) }
        return reaches[local].upvalue.map { .upvalue(Int($0)) } ?? .local(local)
    }

    /// Makes a variable an upvalue of the outermost open function that has no access to it yet.
    private mutating func capture(_ local: Int) throws(SyntaxFault) {
        try meter.charge(.upvalue)
        let scope: Int = reaches[local].scope + 1
        let function: Int = scopes[scope].function
        let index: Int = tree.functions[function].upvalues.count
        guard index < Self.mostUpvalues else {
            throw tooMany("upvalues", Self.mostUpvalues, in: scope)
        }
        tree.locals[local].isCaptured = true
        tree.functions[function].upvalues.append(
            SyntaxTree.Upvalue(local: Int32(local), outer: reaches[local].upvalue))
        reaches[local] = Reach(scope: scope, upvalue: Int16(index))
    }

    /// Notes that a variable gets a new value, wherever it was declared.
    mutating func assign(to node: SyntaxTree.Node) {
        switch tree.expressions[node] {
        case .local(let local): tree.locals[local].isAssigned = true
        case .upvalue(let index):
            let function: Int = scopes[scopes.count - 1].function
            tree.locals[Int(tree.functions[function].upvalues[index].local)].isAssigned = true
        case _: return
        }
    }

    var isVariadic: Bool { tree.functions[scopes[scopes.count - 1].function].isVariadic }
    var isInLoop: Bool { scopes[scopes.count - 1].loops > 0 }

    // MARK: Blocks and functions

    /// What `body` parses; variables that it shows are seen in there only.
    mutating func scoped<T>(
        isLoop: Bool = false, _ body: (inout Parser) throws(SyntaxFault) -> T
    ) throws(SyntaxFault) -> T {
        let last = scopes.count - 1
        let visible = scopes[last].visible.count
        scopes[last].loops += isLoop ? 1 : 0
        let result = try body(&self)
        scopes[last].loops -= isLoop ? 1 : 0
        hideLocals(keeping: visible)
        return result
    }

    private mutating func hideLocals(keeping count: Int) {
        while scopes[scopes.count - 1].visible.count > count {
            let local: Int = scopes[scopes.count - 1].visible.removeLast()
            visibleByName[tree.locals[local].name]?.removeLast()
        }
    }

    /// Parameters and body, from the left parenthesis to the `end`.
    mutating func functionBody(isMethod: Bool, at first: Int) throws(SyntaxFault) -> Int {
        try enter(.function)
        try meter.charge(.function)
        let function = tree.functions.count
        tree.functions.append(SyntaxTree.Function(line: first))
        scopes.append(Scope(function: function))
        var parameters = isMethod ? [declare(Array("self".utf8))] : []
        try expect(.leftParenthesis)
        if token != .symbol(.rightParenthesis) {
            repeat {
                if try take(.ellipsis) {
                    tree.functions[function].isVariadic = true
                    break
                }
                guard case .name = token else { throw fault("<name> or '...' expected") }
                parameters.append(declare(try name()))
            } while try take(.comma)
        }
        try expect(.rightParenthesis)
        tree.functions[function].parameters = parameters
        try show(parameters)
        let body = try block()
        tree.functions[function].body = body
        tree.functions[function].lastLine = line
        try expectEnd(of: .function, at: first)
        hideLocals(keeping: 0)
        scopes.removeLast()
        for upvalue in tree.functions[function].upvalues {
            reaches[Int(upvalue.local)] = Reach(scope: scopes.count - 1, upvalue: upvalue.outer)
        }
        leave(.function)
        return function
    }
}
