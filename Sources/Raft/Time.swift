// SPDX-License-Identifier: Apache-2.0

/// A reading of this machine's boot clock: never steps, counts suspend, means nothing elsewhere.
public struct MonotonicTime: Hashable, Comparable, Sendable {
    /// Nanoseconds since an arbitrary start.
    public let nanoseconds: UInt64

    /// Creates a reading.
    public init(nanoseconds: UInt64) { self.nanoseconds = nanoseconds }

    /// The arbitrary start.
    public static let zero = MonotonicTime(nanoseconds: 0)

    /// Orders readings by age.
    public static func < (a: MonotonicTime, b: MonotonicTime) -> Bool {
        a.nanoseconds < b.nanoseconds
    }

    /// The reading `interval` later; the last there is, if that would be later still.
    public static func + (time: MonotonicTime, interval: Interval) -> MonotonicTime {
        let (sum, overflows) = time.nanoseconds.addingReportingOverflow(interval.nanoseconds)
        return MonotonicTime(nanoseconds: overflows ? .max : sum)
    }

    /// The reading `interval` earlier, or the start if that is later.
    package func minus(_ interval: Interval) -> MonotonicTime {
        MonotonicTime(
            nanoseconds: nanoseconds < interval.nanoseconds
                ? 0 : nanoseconds - interval.nanoseconds)
    }

    /// How much later `a` is than `b`; zero if it is not.
    public static func - (a: MonotonicTime, b: MonotonicTime) -> Interval {
        Interval(nanoseconds: a < b ? 0 : a.nanoseconds - b.nanoseconds)
    }
}

/// A span of time, never negative.
///
/// `Duration` has 128 bits and a sign; timers need neither.
public struct Interval: Hashable, Comparable, Sendable {
    /// Nanoseconds.
    public let nanoseconds: UInt64

    /// Creates a span.
    public init(nanoseconds: UInt64) { self.nanoseconds = nanoseconds }

    /// A span of whole milliseconds.
    public static func milliseconds(_ count: UInt64) -> Interval {
        Interval(nanoseconds: count * 1_000_000)
    }

    /// A span of whole seconds.
    public static func seconds(_ count: UInt64) -> Interval {
        Interval(nanoseconds: count * 1_000_000_000)
    }

    /// Orders spans by length.
    public static func < (a: Interval, b: Interval) -> Bool { a.nanoseconds < b.nanoseconds }

    /// A span `factor` times as long.
    public static func * (interval: Interval, factor: UInt64) -> Interval {
        Interval(nanoseconds: interval.nanoseconds * factor)
    }
}

extension Interval {
    /// The span that a `Duration` is; none if that is negative, and at most 584 years.
    public init(_ duration: Duration) {
        let (seconds, attoseconds) = duration.clampedComponents
        guard seconds >= 0, attoseconds >= 0 else {
            self.init(nanoseconds: 0)
            return
        }
        let (whole, isTooLong) = UInt64(seconds).multipliedReportingOverflow(by: 1_000_000_000)
        let (sum, overflows) = whole.addingReportingOverflow(UInt64(attoseconds / 1_000_000_000))
        self.init(nanoseconds: isTooLong || overflows ? .max : sum)
    }
}

extension Duration {
    /// `components` traps where the seconds need more than 64 bits.
    fileprivate var clampedComponents: (seconds: Int64, attoseconds: Int64) {
        min(max(self, .seconds(-Int64.max)), .seconds(Int64.max)).components
    }
}

/// The time of the replicated log: milliseconds since the Unix epoch, as stamped by leaders.
///
/// Never decreases along the log, across terms too. State machines know no other time.
public struct ClusterTime: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// Milliseconds since 1970-01-01T00:00:00Z.
    public var milliseconds: Int64

    /// Creates a time.
    public init(milliseconds: Int64) { self.milliseconds = milliseconds }

    /// The time before the first entry.
    public static let zero = ClusterTime(milliseconds: 0)

    /// Orders times.
    public static func < (a: ClusterTime, b: ClusterTime) -> Bool {
        a.milliseconds < b.milliseconds
    }

    /// Milliseconds, as a number.
    public var description: String { "\(milliseconds)" }

    /// The time so much later, in whole milliseconds; the last there is, if that would be later still.
    public static func + (time: ClusterTime, duration: Duration) -> ClusterTime {
        let (seconds, attoseconds) = duration.clampedComponents
        let (whole, isTooLong) = seconds.multipliedReportingOverflow(by: 1000)
        let (sum, overflows) = time.milliseconds.addingReportingOverflow(whole)
        let rest = attoseconds / 1_000_000_000_000_000
        let (end, isTooLate) = sum.addingReportingOverflow(rest)
        guard isTooLong || overflows || isTooLate else { return ClusterTime(milliseconds: end) }
        return ClusterTime(milliseconds: seconds < 0 ? .min : .max)
    }

    /// How much later `a` is than `b`.
    public static func - (a: ClusterTime, b: ClusterTime) -> Duration {
        .milliseconds(a.milliseconds) - .milliseconds(b.milliseconds)
    }
}

extension ClusterTime: Codable {
    /// Reads milliseconds.
    public init(from decoder: any Decoder) throws {
        self.init(milliseconds: try decoder.singleValueContainer().decode(Int64.self))
    }

    /// Writes milliseconds.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(milliseconds)
    }
}

/// What a member's clocks show, read together.
package struct Moment: Sendable, Hashable {
    /// The boot clock.
    package let monotonic: MonotonicTime
    /// The wall clock.
    package let wall: ClusterTime

    package init(monotonic: MonotonicTime, wall: ClusterTime) {
        self.monotonic = monotonic
        self.wall = wall
    }
}
