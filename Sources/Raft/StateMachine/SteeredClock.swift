// SPDX-License-Identifier: Apache-2.0

/// A clock that is derived from a member's boot clock, and whose rate can be adjusted slightly.
///
/// It never jumps and never goes back.
struct SteeredClock: Sendable {
    private static let million: UInt64 = 1_000_000

    /// The clock's reading at ``since``, in whole milliseconds. `excess` holds the remaining
    /// nanoseconds.
    private var milliseconds: Int64
    private var excess: UInt64 = 0
    private var since: MonotonicTime
    /// The rate relative to the boot clock, in parts per million. A negative value slows the clock
    /// down.
    private(set) var steering: Int64 = 0

    /// A clock that shows `time` at `now` and runs as fast as the boot clock.
    init(showing time: ClusterTime, at now: MonotonicTime) {
        milliseconds = time.milliseconds
        since = now
    }

    private var speed: UInt64 { UInt64(Int64(Self.million) + steering) }

    /// Returns the clock's reading at `now`, in nanoseconds after ``milliseconds``.
    private func passed(at now: MonotonicTime) -> UInt64 {
        let elapsed = (now - since).nanoseconds
        guard steering != 0 else { return excess + elapsed }
        return excess
            + Self.million.dividingFullWidth(elapsed.multipliedFullWidth(by: speed)).quotient
    }

    /// Returns the clock's reading at `now`.
    func time(at now: MonotonicTime) -> ClusterTime {
        let (sum, isTooLarge) = milliseconds.addingReportingOverflow(
            Int64(passed(at: now) / Self.million))
        return ClusterTime(milliseconds: isTooLarge ? .max : sum)
    }

    /// Returns the first boot clock time at which this clock reaches `time`, at its current rate.
    ///
    /// If the clock has already reached `time`, the result is in the past.
    func moment(showing time: ClusterTime) -> MonotonicTime {
        guard time.milliseconds > milliseconds else { return since }
        let (ahead, isTooLarge) = time.milliseconds.subtractingReportingOverflow(milliseconds)
        // Treat a time more than about 30 years ahead as never, because no boot clock runs that
        // long. The limit keeps the nanoseconds from overflowing.
        guard !isTooLarge, ahead < 1_000_000_000_000 else {
            return MonotonicTime(nanoseconds: .max)
        }
        let wanted = UInt64(ahead) * Self.million
        guard wanted > excess else { return since }
        let (elapsed, rest) = speed.dividingFullWidth(
            (wanted - excess).multipliedFullWidth(by: Self.million))
        return since + Interval(nanoseconds: elapsed + (rest > 0 ? 1 : 0))
    }

    /// Sets the rate from `now` on. A positive value is faster than the boot clock, a negative one
    /// slower.
    mutating func steer(by partsPerMillion: Int64, at now: MonotonicTime) {
        precondition(
            abs(partsPerMillion) < Int64(Self.million), "a clock \(partsPerMillion) ppm off")
        let passed = passed(at: now)
        milliseconds = time(at: now).milliseconds
        excess = passed % Self.million
        since = max(since, now)
        steering = partsPerMillion
    }
}
