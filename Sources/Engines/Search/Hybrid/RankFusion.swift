// SPDX-License-Identifier: Apache-2.0

/// Combines the rows of one or more ``HybridRanker``s into one ranking, in slices.
final class RankFusion {
    private let plan: HybridPlan
    private let meter: SearchMeter
    /// The names under which rows show their combined score.
    private let scoreNames: [[UInt8]]
    private var (text, vectors, combined): (Ranking<Row>, Ranking<Row>, Ranking<Row>)
    private var highestTextScore: Double = 0
    private var rows: [Row] = []
    /// The positions in `rows` by key. Only looked up.
    private var positions: [[UInt8]: Int] = [:]

    /// Returns nil unless the request is an `FT.HYBRID`.
    init?(_ request: SearchRequest, _ meter: SearchMeter) {
        guard let plan = request.hybrid else { return nil }
        (self.plan, self.meter) = (plan, meter)
        let loaded: [[UInt8]] = request.columns.filter { $0.source == HybridPlan.scoreName }.map(
            \.name)
        let used: [[UInt8]] = request.plan?.inputs.filter { $0 == HybridPlan.scoreName } ?? []
        scoreNames = loaded + used + (plan.aliases.combined.map { [$0] } ?? [])
        text = Ranking(capacity: plan.window) { HitOrder.score.precedes($0.hit, $1.hit) }
        vectors = Ranking(capacity: plan.vectorWindow) {
            HitOrder.distance.precedes($0.hit, $1.hit)
        }
        // The best row is on top.
        combined = Ranking(capacity: .max) { HitOrder.score.precedes($1.hit, $0.hit) }
    }

    func discard(into garbage: inout Garbage) {
        text.discard(into: &garbage)
        vectors.discard(into: &garbage)
        combined.discard(into: &garbage)
        garbage.take(&rows)
    }

    func add(_ row: Row) throws {
        let isText: Bool = row.hit.sortValue == .null
        if isText { highestTextScore = max(highestTextScore, row.hit.score) }
        let dropped: Row? = isText ? text.offer(row) : vectors.offer(row)
        meter.charge(32)
        try meter.hold(row.byteCount - (dropped?.byteCount ?? 0))
    }

    /// Passes on the rows, the best first.
    /// - Returns: False if the slice has ended first.
    func finish(_ emit: (Row) throws -> Void) throws -> Bool {
        while text.count + vectors.count + rows.count + combined.count > 0 {
            guard try meter.beginStep() else { return false }
            meter.charge(64)
            if let row = text.popLast() {
                let score: Double = plan.scoring.normalized(
                    row.hit.score, highest: highestTextScore)
                credit(row, score: score, rank: text.count + 1, isVector: false)
            } else if let row = vectors.popLast() {
                credit(
                    row, score: row.hit.sortValue.number ?? 0, rank: vectors.count + 1,
                    isVector: true)
            } else if let row = rows.popLast() {
                positions[row.hit.key] = nil
                combined.offer(row)
            } else if var row = combined.popLast() {
                for name in scoreNames {
                    meter.charge(row.steps(toFind: name))
                    try meter.check()
                    row[name] = .number(row.hit.score)
                }
                try emit(row)
            }
        }
        return true
    }

    private func credit(_ row: Row, score: Double, rank: Int, isVector: Bool) {
        let position: Int = positions[row.hit.key] ?? rows.count
        if position == rows.count {
            rows.append(row)
            (positions[row.hit.key], rows[position].hit.score) = (position, 0)
        }
        let sum: Double =
            rows[position].hit.score + plan.share(ofScore: score, rank: rank, isVector: isVector)
        rows[position].hit.score = sum.isNaN ? 0 : sum
        meter.charge(row.fields.count + row.hit.key.count / 16)
        if let alias = isVector ? plan.aliases.vector : plan.aliases.text {
            rows[position][alias] = Value(score)
        }
    }
}
