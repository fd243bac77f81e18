// SPDX-License-Identifier: Apache-2.0

/// Parses the parts of a query that are in brackets or braces, and collects what the query needs besides its condition.
final class ClauseParser {
    var scanner: QueryScanner
    let definition: IndexDefinition
    let stopWords: StopWords
    /// The rules for the syntax.
    private let rules: SearchRules
    private(set) var query: Query = Query()
    private var nodeCount: Int = 0

    /// They trade accuracy or memory for speed. An exact search has nothing to trade.
    private static let tuningOptions: [String] = [
        "EF_RUNTIME", "EPSILON", "HYBRID_POLICY", "BATCH_SIZE", "SHARD_K_RATIO",
    ]

    init(_ request: SearchRequest, _ definition: IndexDefinition, _ rules: SearchRules) throws {
        scanner = try QueryScanner(
            request.query, parameters: request.dialect == 1 ? nil : request.parameters, rules)
        (self.definition, self.rules) = (definition, request.rules)
        stopWords = request.keepsStopWords ? StopWords([]) : definition.stopWords(for: rules)
    }

    // MARK: Nodes

    /// - Parameter field: The field that the condition searches.
    func make(_ kind: Condition.Kind, on field: Int? = nil) throws -> Condition {
        try countNode()
        let isHidden: Bool = field.map { definition.fields[$0].flags.contains(.noIndex) } ?? false
        return Condition(isHidden ? .nothing : kind)
    }

    func makeSet(
        _ patterns: [TermPattern], field: Int, word: TermSet.Word = TermSet.Word()
    ) throws -> TermSet {
        try countNode()
        let set: TermSet = TermSet(patterns, field: field, word: word)
        query.termSets.append(set)
        return set
    }

    private func countNode() throws {
        nodeCount += 1
        guard nodeCount <= 2 * SearchLimits.conditions else {
            throw SearchError(limit: "a query has at most \(SearchLimits.conditions) conditions")
        }
    }

    /// The number of a field that has to have one of some types, or any if none is given.
    func field(named name: [UInt8], _ types: String...) throws -> Int {
        guard let number = definition.number(of: name) else {
            throw scanner.error("Unknown field \(name.quoted)")
        }
        let type: String = definition.fields[number].kind.name
        guard types.isEmpty || types.contains(type) else {
            throw scanner.error(
                "expected a field of the type \(types.joined(separator: " or ")), but \(name.quoted) has the type \(type); search it with \(definition.fields[number].kind.example)"
            )
        }
        return number
    }

    func checked(_ term: [UInt8]) throws -> [UInt8] {
        guard term.count <= SearchLimits.termBytes else {
            throw SearchError(limit: "a word or a tag has at most \(SearchLimits.termBytes) bytes")
        }
        return term
    }

    func requireEmptyValues(in fields: [Int]) throws {
        guard fields.contains(where: { definition.fields[$0].flags.contains(.indexEmpty) }) else {
            throw scanner.error("Use `INDEXEMPTY` in field creation to search for empty strings")
        }
    }

    /// Reads what follows `ismissing(`.
    func readMissing() throws -> Condition {
        try scanner.expect("@")
        let field: Int = try field(named: try scanner.name(of: "a field"))
        guard definition.fields[field].flags.contains(.indexMissing) else {
            throw scanner.error("Use `INDEXMISSING` in field creation to search with ismissing")
        }
        try scanner.expect(")")
        return try make(.missing(field: field))
    }

    // MARK: Tags

    /// Reads what follows `{`.
    func readTags(of name: [UInt8]) throws -> Condition {
        let field: Int = try field(named: name, "TAG")
        var patterns: [TermPattern] = []
        repeat { patterns += try readTag(of: field) } while scanner.take("|")
        try scanner.expect("}")
        return try make(.terms(try makeSet(patterns, field: field)), on: field)
    }

    private func readTag(of field: Int) throws -> [TermPattern] {
        let lowers: Bool = !definition.fields[field].flags.contains(.caseSensitive)
        scanner.skipSpace()
        if scanner.has("w'") {
            let text: [UInt8] = try readWildcards()
            return [
                TermPattern(wildcards: lowers ? scanner.rules.folded(text) : text, scanner.rules)
            ]
        }
        let openStart: Bool = scanner.takeAdjacent("*")
        let isParameter: Bool = scanner.current == "$"
        var text: [UInt8]
        if scanner.current == "\"" || scanner.current == "'" {
            text = QueryScanner.unescape(try scanner.quoted()) { byte, _ in byte }
        } else {
            text = try (rules == .release3 ? scanner.parameter() : nil) ?? readBareTag()
        }
        let openEnd: Bool = scanner.takeAdjacent("*")
        if text.isEmpty, !openStart { try requireEmptyValues(in: [field]) }
        if lowers { text = scanner.rules.folded(try checked(text)) }
        // RediSearch removes the escapes of a parameter. A tag that has these backslashes is found, too.
        let plain: [UInt8] = isParameter ? withoutEscapes(text) : text
        return try (plain == text ? [text] : [text, plain]).map {
            TermPattern(try checked($0), openStart: openStart, openEnd: openEnd)
        }
    }

