// SPDX-License-Identifier: Apache-2.0

/// Keeps the first hits of a query by score, distance, `SORTBY` or last change, and sorts them, in slices.
final class Ranker: MatchConsumer {
    /// All matches, or those that `KNN` has kept.
    private(set) var total: Int = 0
    /// The highest score among these, if the scorer needs it.
    private(set) var highestScore: Double = 0

    private let version: IndexVersion
    private let query: Query
    private let evaluator: Evaluator
    private let meter: SearchMeter
    private let finalOrder: (order: HitOrder, capacity: Int)
    private let sortKey: SortKey?
    /// Set until the nearest documents are known. These are then ranked again, in the final order.
    private var nearest: VectorQuery?
    private var order: HitOrder
    private var ranking: Ranking<Hit>
    private var shortlist: (any Shortlist)?
    /// The documents that have not been offered, from `nextID` on.
    private var (documents, nextID): (DocumentSet, Int) = (DocumentSet(), 0)
    private var unordered: [Hit] = []
    /// A hit whose sort value is being read from its document.
    private var loading: Hit?
    /// A document whose scoring has paused.
    private var scoring: Int?
    /// The most memory that one hit has needed.
    private var hitBytes: Int = 0

    /// - Parameter capacity: The number of hits that the result needs.
    init(
        _ query: Query, _ request: SearchRequest, capacity: Int, in version: IndexVersion,
        _ meter: SearchMeter
    ) throws {
        (self.version, self.query, self.meter) = (version, query, meter)
        finalOrder = (HitOrder(request, hasNearest: query.nearest != nil), capacity)
        let needsScores: Bool = capacity > 0 && (request.hasScores || finalOrder.order == .score)
        evaluator = Evaluator(
            version, scorer: needsScores ? Scorer(request.scoring, version) : nil, meter)
        sortKey = try request.sort.map { try SortKey($0.field, query, version, meter) }
        nearest = query.nearest?.to
        order = nearest == nil ? finalOrder.order : .distance
        ranking = Ranking(capacity: query.nearest?.count ?? capacity, by: order.precedes)
    }

    func begin(with matches: DocumentSet) {
        documents = matches
        guard !meter.isReplicated else { return }
        total = matches.count
        if ranking.capacity == 0 { documents = DocumentSet() }
        guard ranking.capacity < documents.count / 2 else { return }
        switch order {
        case .distance: shortlist = nearest.flatMap { NearestShortlist($0, total, version) }
        case .score, .lastChange:
            shortlist = ScoreShortlist(
                query.condition, order == .score ? evaluator.scorer : nil, total, version)
        case .value(let isDescending):
            // A walk in the order of the field passes this many documents for each hit.
            guard let field = sortKey?.numericField, evaluator.scorer?.scoring != .bm25ByHighest,
                version.documents.count / total * ranking.capacity < 4 * total
            else { return }
            shortlist = NumberShortlist(version.index.fields[field], isDescending: isDescending)
        }
    }

    var heldBytes: Int { ranking.count * hitBytes }

    func upcomingIDs(atMost count: Int) -> [Int] { documents.ids(from: nextID, atMost: count) }

    func discard(into garbage: inout Garbage) {
        ranking.discard(into: &garbage)
        garbage.take(&unordered)
    }

    func proceed(_ source: DocumentSource) throws -> [Hit]? {
        while try meter.beginStep() {
            if var hit = loading {
                guard let value = try sortKey?.load(hit, source) else { return nil }
                (hit.sortValue, loading) = (value, nil)
                try offer(hit, version[Int(hit.id)])
            } else if let id = scoring.take() {
                try consider(id)
            } else if let shortlist {
                try follow(shortlist)
            } else if let id = documents.first(from: nextID) {
                nextID = id + 1
                version.prefetch(after: id)
                try consider(id)
            } else if let hit = unordered.popLast() {
                meter.charge(4 + ranking.steps)
                try offerInFinalOrder(hit, version[Int(hit.id)])
            } else {
                documents = DocumentSet()
                guard let hits = try ranking.drain(meter) else { return nil }
                guard nearest.take() != nil else { return hits }
                (unordered, total, order) = (hits, hits.count, finalOrder.order)
                ranking = Ranking(capacity: finalOrder.capacity, by: order.precedes)
            }
        }
        return nil
    }

    private func follow(_ list: any Shortlist) throws {
        switch list.next(among: documents, before: ranking.isFull ? ranking.last : nil, meter) {
        case .searching: break
        case .found(let id):
            documents.remove(id)
            try consider(id)
        case .exhausted: shortlist = nil
        case .complete:
            // The shortlist has followed the current index, which says nothing about the old values of these.
            documents.keep(version.changed.word)
            shortlist = nil
        }
    }

    private func consider(_ id: Int) throws {
        let record: Record = version[id]
        var hit: Hit = Hit(id: UInt32(id), revision: record.revision)
        meter.pass(uncharged: 2)
        if meter.isReplicated || evaluator.scorer != nil {
            let found: Double? = evaluator.score(query.condition, record, id: id)
            guard !evaluator.isPaused else { return scoring = id }
            guard let sum = found else { return }
            hit.score = evaluator.scorer?.finish(sum, for: record, meter) ?? 0
        }
        if meter.isReplicated { total += 1 }
        guard let nearest else { return try offerInFinalOrder(hit, record) }
        guard let distance = nearest.distance(to: record, meter) else { return }
        hit.distance = distance
        try offer(hit, record)
    }

    @inline(__always)
    private func offerInFinalOrder(_ unsorted: Hit, _ record: Record) throws {
        highestScore = max(highestScore, unsorted.score)
        guard let sortKey else { return try offer(unsorted, record) }
        guard let value = sortKey.value(in: record) else {
            let last: Value =
                meter.isReplicated || !ranking.isFull ? .null : ranking.last?.sortValue ?? .null
            if !sortKey.follows(last, in: record, isDescending: order == .value(isDescending: true))
            {
                loading = unsorted
            }
            return
        }
        var hit: Hit = unsorted
        hit.sortValue = value
        try offer(hit, record)
    }

    private func offer(_ keyless: Hit, _ record: Record) throws {
        let key: RawBytes = record.key
        let isReordering: Bool = query.nearest != nil && nearest == nil
        if !isReordering { meter.charge(2 + key.count / 64) }
        // The largest hit bounds the memory, kept or not. The error is that of the limit on work, because members may reach the
        // limits in different orders.
        hitBytes = max(hitBytes, 96 + key.count + keyless.sortValue.byteCount)
        let count: Int = isReordering ? total : ranking.count + (ranking.isFull ? 0 : 1)
        guard count <= SearchLimits.results, count * hitBytes <= SearchLimits.heldBytes else {
            throw SearchError.tooMuchWork
        }
        if ranking.isFull {
            guard let last = ranking.last, order.precedesWithoutKey(keyless, last) != false else {
                return
            }
        }
        // Whether a hit enters the heap depends on the order of the document ids, so that work is not charged.
        meter.pass(uncharged: 4 + ranking.steps)
        var hit: Hit = keyless
        hit.key = key.array
        ranking.offer(hit)
    }
}
