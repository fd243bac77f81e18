// SPDX-License-Identifier: Apache-2.0

/// One query on one index, in slices. The index must not change until it has ended.
package final class SearchRun {
    package let meter: SearchMeter

    private let matcher: Matcher
    private let loader: RowLoader
    private let pipeline: Pipeline?
    private let page: Range<Int>?
    private let nearestCount: Int?
    /// The hits that are left to load, from the last to the first; nil while they are being found.
    private var hits: [Hit]?
    private var rows: [Row] = []

    /// - Parameter isPartial: True if the rows go into a ``PartialResult``. They are then neither paged nor aggregated.
    package init(_ request: SearchRequest, in index: SearchIndex, isPartial: Bool) throws {
        meter = SearchMeter(limit: request.stepLimit)
        _ = try meter.beginStep()
        let query: Query = try QueryParser.parse(request, for: index)
        meter.charge(200 + request.query.count + 16 * query.termSets.count)
        matcher = try Matcher(query, request, in: index, isPartial: isPartial, meter)
        loader = try RowLoader(request, query, index, meter)
        pipeline = isPartial ? nil : request.plan.map { [meter] in Pipeline($0, meter) }
        page = isPartial ? nil : request.page
        nearestCount = query.nearest?.count
    }

    /// The number of matches, once the run has ended.
    package var total: Int { matcher.total }

    /// The keys whose documents are needed next, in that order; nil in the middle of a document.
    package func upcomingKeys(atMost count: Int) -> [[UInt8]]? {
        guard !loader.isPaused else { return nil }
        guard let hits, loader.needsDocuments else { return [] }
        return hits.suffix(count).reversed().map(\.key)
    }

    /// Removes the rows that are complete.
    package func takeRows() -> [Row] {
        defer { rows = [] }
        return rows
    }

    /// The start of this run's ``PartialResult``, once it has ended.
    package func header(definition digest: UInt64) -> [UInt8] {
        PartialResult.header(definition: digest, total: total, nearestCount: nearestCount)
    }

    /// Runs one slice.
    /// - Parameters:
    ///   - steps: Its length. What is left of it remains.
    ///   - documentCount: The most documents that it may read.
    ///   - content: Returns the value of a key.
    /// - Returns: Whether the run has ended.
    package func proceed(_ steps: inout Int, documentCount: Int, content: ([UInt8]) -> Content?)
        throws -> Bool
    {
        meter.allow(steps)
        defer { steps = meter.stepsLeft }
        if hits == nil {
            guard var found = try matcher.proceed() else { return false }
            found.removeLast(min(found.count, page?.lowerBound ?? 0))
            hits = found
        }
        var left: Int = documentCount
        while loader.isPaused || hits?.isEmpty == false && pipeline?.isSatisfied != true {
            guard try meter.beginStep() else { return false }
            if !loader.isPaused, loader.needsDocuments {
                guard left > 0 else { return false }
                left -= 1
            }
            guard let row = try nextRow(content) else { return false }
            _ = try meter.beginStep()
            guard try pipeline?.accept(row, output: &rows) == nil else { continue }
            rows.append(row)
        }
        guard try pipeline?.finish(output: &rows) ?? true else { return false }
        try meter.check()
        return true
    }

    private func nextRow(_ content: ([UInt8]) -> Content?) throws -> Row? {
        guard !loader.isPaused, let hit = hits?.popLast() else { return try loader.resume() }
        meter.charge(40 + hit.key.count / 16)
        return try loader.load(hit, from: loader.needsDocuments ? content(hit.key) : nil)
    }
}
