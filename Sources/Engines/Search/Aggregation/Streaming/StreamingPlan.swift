// SPDX-License-Identifier: Apache-2.0

/// The first steps of an aggregation, which can take its rows in any order and keep only what the result needs.
///
/// They are any `APPLY` and `FILTER` steps, and then one grouping, sort or limit.
struct StreamingPlan {
    typealias Grouping = (names: [[UInt8]], reducers: [Reducer], isSortedNext: Bool)

    /// The leading `APPLY` and `FILTER` steps. A filter has no name.
    private(set) var expressions: [(expression: Expression, name: [UInt8]?)] = []
    private(set) var grouping: Grouping?
    private(set) var sortKeys: [(name: [UInt8], isDescending: Bool)] = []
    /// The number of rows that can reach the result, unless they are grouped.
    private(set) var capacity: Int = .max
    /// The steps for the groups. Without a grouping, the chosen documents are loaded in full, and go through all steps.
    private(set) var finalSteps: [AggregationPlan.Step]

    init(_ plan: AggregationPlan) {
        finalSteps = plan.steps
        for (index, step) in plan.steps.enumerated() {
            switch step {
            case .apply(let expression, let name): expressions.append((expression, name))
            case .filter(let expression): expressions.append((expression, nil))
            case .group(let names, let reducers):
                finalSteps = Array(plan.steps[(index + 1)...])
                let isSorted: Bool = if case .sort? = finalSteps.first { true } else { false }
                grouping = (names, reducers, isSorted)
                return
            case .sort(let keys, let limit):
                if limit < .max { (sortKeys, capacity) = (keys, limit) }
                return
            case .page(let offset, let count):
                capacity = count == 0 ? 0 : offset + min(count, .max - offset)
                return
            }
        }
    }

    func finalPipeline(_ rules: SearchRules, _ meter: SearchMeter) -> Pipeline {
        Pipeline(finalSteps, rules, isInputOrdered: grouping?.isSortedNext != true, meter)
    }

    /// False if the first matches in the order of their last changes are the rows of the result.
    var needsRows: Bool {
        grouping != nil || !sortKeys.isEmpty || expressions.contains { $0.name == nil }
    }

    /// The properties that the grouping or the sort reads, in that order.
    var outputs: [[UInt8]] {
        grouping.map { $0.names + $0.reducers.flatMap(\.inputs) } ?? sortKeys.map(\.name)
    }

    /// The properties that have to be loaded for that.
    var inputs: Set<[UInt8]> {
        expressions.reversed().reduce(into: Set(outputs)) { names, step in
            if let name = step.name { names.remove(name) }
            names.formUnion(step.expression.inputs)
        }
    }
}

/// The place of a row in an aggregation that has no sort: the order of last changes, and then of keys.
struct RowRank: Comparable {
    var revision: UInt32 = 0
    var key: [UInt8] = []

    static func < (a: RowRank, b: RowRank) -> Bool {
        a.revision != b.revision ? a.revision < b.revision : a.key.lexicographicallyPrecedes(b.key)
    }
}

/// The rank of the current row. Most rows are not kept, so it borrows their keys.
struct BorrowedRank {
    let revision: UInt32
    let key: RawBytes

    var owned: RowRank { RowRank(revision: revision, key: key.array) }

    @inline(__always)
    func precedes(_ other: RowRank) -> Bool {
        revision != other.revision
            ? revision < other.revision : unsafe key.buffer.lexicographicallyPrecedes(other.key)
    }
}
