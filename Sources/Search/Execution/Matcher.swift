// SPDX-License-Identifier: Apache-2.0

/// Finds and sorts the hits of a query, in slices. It needs only the index.
final class Matcher {
    private enum Stage {
        case expanding(next: Int)
        case matching
        /// The nearest documents are sorted by distance, and then offered in the final order.
        case sortingNearest
        case reordering
        case sorting
    }

    /// All matches, or those that `KNN` has kept.
    private(set) var total: Int = 0

    private let index: SearchIndex
    private let query: Query
    private let evaluator: Evaluator
    private let meter: SearchMeter
    private let order: HitOrder
    private let sortValue: ((Record) -> Value)?
    /// The most hits that may be kept, where dropping further ones would be wrong.
    private let limit: Int
    private var stage: Stage = .expanding(next: 0)
    private var candidates: Candidates?
    private var nearest: Ranking<Hit>?
    private var unordered: [Hit] = []
    private var ranking: Ranking<Hit>
    /// The most memory that one hit has needed.
    private var hitBytes: Int = 0

    /// - Parameter isPartial: Whether the hits will be merged with those of other indexes.
    init(
        _ query: Query, _ request: SearchRequest, in index: SearchIndex, isPartial: Bool,
        _ meter: SearchMeter
    ) throws {
        let order: HitOrder = HitOrder(request, hasNearest: query.nearest != nil)
        (self.index, self.query, self.meter, self.order) = (index, query, meter, order)
        let keepsAll: Bool = request.isAggregation || isPartial && query.nearest != nil
        let capacity: Int = keepsAll ? .max : request.page.isEmpty ? 0 : request.page.upperBound
        let needsScores: Bool = capacity > 0 && (request.hasScores || order == .score)
        evaluator = Evaluator(
            definition: index.definition,
            scorer: needsScores ? Scorer(request.scoring, index) : nil,
            meter: meter)
        limit = isPartial ? SearchLimits.mergedResults : SearchLimits.results
        ranking = Ranking(capacity: capacity, by: order.precedes)
        nearest = query.nearest.map { Ranking(capacity: $0.count, by: HitOrder.distance.precedes) }
        sortValue = try request.sort.map { try Self.reader(of: $0.field, query, index, meter) }
    }

    /// - Returns: The hits from the last to the first; nil if the slice has ended before that.
    func proceed() throws -> [Hit]? {
        while try meter.beginStep() {
            switch stage {
            case .expanding(let next) where next < query.termSets.count:
                let set: TermSet = query.termSets[next]
                guard try set.expand(in: index.fields[set.field], meter) else { return nil }
                stage = .expanding(next: next + 1)
            case .expanding:
                candidates = Candidates(for: query.condition, in: index)
                stage = .matching
            case .matching:
                guard try match() else { return nil }
                stage = nearest == nil ? .sorting : .sortingNearest
            case .sortingNearest:
                guard let hits = try nearest?.drain(meter) else { return nil }
                (unordered, total, stage) = (hits, hits.count, .reordering)
            case .reordering:
                guard var hit = unordered.popLast() else {
                    stage = .sorting
                    continue
                }
                meter.charge(4 + ranking.steps)
                hit.sortValue = sortValue?(index.records[Int(hit.id)]) ?? .null
                try reserve(hit, count: total)
                ranking.offer(hit)
            case .sorting: return try ranking.drain(meter)
            }
        }
        return nil
    }

    /// - Returns: False if the slice has ended first.
    private func match() throws -> Bool {
        guard var rest = candidates else { return true }
        candidates = nil
        defer { candidates = rest }
        while !rest.isDone {
            guard try meter.beginStep() else { return false }
            guard let id = rest.next(meter) else { continue }
            let record: Record = index.records[Int(id)]
            guard let sum = evaluator.score(query.condition, record, id: id) else { continue }
            var hit: Hit = Hit(id: id, revision: record.revision)
            hit.score = evaluator.scorer?.finish(sum, for: record, meter) ?? 0
            if let vector = query.nearest?.to {
                guard let distance = vector.distance(to: record, meter) else { continue }
                hit.distance = distance
                try withNearest { try offer(hit, record, to: &$0, .distance) }
            } else {
                total += 1
                hit.sortValue = sortValue?(record) ?? .null
                try offer(hit, record, to: &ranking, order)
            }
        }
        return true
    }

    @inline(__always)
    private func withNearest(_ body: (inout Ranking<Hit>) throws -> Void) rethrows {
        guard var ranking = nearest.take() else { return }
        defer { nearest = ranking }
        try body(&ranking)
    }

    @inline(__always)
    private func offer(
        _ keyless: Hit, _ record: Record, to ranking: inout Ranking<Hit>, _ order: HitOrder
    ) throws {
        // Whether a hit enters the heap depends on the order of the document ids, so that work is not charged.
        let keyBytes: Int = Int(record.words[index.fields.count + 2])
        meter.charge(2 + keyBytes / 64)
        try reserve(keyless, keyBytes: keyBytes, count: ranking.count + (ranking.isFull ? 0 : 1))
        if ranking.isFull {
            guard let last = ranking.last, order.precedesWithoutKey(keyless, last) != false else {
                return
            }
        }
        meter.pass(uncharged: 4 + ranking.steps)
        var hit: Hit = keyless
        hit.key = record.key(fieldCount: index.fields.count)
        ranking.offer(hit)
    }

    /// Bounds the memory by the largest hit, kept or not. Its errors are those of the limit on work, because members may
    /// reach the limits in different orders.
    @inline(__always)
    private func reserve(_ hit: Hit, keyBytes: Int? = nil, count: Int) throws {
        hitBytes = max(hitBytes, 96 + (keyBytes ?? hit.key.count) + hit.sortValue.byteCount)
        guard count <= limit, count * hitBytes <= SearchLimits.heldBytes else {
            throw SearchError.tooMuchWork
        }
    }

    private static func reader(
        of name: [UInt8], _ query: Query, _ index: SearchIndex, _ meter: SearchMeter
    ) throws -> (Record) -> Value {
        if let vector = query.vector(named: name) {
            return { vector.distance(to: $0, meter).map(Value.number) ?? .null }
        }
        guard let number = index.definition.number(of: name) else {
            throw SearchError("Property \(name.quoted) not loaded nor in schema")
        }
        let field: Field = index.definition.fields[number]
        if case .vector = field.kind { throw SearchError("SORTBY cannot use a VECTOR field") }
        return { record in
            let words: Range<Int> = record.range(of: number)
            guard !words.isEmpty else { return .null }
            guard field.isText || field.isTag else {
                return .number(record.number(at: words.lowerBound + (field.isNumeric ? 0 : 2)))
            }
            let sequence: Range<Int> = record.sequence(of: number)
            let first: UInt32 = record.words[sequence.lowerBound]
            let text: [UInt8] =
                field.sortBytes > 0
                ? record.bytes(at: field.isText ? sequence.upperBound : sequence.lowerBound + 1)
                : first == Record.gap ? [] : index.fields[number].terms[Int(first)]
            meter.charge(4 + text.count / 16)
            return .text(text)
        }
    }
}
