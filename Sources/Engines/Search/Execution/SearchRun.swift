// SPDX-License-Identifier: Apache-2.0

/// Turns the matches of a query into the hits whose rows the result needs.
protocol MatchConsumer: AnyObject {
    /// The number of rows that there would be without a limit.
    var total: Int { get }
    /// Its memory, as far as the meter does not count it.
    var heldBytes: Int { get }

    func begin(with matches: DocumentSet)
    /// - Returns: The hits from the last to the first; nil if the slice has ended before that.
    func proceed(_ source: DocumentSource) throws -> [Hit]?
    /// The documents that it may read after the current one.
    func upcomingIDs(atMost count: Int) -> [Int]
    func discard(into garbage: inout Garbage)
}

/// One query on a fixed version of an index, in slices. The index may change between them.
package final class SearchRun {
    /// Where a query runs.
    package enum Mode {
        case local
        /// On all members. Its steps are the same everywhere, so it takes no shortcuts.
        case replicated
        /// In one group of a sharded cluster. The result is a ``PartialResult``.
        case partial
    }

    package let meter: SearchMeter

    private let version: IndexVersion
    private let request: SearchRequest
    private let queryBytes: Int
    private let nearestCount: Int?
    private var matcher: Matcher?
    private let consumer: any MatchConsumer
    private let loader: RowLoader
    private let groups: GroupTable?
    private let fusion: RankFusion?
    private var highestScore: Double = 0
    private let pipeline: Pipeline?
    private var partial: PartialResult.Writer?
    /// The hits that are left to load, from the last to the first; nil while they are being found.
    private var hits: [Hit]?
    /// The rows that were left out before the pipeline, because its limit would drop them.
    private var skippedCount: Int = 0
    /// The documents that the query may still read; nil for all.
    private var needed: DocumentSet?
    private var rows: [Row] = []

    package init(_ request: SearchRequest, in version: IndexVersion, _ mode: Mode) throws {
        let meter: SearchMeter = SearchMeter(
            limit: request.stepLimit, isReplicated: mode == .replicated)
        _ = try meter.beginStep()
        guard request.rules == .release3 || request.parsingSteps <= SearchLimits.unslicedSteps / 2
        else {
            throw SearchError(limit: "the query's parameters expand to too much text")
        }
        var query: Query = try QueryParser.parse(request, for: version)
        meter.charge(200 + request.query.count + 16 * query.termSets.count)
        queryBytes = 512 * query.termSets.count
        (self.version, self.request, self.meter) = (version, request, meter)
        let hybrid: HybridRanker? = try request.hybrid.map {
            try HybridRanker($0, &query, request, in: version, meter)
        }
        fusion = mode == .partial ? nil : RankFusion(request, meter)
        (nearestCount, matcher) = (query.nearest?.count, Matcher(query, in: version, meter))
        // The nodes of release 0.3.0 expect all rows of an aggregation.
        let mayStream: Bool = mode == .local || mode == .partial && request.rules == .current
        let plan: StreamingPlan? =
            mayStream && nearestCount == nil ? request.streamingPlan : nil
        let keepsAll: Bool = request.isAggregation || mode == .partial && nearestCount != nil
        let ranker: Ranker = try Ranker(
            query, request,
            capacity: plan?.capacity
                ?? (keepsAll ? .max : request.page.isEmpty ? 0 : request.page.upperBound),
            in: version, meter)
        loader = try RowLoader(request, query, version, meter)
        groups = plan?.grouping.map { GroupTable($0, version.index.hash, meter) }
        if let plan, plan.needsRows {
            consumer = RowStream(plan, groups, request, query, loader, version, meter)
        } else {
            consumer = hybrid ?? ranker
        }
        partial = mode == .partial ? PartialResult.Writer() : nil
        pipeline =
            mode == .partial
            ? nil
            : plan?.finalPipeline(request.rules, meter)
                ?? request.plan.map { Pipeline($0.steps, request.rules, meter) }
        if groups != nil { partial?.append(version.index.hash.secret) }
    }

    package func discard(into garbage: inout Garbage) {
        consumer.discard(into: &garbage)
        groups?.discard(into: &garbage)
        fusion?.discard(into: &garbage)
        pipeline?.discard(into: &garbage)
        if var rest = hits.take() { garbage.take(&rest) }
    }

    /// The number that starts the reply, once the run has ended.
    package var total: Int {
        pipeline?.total(withCount: request.hasCount, skipped: skippedCount) ?? consumer.total
    }

    /// The memory of its conditions, rows and groups.
    package var heldBytes: Int { queryBytes + meter.heldBytes + consumer.heldBytes + partialBytes }
    package var partialBytes: Int { partial?.bytes.count ?? 0 }

    /// Whether it may still read the document that a key has had since the query began.
    package func mayRead(_ key: [UInt8]) -> Bool {
        guard loader.needsDocuments || request.sort != nil else { return false }
        // The index drops a key that is due, and may reuse its id, before the store purges the key.
        guard let id = version.index.id(of: key).map(Int.init) else { return true }
        return version.changed.contains(id) || (needed ?? version.documents).contains(id)
    }

    /// The keys of the documents that it is likely to read next, in that order.
    package func upcomingKeys(atMost count: Int) -> [[UInt8]] {
        hits?.suffix(count).reversed().map(\.key)
            ?? consumer.upcomingIDs(atMost: count).map { version[$0].key.array }
    }

    /// Removes the rows that are complete.
    package func takeRows() -> [Row] { exchange(&rows, with: []) }

    /// Removes the ``PartialResult`` of a run that has ended; nil in the other modes.
    package func takePartialResult(definition digest: UInt64) -> [UInt8]? {
        partial?.finish(
            PartialResult.Header(definition: digest, total: total, nearestCount: nearestCount))
    }

    /// Runs one slice.
    /// - Parameter steps: Its length. What is left of it remains.
    /// - Returns: Whether the run has ended.
    package func proceed(_ steps: inout Int, _ source: DocumentSource) throws -> Bool {
        meter.allow(steps)
        defer { steps = meter.stepsLeft }
        guard try hits != nil || findHits(source) else { return false }
        while let hit = hits?.last, request.hasCount || pipeline?.isSatisfied != true {
            guard try meter.beginStep(), let row = try loader.load(hit, source) else {
                return false
            }
            hits?.removeLast()
            _ = try meter.beginStep()
            try fusion?.add(row) ?? emit(row.normalized(for: request, highest: highestScore))
        }
        guard try fusion?.finish(emit) ?? true else { return false }
        if let groups {
            let isDone: Bool =
                partial == nil ? try groups.finish(emit) : try groups.export { partial?.append($0) }
            guard isDone else { return false }
        }
        guard try pipeline?.finish(output: &rows) ?? true else { return false }
        try meter.check()
        return true
    }

    private func findHits(_ source: DocumentSource) throws -> Bool {
        if let finder = matcher {
            guard let matches = try finder.proceed() else { return false }
            consumer.begin(with: matches)
            (matcher, needed) = (nil, request.isHybrid ? nil : matches)
        }
        guard var found = try consumer.proceed(source) else { return false }
        if groups == nil {
            skippedCount = consumer.total - found.count
        } else {
            needed = DocumentSet()
        }
        if partial == nil { found.removeLast(min(found.count, request.page.lowerBound)) }
        if request.scoring == .bm25ByHighest {
            let highest: Double = (consumer as? Ranker)?.highestScore ?? 0
            if partial?.append(highest.bitPattern) == nil { highestScore = highest }
        }
        hits = found
        return true
    }

    private func emit(_ row: Row) throws {
        if let pipeline { return try pipeline.accept(row, output: &rows) }
        if partial?.append(row) == nil { rows.append(row) }
    }
}
