// SPDX-License-Identifier: Apache-2.0

/// A histogram of durations, with buckets from 50 µs to 10 s.
public struct DurationHistogram: Sendable, Hashable {
    /// The buckets' upper bounds in nanoseconds. One further bucket has no upper bound.
    public static let boundNanoseconds: [UInt64] = [
        50_000, 100_000, 250_000, 500_000, 1_000_000, 2_500_000, 5_000_000, 10_000_000,
        25_000_000, 50_000_000, 100_000_000, 250_000_000, 500_000_000, 1_000_000_000,
        2_500_000_000, 5_000_000_000, 10_000_000_000,
    ]

    /// The number of samples in each bucket. The counts are not cumulative.
    public private(set) var counts = [UInt64](repeating: 0, count: boundNanoseconds.count + 1)
    /// The sum of all samples, in nanoseconds. It wraps around on overflow.
    public private(set) var nanoseconds: UInt64 = 0

    /// Creates an empty histogram.
    public init() {}

    /// The total number of samples.
    public var count: UInt64 { counts.reduce(0, &+) }

    /// Records one or more samples of the same duration.
    /// - Parameters:
    ///   - interval: The duration of each sample.
    ///   - count: The number of samples. A negative number counts as zero.
    public mutating func add(_ interval: Interval, count: Int = 1) {
        counts[bucket(of: interval.nanoseconds)] &+= UInt64(clamping: count)
        nanoseconds &+= interval.nanoseconds &* UInt64(clamping: count)
    }

    mutating func add(_ other: DurationHistogram) {
        for index in counts.indices { counts[index] += other.counts[index] }
        nanoseconds += other.nanoseconds
    }

    private func bucket(of nanoseconds: UInt64) -> Int {
        let bounds: [UInt64] = Self.boundNanoseconds
        var index: Int = 0
        // Most durations fall into the first few buckets, so the search is linear.
        while index < bounds.count, bounds[index] < nanoseconds { index += 1 }
        return index
    }
}
