// SPDX-License-Identifier: Apache-2.0

/// Passes rows through the steps of an aggregation. Groupings and sorts hold them back until the input has ended.
final class Pipeline {
    private typealias SortedRow = (row: Row, keys: [Value], number: Int)

    /// The state of one step.
    private final class Stage {
        let step: AggregationPlan.Step
        var rowCount: Int = 0
        /// The groups in the order of their first rows.
        var groups: [(keys: [Value], states: [Reducer.State])] = []
        var groupNumbers: GroupNumbers = GroupNumbers()
        var ranking: Ranking<SortedRow>?
        var sorted: [SortedRow] = []
        var emittedCount: Int = 0

        init(_ step: AggregationPlan.Step) { self.step = step }
    }

    private let stages: [Stage]
    private let expandsLists: Bool
    private let meter: SearchMeter
    /// The stages before this one have passed on all their rows.
    private var finishedCount: Int = 0
    private var outputCount: Int = 0

    /// - Parameter isInputOrdered: False if the first step is a sort, and has to order equal rows by their hits.
    init(
        _ steps: [AggregationPlan.Step], _ rules: SearchRules, isInputOrdered: Bool = true,
        _ meter: SearchMeter
    ) {
        expandsLists = rules != .release3
        (stages, self.meter) = (steps.map(Stage.init), meter)
        for stage in stages {
            guard case .sort(let keys, let limit) = stage.step else { continue }
            let isOrdered: Bool = isInputOrdered || stage !== stages.first
            stage.ranking = Ranking(capacity: limit) {
                $0.keys.precede($1.keys, by: keys)
                    ?? (isOrdered
                        ? $0.number < $1.number
                        : Self.precedes(group: $0.row, $1.row))
            }
        }
    }

    /// Groups are in the order of their first rows. Those that one row has started with a list are in the order of their keys.
    private static func precedes(group a: Row, _ b: Row) -> Bool {
        guard a.hit.key == b.hit.key else { return HitOrder.lastChange.precedes(a.hit, b.hit) }
        return zip(a.fields, b.fields).lazy.compactMap { $0.value.precedes($1.value) }.first == true
    }

    /// The number that starts the reply: that of its rows, or with `WITHCOUNT` that of the rows before the limit.
    /// - Parameter skipped: The rows that the first sort or limit would have dropped, and that were not passed in.
    func total(withCount: Bool, skipped: Int) -> Int {
        var (limited, unseen): (Int?, Int) = (nil, skipped)
        for stage in stages where withCount {
            switch stage.step {
            case .apply, .filter, .sort(_, limit: .max): break
            case .group: (limited, unseen) = (nil, 0)
            case .sort, .page: limited = limited ?? stage.rowCount + unseen
            }
        }
        return limited ?? outputCount
    }

    func discard(into garbage: inout Garbage) {
        for stage in stages {
            stage.ranking?.discard(into: &garbage)
            garbage.take(&stage.sorted)
            garbage.take(&stage.groups)
        }
    }

    /// True if further rows cannot change the result.
    var isSatisfied: Bool {
        for stage in stages {
            switch stage.step {
            case .apply, .filter: continue
            case .group, .sort: return false
            case .page(let offset, let count): if stage.rowCount - offset >= count { return true }
            }
        }
        return false
    }

    func accept(_ row: Row, output: inout [Row]) throws { try pass(row, from: 0, output: &output) }

    /// Passes on the rows that are held back.
    /// - Returns: False if the slice has ended first.
    func finish(output: inout [Row]) throws -> Bool {
        while finishedCount < stages.count {
            let stage: Stage = stages[finishedCount]
            if stage.ranking != nil {
                guard let sorted = try stage.ranking?.drain(meter) else { return false }
                (stage.sorted, stage.ranking) = (sorted, nil)
            }
            guard try meter.beginStep() else { return false }
            if let row = stage.sorted.popLast()?.row ?? nextGroup(of: stage) {
                try pass(row, from: finishedCount + 1, output: &output)
            } else {
                finishedCount += 1
            }
        }
        return true
    }

    private func pass(_ input: Row, from start: Int, output: inout [Row]) throws {
        var row: Row = input
        for stage in stages[start...] {
            meter.charge(4 + row.fields.count)
            try meter.check()
            stage.rowCount += 1
            switch stage.step {
            case .apply(let expression, let name):
                meter.charge(row.steps(toFind: name))
                row[name] = try expression.value(in: row, meter)
            case .filter(let expression):
                guard try expression.value(in: row, meter).isTrue else { return }
            case .page(let offset, let count):
                guard stage.rowCount > offset, stage.rowCount - offset <= count else { return }
            case .group(let names, let reducers):
                let keys: [Value] = names.map { row[$0] }
                guard expandsLists, keys.contains(where: \.isList) else {
                    return try add(row, toGroupOf: names, keys, reducers, in: stage)
                }
                return try keys.forEachCombination(ofFirst: keys.count, meter) {
                    try add(row, toGroupOf: names, $0, reducers, in: stage)
                }
            case .sort(let keys, _):
                let values: [Value] = keys.map { row[$0.name] }
                meter.charge(keys.reduce(0) { $0 + row.steps(toFind: $1.name) })
                let steps: Int = stage.ranking?.steps ?? 0
                meter.charge(steps * values.reduce(1) { $0 + 1 + $1.byteCount / 256 })
                let dropped: Int =
                    stage.ranking?.isFull == true ? stage.ranking?.last?.row.byteCount ?? 0 : 0
                let old: Int? = dropped > 0 ? stage.ranking?.last?.number : nil
                stage.ranking?.offer((row, values, stage.rowCount))
                let isKept: Bool = old == nil || stage.ranking?.last?.number != old
                return try meter.hold(isKept ? row.byteCount - dropped : 0)
            }
        }
        meter.charge(row.byteCount / 32)
        try meter.hold(row.byteCount)
        output.append(row)
        outputCount += 1
    }

    private func add(
        _ row: Row, toGroupOf names: [[UInt8]], _ keys: [Value], _ reducers: [Reducer],
        in stage: Stage
    )
        throws
    {
        let bytes: Int = keys.reduce(0) { $0 + 48 + $1.byteCount }
        meter.charge(names.reduce(16 + bytes / 16) { $0 + row.steps(toFind: $1) })
        try meter.check()
        let normalized: [Value] = keys.map(\.normalized)
        let number: Int = stage.groupNumbers[normalized] ?? stage.groups.count
        if number == stage.groups.count {
            try meter.hold(192 + bytes + 48 * reducers.count)
            stage.groupNumbers[normalized] = number
            stage.groups.append((keys, reducers.map { _ in Reducer.State() }))
        }
        for (index, reducer) in reducers.enumerated() {
            try reducer.add(
                row, to: &stage.groups[number].states[index], expandsLists: expandsLists, meter)
            try meter.check()
        }
    }

    private func nextGroup(of stage: Stage) -> Row? {
        guard case .group(let names, let reducers) = stage.step,
            stage.emittedCount < stage.groups.count
        else { return nil }
        let (keys, states): ([Value], [Reducer.State]) = stage.groups[stage.emittedCount]
        stage.groups[stage.emittedCount] = ([], [])
        stage.groupNumbers[keys.map(\.normalized)] = nil
        stage.emittedCount += 1
        let results: [(name: [UInt8], value: Value)] = zip(reducers, states).map {
            ($0.name, $0.result(of: $1, meter))
        }
        return Row(fields: zip(names, keys).map { ($0, $1) } + results)
    }
}
