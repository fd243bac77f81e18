// SPDX-License-Identifier: Apache-2.0

extension Path {
    package init(_ text: ByteSpan, _ meter: WorkMeter, _ rules: DocumentRules) throws {
        guard text.count <= DocumentLimits.pathBytes else {
            throw DocumentError(limit: "the path exceeds \(DocumentLimits.pathBytes) bytes")
        }
        meter.charge(text.count)
        var parser: PathParser = PathParser(text, meter, rules)
        self = try parser.readPath()
    }

    /// Whether a text is a legacy path. A name may start with a dollar sign.
    package static func isLegacy(_ text: ByteSpan) -> Bool {
        text.first != UInt8(ascii: "$") || text.count > 1 && !".[".utf8.contains(text[1])
    }

    /// Whether a text is one of the two that name the whole document.
    package static func isRoot(_ text: ByteSpan) -> Bool {
        text.count == 1 && (text[0] == UInt8(ascii: "$") || text[0] == UInt8(ascii: "."))
    }
}

/// Parses a path. It recurses only for nested conditions and calls, which ``DocumentLimits/pathDepth`` bounds.
private struct PathParser {
    private let text: ByteSpan
    private let meter: WorkMeter
    private let rules: DocumentRules
    private var scanner: Scanner
    private var depth: Int = 0
    /// A path is parsed without a pause, so the work on its regular expressions is bounded.
    private let lastStep: Int

    init(_ text: ByteSpan, _ meter: WorkMeter, _ rules: DocumentRules) {
        (self.text, self.meter, scanner) = (text, meter, Scanner(text, subject: "path"))
        self.rules = rules
        scanner.allowsControlCharacters = rules != .release3
        lastStep = meter.total + 16 * PatternCompiler.maximumLength
    }

    mutating func readPath() throws -> Path {
        let isLegacy: Bool = Path.isLegacy(text)
        if Path.isRoot(text) { return Path(segments: [], isLegacy: isLegacy, rules: rules) }
        var segments: [Segment] = []
        if !isLegacy {
            scanner.position = 1
        } else if scanner.next != UInt8(ascii: ".") {
            segments = [try readSelector()]
        }
        segments += try readSegments()
        guard scanner.isAtEnd else { throw scanner.expected("'.' or '['") }
        return Path(segments: segments, isLegacy: isLegacy, rules: rules)
    }

    private mutating func readSegments() throws -> [Segment] {
        var segments: [Segment] = []
        while true {
            scanner.skipSpace()
            guard scanner.next == UInt8(ascii: "[") || scanner.take(".") else { return segments }
            if scanner.take(".") { segments.append(.descendants) }
            if rules != .release3 { scanner.skipSpace() }
            segments.append(try readSelector())
        }
    }

    /// Reads a name, `*`, or brackets.
    private mutating func readSelector() throws -> Segment {
        if scanner.take("*") { return .children }
        guard scanner.take("[") else { return .members([try readName()]) }
        var parts: [Segment] = []
        repeat {
            let part: Segment =
                if take("*") { .children } else if take("?") {
                    .filter(try readCondition())
                } else if isAtQuote { .members(try readQuotedNames()) } else { try readPositions() }
            parts.append(part)
        } while rules != .release3 && take(",")
        guard take("]") else { throw scanner.expected("']'") }
        return parts.count == 1 ? parts[0] : .union(parts)
    }

    // MARK: Names and positions

    private var isAtQuote: Bool {
        scanner.next == UInt8(ascii: "\"") || scanner.next == UInt8(ascii: "'")
    }

    private var isAtName: Bool {
        scanner.next >= 0x80 || (scanner.next | 0x20) &- 0x61 < 26 || scanner.isAtDigit
            || "_-$:/+#%^~`".utf8.contains(scanner.next)
    }

    /// Release 0.3.0 has lists of names and lists of indexes instead of unions.
    private mutating func continuesList() -> Bool { rules == .release3 && take(",") }

    /// Takes a word after any white space.
    private mutating func take(_ word: String) -> Bool {
        scanner.skipSpace()
        return scanner.take(word: word)
    }

    private mutating func readName() throws -> ByteBuffer {
        let start: Int = scanner.position
        while isAtName {
            if scanner.next >= 0x80 {
                try scanner.skipMultibyteCharacter()
            } else {
                scanner.position += 1
            }
        }
        guard scanner.position > start else { throw scanner.expected("a name, '*' or '['") }
        let label: ByteBuffer = ByteBuffer(capacity: scanner.position - start + 3)
        try label.append(UInt8(ascii: "\""))
        try label.append(scanner.bytes(from: start))
        try label.append(UInt8(ascii: "\""))
        try label.append(UInt8(ascii: ":"))
        return label
    }

    /// A buffer for the canonical text of any one token. Only a quote, a control character or a short number grows.
    private var scratch: ByteBuffer { ByteBuffer(capacity: 6 * text.count + 32) }

    private mutating func readQuotedNames() throws -> [ByteBuffer] {
        var labels: [ByteBuffer] = []
        repeat {
            scanner.skipSpace()
            guard isAtQuote else { throw scanner.expected("a name in quotes") }
            let label: ByteBuffer = scratch
            try scanner.readString(to: label)
            try label.append(UInt8(ascii: ":"))
            labels.append(ByteBuffer(label.bytes))
        } while continuesList()
        return labels
    }

