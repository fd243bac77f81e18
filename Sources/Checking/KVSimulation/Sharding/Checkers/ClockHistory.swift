// SPDX-License-Identifier: Apache-2.0

/// How a clock has differed from the simulator's true time during a run. All numbers are milliseconds.
struct ClockHistory {
    /// Each error is the clock's reading less true time, and holds until the next one.
    private var readings: [(time: Int64, error: Int64)] = []

    /// Readings are rounded, so smaller changes of the error are not recorded until they add up to this.
    static var precision: Int64 { 5 }

    var latestError: Int64? { readings.last?.error }

    mutating func note(error: Int64, at time: Int64) {
        if let last = readings.last, abs(error - last.error) < Self.precision { return }
        readings.append((time, error))
    }

    /// The range of the errors since a time; nil if the clock was never read.
    func errors(since start: Int64) -> ClosedRange<Int64>? {
        let errors: [Int64] = values(since: start)
        guard let least = errors.min(), let most = errors.max() else { return nil }
        return (least...most).widened(by: Self.precision)
    }

    /// What the clock has gained on true time since a time. Falling behind does not count against that.
    func gain(since start: Int64) -> Int64 {
        let errors: [Int64] = values(since: start)
        return zip(errors, errors.dropFirst()).reduce(2 * Self.precision) {
            $0 + max(0, $1.1 - $1.0)
        }
    }

    private func values(since start: Int64) -> [Int64] {
        readings[(readings.lastIndex { $0.time < start } ?? 0)...].map(\.error)
    }
}

extension ClosedRange<Int64> {
    func widened(by margin: Int64) -> Self { (lowerBound - margin)...(upperBound + margin) }

    /// The range of the differences between a value of this range and one of the other.
    func less(_ other: Self) -> Self {
        (lowerBound - other.upperBound)...(upperBound - other.lowerBound)
    }
}
