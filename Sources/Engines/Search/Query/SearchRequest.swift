// SPDX-License-Identifier: Apache-2.0

/// The arguments of `FT.SEARCH`, `FT.AGGREGATE` or `FT.HYBRID`, as far as they can be checked without the index.
package struct SearchRequest {
    /// An option `FILTER`, with two words, or `GEOFILTER`, with four.
    struct Filter {
        let field: [UInt8]
        let words: [[UInt8]]
    }

    /// A value to return.
    struct Column {
        /// A field of the schema or of the hash, a JSON path, or the alias of a distance.
        let source: [UInt8]
        let name: [UInt8]
    }

    package let index: [UInt8]
    private(set) var query: [UInt8]
    /// The rules of the machine version. Words and tags follow those of the index instead.
    package let rules: SearchRules
    private(set) var dialect: Int = 1
    /// Only looked up.
    private(set) var parameters: [[UInt8]: [UInt8]] = [:]
    private(set) var isVerbatim: Bool = false
    private(set) var keepsStopWords: Bool = false
    private(set) var slop: Int?
    private(set) var isOrdered: Bool = false
    private(set) var fields: [[UInt8]]?
    private(set) var keys: [[UInt8]]?
    private(set) var filters: [Filter] = []
    private(set) var scoring: Scoring
    private(set) var stepLimit: Int = SearchLimits.steps
    /// nil without a `TIMEOUT`, or if that is 0.
    package private(set) var timeoutMilliseconds: Int?
    /// Whether an aggregation counts its rows before their limit: with `WITHCOUNT`, a sort or a grouping. Never in release 0.3.0.
    package private(set) var hasCount: Bool = false
    private(set) var sort: (field: [UInt8], isDescending: Bool)?
    private(set) var page: Range<Int> = 0..<10
    /// Of those with the same name, the first counts.
    private(set) var columns: [Column] = []
    /// Whether the whole document is returned, after the columns.
    private(set) var returnsDocument: Bool
    package private(set) var hasScores: Bool = false
    package private(set) var hasPayloads: Bool = false
    package private(set) var hasCursor: Bool = false
    /// nil for `FT.SEARCH`.
    private(set) var plan: AggregationPlan?
    let hybrid: HybridPlan?

    package var isAggregation: Bool { plan != nil }
    package var isHybrid: Bool { hybrid != nil }

    /// nil if the steps cannot begin before all hits are known.
    var streamingPlan: StreamingPlan? {
        isHybrid || scoring == .bm25ByHighest ? nil : plan.map(StreamingPlan.init)
    }

    /// False if `FT.SEARCH` returns only keys.
    package var hasContent: Bool { returnsDocument || !columns.isEmpty }

    package init(_ words: [[UInt8]], isAggregation: Bool, rules: SearchRules) throws {
        try self.init(Arguments(words), isAggregation: isAggregation, hybrid: nil, rules)
    }

    /// Parses `FT.HYBRID`.
    package init(hybrid words: [[UInt8]]) throws {
        var arguments: Arguments = Arguments(words.dropFirst())
        let plan: HybridPlan = try HybridPlan(from: &arguments)
        let options: Arguments = Arguments(words.prefix(1) + [plan.query] + arguments.words)
        try self.init(options, isAggregation: true, hybrid: plan, .current)
    }

    private init(_ all: Arguments, isAggregation: Bool, hybrid: HybridPlan?, _ rules: SearchRules)
        throws
    {
        (self.rules, self.hybrid) = (rules, hybrid)
        let name: String =
            hybrid != nil ? "FT.HYBRID" : isAggregation ? "FT.AGGREGATE" : "FT.SEARCH"
        var arguments: Arguments = all
        (index, query) = (try arguments.next(for: name), try arguments.next(for: name))
        (scoring, returnsDocument) = (isAggregation ? .tfidf : .bm25, !isAggregation)
        if let hybrid { (scoring, dialect) = (hybrid.scoring, 2) }
        var steps: [AggregationPlan.StepText] = []
        var hidesContent: Bool = false
        while !arguments.isEmpty {
            let option: [UInt8] = try arguments.next(for: name)
            if isHybrid {
                // Any order is right for it.
                if option.keyword == "NOSORT" { continue }
                guard !["WITHCURSOR", "ADDSCORES", "SCORER"].contains(option.keyword) else {
                    throw SearchError.unsupported(option, in: "\(name) after VSIM")
                }
            }
            if try takeCommon(option.keyword, from: &arguments) { continue }
            if isAggregation {
                if try takeForAggregation(option.keyword, from: &arguments, after: steps) {
                    continue
                }
                guard let step = try AggregationPlan.StepText(option.keyword, from: &arguments)
                else {
                    throw SearchError.unsupported(option, in: name)
                }
                steps.append(step)
            } else if option.keyword == "NOCONTENT" {
                hidesContent = true
            } else if try !takeForSearch(option.keyword, from: &arguments) {
                throw SearchError.unsupported(
                    option, in: "\(name) as an option; a query must be one argument")
            }
        }
        if hidesContent { (columns, returnsDocument) = ([], false) }
        guard dialect > 1 || parameters.isEmpty else { throw SearchError("PARAMS needs DIALECT 2") }
        guard isAggregation else { return }
        page = 0..<SearchLimits.results
        if let hybrid, !hasContent {
            let names: [[UInt8]] = [
                [UInt8]("__key"), hybrid.aliases.combined ?? HybridPlan.scoreName,
            ]
            columns = names.map { Column(source: $0, name: $0) }
        }
        plan = try AggregationPlan(
            steps, loaded: columns.map(\.name), parameters: parameters, rules)
        if isHybrid { plan?.limitByDefault(to: 10) }
        if isHybrid || rules != .release3 && plan?.seesAllRows == true { hasCount = true }
    }

    /// An `FT.SEARCH` with the same parameters and scorer.
    func search(for query: [UInt8]) -> SearchRequest {
        var request: SearchRequest = self
        (request.query, request.plan) = (query, nil)
        return request
    }

    private mutating func takeCommon(_ option: String, from arguments: inout Arguments) throws
        -> Bool
    {
        switch option {
        case "DIALECT":
            dialect = try arguments.integer(for: option)
            guard dialect == 1 || dialect == 2 else {
                throw SearchError("DIALECT \(dialect) is not supported; use 1 or 2", .restricted)
            }
        case "PARAMS":
            let words: [[UInt8]] = try arguments.list(for: option)
            guard words.count.isMultiple(of: 2) else {
                throw SearchError("PARAMS needs a value for each name")
            }
            for index in stride(from: 0, to: words.count, by: 2) {
                guard parameters.updateValue(words[index + 1], forKey: words[index]) == nil else {
                    throw SearchError("Duplicate parameter \(words[index].quoted)")
                }
            }
        case "VERBATIM": isVerbatim = true
        case "NOSTOPWORDS" where rules != .release3: keepsStopWords = true
        case "SLOP":
            let count: Int = try arguments.integer(for: option, in: -1...Int.max)
            slop = count < 0 ? nil : count
        case "INORDER": isOrdered = true
        case "LANGUAGE": try arguments.takeLanguage()
        case "SCORER": scoring = try Scoring(try arguments.next(for: option), rules)
        case "TIMEOUT":
            let milliseconds: Int = min(try arguments.integer(for: option), 1 << 32)
            let steps: Int = milliseconds * 50_000
            timeoutMilliseconds = milliseconds == 0 ? nil : milliseconds
            stepLimit = steps == 0 ? SearchLimits.steps : min(steps, SearchLimits.steps)
        case "WITHCOUNT", "WITHOUTCOUNT": hasCount = option == "WITHCOUNT" && rules != .release3
        default: return false
        }
        return true
    }

    private mutating func takeForSearch(_ option: String, from arguments: inout Arguments) throws
        -> Bool
    {
        switch option {
        case "WITHSCORES": hasScores = true
        case "WITHPAYLOADS": hasPayloads = true
        case "INKEYS": keys = try arguments.list(for: option)
        case "INFIELDS": fields = try arguments.list(for: option, atMost: SearchLimits.fields)
        case "FILTER", "GEOFILTER":
            let field: [UInt8] = try arguments.next(for: option)
            let count: Int = option == "FILTER" ? 2 : 4
            filters.append(
                Filter(
                    field: field,
                    words: try (0..<count).map { _ in try arguments.next(for: option) }))
        case "RETURN":
            returnsDocument = false
            try takeColumns(for: option, from: &arguments)
        case "SORTBY":
            let field: [UInt8] = try arguments.next(for: option)
            sort = (field.withoutAtSign, !arguments.take("ASC") && arguments.take("DESC"))
        case "LIMIT":
            let range: ClosedRange<Int> = 0...SearchLimits.results
            let offset: Int = try arguments.integer(for: option, in: range, excess: .invalid)
            page =
                offset..<offset + (try arguments.integer(for: option, in: range, excess: .invalid))
        default: return false
        }
        return true
    }

    private mutating func takeForAggregation(
        _ option: String, from arguments: inout Arguments, after steps: [AggregationPlan.StepText]
    ) throws -> Bool {
        switch option {
        case "ADDSCORES": hasScores = true
        case "LOAD":
            guard !steps.contains(where: \.isGrouping) else {
                throw SearchError("LOAD cannot follow GROUPBY")
            }
            if arguments.take("*") {
                returnsDocument = true
            } else {
                try takeColumns(for: option, from: &arguments)
            }
        case "WITHCURSOR":
            // The first reply has all rows, so these have nothing to limit.
            hasCursor = true
            while let name = ["COUNT", "MAXIDLE"].first(where: { arguments.take($0) }) {
                _ = try arguments.integer(for: name)
            }
        default: return false
        }
        return true
    }

    private mutating func takeColumns(for option: String, from outer: inout Arguments) throws {
        var arguments: Arguments = Arguments(try outer.list(for: option))
        while !arguments.isEmpty {
            let source: [UInt8] = try arguments.next(for: option).withoutAtSign
            let name: [UInt8] = arguments.take("AS") ? try arguments.next(for: "AS") : source
            guard columns.count < SearchLimits.fields, name.count <= SearchLimits.termBytes else {
                throw SearchError(
                    limit:
                        "\(option) takes at most \(SearchLimits.fields) names of \(SearchLimits.termBytes) bytes"
                )
            }
            columns.append(Column(source: source, name: name))
        }
    }
}

extension [UInt8] {
    var withoutAtSign: [UInt8] { first == UInt8(ascii: "@") ? Array(dropFirst()) : self }
}
