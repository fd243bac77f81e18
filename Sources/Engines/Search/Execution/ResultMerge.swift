// SPDX-License-Identifier: Apache-2.0

/// Combines the ``PartialResult``s of all groups, in slices.
package final class ResultMerge {
    /// The groups have searched different versions of an index.
    package struct DefinitionsDiffer: Error { package init() {} }

    private let request: SearchRequest
    private let meter: SearchMeter = SearchMeter(limit: SearchLimits.steps, isReplicated: false)
    private var readers: [PartialResult.Reader]
    private let groups: GroupTable?
    private let fusion: RankFusion?
    private var highestScore: Double = 0
    private let pipeline: Pipeline?
    /// The rankings that the rows have yet to pass: that of `KNN`, if there is one, and the final one.
    private var rankings: [Ranking<Row>] = []
    /// The output of the last ranking that was passed, from its last row to its first.
    private var sorted: [Row] = []
    private var (matchCount, passedCount): (Int, Int) = (0, 0)
    private var rows: [Row] = []

    package init(_ parts: [ArraySlice<UInt8>], for request: SearchRequest) throws {
        var all: [PartialResult.Reader] = parts.map { PartialResult.Reader(bytes: $0) }
        let headers: [PartialResult.Header] = try all.indices.map { try all[$0].header() }
        guard headers.allSatisfy({ $0.definition == headers[0].definition }) else {
            throw DefinitionsDiffer()
        }
        let nearestCount: Int? = headers.first?.nearestCount
        let plan: StreamingPlan? =
            request.rules == .current && nearestCount == nil
            ? request.streamingPlan : nil
        let secret: UInt64 =
            plan?.grouping == nil ? 0 : try all.indices.map { try all[$0].word() }.first ?? 0
        for index in all.indices where request.scoring == .bm25ByHighest {
            let highest: Double = Double(bitPattern: try all[index].word())
            // With `KNN`, only the rows that are the nearest of all groups count.
            if nearestCount == nil { highestScore = max(highestScore, highest) }
        }
        fusion = RankFusion(request, meter)
        (self.request, readers) = (request, all)
        groups = plan?.grouping.map { [meter] in GroupTable($0, KeyedHash(secret: secret), meter) }
        pipeline = request.plan.map { [meter] in
            plan?.finalPipeline(request.rules, meter) ?? Pipeline($0.steps, request.rules, meter)
        }
        matchCount = min(nearestCount ?? .max, headers.reduce(0) { $0 + $1.total })
        if let nearestCount {
            rankings.append(
                Ranking(capacity: nearestCount) { HitOrder.distance.precedes($0.hit, $1.hit) })
        }
        let order: HitOrder = HitOrder(request, hasNearest: nearestCount != nil)
        rankings.append(
            Ranking(capacity: request.isAggregation ? .max : request.page.upperBound) {
                order.precedes($0.hit, $1.hit)
            })
    }

    /// The number that starts the reply, once the merge has ended.
    package var total: Int {
        pipeline?.total(
            withCount: request.hasCount,
            skipped: groups == nil && fusion == nil ? matchCount - passedCount : 0)
            ?? matchCount
    }

    /// Removes the rows that are complete.
    package func takeRows() -> [Row] { exchange(&rows, with: []) }

    /// See ``SearchRun/proceed(_:_:)``.
    package func proceed(_ steps: inout Int) throws -> Bool {
        meter.allow(steps)
        defer { steps = meter.stepsLeft }
        while !readers.isEmpty {
            guard try meter.beginStep() else { return false }
            try readNext()
        }
        while !sorted.isEmpty || !rankings.isEmpty {
            guard try meter.beginStep() else { return false }
            guard let row = sorted.popLast() else {
                guard let output = try rankings[0].drain(meter) else { return false }
                sorted = output
                rankings.removeFirst()
                continue
            }
            try meter.hold(-row.byteCount)
            if rankings.isEmpty {
                try emit(row.normalized(for: request, highest: highestScore))
            } else {
                try rank(row)
            }
        }
        guard try fusion?.finish(emit) ?? true else { return false }
        guard try groups?.finish(emit) ?? true, try pipeline?.finish(output: &rows) ?? true else {
            return false
        }
        try meter.check()
        return true
    }

    private func readNext() throws {
        let before: Int = readers[0].bytes.count
        guard before > 0 else { return readers.removeFirst(1) }
        if let groups {
            try groups.merge(try readers[0].groupPart())
        } else {
            try rank(try readers[0].row())
        }
        meter.pass(uncharged: 16 + (before - readers[0].bytes.count) / 32)
    }

    private func rank(_ row: Row) throws {
        if let fusion { return try fusion.add(row) }
        if rankings.count == 1 { highestScore = max(highestScore, row.hit.score) }
        meter.pass(uncharged: 2 * rankings[0].steps)
        try meter.hold(row.byteCount - (rankings[0].offer(row)?.byteCount ?? 0))
    }

    private func emit(_ row: Row) throws {
        meter.pass(uncharged: 16)
        passedCount += 1
        if let pipeline { return try pipeline.accept(row, output: &rows) }
        if passedCount > request.page.lowerBound { rows.append(row) }
    }
}
