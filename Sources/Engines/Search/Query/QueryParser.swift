// SPDX-License-Identifier: Apache-2.0

/// Parses the query language of RediSearch, in its dialects 1 and 2.
///
/// In dialect 2, `|` binds less than juxtaposition, and a field or a `-` applies to one word. In dialect 1, adjacent words form one
/// operand, and `|` binds more than other juxtapositions.
struct QueryParser {
    private let clauses: ClauseParser
    private let request: SearchRequest

    private var scanner: QueryScanner {
        get { clauses.scanner }
        _modify { yield &clauses.scanner }
    }

    private var isLegacy: Bool { request.dialect == 1 }

    private var isAtEndOfOperands: Bool {
        scanner.current.map { ")|=".unicodeScalars.contains($0) } ?? true
    }

    static func parse(_ request: SearchRequest, for version: IndexVersion) throws -> Query {
        let index: SearchIndex = version.index
        var parser: QueryParser = QueryParser(
            clauses: try ClauseParser(request, index.definition, index.rules), request: request)
        let scope: [Int] =
            try request.fields?.map { try parser.clauses.field(named: $0, "TEXT") }
            ?? index.definition.textFields
        let isBlank: Bool = request.rules != .release3 && request.query.trimmed.isEmpty
        let condition: Condition? = isBlank ? nil : try parser.expression(scope)
        if parser.scanner.take("=>") { try parser.clauses.readNearest() }
        parser.skipPunctuation()
        guard parser.scanner.current == nil else { throw parser.scanner.expected("a condition") }
        var all: [Condition] = [condition ?? Condition(.nothing)]
        for filter in request.filters { all.append(try parser.clauses.condition(for: filter)) }
        if request.keys != nil { all.append(Condition(.among(Set(version.namedIDs).sorted()))) }
        var query: Query = parser.clauses.query
        query.condition = Condition.all(of: all) ?? query.condition
        return query
    }

    /// - Parameter scope: The fields in which words are looked for.
    /// - Returns: nil if there are only stop words.
    private mutating func expression(_ scope: [Int]) throws -> Condition? {
        isLegacy ? try conjunction(scope) : try disjunction(scope)
    }

    private mutating func disjunction(_ scope: [Int]) throws -> Condition? {
        var parts: [Condition?] = []
        repeat {
            parts.append(isLegacy ? try operand(scope) : try conjunction(scope))
            skipPunctuation()
        } while scanner.take("|")
        return Condition.any(of: parts.compactMap(\.self))
    }

    private mutating func conjunction(_ scope: [Int]) throws -> Condition? {
        var parts: [Condition?] = []
        repeat {
            parts.append(isLegacy ? try disjunction(scope) : try operand(scope))
            skipPunctuation()
        } while !isAtEndOfOperands
        return join(parts)
    }

    private func join(_ parts: [Condition?]) -> Condition? {
        let conditions: [Condition] = parts.compactMap(\.self)
        let joined: Condition? = Condition.all(of: conditions)
        if conditions.count > 1 {
            joined?.slop = request.slop
            joined?.isOrdered = request.isOrdered
        }
        return joined
    }

    private mutating func operand(_ scope: [Int]) throws -> Condition? {
        try scanner.enter()
        defer { scanner.leave() }
        // Symbols such as `€` count as a stop word if no other operand follows.
        if skipPunctuation(), isAtEndOfOperands { return nil }
        if scanner.take("-") { return try operand(scope).map { try clauses.make(.not($0)) } }
        if scanner.take("~") { return try operand(scope).map { try clauses.make(.optional($0)) } }
        let condition: Condition? = try primary(scope)
        try clauses.readAttributes(of: condition ?? Condition(.nothing))
        return condition
    }

    private mutating func primary(_ scope: [Int]) throws -> Condition? {
        if scanner.take("(") {
            let condition: Condition? = try expression(scope)
            try scanner.expect(")")
            return condition
        }
        if scanner.take("@") { return try fieldClause() }
        if isLegacy, scanner.has("ismissing(@") { throw scanner.error("ismissing needs DIALECT 2") }
        if !isLegacy, scanner.take("ismissing(") { return try clauses.readMissing() }
        var words: [Condition?] = [try words(scope)]
        while isLegacy {
            skipPunctuation()
            guard let next = scanner.current, Tokenizer.isPartOfWord(UInt8(next.value)) else {
                break
            }
            words.append(try self.words(scope))
        }
        return join(words)
    }

