// SPDX-License-Identifier: Apache-2.0

// `Duration` versions of the public properties that hold a time as a number.

extension CommandToken {
    /// How long retries are recognized after the first execution, in cluster time.
    public var windowDuration: Duration { .milliseconds(windowMilliseconds) }

    /// How long an idempotency token is safe from eviction by newer tokens, in cluster time.
    public static var minimumRetentionDuration: Duration {
        .milliseconds(minimumRetentionMilliseconds)
    }
}

extension NodeStatus {
    /// How far the local wall clock is ahead of cluster time, or `nil` if unknown.
    public var wallClockOffsetDuration: Duration? {
        wallClockOffsetMilliseconds.map { .milliseconds($0) }
    }

    /// How far the wall clocks of a majority are ahead of cluster time, or `nil` if no majority agrees.
    public var agreedClockOffsetDuration: Duration? {
        agreedClockOffsetMilliseconds.map { .milliseconds($0) }
    }
}

extension DurationHistogram {
    /// The buckets' upper bounds. One further bucket has no upper bound.
    public static var boundDurations: [Duration] { boundNanoseconds.map { .nanoseconds($0) } }

    /// The sum of all samples.
    public var totalDuration: Duration { .nanoseconds(nanoseconds) }
}
