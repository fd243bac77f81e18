// SPDX-License-Identifier: Apache-2.0

/// What one reducer has seen of one group of a ``GroupTable``.
struct Accumulator {
    private let function: Reducer.Function
    private var count: Int = 0
    /// For `MIN` and `MAX`, it has only that number.
    private var sum: ExactSum = ExactSum()
    /// It has one element for `STDDEV`, and none for the others, which saves them its memory.
    private var squares: [ExactSum] = []
    /// Set for the reducers that keep values.
    private let values: KeptValues?

    init(_ reducer: Reducer, _ hash: KeyedHash) {
        (function, values) = (reducer.function, KeptValues(reducer, hash))
        if function == .deviation { squares = [ExactSum()] }
    }

    /// - Parameter index: Where the reducer's inputs start.
    @inline(__always)
    mutating func add(
        _ inputs: [Value], from index: Int, _ rank: BorrowedRank, _ meter: SearchMeter
    ) throws {
        meter.charge(1)
        if function == .count { return count += 1 }
        if let values { return try values.add(inputs, from: index, count: 1, rank, meter) }
        guard let number = inputs[index].number else { return }
        add(number)
        if function == .deviation { squares[0].add(productOf: number, number) }
        count += 1
    }

    private mutating func add(_ number: Double) {
        if function == .minimum || function == .maximum {
            guard count == 0 || (number < sum.value) == (function == .minimum) else { return }
            sum = ExactSum()
        }
        sum.add(number)
    }

    /// Removes some of its state; nil if none is left. A null separates the parts of the sum from those of the squares.
    mutating func takePart() -> GroupPart? {
        guard count > 0 else { return values?.takePart() }
        let isExtreme: Bool = function == .minimum || function == .maximum
        let parts: [Value] = (isExtreme ? [sum.value] : sum.parts).map(Value.number)
        return GroupPart(
            count: exchange(&count, with: 0),
            values: parts + squares.flatMap { [.null] + $0.parts.map(Value.number) })
    }

    mutating func merge(
        _ parts: [Value], count more: Int, _ rank: BorrowedRank, _ meter: SearchMeter
    ) throws {
        if let values {
            guard parts.count == values.inputCount else { throw PartialResult.Reader.malformed }
            return try values.add(parts, from: 0, count: more, rank, meter)
        }
        let end: Int = parts.firstIndex(of: .null) ?? parts.count
        for case .number(let part) in parts[..<end] { add(part) }
        for case .number(let part) in parts[end...] where function == .deviation {
            squares[0].add(part)
        }
        count += more
    }

    /// - Returns: nil if the slice has ended first.
    func result(_ meter: SearchMeter) throws -> Value? {
        switch function {
        case .count: .number(Double(count))
        case .sum: Value(sum.value)
        case .minimum, .maximum: count > 0 ? Value(sum.value) : .null
        case .average: Value(sum.value / Double(count))
        case .deviation: Value(count > 1 ? variance.squareRoot() : 0)
        case .distinctCount, .approximateCount, .quantile, .list, .first, .sample:
            try values?.result(meter)
        }
    }

    /// The sums are exact, so their difference loses no digits.
    private var variance: Double {
        var (difference, parts): (ExactSum, [Double]) = (ExactSum(), sum.parts)
        for part in squares[0].parts { difference.add(productOf: part, Double(count)) }
        for a in parts { for b in parts { difference.add(productOf: -a, b) } }
        return abs(difference.value) / (Double(count) * Double(count - 1))
    }

    func dismantle(_ steps: inout Int) -> Bool { values?.dismantle(&steps) ?? true }
}
