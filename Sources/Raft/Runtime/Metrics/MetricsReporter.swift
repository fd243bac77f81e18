// SPDX-License-Identifier: Apache-2.0

/// Turns totals and histograms into the increments and single samples that a metrics library takes.
package struct MetricsReporter {
    package typealias Dimensions = [(String, String)]
    package typealias Sink<Value> = @Sendable (String, Dimensions, Value) -> Void

    /// About the largest number of samples that one timer gets in one report.
    static let sampleLimit: UInt64 = 1000

    private let dimensions: Dimensions
    private let gauge: Sink<Double>
    private let counter: Sink<Int64>
    private let timer: Sink<Int64>
    /// The totals of the previous report, by label and dimension values.
    private var totals: [[String]: Int] = [:]
    private var histograms: [String: DurationHistogram] = [:]

    package init(
        dimensions: Dimensions, gauge: @escaping Sink<Double>, counter: @escaping Sink<Int64>,
        timer: @escaping Sink<Int64>
    ) {
        self.dimensions = dimensions
        self.gauge = gauge
        self.counter = counter
        self.timer = timer
    }

    package func set(_ label: String, to value: some BinaryInteger) {
        gauge(label, dimensions, Double(value))
    }

    func set(_ label: String, to value: Bool) { set(label, to: value ? 1 : 0) }

    func set(_ label: String, to value: Interval) {
        gauge(label, dimensions, Double(value.nanoseconds) / 1e9)
    }

    /// Reports by how much a total has risen. A total that has fallen was reset, so all of it is new.
    package mutating func count(_ label: String, _ extra: Dimensions = [], total: Int) {
        let previous: Int = totals.updateValue(total, forKey: [label] + extra.map(\.1)) ?? 0
        counter(label, dimensions + extra, Int64(total < previous ? total : total - previous))
    }

    /// Reports the samples that a histogram has gained, each as the middle of its bucket.
    ///
    /// Beyond ``sampleLimit``, all buckets are thinned out by the same factor. A bucket with new samples keeps at least
    /// one, so that a rare stall stays visible.
    mutating func time(_ label: String, _ histogram: DurationHistogram) {
        let previous: DurationHistogram =
            histograms.updateValue(histogram, forKey: label) ?? DurationHistogram()
        let added: [UInt64] = zip(histogram.counts, previous.counts).map { $0 < $1 ? $0 : $0 - $1 }
        let total: UInt64 = added.reduce(0, +)
        let factor: UInt64 = max(1, (total + Self.sampleLimit - 1) / Self.sampleLimit)
        var lower: UInt64 = 0
        for (bucket, count) in added.enumerated() {
            // The last bucket has no upper bound.
            let upper: UInt64 =
                DurationHistogram.boundNanoseconds.dropFirst(bucket).first ?? 2 * lower
            for _ in 0..<(count + factor - 1) / factor {
                timer(label, dimensions, Int64((lower + upper) / 2))
            }
            lower = upper
        }
    }
}
