// SPDX-License-Identifier: Apache-2.0

/// Checks a condition against the record of one document. The indexes only choose which documents are checked.
final class Evaluator {
    let definition: IndexDefinition
    /// nil if the query needs no scores.
    let scorer: Scorer?
    let meter: SearchMeter
    private let version: IndexVersion
    /// True if the slice has ended within a document. The result then means nothing, and the same call has to be repeated.
    private(set) var isPaused: Bool = false
    /// Where each conjunction and disjunction continues after a pause. The outermost one is last.
    private var progress: [(index: Int, sum: Double?)] = []

    init(_ version: IndexVersion, scorer: Scorer?, _ meter: SearchMeter) {
        (definition, self.version) = (version.index.definition, version)
        (self.scorer, self.meter) = (scorer, meter)
    }

    /// The positions between two values of a field, besides that of the gap itself.
    private var gapWidth: Int { version.index.rules == .release3 ? 100 : 98 }

    /// - Returns: The condition's share of the score; nil unless it holds.
    func score(_ condition: Condition, _ record: Record, id: Int) -> Double? {
        isPaused = false
        guard meter.affords(1) else { return nil }
        return unweightedScore(condition, record, id: id).map { $0 * condition.weight }
    }

    @inline(__always)
    private func unweightedScore(_ condition: Condition, _ record: Record, id: Int) -> Double? {
        switch condition.kind {
        case .everything: return 1
        case .nothing: return nil
        case .all(let parts):
            let start: (index: Int, sum: Double?) = progress.popLast() ?? (0, nil)
            var sum: Double = start.sum ?? 0
            for index in start.index..<parts.count {
                if index > start.index, meter.isOverdue { return pause(at: index, sum) }
                let share: Double? = score(parts[index], record, id: id)
                if isPaused { return pause(at: index, sum) }
                guard let share else { return nil }
                sum += share
            }
            return condition.slop == nil && !condition.isOrdered
                || areClose(parts, condition, record)
                ? sum : nil
        case .any(let parts):
            let start: (index: Int, sum: Double?) = progress.popLast() ?? (0, nil)
            var sum: Double? = start.sum
            for index in start.index..<parts.count {
                if index > start.index, meter.isOverdue { return pause(at: index, sum) }
                let share: Double? = score(parts[index], record, id: id)
                if isPaused { return pause(at: index, sum) }
                guard let score = share else { continue }
                guard let scorer else { return 0 }
                sum = scorer.scoring == .frequency ? max(sum ?? 0, score) : (sum ?? 0) + score
            }
            return sum
        case .not(let part): return score(part, record, id: id) == nil ? 0 : nil
        case .optional(let part): return scorer == nil ? 0 : score(part, record, id: id) ?? 0
        case .terms(let set): return score(set, record, id: id)
        case .phrase(let sets): return score(phrase: sets, record, id: id)
        case .range(let field, let numbers):
            let section: Section = record[field]
            meter.charge(section.numberCount / 8)
            return (0..<section.numberCount).contains { numbers.contains(section.number($0)) }
                ? 0 : nil
        case .circle(let field, let circle):
            let section: Section = record[field]
            meter.charge(section.numberCount / 8)
            return stride(from: 0, to: section.numberCount, by: 2).contains {
                circle.contains(
                    GeoPoint(longitude: section.number($0 + 1), latitude: section.number($0)), meter
                )
            } ? 0 : nil
        case .near(let vector, let radius):
            return vector.distance(to: record, meter).flatMap { $0 <= radius ? 0 : nil }
        case .missing(let field): return record[field].body.isEmpty ? 0 : nil
        case .among(let ids):
            let index: Int = partition(ids.count) { ids[$0] < id }
            return index < ids.count && ids[index] == id ? 0 : nil
        }
    }

    private func pause(at index: Int, _ sum: Double?) -> Double? {
        progress.append((index, sum))
        isPaused = true
        return nil
    }

    private func score(_ set: TermSet, _ record: Record, id: Int) -> Double? {
        let frequency: Int = set.frequency(in: record, id: id, version, meter)
        guard frequency > 0 else { return nil }
        guard let scorer else { return 0 }
        meter.charge(1 + definition.textFields.count / 4)
        return scorer.score(of: set, frequency: frequency, in: record)
    }

    private func score(phrase sets: [TermSet], _ record: Record, id: Int) -> Double? {
        var sum: Double = 0
        var text: TermSequence = record[sets[0].field].terms
        // Looking for the phrase in a short text takes less time than counting its words first.
        let countsWords: Bool = scorer != nil || meter.isReplicated || text.count > 64
        for set in sets where countsWords || set.ids.isEmpty {
            guard let score = score(set, record, id: id) else { return nil }
            sum += score
        }
        let first: Int = sets[0].ids[0]
        meter.charge(4 + text.count / 16)
        meter.pass(uncharged: (text.count + sets.count) / 8)
        for _ in 0..<max(0, text.count - sets.count + 1) where text.next() == first {
            var rest: TermSequence = text
            if meter.affords(1 + sets.count / 16),
                sets.dropFirst().allSatisfy({ $0.ids[0] == rest.next() })
            {
                return sum
            }
        }
        return nil
    }

    // MARK: Proximity

    /// Whether the words of some conditions are as close as a conjunction demands. Other conditions have no position.
    private func areClose(_ parts: [Condition], _ conjunction: Condition, _ record: Record) -> Bool
    {
        let lists: [[Int]] = parts.map { positions(of: $0, in: record).sorted() }.filter {
            !$0.isEmpty
        }
        guard lists.count > 1 else { return true }
        guard meter.affords(lists.reduce(0) { $0 + $1.count } * lists.count) else { return false }
        var next: [Int] = Array(repeating: 0, count: lists.count)
        while true {
            for list in lists.indices.dropFirst() where conjunction.isOrdered {
                while lists[list][next[list]] <= lists[list - 1][next[list - 1]] {
                    next[list] += 1
                    guard next[list] < lists[list].count else { return false }
                }
            }
            var (first, last): (Int, Int) = (0, 0)
            for list in lists.indices {
                if lists[list][next[list]] < lists[first][next[first]] { first = list }
                last = max(last, lists[list][next[list]])
            }
            let between: Int = last - lists[first][next[first]] - (lists.count - 1)
            if between <= conjunction.slop ?? .max { return true }
            next[first] += 1
            guard next[first] < lists[first].count else { return false }
        }
    }

    /// Positions run through all text fields of a document, as in RediSearch.
    private func positions(of condition: Condition, in record: Record) -> [Int] {
        switch condition.kind {
        case .all(let parts), .any(let parts): parts.flatMap { positions(of: $0, in: record) }
        case .terms(let set): positions(of: set, in: record)
        case .phrase(let sets): sets.flatMap { positions(of: $0, in: record) }
        case .everything, .nothing, .not, .optional, .range, .circle, .near, .missing, .among: []
        }
    }

    private func positions(of set: TermSet, in record: Record) -> [Int] {
        guard definition.fields[set.field].isText,
            meter.affords(4 + definition.textFields.count + 2 * record[set.field].terms.count)
        else { return [] }
        var position: Int = definition.textFields.prefix { $0 < set.field }.reduce(0) {
            sum, field in
            let terms: TermSequence = record[field].terms
            return sum + terms.count + gapWidth * terms.gapCount
        }
        var found: [Int] = []
        for term in record[set.field].terms {
            position += term == TermSequence.gap ? 1 + gapWidth : 1
            if set.contains(term) { found.append(position) }
        }
        return found
    }
}
