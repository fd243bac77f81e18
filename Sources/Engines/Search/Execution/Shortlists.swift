// SPDX-License-Identifier: Apache-2.0

/// Names the documents that may still enter a ranking, without reading the records of the others.
///
/// It follows the current index, so it may leave out documents that have changed since the query began.
protocol Shortlist: AnyObject {
    /// Does a bounded amount of work.
    /// - Parameter last: The hit that a document has to precede; nil while the ranking has free places.
    func next(among documents: DocumentSet, before last: Hit?, _ meter: SearchMeter)
        -> ShortlistStep
}

enum ShortlistStep {
    case searching
    case found(Int)
    /// No other document precedes the last hit.
    case complete
    /// The shortlist knows nothing about the other documents.
    case exhausted
}

/// Walks a numeric field in the order of the result, and stops after the value of the last hit.
final class NumberShortlist: Shortlist {
    private let field: FieldIndex
    private let isDescending: Bool
    private var cursor: (key: UInt64, id: UInt32)

    init(_ field: FieldIndex, isDescending: Bool) {
        (self.field, self.isDescending) = (field, isDescending)
        cursor = isDescending ? (.max, 0) : (0, 0)
    }

    func next(among documents: DocumentSet, before last: Hit?, _ meter: SearchMeter)
        -> ShortlistStep
    {
        var position: SortedPairs.Position = field.numbers.position(of: cursor.key, cursor.id)
        let end: UInt64? = last?.sortValue.typedNumber?.orderKey
        meter.pass(uncharged: 8)
        for _ in 0..<64 {
            guard
                let pair = isDescending
                    ? field.numbers.previous(&position) : field.numbers.next(&position)
            else { return .exhausted }
            if let end, isDescending ? pair.key < end : pair.key > end { return .complete }
            cursor = (pair.key, isDescending ? pair.id : pair.id + 1)
            if documents.contains(Int(pair.id)) { return .found(Int(pair.id)) }
        }
        return .searching
    }
}

/// Skips the documents whose compact vectors prove that they are farther away than the last hit.
final class NearestShortlist: Shortlist {
    private let vectors: CompactVectors
    private let probe: CompactVectors.Probe
    private var row: Int = 0

    /// Returns nil if a filter leaves so few documents that their full vectors take less time.
    init?(_ query: VectorQuery, _ matchCount: Int, _ version: IndexVersion) {
        guard let vectors = version.index.fields[query.field].vectors,
            32 * matchCount > vectors.rowCount
        else { return nil }
        (self.vectors, probe) = (vectors, query.vector.withRaw(CompactVectors.Probe.init))
    }

    func next(among documents: DocumentSet, before last: Hit?, _ meter: SearchMeter)
        -> ShortlistStep
    {
        guard row < vectors.rowCount else { return .complete }
        return vectors.next(
            from: &row, within: last?.distance ?? .infinity, of: probe, among: documents, meter
        ).map(ShortlistStep.found) ?? .searching
    }
}

/// Computes upper bounds of BM25 scores from the postings, for a window of document ids at a time.
///
/// BM25 is concave in the frequency, so scoring the terms of a set separately never gives less. For a document with one of the terms,
/// the bound is its exact score, and its revision decides a tie.
final class ScoreShortlist: Shortlist {
    private let index: SearchIndex
    /// nil if only the revisions count.
    private let scorer: Scorer?
    private var sets: [(set: TermSet, weight: Double)] = []
    /// What a document can score without any term.
    private var constant: Double = 0
    private var bounds: [Double] = []
    private var (window, nextID): (Range<Int>, Int) = (0..<0, 0)

    /// Covers the rounding errors of adding and multiplying in another order than ``Evaluator`` does.
    private static var margin: Double { 1 + 1e-9 }

    /// Returns nil if there are no bounds for the scorer, or if the postings would take longer than the records.
    init?(_ condition: Condition, _ scorer: Scorer?, _ matchCount: Int, _ version: IndexVersion) {
        (index, self.scorer) = (version.index, scorer)
        if scorer != nil { add(condition, weight: 1) }
        guard scorer?.scoring ?? .bm25 == .bm25, 256 * matchCount > version.documents.count,
            sets.reduce(0, { $0 + $1.set.ids.count }) <= 64,
            sets.reduce(0, { $0 + $1.set.postingCount }) <= 32 * matchCount
        else { return nil }
    }

    private func add(_ condition: Condition, weight outer: Double) {
        let weight: Double = condition.weight == 1 ? outer : outer * condition.weight * Self.margin
        switch condition.kind {
        case .everything: constant = Self.sum(constant, weight)
        case .all(let parts), .any(let parts): for part in parts { add(part, weight: weight) }
        case .optional(let part): add(part, weight: weight)
        case .terms(let set):
            if index.definition.fields[set.field].isText { sets.append((set, weight)) }
        case .phrase(let words): sets += words.map { ($0, weight) }
        case .nothing, .not, .range, .circle, .near, .missing, .among: break
        }
    }

    @inline(__always)
    private static func sum(_ a: Double, _ b: Double) -> Double { a == 0 ? b : (a + b) * margin }

    func next(among documents: DocumentSet, before last: Hit?, _ meter: SearchMeter)
        -> ShortlistStep
    {
        guard let first = documents.first(from: nextID) else { return .complete }
        if first >= window.upperBound { fill(first..<min(documents.bound, first + 2048), meter) }
        let least: Double = last.map { scorer == nil ? 0 : $0.score } ?? -.infinity
        let (factor, revision): (Double, UInt32) = (index.definition.score, last?.revision ?? .max)
        let (records, bounds): ([Record?], [Double]) = (index.documents.records, bounds)
        for id in first..<window.upperBound {
            let bound: Double = bounds[id &- window.lowerBound] * factor
            if bound < least || !documents.contains(id) { continue }
            if bound == least, records[id]?.revision ?? 0 > revision { continue }
            nextID = id + 1
            return .found(id)
        }
        nextID = window.upperBound
        return .searching
    }

    private func fill(_ ids: Range<Int>, _ meter: SearchMeter) {
        var sums: [Double] = Array(repeating: constant, count: ids.count)
        let records: [Record?] = index.documents.records
        meter.pass(uncharged: ids.count / 16)
        for (set, weight) in sets {
            guard let formula = scorer?.bm25(for: set) else { continue }
            for term in set.ids {
                var start: Int = ids.lowerBound
                while start < ids.upperBound,
                    let block = index.fields[set.field].terms[term].postings.block(reaching: start)
                {
                    block.visit { id, frequency in
                        guard ids.contains(id) else { return }
                        let score: Double = formula.score(
                            frequency, length: records[id]?.length ?? 0)
                        sums[id &- ids.lowerBound] = Self.sum(
                            sums[id &- ids.lowerBound], score * weight)
                    }
                    meter.pass(uncharged: 4 + Int(block.used) / 6)
                    start = Int(block.last) + 1
                }
            }
        }
        (window, bounds) = (ids, sums)
    }
}
