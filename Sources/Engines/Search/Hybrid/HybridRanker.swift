// SPDX-License-Identifier: Apache-2.0

/// Finds the best hits of both searches of `FT.HYBRID` in one version of an index.
///
/// A hit of the vector search has its similarity as its sort value, which tells it from a hit of the text search.
final class HybridRanker: MatchConsumer {
    private(set) var total: Int = 0

    private let (text, vectors): (Ranker, Ranker)
    private let metric: VectorFormat.Metric
    private var vectorMatcher: Matcher?
    private var textHits: [Hit]?

    /// - Parameter query: The text query. It gets the term sets of the filter, because a version expands all terms at its start.
    init(
        _ plan: HybridPlan, _ query: inout Query, _ request: SearchRequest,
        in version: IndexVersion, _ meter: SearchMeter
    ) throws {
        let definition: IndexDefinition = version.index.definition
        guard let field = definition.number(of: plan.field),
            case .vector(let format) = definition.fields[field].kind
        else { throw SearchError("VSIM needs a VECTOR field, not \(plan.field.quoted)") }
        guard let blob = request.parameters[plan.parameter] else {
            throw SearchError("No such parameter \(plan.parameter.quoted)")
        }
        let search: SearchRequest = request.search(for: plan.filter)
        var nearest: Query = try QueryParser.parse(search, for: version)
        guard query.vectors.isEmpty, nearest.vectors.isEmpty else {
            throw SearchError("the queries of FT.HYBRID cannot have vectors; use VSIM")
        }
        let vector: VectorQuery = try VectorQuery(blob, field: field, format)
        vector.radius = plan.radius ?? .infinity
        nearest.nearest = (plan.vectorWindow, vector)
        meter.charge(plan.filter.count + 16 * nearest.termSets.count)
        query.termSets += exchange(&nearest.termSets, with: [])
        text = try Ranker(query, search, capacity: plan.window, in: version, meter)
        vectors = try Ranker(nearest, search, capacity: plan.vectorWindow, in: version, meter)
        (metric, vectorMatcher) = (format.metric, Matcher(nearest, in: version, meter))
    }

    var heldBytes: Int { text.heldBytes + vectors.heldBytes }

    func begin(with matches: DocumentSet) { text.begin(with: matches) }

    func upcomingIDs(atMost count: Int) -> [Int] { [] }

    func discard(into garbage: inout Garbage) {
        text.discard(into: &garbage)
        vectors.discard(into: &garbage)
    }

    func proceed(_ source: DocumentSource) throws -> [Hit]? {
        textHits = try textHits ?? text.proceed(source)
        guard let textHits else { return nil }
        if let matcher = vectorMatcher {
            guard let matches = try matcher.proceed() else { return nil }
            vectors.begin(with: matches)
            vectorMatcher = nil
        }
        guard var hits = try vectors.proceed(source) else { return nil }
        for index in hits.indices {
            hits[index].sortValue = .number(similarity(at: hits[index].distance))
        }
        total = textHits.count + hits.count
        return textHits + hits
    }

    private func similarity(at distance: Double) -> Double {
        switch metric {
        case .euclidean: 1 / (1 + distance)
        case .cosine, .innerProduct: (2 - distance) / 2
        }
    }
}