    /// Removes the backslashes before the punctuation and the spaces in a parameter.
    func withoutEscapes(_ parameter: [UInt8]) -> [UInt8] {
        guard rules != .release3 else { return parameter }
        var (rest, text): (ArraySlice<UInt8>, [UInt8]) = (parameter[...], [])
        while let byte = rest.popFirst() {
            let escapes: Bool =
                byte == UInt8(ascii: "\\")
                && rest.first.map { $0 == 0x5F || !Tokenizer.isPartOfWord($0) } == true
            text.append(escapes ? rest.removeFirst() : byte)
        }
        return text
    }

    /// Reads up to a delimiter, without the spaces before that.
    private func readBareTag() throws -> [UInt8] {
        var (text, length): ([UInt8], Int) = ([], 0)
        let start: Int = scanner.offset
        while let next = scanner.current, next != "|", next != "}", next != "*" {
            if rules != .release3,
                scanner.offset == start || text.count > length && scanner.hasParameter,
                let value = try scanner.parameter()
            {
                text += value
                length = text.count
                continue
            }
            if next == "\\", scanner.offset + 1 < scanner.text.count { scanner.offset += 1 }
            text.append(scanner.text[scanner.offset])
            if next.value > 0x20 { length = text.count }
            scanner.offset += 1
        }
        guard length > 0 || scanner.offset > start && scanner.text[start] == UInt8(ascii: "$")
        else { throw scanner.expected("a tag") }
        return Array(text.prefix(length))
    }

    /// Reads `w'…'`.
    func readWildcards() throws -> [UInt8] {
        scanner.offset += 1
        return try checked(try scanner.quoted())
    }

    // MARK: Ranges

    /// Reads what follows `[`.
    func readBrackets(of name: [UInt8]) throws -> Condition {
        let field: Int = try field(named: name, "NUMERIC", "GEO", "VECTOR")
        var words: [[UInt8]] = []
        repeat {
            let prefix: [UInt8] = [UInt8](scanner.take("(") ? "(" : "")
            words.append(prefix + (try signedOperand("a number or ']'")))
            _ = scanner.take(",")
        } while !scanner.take("]")
        do {
            return try condition(on: field, words)
        } catch let error as SearchError where error.kind != .tooLarge {
            throw scanner.error(error.message, error.kind)
        }
    }

    /// Reads an operand, or a parameter with a sign before it.
    private func signedOperand(_ subject: String) throws -> [UInt8] {
        let isNegated: Bool = scanner.take("-$")
        if isNegated || rules != .release3 && scanner.take("+$") { scanner.offset -= 1 }
        let text: [UInt8] = try scanner.operand(subject)
        guard isNegated else { return text }
        guard rules != .release3, let number = text.number else { return [UInt8]("-") + text }
        return [UInt8]((-number).description)
    }

    /// The condition of an option `FILTER` or `GEOFILTER`.
    func condition(for filter: SearchRequest.Filter) throws -> Condition {
        let type: String = filter.words.count == 2 ? "NUMERIC" : "GEO"
        let isExact: Bool = rules == .release3 || definition.number(of: filter.field) != nil
        let name: [UInt8] = isExact ? filter.field : filter.field.withoutAtSign
        return try condition(on: try field(named: name, type), filter.words)
    }

    private func condition(on field: Int, _ words: [[UInt8]]) throws -> Condition {
        switch definition.fields[field].kind {
        case .numeric where words.count <= 2:
            guard rules == .release3 || words.count == 2 || words[0].first != UInt8(ascii: "(")
            else {
                throw SearchError("a single value cannot be excluded; expected [minimum maximum]")
            }
            return try range(
                try bound(words[0], isLower: true),
                try bound(words[words.count - 1], isLower: false), on: field)
        case .geo where words.count == 4:
            var words: [[UInt8]] = words
            if rules != .release3, words[2].number ?? 0 > 1e12 { words[2] = [UInt8]("1e12") }
            return try make(.circle(field: field, try GeoCircle(words)), on: field)
        case .vector(let format) where words.count == 3 && words[0].keyword == "VECTOR_RANGE":
            guard let radius = words[1].number, radius >= 0 else {
                throw SearchError("\(words[1].quoted) is not a radius")
            }
            let vector: VectorQuery = try addVector(words[2], field, format)
            if rules != .release3 { vector.radius = radius }
            return try make(.near(vector, radius: radius), on: field)
        case .numeric, .text, .tag: throw SearchError("expected [minimum maximum]")
        case .geo: throw SearchError("expected [longitude latitude radius unit]")
        case .vector: throw SearchError("expected [VECTOR_RANGE radius $vector]")
        }
    }

    /// The first or the last number of a range.
    private func bound(_ word: [UInt8], isLower: Bool) throws -> Double {
        let isExclusive: Bool = word.first == UInt8(ascii: "(")
        guard let number = Array(word.dropFirst(isExclusive ? 1 : 0)).number else {
            throw SearchError("\(word.quoted) is not a number")
        }
        return !isExclusive ? number : neighbor(of: number, isAbove: isLower)
    }

