// SPDX-License-Identifier: Apache-2.0

/// A histogram of durations, with buckets from 50 µs to 10 s.
public struct DurationHistogram: Sendable, Hashable {
    /// The buckets' upper bounds in nanoseconds. One further bucket has no upper bound.
    public static let bounds: [UInt64] = [
        50_000, 100_000, 250_000, 500_000, 1_000_000, 2_500_000, 5_000_000, 10_000_000,
        25_000_000, 50_000_000, 100_000_000, 250_000_000, 500_000_000, 1_000_000_000,
        2_500_000_000, 5_000_000_000, 10_000_000_000,
    ]

    /// Upper bounds from 100 ns to 990 s, at most 2.5 % apart. They include 1, 2 and 5 times each power of ten.
    private static let fineBounds: [UInt64] = {
        let steps: [(from: UInt64, to: UInt64, by: Int)] = [
            (100, 200, 2), (200, 500, 5), (500, 1000, 10),
        ]
        let decade: [UInt64] = steps.flatMap { stride(from: $0.from, to: $0.to, by: $0.by) }
        return sequence(first: UInt64(1)) { $0 * 10 }.prefix(10).flatMap { scale in
            decade.map { $0 * scale }
        }
    }()

    private var isFine: Bool = false
    private var upperBounds: [UInt64] { isFine ? Self.fineBounds : Self.bounds }

    /// The number of samples in each bucket. The counts are not cumulative.
    public private(set) var counts = [UInt64](repeating: 0, count: bounds.count + 1)
    /// The sum of all samples, in nanoseconds.
    public private(set) var nanoseconds: UInt64 = 0

    /// Creates an empty histogram.
    public init() {}

    /// Creates an empty histogram whose buckets are narrow enough for percentiles, instead of those of ``bounds``.
    package static func fine() -> DurationHistogram {
        var histogram = DurationHistogram()
        histogram.isFine = true
        histogram.counts = Array(repeating: 0, count: fineBounds.count + 1)
        return histogram
    }

    /// The total number of samples.
    public var count: UInt64 { counts.reduce(0, +) }

    /// Records one or more samples of the same duration.
    /// - Parameters:
    ///   - interval: The duration of each sample.
    ///   - count: The number of samples.
    public mutating func add(_ interval: Interval, count: Int = 1) {
        counts[bucket(of: interval.nanoseconds)] += UInt64(count)
        nanoseconds += interval.nanoseconds * UInt64(count)
    }

    /// The number of samples up to a duration, which is rounded up to a bucket's bound.
    package func count(through nanoseconds: UInt64) -> UInt64 {
        counts[...bucket(of: nanoseconds)].reduce(0, +)
    }

    /// The upper bound of the bucket that holds a quantile from 0 to 1; `UInt64.max` for the last bucket.
    package func upperBound(ofQuantile quantile: Double) -> UInt64 {
        let rank = UInt64((Double(count) * quantile).rounded(.up))
        var seen: UInt64 = 0
        for (bound, count) in zip(upperBounds, counts) {
            seen += count
            if seen >= rank { return bound }
        }
        return .max
    }

    private func bucket(of nanoseconds: UInt64) -> Int {
        let bounds: [UInt64] = upperBounds
        var index: Int = 0
        // Most durations fall into the first few default buckets, so short ranges are searched linearly.
        var width: Int = bounds.count
        while width > 20 {
            let half: Int = width / 2
            if bounds[index + half - 1] < nanoseconds { index += half }
            width -= half
        }
        while index < bounds.count, bounds[index] < nanoseconds { index += 1 }
        return index
    }
}
