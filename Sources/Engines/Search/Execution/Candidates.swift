// SPDX-License-Identifier: Apache-2.0

/// Gathers a superset of the documents for which a condition holds, in slices.
///
/// A conjunction follows the part with the fewest postings. The counts are exact, so all members gather the same documents.
final class Candidates {
    private enum Source {
        case terms(TermSet)
        case numbers(field: Int, ClosedRange<UInt64>)
        case documents([UInt32])
    }

    private struct Plan {
        var sources: [Source]
        var count: Int
        /// True if the condition holds for all documents of the sources.
        var isExact: Bool = true

        var inexact: Plan { Plan(sources: sources, count: count, isExact: false) }
    }

    private let version: IndexVersion
    private var found: DocumentSet
    private let isExact: Bool
    private var sources: [Source] = []
    /// The progress in the last source. It names no memory, because the postings may change between slices.
    private var cursor: (key: UInt64, id: Int) = (0, 0)

    init(for condition: Condition, in version: IndexVersion, _ meter: SearchMeter) {
        self.version = version
        guard let plan = Self.plan(condition, version.index),
            plan.count < version.documents.count || plan.isExact && !meter.isReplicated
        else {
            found = version.documents
            isExact = if case .everything = condition.kind { true } else { false }
            if meter.isReplicated { meter.prepay(2 * found.count) }
            return
        }
        (sources, isExact) = (plan.sources, plan.isExact)
        found = DocumentSet(below: version.documents.bound)
        let stops: Int = plan.sources.reduce(1) { sum, source in
            switch source {
            case .terms(let set): sum + 1 + set.ids.count
            case .numbers: sum + 2
            case .documents: sum + 1
            }
        }
        meter.prepay(meter.isReplicated ? 4 * (plan.count + stops) : plan.count / 4 + stops)
    }

    /// The number of postings that give exactly the documents of a condition; nil if there are no such postings.
    static func exactCount(for condition: Condition, in index: SearchIndex) -> Int? {
        plan(condition, index).flatMap { $0.isExact ? $0.count : nil }
    }

    /// - Returns: nil for all documents.
    private static func plan(_ condition: Condition, _ index: SearchIndex) -> Plan? {
        func numbers(_ field: Int, _ range: ClosedRange<Double>) -> Plan {
            let keys: ClosedRange<UInt64> = range.lowerBound.orderKey...range.upperBound.orderKey
            return Plan(
                sources: [.numbers(field: field, keys)],
                count: index.fields[field].numbers.count(in: keys))
        }
        func terms(_ set: TermSet) -> Plan { Plan(sources: [.terms(set)], count: set.postingCount) }
        switch condition.kind {
        case .everything, .not, .optional, .near, .missing: return nil
        case .nothing: return Plan(sources: [], count: 0)
        case .all(let parts):
            return parts.compactMap { plan($0, index) }.min { $0.count < $1.count }?.inexact
        case .any(let parts):
            var sum: Plan = Plan(sources: [], count: 0)
            for part in parts {
                guard let its = plan(part, index) else { return nil }
                sum.sources += its.sources
                (sum.count, sum.isExact) = (sum.count + its.count, sum.isExact && its.isExact)
            }
            return sum
        case .terms(let set): return terms(set)
        case .phrase(let sets): return sets.map(terms).min { $0.count < $1.count }?.inexact
        case .range(let field, let range): return numbers(field, range)
        case .circle(let field, let circle): return numbers(field, circle.latitudes).inexact
        case .among(let ids): return Plan(sources: [.documents(ids)], count: ids.count)
        }
    }

    /// - Returns: The candidates, and those of them that may not match; nil if the slice has ended first.
    func gather(_ meter: SearchMeter) throws -> (all: DocumentSet, uncertain: DocumentSet)? {
        while let source = sources.last {
            guard try meter.beginStep() else { return nil }
            guard !readSome(of: source, meter) else { continue }
            sources.removeLast()
            cursor = (0, 0)
        }
        // The postings no longer tell whether these match.
        for index in 0..<version.changed.bound / 64 {
            found.insert(version.changed.word(index), inWord: index)
        }
        meter.pass(uncharged: found.bound / 1024)
        defer { found = DocumentSet() }
        return (found, isExact ? version.changed : found)
    }

    /// - Returns: False at the end of the source.
    private func readSome(of source: Source, _ meter: SearchMeter) -> Bool {
        let visible: DocumentSet = version.documents
        switch source {
        case .documents(let ids):
            for id in ids where visible.contains(Int(id)) { found.insert(Int(id)) }
            return false
        case .terms(let set):
            guard cursor.key < set.ids.count else { return false }
            let field: FieldIndex = version.index.fields[set.field]
            guard
                let block = field.terms[set.ids[Int(cursor.key)]].postings.block(
                    reaching: cursor.id)
            else {
                cursor = (cursor.key + 1, 0)
                return true
            }
            var (word, mask): (Int, UInt64) = (0, 0)
            block.visit { id, _ in
                if id >> 6 != word {
                    found.insert(mask & visible.word(word), inWord: word)
                    (word, mask) = (id >> 6, 0)
                }
                mask |= 1 &<< id
            }
            found.insert(mask & visible.word(word), inWord: word)
            meter.pass(uncharged: 8 + Int(block.used) / 8)
            cursor.id = Int(block.last) + 1
            return true
        case .numbers(let field, let keys):
            let numbers: SortedPairs = version.index.fields[field].numbers
            var position: SortedPairs.Position = numbers.position(
                of: max(cursor.key, keys.lowerBound), UInt32(cursor.id))
            meter.pass(uncharged: 32)
            for _ in 0..<128 {
                guard let pair = numbers.next(&position), pair.key <= keys.upperBound else {
                    return false
                }
                if visible.contains(Int(pair.id)) { found.insert(Int(pair.id)) }
                cursor = (pair.key, Int(pair.id) + 1)
            }
            return true
        }
    }
}
