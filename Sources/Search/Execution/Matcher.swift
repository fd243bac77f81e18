// SPDX-License-Identifier: Apache-2.0

/// Finds the documents that match a query, in slices. It needs only the index.
final class Matcher {
    private let version: IndexVersion
    private let query: Query
    private let evaluator: Evaluator
    private let meter: SearchMeter
    private var expandedCount: Int = 0
    private var candidates: Candidates?
    private var isGathered: Bool = false
    private var (documents, uncertain): (DocumentSet, DocumentSet) = (DocumentSet(), DocumentSet())
    private var nextID: Int = 0

    init(_ query: Query, in version: IndexVersion, _ meter: SearchMeter) {
        (self.version, self.query, self.meter) = (version, query, meter)
        evaluator = Evaluator(version, scorer: nil, meter)
    }

    /// - Returns: The matches; nil if the slice has ended first. A replicated query gets all candidates, because it is charged for
    ///   checking and scoring each of them once.
    func proceed() throws -> DocumentSet? {
        while expandedCount < query.termSets.count {
            guard try query.termSets[expandedCount].expand(in: version, meter) else { return nil }
            expandedCount += 1
        }
        if !isGathered {
            version.releaseDocumentCounts()
            if candidates == nil {
                candidates = Candidates(for: query.condition, in: version, meter)
            }
            guard let found = try candidates?.gather(meter) else { return nil }
            (documents, uncertain, isGathered) = (found.all, found.uncertain, true)
        }
        while !meter.isReplicated, let id = uncertain.first(from: nextID) {
            guard try meter.beginStep() else { return nil }
            meter.pass(uncharged: 2)
            version.prefetch(after: id)
            if evaluator.score(query.condition, version[id], id: id) == nil { documents.remove(id) }
            nextID = id + 1
        }
        return exchange(&documents, with: DocumentSet())
    }
}
