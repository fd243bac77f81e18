// SPDX-License-Identifier: Apache-2.0

/// What `FT.CREATE` and `FT.ALTER` have said about an index. It is immutable.
package final class IndexDefinition {
    /// The arguments of an `FT.CREATE` that makes this definition. They are its stored form.
    package let words: [[UInt8]]
    package let name: [UInt8]
    package private(set) var isJSON: Bool = false
    package private(set) var prefixes: [[UInt8]] = [[]]
    private(set) var score: Double = 1
    private(set) var options: [String] = []
    /// nil for the default ones.
    private(set) var customStopWords: [[UInt8]]?
    private var stopLists: (release3: StopWords, current: StopWords) = (.standard, .standard)
    private(set) var fields: [Field] = []
    /// The numbers of the fields of the type `TEXT`.
    private(set) var textFields: [Int] = []
    /// Only looked up.
    private var numbers: [[UInt8]: Int] = [:]

    /// - Parameter rules: Decide which paths are valid. The current ones accept every stored definition.
    package init(_ words: [[UInt8]], _ rules: SearchRules = .current) throws {
        guard Self.byteCount(of: words) <= SearchLimits.catalogBytes / 8 else {
            throw SearchError(
                limit: "a definition has at most \(SearchLimits.catalogBytes / 8) bytes")
        }
        var arguments: Arguments = Arguments(words)
        (self.words, name) = (words, try arguments.next(for: "FT.CREATE"))
        while !arguments.take("SCHEMA") {
            guard !arguments.isEmpty else { throw SearchError("FT.CREATE lacks a SCHEMA") }
            try takeOption(from: &arguments)
        }
        repeat {
            try add(try Field(from: &arguments, isJSON: isJSON, rules))
        } while !arguments.isEmpty
    }

    static func byteCount(of words: [[UInt8]]) -> Int { words.reduce(0) { $0 + 4 + $1.count } }

    /// The definition with further fields.
    /// - Parameter fields: As they follow `SCHEMA`.
    func adding(_ fields: [[UInt8]], _ rules: SearchRules) throws -> IndexDefinition {
        // The new words must not be taken for options of the last field.
        var arguments: Arguments = Arguments(fields)
        let first: Field = try Field(from: &arguments, isJSON: isJSON, rules)
        let result: IndexDefinition = try IndexDefinition(words + fields, rules)
        guard result.number(of: first.name) == self.fields.count else {
            throw SearchError("\(first.identifier.quoted) cannot be the name of a field")
        }
        return result
    }

    func stopWords(for rules: SearchRules) -> StopWords {
        rules == .release3 ? stopLists.release3 : stopLists.current
    }

    func number(of name: [UInt8]) -> Int? { numbers[name] }

    private func takeOption(from arguments: inout Arguments) throws {
        let option: [UInt8] = try arguments.next(for: "FT.CREATE")
        switch option.keyword {
        case "ON":
            let type: [UInt8] = try arguments.next(for: "ON")
            isJSON = type.keyword == "JSON"
            guard isJSON || type.keyword == "HASH" else {
                throw SearchError("ON needs HASH or JSON, not \(type.quoted)")
            }
        case "PREFIX":
            prefixes = try arguments.list(for: "PREFIX", atMost: SearchLimits.prefixes)
            if prefixes.isEmpty { prefixes = [[]] }
        case "SCORE": score = try arguments.number(for: "SCORE", in: 0...1)
        case "LANGUAGE": try arguments.takeLanguage()
        case "STOPWORDS":
            let words: [[UInt8]] = try arguments.list(for: "STOPWORDS")
            let lowered: [[UInt8]] = words.map(SearchRules.release3.folded)
            customStopWords = lowered
            stopLists = (StopWords(lowered), StopWords(words.map(SearchRules.current.folded)))
        // Neither changes any result.
        case "MAXTEXTFIELDS", "NOHL":
            if !options.contains(option.keyword) { options.append(option.keyword) }
        default: throw SearchError.unsupported(option, in: "FT.CREATE before SCHEMA")
        }
    }

    private func add(_ field: Field) throws {
        guard numbers.updateValue(fields.count, forKey: field.name) == nil else {
            throw SearchError("Duplicate field in schema - \(field.name.quoted)")
        }
        guard fields.count < SearchLimits.fields else {
            throw SearchError(limit: "an index has at most \(SearchLimits.fields) fields")
        }
        if field.isText { textFields.append(fields.count) }
        fields.append(field)
    }
}
