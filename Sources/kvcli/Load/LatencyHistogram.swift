// SPDX-License-Identifier: Apache-2.0

import Raft

/// A histogram of latencies in nanoseconds, with buckets that are narrow enough for percentiles.
struct LatencyHistogram: Sendable {
    /// Upper bounds from 100 ns to 990 s, at most 2.5 % apart. They include 1, 2 and 5 times each power of ten.
    private static let bounds: [UInt64] = {
        let steps: [(from: UInt64, to: UInt64, by: Int)] = [
            (100, 200, 2), (200, 500, 5), (500, 1000, 10),
        ]
        let decade: [UInt64] = steps.flatMap { stride(from: $0.from, to: $0.to, by: $0.by) }
        return sequence(first: UInt64(1)) { $0 * 10 }.prefix(10).flatMap { scale in
            decade.map { $0 * scale }
        }
    }()

    /// The number of samples in each bucket. The last bucket has no upper bound.
    private var counts = [UInt64](repeating: 0, count: bounds.count + 1)

    /// Records samples of the same latency.
    mutating func add(_ nanoseconds: UInt64, count: Int) {
        counts[Self.bucket(of: nanoseconds)] += UInt64(count)
    }

    /// The number of samples up to a latency, which is rounded up to a bucket's bound.
    func count(through nanoseconds: UInt64) -> UInt64 {
        counts[...Self.bucket(of: nanoseconds)].reduce(0, +)
    }

    /// The upper bound of the bucket that holds a quantile from 0 to 1; `UInt64.max` for the last bucket.
    func upperBound(ofQuantile quantile: Double) -> UInt64 {
        let rank = UInt64((Double(count(through: .max)) * quantile).rounded(.up))
        var seen: UInt64 = 0
        for (bound, count) in zip(Self.bounds, counts) {
            seen += count
            if seen >= rank { return bound }
        }
        return .max
    }

    /// The first bucket whose bound is at least the given latency.
    private static func bucket(of nanoseconds: UInt64) -> Int {
        let bounds: [UInt64] = Self.bounds
        return partitionPoint(count: bounds.count) { bounds[$0] < nanoseconds }
    }
}