    private mutating func readPositions() throws -> Segment {
        let first: Int? = try readPosition()
        if take(":") {
            let end: Int? = try readPosition()
            let step: Int = take(":") ? try readPosition() ?? 1 : 1
            guard step > 0 || rules != .release3 else {
                throw scanner.error("the step of a slice must be positive")
            }
            return .slice(start: first, end: end, step: step)
        }
        guard var positions = first.map({ [$0] }) else {
            throw scanner.expected("an index, a slice, a name in quotes, '*' or '?'")
        }
        while continuesList() {
            guard let position = try readPosition() else { throw scanner.expected("an index") }
            positions.append(position)
        }
        return .elements(positions)
    }

    /// A number that is larger than any array is replaced by a smaller one that is, so that sums cannot overflow.
    private mutating func readPosition() throws -> Int? {
        let isNegative: Bool = take("-")
        guard isNegative || scanner.isAtDigit else { return nil }
        let value: Int = try scanner.readDigits().reduce(0) {
            min(10 * $0 + Int($1 - 0x30), 1 << 40)
        }
        return isNegative ? -value : value
    }

    // MARK: Conditions

    private mutating func readCondition() throws -> Condition {
        var alternatives: [Condition] = []
        repeat {
            var parts: [Condition] = []
            repeat { parts.append(try readTest()) } while take("&&")
            alternatives.append(parts.count == 1 ? parts[0] : .all(parts))
        } while take("||")
        return alternatives.count == 1 ? alternatives[0] : .any(alternatives)
    }

    private mutating func descend() throws {
        depth += 1
        guard depth <= DocumentLimits.pathDepth else {
            throw DocumentError(
                limit: "the path exceeds \(DocumentLimits.pathDepth) levels of nested conditions")
        }
    }

    private mutating func readTest() throws -> Condition {
        try descend()
        defer { depth -= 1 }
        if take("!") { return .not(try readTest()) }
        if take("(") {
            let condition: Condition = try readCondition()
            guard take(")") else { throw scanner.expected("')'") }
            return condition
        }
        if take(function: "match") { return try readPatternArguments(.match) }
        if take(function: "search") { return try readPatternArguments(.search) }
        let left: Operand = try readOperand()
        if take("!=") { return .not(.compare(left, .equal, try readOperand())) }
        if take("=~") { return try readMatch(of: left, rules == .release3 ? .release3 : .operator) }
        let relations: [(String, Relation)] = [
            ("==", .equal), ("<=", .atMost), (">=", .atLeast), ("<", .less), (">", .greater),
        ]
        for (word, relation) in relations where take(word) {
            return .compare(left, relation, try readOperand())
        }
        guard scanner.next != UInt8(ascii: "=") else { throw scanner.expected("'==' or '=~'") }
        if case .call(let function, _) = left {
            throw scanner.expected("a comparison with the result of \(function.rawValue)()")
        }
        return .exists(left)
    }

    private mutating func readMatch(of subject: Operand, _ dialect: RegularExpression.Dialect)
        throws -> Condition
    {
        scanner.skipSpace()
        let start: Int = scanner.position
        let pattern: Operand = try readOperand()
        guard case .literal(let value) = pattern, value.node(at: 0).kind == .string else {
            return .compare(subject, .matches(nil, dialect), pattern)
        }
        guard meter.total <= lastStep else {
            throw DocumentError(limit: "the path has too many long regular expressions")
        }
        do {
            let source: [UInt8] = StringText.decode(value.node(at: 0).text)
            return .compare(
                subject, .matches(try RegularExpression(source, dialect, meter), dialect), pattern)
        } catch let error as DocumentError {
            throw DocumentError(
                in: "path", at: start, error.message,
                error.kind == .invalid ? .invalid : .restricted)
        }
    }

    private mutating func readOperand() throws -> Operand {
        if take("@") { return .relative(try readQuery()) }
        if take("$") { return .absolute(try readQuery()) }
        for function in ValueFunction.allCases where take(function: function.rawValue) {
            return try readArgument(of: function)
        }
        let token: ByteBuffer = scratch
        let isString: Bool = isAtQuote
        if isString { try scanner.readString(to: token) }
        guard let kind = isString ? .string : try scanner.readScalar(to: token) else {
            throw scanner.expected("'@', '$', a string, a number, true, false or null")
        }
        return .literal(
            try withExtendedLifetime(token) { try ParsedValues(kind, text: token.bytes) })
    }

    /// Reads what follows `@` or `$` in a condition. As in RedisJSON, the first dot is optional.
    private mutating func readQuery() throws -> [Segment] {
        let lacksDot: Bool = rules != .release3 && (isAtName || scanner.next == UInt8(ascii: "*"))
        let first: [Segment] = lacksDot ? [try readSelector()] : []
        return first + (try readSegments())
    }

    // MARK: Functions

    private mutating func take(function name: String) -> Bool {
        rules != .release3 && take(name + "(")
    }

    private mutating func readArgument(of function: ValueFunction) throws -> Operand {
        try descend()
        defer { depth -= 1 }
        let argument: Operand = try readOperand()
        switch argument {
        case .relative, .absolute: break
        case .literal, .call:
            guard function == .length else {
                throw scanner.error("the argument of \(function.rawValue)() must be a path")
            }
        }
        guard take(")") else { throw scanner.expected("')'") }
        return .call(function, argument)
    }

    private mutating func readPatternArguments(_ dialect: RegularExpression.Dialect) throws
        -> Condition
    {
        let subject: Operand = try readOperand()
        guard take(",") else { throw scanner.expected("',' and a regular expression") }
        let condition: Condition = try readMatch(of: subject, dialect)
        guard take(")") else { throw scanner.expected("')'") }
        return condition
    }
}