    private mutating func fieldClause() throws -> Condition? {
        guard scanner.current != "$" else {
            throw scanner.error("a query cannot name a JSON path; give the field a name with AS")
        }
        var names: [[UInt8]] = [try scanner.name(of: "a field")]
        while scanner.takeAdjacent("|") { names.append(try scanner.name(of: "a field")) }
        if !isLegacy, names.count == 1, let comparison = try clauses.readComparison(of: names[0]) {
            return comparison
        }
        guard scanner.take(":") else {
            throw scanner.expected(isLegacy ? "':' (operators such as >= need DIALECT 2)" : "':'")
        }
        if names.count == 1, scanner.take("{") { return try clauses.readTags(of: names[0]) }
        if names.count == 1, scanner.take("[") { return try clauses.readBrackets(of: names[0]) }
        let scope: [Int] = try names.map { try clauses.field(named: $0, "TEXT") }
        return isLegacy ? try disjunction(scope) : try operand(scope)
    }

    /// Reads a word, a phrase or a pattern.
    private mutating func words(_ scope: [Int]) throws -> Condition? {
        if scanner.current == "\"" || scanner.current == "'" {
            let text: [UInt8] = try scanner.quoted()
            guard !text.isEmpty else { return try clauses.emptyText(in: scope) }
            return try clauses.phrase(Array(scanner.rules.runs(in: text).joined()), in: scope)
        }
        if isLegacy, scanner.has("w'") { throw scanner.error("w'…' needs DIALECT 2") }
        if scanner.has("w'") {
            return try clauses.wildcards(try clauses.readWildcards(), in: scope)
        }
        var distance: Int = 0
        while distance < FuzzyWord.maximumDistance, scanner.takeAdjacent("%") { distance += 1 }
        let openStart: Bool = distance == 0 && scanner.takeAdjacent("*")
        let parameter: [UInt8]? = try scanner.parameter().map(clauses.checked).map(
            clauses.withoutEscapes)
        let text: [UInt8] = parameter ?? scanner.term()
        guard !text.isEmpty else {
            if openStart { return try clauses.make(.everything) }
            guard parameter != nil else { throw scanner.expected("a condition") }
            return try clauses.emptyText(in: scope)
        }
        let runs: [[[UInt8]]] =
            parameter == nil ? scanner.rules.runs(in: text) : scanner.rules.runs(inLiteral: text)
        for word in runs.joined() { _ = try clauses.checked(word) }
        if distance > 0 {
            try scanner.expect(String(repeating: "%", count: distance))
            return join(try runs.map { try clauses.similar(to: $0, distance, in: scope) })
        }
        let openEnd: Bool = scanner.takeAdjacent("*")
        return join(
            try runs.enumerated().map { index, run in
                let (start, end): (Bool, Bool) = (
                    openStart && index == 0, openEnd && index == runs.count - 1
                )
                return start || end
                    ? try clauses.affix(run, openStart: start, openEnd: end, in: scope)
                    : try clauses.word(run, stems: !request.isVerbatim, in: scope)
            })
    }

    /// Skips what separates words in a document, and has no meaning in a query.
    /// - Returns: True if that includes a character beyond ASCII.
    @discardableResult
    private mutating func skipPunctuation() -> Bool {
        var wideEnd: Int?
        while true {
            scanner.skipSpace()
            if scanner.takeWideSeparator() {
                // A `*` that is left over would match every document.
                if scanner.has("*"), !scanner.startsWord(at: scanner.offset + 1) {
                    scanner.offset += 1
                }
                wideEnd = scanner.offset
                continue
            }
            guard let next = scanner.current else { return wideEnd != nil }
            // An apostrophe within or after a word starts no phrase.
            let followsWord: Bool =
                scanner.offset > 0 && scanner.offset != wideEnd
                && Tokenizer.isPartOfWord(scanner.text[scanner.offset - 1])
            guard
                ",./!#^&+<>?;`".unicodeScalars.contains(next) || next == "'" && followsWord
                    || next == "=" && !scanner.has("=>")
            else { return wideEnd != nil }
            scanner.offset += 1
        }
    }
}
