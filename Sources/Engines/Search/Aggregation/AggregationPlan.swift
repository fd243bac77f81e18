// SPDX-License-Identifier: Apache-2.0

/// The steps of `FT.AGGREGATE`.
struct AggregationPlan {
    enum Step {
        case apply(Expression, name: [UInt8])
        case filter(Expression)
        case group([[UInt8]], [Reducer])
        case sort([(name: [UInt8], isDescending: Bool)], limit: Int)
        case page(offset: Int, count: Int)
    }

    /// A step whose expression has not been parsed, because its parameters may follow it.
    enum StepText {
        case apply([UInt8], name: [UInt8])
        case filter([UInt8])
        case complete(Step)

        var isGrouping: Bool { if case .complete(.group) = self { true } else { false } }

        /// Returns nil if the option is no step.
        init?(_ option: String, from arguments: inout Arguments) throws {
            switch option {
            case "APPLY":
                let text: [UInt8] = try arguments.next(for: option)
                self = .apply(
                    text, name: arguments.take("AS") ? try arguments.next(for: "AS") : text)
            case "FILTER": self = .filter(try arguments.next(for: option))
            case "GROUPBY":
                let names: [[UInt8]] = try arguments.list(for: option, atMost: 64)
                var reducers: [Reducer] = []
                while arguments.take("REDUCE") { reducers.append(try Reducer(from: &arguments)) }
                self = .complete(.group(names.map(\.withoutAtSign), reducers))
            case "SORTBY":
                var words: Arguments = Arguments(try arguments.list(for: option, atMost: 16))
                var keys: [(name: [UInt8], isDescending: Bool)] = []
                while !words.isEmpty {
                    let name: [UInt8] = try words.next(for: option).withoutAtSign
                    keys.append((name, !words.take("ASC") && words.take("DESC")))
                }
                let limit: Int = arguments.take("MAX") ? try arguments.integer(for: "MAX") : 0
                self = .complete(.sort(keys, limit: limit == 0 ? .max : limit))
            case "LIMIT":
                self = .complete(
                    .page(
                        offset: try arguments.integer(for: option),
                        count: try arguments.integer(for: option)))
            default: return nil
            }
        }
    }

    private(set) var steps: [Step] = []
    /// The properties that the steps read, and that neither `LOAD` nor an earlier step provides.
    private(set) var inputs: [[UInt8]] = []

    private static var maximumSteps: Int { 64 }

    /// - Parameter loaded: The names of `LOAD`.
    init(
        _ texts: [StepText], loaded: [[UInt8]], parameters: [[UInt8]: [UInt8]], _ rules: SearchRules
    ) throws {
        var (known, isGrouped, size): (Set<[UInt8]>, Bool, Int) = (Set(loaded), false, 0)
        for text in texts {
            let step: Step =
                switch text {
                case .apply(let text, let name):
                    .apply(try Expression(text, parameters: parameters, rules), name: name)
                case .filter(let text): .filter(try Expression(text, parameters: parameters, rules))
                case .complete(let step): step
                }
            let (reads, writes, count): ([[UInt8]], [[UInt8]], Int) = Self.uses(of: step)
            size += count + (reads + writes).reduce(0) { $0 + $1.count / 64 }
            guard size <= SearchLimits.conditions, steps.count < Self.maximumSteps else {
                throw SearchError(
                    limit:
                        "an aggregation has at most \(Self.maximumSteps) steps and \(SearchLimits.conditions) operations"
                )
            }
            for name in reads where known.insert(name).inserted {
                guard !isGrouped else {
                    throw SearchError("Property \(name.quoted) is not a result of GROUPBY")
                }
                inputs.append(name)
            }
            if text.isGrouping { (known, isGrouped) = ([], true) }
            known.formUnion(writes)
            steps.append(step)
        }
        if rules != .release3 { steps = Self.arranged(steps) }
    }

    /// True if it groups or sorts, so that counting its rows before the last limit takes no further work.
    var seesAllRows: Bool {
        steps.contains {
            switch $0 {
            case .group, .sort: true
            case .apply, .filter, .page: false
            }
        }
    }

    mutating func limitByDefault(to count: Int) {
        guard !steps.contains(where: { if case .page = $0 { true } else { false } }) else { return }
        steps.append(.page(offset: 0, count: count))
    }

    /// Joins each `SORTBY` and `LIMIT` with the one before it, unless a grouping lies between them. As in RediSearch, they run at the
    /// position of the first, the sort comes before the limit, and the last `LIMIT` or `MAX` counts.
    ///
    /// RediSearch refuses a second sort, and one by a property that is computed after its `LIMIT`. These keep their positions.
    private static func arranged(_ steps: [Step]) -> [Step] {
        var result: [Step] = []
        var (position, keys): (Int?, [(name: [UInt8], isDescending: Bool)]) = (nil, [])
        var (offset, count): (Int, Int) = (0, .max)
        func close() {
            guard let index = position else { return }
            if offset > 0 || count < .max {
                result.insert(.page(offset: offset, count: count), at: index)
            }
            let end: Int = offset + min(count, .max - offset)
            if !keys.isEmpty { result.insert(.sort(keys, limit: max(1, end)), at: index) }
            (position, keys, offset, count) = (nil, [], 0, .max)
        }
        for step in steps {
            switch step {
            case .apply, .filter: result.append(step)
            case .group:
                close()
                result.append(step)
            case .page(let first, let length):
                (position, offset, count) = (position ?? result.count, first, length)
            case .sort(let names, let limit):
                let computed: [[UInt8]] = result[(position ?? result.count)...].flatMap {
                    uses(of: $0).writes
                }
                if !keys.isEmpty || names.contains(where: { computed.contains($0.name) }) {
                    close()
                }
                (position, keys) = (position ?? result.count, names)
                if limit < .max { count = limit }
            }
        }
        close()
        return result
    }

    private static func uses(of step: Step) -> (
        reads: [[UInt8]], writes: [[UInt8]], operations: Int
    ) {
        switch step {
        case .apply(let expression, let name):
            (expression.inputs, [name], expression.operationCount)
        case .filter(let expression): (expression.inputs, [], expression.operationCount)
        case .group(let names, let reducers):
            (
                names + reducers.flatMap(\.inputs), names + reducers.map(\.name),
                names.count + reducers.count
            )
        case .sort(let keys, _): (keys.map(\.name), [], keys.count)
        case .page: ([], [], 1)
        }
    }
}