    /// Beyond an infinity it is NaN, which makes a range empty.
    private func neighbor(of number: Double, isAbove: Bool) -> Double {
        let next: Double = isAbove ? number.nextUp : number.nextDown
        return next == number && rules != .release3 ? .nan : next
    }

    private func range(_ low: Double, _ high: Double, on field: Int) throws -> Condition {
        try make(low <= high ? .range(field: field, low...high) : .nothing, on: field)
    }

    /// Reads an operator such as `>=` and a number; nil if no operator follows.
    func readComparison(of name: [UInt8]) throws -> Condition? {
        guard let relation = ["==", "!=", "<=", ">=", "<", ">"].first(where: { scanner.take($0) })
        else { return nil }
        let field: Int = try field(named: name, "NUMERIC")
        let text: [UInt8] =
            try rules == .release3 ? scanner.operand("a number") : signedOperand("a number")
        guard let number = text.number else {
            throw scanner.error("\(relation) needs a number")
        }
        switch relation {
        case "==": return try range(number, number, on: field)
        case "!=": return try make(.not(try range(number, number, on: field)))
        case "<=": return try range(-.infinity, number, on: field)
        case "<": return try range(-.infinity, neighbor(of: number, isAbove: false), on: field)
        case ">=": return try range(number, .infinity, on: field)
        default: return try range(neighbor(of: number, isAbove: true), .infinity, on: field)
        }
    }

    // MARK: Vectors and attributes

    private func addVector(_ blob: [UInt8], _ field: Int, _ format: VectorFormat) throws
        -> VectorQuery
    {
        guard query.vectors.count < 64 else {
            throw SearchError(limit: "a query has at most 64 vectors")
        }
        let vector: VectorQuery = try VectorQuery(blob, field: field, format)
        query.vectors.append(vector)
        return vector
    }

    /// Reads `[KNN count @field $vector …]` and its attributes.
    func readNearest() throws {
        try scanner.expect("[")
        guard try scanner.operand("KNN").keyword == "KNN" else {
            throw scanner.error("expected KNN")
        }
        var counts: Arguments = Arguments([try scanner.operand("a count")])
        let count: Int = try counts.integer(for: "KNN")
        try scanner.expect("@")
        let name: [UInt8] = try scanner.name(of: "a field")
        let field: Int = try field(named: name, "VECTOR")
        scanner.skipSpace()
        guard case .vector(let format) = definition.fields[field].kind,
            let blob = try scanner.parameter()
        else { throw scanner.expected("a parameter with the vector") }
        let vector: VectorQuery = try addVector(blob, field, format)
        vector.alias = [UInt8]("__") + name + [UInt8]("_score")
        query.nearest = (count, vector)
        while !scanner.take("]") {
            let option: [UInt8] = try scanner.operand("an option or ']'")
            let value: [UInt8] = try scanner.operand("a value")
            if option.keyword == "AS" {
                try setAlias(value, of: vector)
            } else if !Self.tuningOptions.contains(option.keyword) {
                throw SearchError.unsupported(option, in: "KNN")
            }
        }
        try readAttributes(of: Condition(.near(vector, radius: .infinity)))
    }

    /// Reads `=>{$name: value; …}`, if that follows.
    func readAttributes(of condition: Condition) throws {
        let start: Int = scanner.offset
        guard scanner.take("=>"), scanner.take("{") else { return scanner.offset = start }
        while !scanner.take("}") {
            try scanner.expect("$")
            let name: [UInt8] = try scanner.name(of: "an attribute")
            try scanner.expect(":")
            try apply(name, try scanner.operand("a value"), to: condition)
            _ = scanner.take(";")
        }
    }

    private func apply(_ name: [UInt8], _ value: [UInt8], to condition: Condition) throws {
        var arguments: Arguments = Arguments([value])
        switch (name.keyword, condition.kind) {
        case ("WEIGHT", _): condition.weight = try arguments.number(for: "$weight", in: 0...1e4)
        case ("SLOP", .phrase): throw scanner.error("$slop needs words without quotes")
        case ("SLOP", _): condition.slop = try arguments.integer(for: "$slop")
        case ("INORDER", _) where ["TRUE", "FALSE"].contains(value.keyword):
            condition.isOrdered = value.keyword == "TRUE"
        case ("YIELD_DISTANCE_AS", .near(let vector, _)): try setAlias(value, of: vector)
        case (let option, .near) where Self.tuningOptions.contains(option): break
        case (_, _):
            throw scanner.error(
                "the attribute \(name.quoted) with \(value.quoted) is not supported here",
                .restricted)
        }
    }

    private func setAlias(_ alias: [UInt8], of vector: VectorQuery) throws {
        guard definition.number(of: alias) == nil, query.vector(named: alias) ?? vector === vector
        else { throw scanner.error("the name \(alias.quoted) already exists") }
        vector.alias = try checked(alias)
    }
}
