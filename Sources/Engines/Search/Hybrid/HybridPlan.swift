// SPDX-License-Identifier: Apache-2.0

/// The clauses `SEARCH`, `VSIM` and `COMBINE` of `FT.HYBRID`. The rest of the command is an aggregation of their result.
struct HybridPlan {
    /// The text query.
    let query: [UInt8]
    private(set) var scoring: Scoring = .bm25
    private(set) var field: [UInt8] = []
    /// The name of the parameter with the vector.
    private(set) var parameter: [UInt8] = []
    private(set) var filter: [UInt8] = [UInt8]("*")
    private(set) var radius: Double?
    /// The most hits that each search contributes.
    private(set) var window: Int = 20
    private(set) var aliases: (text: [UInt8]?, vector: [UInt8]?, combined: [UInt8]?)
    private var neighbors: Int = 10
    /// nil for reciprocal rank fusion.
    private var weights: (text: Double, vector: Double)?
    private var rankConstant: Double = 60

    static var scoreName: [UInt8] { [UInt8]("__score") }

    var vectorWindow: Int { radius == nil ? min(neighbors, window) : window }

    /// The properties that do not come from documents.
    var properties: [[UInt8]] {
        [aliases.text, aliases.vector, aliases.combined, Self.scoreName].compactMap(\.self)
    }

    init(from arguments: inout Arguments) throws {
        guard arguments.take("SEARCH") else {
            throw SearchError("FT.HYBRID needs SEARCH after the index")
        }
        query = try arguments.next(for: "SEARCH")
        while !arguments.take("VSIM") {
            guard !arguments.isEmpty else { throw SearchError("FT.HYBRID lacks a VSIM clause") }
            if arguments.take("SCORER") {
                scoring = try Scoring(try arguments.next(for: "SCORER"), .current)
            } else if let alias = try Self.takeAlias(from: &arguments) {
                aliases.text = alias
            } else {
                throw SearchError.unsupported(try arguments.next(for: "SEARCH"), in: "SEARCH")
            }
        }
        try takeVectorSearch(from: &arguments)
        if arguments.take("COMBINE") { try takeCombination(from: &arguments) }
    }

    /// What a hit of one search adds to the combined score.
    /// - Parameter rank: From 1 on.
    func share(ofScore score: Double, rank: Int, isVector: Bool) -> Double {
        weights.map { score * (isVector ? $0.vector : $0.text) } ?? 1
            / (rankConstant + Double(rank))
    }

    private static func takeAlias(from arguments: inout Arguments) throws -> [UInt8]? {
        guard arguments.take("YIELD_SCORE_AS") else { return nil }
        let alias: [UInt8] = try arguments.next(for: "YIELD_SCORE_AS")
        guard alias.count <= SearchLimits.termBytes else {
            throw SearchError(limit: "a name has at most \(SearchLimits.termBytes) bytes")
        }
        return alias
    }

    private mutating func takeVectorSearch(from arguments: inout Arguments) throws {
        field = try arguments.next(for: "VSIM").withoutAtSign
        let vector: [UInt8] = try arguments.next(for: "VSIM")
        guard vector.first == UInt8(ascii: "$") else {
            throw SearchError("VSIM needs its vector as a parameter, such as $vector")
        }
        parameter = Array(vector.dropFirst())
        if let method = ["KNN", "RANGE"].first(where: { arguments.take($0) }) {
            try takeOptions(of: method, try arguments.list(for: method, atMost: 16))
            guard method == "KNN" || radius != nil else {
                throw SearchError("RANGE needs a RADIUS")
            }
        }
        if arguments.take("FILTER") {
            let isCounted: Bool = arguments.keyword.flatMap { Int($0) } != nil
            let words: [[UInt8]] =
                try isCounted
                ? arguments.list(for: "FILTER", atMost: 5) : [arguments.next(for: "FILTER")]
            guard let query = words.first else { throw SearchError("FILTER lacks a query") }
            filter = query
            try takeOptions(of: "FILTER", Array(words.dropFirst()))
        }
        aliases.vector = try Self.takeAlias(from: &arguments) ?? aliases.vector
    }

    private mutating func takeCombination(from arguments: inout Arguments) throws {
        let method: [UInt8] = try arguments.next(for: "COMBINE")
        guard ["RRF", "LINEAR"].contains(method.keyword) else {
            throw SearchError.unsupported(method, in: "COMBINE")
        }
        if method.keyword == "LINEAR" { weights = (0.3, 0.7) }
        try takeOptions(of: method.keyword, try arguments.list(for: method.keyword, atMost: 16))
        aliases.combined = try Self.takeAlias(from: &arguments) ?? aliases.combined
    }

    private mutating func takeOptions(of clause: String, _ words: [[UInt8]]) throws {
        var arguments: Arguments = Arguments(words)
        while !arguments.isEmpty {
            if let alias = try Self.takeAlias(from: &arguments) {
                if clause == "RRF" || clause == "LINEAR" {
                    aliases.combined = alias
                } else {
                    aliases.vector = alias
                }
                continue
            }
            let option: [UInt8] = try arguments.next(for: clause)
            let name: String = option.keyword
            switch (clause, name) {
            case ("KNN", "K"): neighbors = try arguments.integer(for: name)
            case ("RANGE", "RADIUS"):
                radius = try arguments.number(for: name, in: 0...Double.infinity)
            case ("RRF", "CONSTANT"): rankConstant = try arguments.number(for: name, in: 0...1e12)
            case ("LINEAR", "ALPHA"):
                weights?.text = try arguments.number(for: name, in: -1e12...1e12)
            case ("LINEAR", "BETA"):
                weights?.vector = try arguments.number(for: name, in: -1e12...1e12)
            case ("RRF", "WINDOW"), ("LINEAR", "WINDOW"):
                window = try arguments.integer(for: name, in: 1...SearchLimits.hybridWindow)
            // They tune an approximate search.
            case ("KNN", "EF_RUNTIME"), ("KNN", "SHARD_K_RATIO"), ("RANGE", "EPSILON"),
                ("FILTER", "POLICY"), ("FILTER", "BATCH_SIZE"):
                _ = try arguments.next(for: name)
            default: throw SearchError.unsupported(option, in: clause)
            }
        }
    }
}
