// SPDX-License-Identifier: Apache-2.0

/// Runs a ``StreamingPlan`` over the matches of a query. It reads only the properties that those steps use, from the index if it can.
final class RowStream: MatchConsumer {
    private typealias Choice = (hit: Hit, keys: [Value])

    private(set) var total: Int = 0

    private let plan: StreamingPlan
    private let groups: GroupTable?
    private let version: IndexVersion
    private let meter: SearchMeter
    private let condition: Condition
    private let evaluator: Evaluator?
    private let loader: RowLoader
    private let outputs: [[UInt8]]
    /// Set if all outputs are tags or numbers of the schema, and no expression precedes them.
    private let indexedOutputs: [IndexedValue]?
    /// True if the filters need not run for a row that comes too late for the limit.
    private let skipsLateRows: Bool
    private var (documents, nextID): (DocumentSet, Int) = (DocumentSet(), 0)
    /// The outputs of the current row.
    private var values: [Value]
    /// Its score, once that is known.
    private var score: Double?
    private var ranking: Ranking<Choice>
    private var hits: [Hit] = []

    init(
        _ plan: StreamingPlan, _ groups: GroupTable?, _ request: SearchRequest, _ query: Query,
        _ wholeRows: RowLoader, _ version: IndexVersion, _ meter: SearchMeter
    ) {
        (self.plan, self.groups, self.version, self.meter) = (plan, groups, version, meter)
        (condition, outputs) = (query.condition, plan.outputs)
        evaluator =
            request.hasScores
            ? Evaluator(version, scorer: Scorer(request.scoring, version), meter) : nil
        loader = RowLoader(plan.inputs, of: wholeRows)
        let indexed: [IndexedValue] = outputs.compactMap(wholeRows.indexedValue)
        indexedOutputs = plan.expressions.isEmpty && indexed.count == outputs.count ? indexed : nil
        skipsLateRows = plan.sortKeys.isEmpty && !request.hasCount
        values = outputs.map { _ in .null }
        ranking = Ranking(capacity: plan.capacity) {
            $0.keys.precede($1.keys, by: plan.sortKeys)
                ?? HitOrder.lastChange.precedes($0.hit, $1.hit)
        }
    }

    var heldBytes: Int { 0 }

    func begin(with matches: DocumentSet) { documents = matches }

    func upcomingIDs(atMost count: Int) -> [Int] { documents.ids(from: nextID, atMost: count) }

    func discard(into garbage: inout Garbage) {
        ranking.discard(into: &garbage)
        garbage.take(&hits)
    }

    func proceed(_ source: DocumentSource) throws -> [Hit]? {
        while let id = documents.first(from: nextID) {
            guard try meter.beginStep(), try take(id, source) else { return nil }
            (nextID, score) = (id + 1, nil)
        }
        while try meter.beginStep() {
            meter.pass(uncharged: 2 * ranking.steps)
            guard let choice = ranking.popLast() else { return exchange(&hits, with: []) }
            try meter.hold(-Self.byteCount(of: choice))
            hits.append(choice.hit)
        }
        return nil
    }

    /// - Returns: False if the slice has ended within the document.
    private func take(_ id: Int, _ source: DocumentSource) throws -> Bool {
        let record: Record = version[id]
        version.prefetch(after: id)
        meter.charge(2 + values.count)
        if skipsLateRows, ranking.isFull, ranking.last?.hit.revision ?? 0 < record.revision {
            return true
        }
        if let evaluator, score == nil {
            let sum: Double? = evaluator.score(condition, record, id: id)
            guard !evaluator.isPaused else { return false }
            score = evaluator.scorer?.finish(sum ?? 0, for: record, meter)
        }
        if !readIndexedOutputs(of: record) {
            guard var row = try loader.load(hit(id, record), source) else { return false }
            guard try transform(&row) else { return true }
            for index in outputs.indices {
                meter.charge(row.steps(toFind: outputs[index]))
                values[index] = row[outputs[index]]
            }
        }
        total += 1
        if let groups, !plan.expressions.isEmpty, values.contains(where: \.isList) {
            try values.forEachCombination(ofFirst: plan.grouping?.names.count ?? 0, meter) {
                try groups.add($0, BorrowedRank(revision: record.revision, key: record.key))
            }
        } else if let groups {
            try groups.add(values, BorrowedRank(revision: record.revision, key: record.key))
        } else if !ranking.isFull || ranking.last?.keys.precede(values, by: plan.sortKeys) != true {
            var choice: Choice = (hit(id, record), values)
            choice.hit.key = record.key.array
            let bytes: Int = Self.byteCount(of: choice)
            meter.pass(uncharged: (4 + ranking.steps) * (1 + bytes / 256))
            try meter.hold(bytes - (ranking.offer(choice).map(Self.byteCount) ?? 0))
        }
        return true
    }

    @inline(__always)
    private func readIndexedOutputs(of record: Record) -> Bool {
        guard let indexedOutputs else { return false }
        for index in indexedOutputs.indices {
            guard let value = indexedOutputs[index].read(from: record) else { return false }
            values[index] = value
        }
        return true
    }

    private func hit(_ id: Int, _ record: Record) -> Hit {
        Hit(score: score ?? 0, id: UInt32(id), revision: record.revision)
    }

    /// - Returns: False if a filter drops the row.
    private func transform(_ row: inout Row) throws -> Bool {
        _ = try meter.beginStep()
        for (expression, name) in plan.expressions {
            meter.charge(4 + row.steps(toFind: name ?? []))
            let value: Value = try expression.value(in: row, meter)
            if let name { row[name] = value } else if !value.isTrue { return false }
        }
        return true
    }

    private static func byteCount(of choice: Choice) -> Int {
        choice.keys.reduce(160 + choice.hit.key.count) { $0 + 24 + $1.byteCount }
    }
}

extension [Value] {
    /// - Returns: nil if all values are equal.
    @inline(__always)
    func precede(_ others: [Value], by keys: [(name: [UInt8], isDescending: Bool)]) -> Bool? {
        for index in keys.indices {
            if let result = self[index].precedes(
                others[index], isDescending: keys[index].isDescending)
            {
                return result
            }
        }
        return nil
    }
}
