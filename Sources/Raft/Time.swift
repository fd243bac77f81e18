// SPDX-License-Identifier: Apache-2.0

/// A reading of the local boot clock, which never jumps and includes time spent suspended.
///
/// Readings from different machines are not comparable.
public struct MonotonicTime: Hashable, Comparable, Sendable {
    /// Nanoseconds since an arbitrary start.
    public let nanoseconds: UInt64

    /// Creates a reading.
    public init(nanoseconds: UInt64) { self.nanoseconds = nanoseconds }

    /// The clock's arbitrary starting point.
    public static let zero = MonotonicTime(nanoseconds: 0)

    /// Orders readings from earlier to later.
    public static func < (a: MonotonicTime, b: MonotonicTime) -> Bool {
        a.nanoseconds < b.nanoseconds
    }

    /// Returns the reading `interval` later, saturating at the maximum value.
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

    /// Returns how much later `a` is than `b`, or zero if it is not later.
    public static func - (a: MonotonicTime, b: MonotonicTime) -> Interval {
        Interval(nanoseconds: a < b ? 0 : a.nanoseconds - b.nanoseconds)
    }
}

/// A non-negative span of time.
///
/// Timers use this type because they need neither the 128 bits nor the sign of `Duration`.
public struct Interval: Hashable, Comparable, Sendable {
    /// The length of the interval in nanoseconds.
    public let nanoseconds: UInt64

    /// Creates an interval from a number of nanoseconds.
    public init(nanoseconds: UInt64) { self.nanoseconds = nanoseconds }

    /// Returns an interval of the given number of milliseconds.
    public static func milliseconds(_ count: UInt64) -> Interval {
        Interval(nanoseconds: count) * 1_000_000
    }

    /// Returns an interval of the given number of seconds.
    public static func seconds(_ count: UInt64) -> Interval {
        Interval(nanoseconds: count) * 1_000_000_000
    }

    /// Orders intervals by length.
    public static func < (a: Interval, b: Interval) -> Bool { a.nanoseconds < b.nanoseconds }

    /// Returns the interval multiplied by `factor`, saturating at about 584 years.
    public static func * (interval: Interval, factor: UInt64) -> Interval {
        let (product, overflows) = interval.nanoseconds.multipliedReportingOverflow(by: factor)
        return Interval(nanoseconds: overflows ? .max : product)
    }
}

extension Interval {
    /// Creates an interval from a `Duration`, clamped to between zero and about 584 years.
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
    /// The components, clamped to `Int64` seconds. `components` itself traps if the seconds need more than 64 bits.
    fileprivate var clampedComponents: (seconds: Int64, attoseconds: Int64) {
        min(max(self, .seconds(-Int64.max)), .seconds(Int64.max)).components
    }
}

/// The replicated clock with which leaders timestamp entries, in milliseconds since the Unix epoch.
///
/// Cluster time never decreases along the log, even across terms. It is the only clock that a state
/// machine may use.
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

    /// The number of milliseconds in decimal.
    public var description: String { "\(milliseconds)" }

    /// Returns the time `duration` later, in whole milliseconds, saturating on overflow.
    public static func + (time: ClusterTime, duration: Duration) -> ClusterTime {
        let (seconds, attoseconds) = duration.clampedComponents
        let (whole, isTooLong) = seconds.multipliedReportingOverflow(by: 1000)
        let (sum, overflows) = time.milliseconds.addingReportingOverflow(whole)
        let rest = attoseconds / 1_000_000_000_000_000
        let (end, isTooLate) = sum.addingReportingOverflow(rest)
        guard isTooLong || overflows || isTooLate else { return ClusterTime(milliseconds: end) }
        return ClusterTime(milliseconds: seconds < 0 ? .min : .max)
    }

    /// Returns the duration from `b` to `a`.
    public static func - (a: ClusterTime, b: ClusterTime) -> Duration {
        .milliseconds(a.milliseconds) - .milliseconds(b.milliseconds)
    }
}

extension ClusterTime: Codable {
    /// Decodes the time from a number of milliseconds.
    public init(from decoder: any Decoder) throws {
        self.init(milliseconds: try decoder.singleValueContainer().decode(Int64.self))
    }

    /// Encodes the time as a number of milliseconds.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(milliseconds)
    }
}

/// A reading of a member's boot clock and wall clock, taken together.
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
