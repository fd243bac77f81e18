// SPDX-License-Identifier: Apache-2.0

/// Goes through a superset of the documents for which a condition holds, and visits each once.
///
/// A conjunction follows the part with the fewest postings. The counts are exact, so all members visit the same documents.
struct Candidates {
    private enum Source {
        case terms(TermSet)
        case keys(field: Int, ClosedRange<UInt64>)
        case documents([UInt32])
    }

    private typealias Plan = (sources: [Source], count: Int)

    private let index: SearchIndex
    /// What is left to visit; nil for all documents.
    private var sources: [Source]?
    /// The next document id, or the next element of the last source.
    private var position: Int = 0
    private var run: (postings: FieldIndex, position: SortedPairs.Position, lastKey: UInt64)?
    /// One bit for each document id.
    private var visited: [UInt64] = []
    private(set) var isDone: Bool = false

    init(for condition: Condition, in index: SearchIndex) {
        self.index = index
        sources = Self.plan(condition, index).flatMap {
            $0.count < index.documentCount ? $0.sources : nil
        }
        if sources != nil { visited = Array(repeating: 0, count: index.records.count / 64 + 1) }
    }

    /// - Returns: nil for all documents.
    private static func plan(_ condition: Condition, _ index: SearchIndex) -> Plan? {
        func keys(_ field: Int, _ numbers: ClosedRange<Double>) -> Plan {
            let keys: ClosedRange<UInt64> =
                numbers.lowerBound.orderKey...numbers.upperBound.orderKey
            return ([.keys(field: field, keys)], index.fields[field].postings.count(in: keys))
        }
        switch condition.kind {
        case .everything, .not, .optional, .near, .missing: return nil
        case .nothing: return ([], 0)
        case .all(let parts):
            return parts.compactMap { plan($0, index) }.min { $0.count < $1.count }
        case .any(let parts):
            var sum: Plan = ([], 0)
            for part in parts {
                guard let its = plan(part, index) else { return nil }
                sum.sources += its.sources
                sum.count += its.count
            }
            return sum
        case .terms(let set): return ([.terms(set)], set.postingCount)
        case .phrase(let sets):
            return sets.min { $0.postingCount < $1.postingCount }.map {
                ([.terms($0)], $0.postingCount)
            }
        case .range(let field, let numbers): return keys(field, numbers)
        case .circle(let field, let circle): return keys(field, circle.latitudes)
        case .among(let ids): return ([.documents(ids)], ids.count)
        }
    }

    /// Does a bounded amount of work.
    /// - Returns: A document id; nil if this step has found none.
    @inline(__always)
    mutating func next(_ meter: SearchMeter) -> UInt32? {
        guard sources != nil else {
            isDone = position >= index.records.count
            position += 1
            guard !isDone, !index.records[position - 1].isUnused else {
                meter.pass(uncharged: 1)
                return nil
            }
            meter.charge(2)
            return UInt32(position - 1)
        }
        meter.charge(4)
        guard let id = nextOfSources() else { return nil }
        let (word, bit): (Int, UInt64) = (Int(id / 64), 1 &<< UInt64(id % 64))
        guard visited[word] & bit == 0 else { return nil }
        visited[word] |= bit
        return id
    }

    private mutating func nextOfSources() -> UInt32? {
        if var current = run {
            let pair: SortedPairs.Pair? = current.postings.postings.next(&current.position)
            run?.position = current.position
            if let pair, pair.key <= current.lastKey { return pair.id }
            run = nil
        }
        position += 1
        switch sources?.last {
        case nil: isDone = true
        case .documents(let ids) where position <= ids.count: return ids[position - 1]
        case .terms(let set) where position <= set.ids.count:
            begin(set.field, UInt64(set.ids[position - 1])...UInt64(set.ids[position - 1]))
        case .keys(let field, let keys) where position == 1: begin(field, keys)
        case .documents, .terms, .keys:
            sources?.removeLast()
            position = 0
        }
        return nil
    }

    private mutating func begin(_ field: Int, _ keys: ClosedRange<UInt64>) {
        let postings: FieldIndex = index.fields[field]
        run = (postings, postings.postings.position(of: keys.lowerBound), keys.upperBound)
    }
}
