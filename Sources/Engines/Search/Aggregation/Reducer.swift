// SPDX-License-Identifier: Apache-2.0

/// A `REDUCE` clause.
struct Reducer {
    enum Function: String {
        case count = "COUNT"
        case distinctCount = "COUNT_DISTINCT"
        /// It is exact, too.
        case approximateCount = "COUNT_DISTINCTISH"
        case sum = "SUM"
        case minimum = "MIN"
        case maximum = "MAX"
        case average = "AVG"
        case deviation = "STDDEV"
        case quantile = "QUANTILE"
        case list = "TOLIST"
        case first = "FIRST_VALUE"
        case sample = "RANDOM_SAMPLE"
    }

    /// What a reducer has seen of one group.
    struct State {
        fileprivate var count: Double = 0
        fileprivate var result: Double = 0
        fileprivate var squares: Double = 0
        fileprivate var values: [Value] = []
        /// Only looked up.
        fileprivate var known: Set<Value> = []
    }

    let function: Function
    let name: [UInt8]
    private(set) var inputs: [[UInt8]] = []
    /// The quantile, or the size of the sample.
    private(set) var amount: Double = 0
    private(set) var isDescending: Bool = false

    init(from outer: inout Arguments) throws {
        let word: [UInt8] = try outer.next(for: "REDUCE")
        guard let function = Function(rawValue: word.keyword) else {
            throw SearchError.unsupported(word, in: "REDUCE")
        }
        let option: String = function.rawValue
        let words: [[UInt8]] = try outer.list(for: option, atMost: 4)
        let generated: [UInt8] = word + words.map(\.withoutAtSign).joined(separator: [0x2C])
        self.function = function
        name =
            outer.take("AS")
            ? try outer.next(for: "AS")
            : [UInt8]("__generated_alias") + Tokenizer.lowercased(generated)
        var arguments: Arguments = Arguments(words)
        if function != .count { inputs = [try arguments.next(for: option).withoutAtSign] }
        if function == .quantile { amount = try arguments.number(for: option, in: 0...1) }
        if function == .sample {
            amount = Double(try arguments.integer(for: option, in: 1...1000, excess: .invalid))
        }
        if function == .first, arguments.take("BY") {
            inputs.append(try arguments.next(for: "BY").withoutAtSign)
            isDescending = !arguments.take("ASC") && arguments.take("DESC")
        }
        guard arguments.isEmpty else { throw SearchError("\(option) has too many arguments") }
    }

    func add(_ row: Row, to state: inout State, expandsLists: Bool, _ meter: SearchMeter) throws {
        let value: Value = inputs.first.map { row[$0] } ?? .number(0)
        meter.charge(inputs.reduce(4 + value.byteCount / 16) { $0 + row.steps(toFind: $1) })
        guard value != .null else { return }
        switch function {
        case .count: state.count += 1
        case .list where expandsLists && value.isList:
            for element in try value.elements(meter) {
                try add(Row(fields: [(inputs[0], element)]), to: &state, expandsLists: false, meter)
            }
        case .distinctCount, .approximateCount, .list:
            guard state.known.insert(value.normalized).inserted else { return }
            try meter.hold(96 + value.byteCount)
            if function == .list { state.values.append(value) }
        case .first:
            let key: Value = inputs.count > 1 ? row[inputs[1]] : .null
            guard
                state.values.isEmpty
                    || key.precedes(state.values[1], isDescending: isDescending) == true
            else { return }
            try meter.hold(
                value.byteCount + key.byteCount - state.values.reduce(0) { $0 + $1.byteCount })
            state.values = [value, key]
        case .sample:
            // Reservoir sampling. The choices follow from the count, so that all members agree.
            state.count += 1
            let mixed: UInt64 = (UInt64(state.count) &* 0x9E37_79B9_7F4A_7C15) >> 16
            let place: Int = Int(mixed % UInt64(state.count))
            guard state.count <= amount || place < state.values.count else { return }
            try meter.hold(24 + value.byteCount)
            if state.count <= amount {
                state.values.append(value)
            } else {
                state.values[place] = value
            }
        case .sum, .minimum, .maximum, .average, .deviation, .quantile:
            if let number = value.number { try add(number, to: &state, meter) }
        }
    }

    private func add(_ number: Double, to state: inout State, _ meter: SearchMeter) throws {
        state.count += 1
        if function == .quantile {
            try meter.hold(48)
            state.values.append(.number(number))
        } else if function == .deviation {
            // Welford's method: the result is the mean so far.
            let difference: Double = number - state.result
            state.result += difference / state.count
            state.squares += difference * (number - state.result)
        } else if function == .sum || function == .average {
            state.result += number
        } else if state.count == 1 || (number < state.result) == (function == .minimum) {
            state.result = number
        }
    }

    func result(of state: State, _ meter: SearchMeter) -> Value {
        switch function {
        case .count: return .number(state.count)
        case .distinctCount, .approximateCount: return .number(Double(state.known.count))
        case .sum: return Value(state.result)
        case .minimum, .maximum: return state.count > 0 ? Value(state.result) : .null
        case .average: return Value(state.result / state.count)
        case .deviation:
            return Value(state.count > 1 ? (state.squares / (state.count - 1)).squareRoot() : 0)
        case .quantile:
            guard state.count > 0, meter.affords(6 * state.values.count) else { return .null }
            let sorted: [Double] = state.values.compactMap(\.typedNumber).sorted()
            return .number(sorted[max(0, Int((amount * state.count).rounded(.up)) - 1)])
        case .list, .sample: return .list(state.values)
        case .first: return state.values.first ?? .null
        }
    }
}
