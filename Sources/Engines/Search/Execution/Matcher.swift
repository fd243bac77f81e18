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
    /// The parts of the condition whose postings have yet to be intersected with the candidates.
    private var required: [(condition: Condition, isNegated: Bool)] = []
    /// True while those intersections leave nothing to check.
    private var areSufficient: Bool = true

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
            candidates = nil
            // Each intersection passes over all ids, which a few candidates are not worth.
            if !meter.isReplicated,
                uncertain.count > max(version.changed.count, documents.bound / 1024)
            {
                require(query.condition)
            }
        }
        guard try intersect() else { return nil }
        while !meter.isReplicated, let id = uncertain.first(from: nextID) {
            guard try meter.beginStep() else { return nil }
            meter.pass(uncharged: 2)
            version.prefetch(after: id)
            let score: Double? = evaluator.score(query.condition, version[id], id: id)
            guard !evaluator.isPaused else { return nil }
            if score == nil { documents.remove(id) }
            nextID = id + 1
        }
        return exchange(&documents, with: DocumentSet())
    }

    private func require(_ condition: Condition) {
        if case .all(let parts) = condition.kind {
            if condition.slop != nil || condition.isOrdered { areSufficient = false }
            parts.forEach(require)
        } else if case .phrase(let sets) = condition.kind {
            areSufficient = false
            required += sets.map { (Condition(.terms($0)), false) }
        } else if case .not(let part) = condition.kind {
            required.append((part, true))
        } else {
            required.append((condition, false))
        }
    }

    /// - Returns: False if the slice has ended first.
    private func intersect() throws -> Bool {
        while let (condition, isNegated) = required.last {
            guard try meter.beginStep() else { return false }
            // Checking a record takes as long as reading this many postings.
            if candidates == nil,
                Candidates.exactCount(for: condition, in: version.index) ?? .max <= 16
                    * documents.count
            {
                candidates = Candidates(for: condition, in: version, meter)
            }
            if let candidates {
                guard let (found, changed) = try candidates.gather(meter) else { return false }
                documents.keep { isNegated ? ~found.word($0) | changed.word($0) : found.word($0) }
            }
            meter.pass(uncharged: 16 + documents.bound / 256)
            if candidates.take() == nil { areSufficient = false }
            required.removeLast()
            if required.isEmpty { uncertain = areSufficient ? version.changed : documents }
        }
        return true
    }
}
