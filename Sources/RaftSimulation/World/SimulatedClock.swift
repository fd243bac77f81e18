// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A host's boot clock and wall clock, both driven by one oscillator that may run fast or slow.
///
/// The boot clock starts at an arbitrary value and never goes back. The wall clock has an offset,
/// can be stepped, and can be frozen for a while.
struct SimulatedClock {
    private static let million: UInt64 = 1_000_000

    /// The reading of the boot clock when the oscillator's count is zero.
    var bootOffset: UInt64 = 0
    /// The error of the wall clock in milliseconds, not counting the error caused by drift.
    var wallOffset: Int64 = 0
    /// The oscillator's drift in parts per million: positive if it is fast, negative if it is slow.
    private(set) var drift: Int64 = 0
    /// The virtual time of the last change of drift, and the oscillator's count at that time, in nanoseconds.
    private var since: UInt64 = 0
    private var counted: UInt64 = 0
    private var frozen: (wall: ClusterTime, until: MonotonicTime)?

    /// The oscillator's ticks per million nanoseconds of virtual time.
    private var speed: UInt64 { UInt64(Int64(Self.million) + drift) }

    /// The Unix time in milliseconds at virtual time zero.
    static let epoch: Int64 = 1_700_000_000_000

    /// The nanoseconds that the drifting oscillator has counted at a virtual time.
    private func beats(at now: MonotonicTime) -> UInt64 {
        let passed = now.nanoseconds - since
        guard drift != 0 else { return counted + passed }
        let product = passed.multipliedFullWidth(by: speed)
        return counted + Self.million.dividingFullWidth(product).quotient
    }

    /// Reads the boot clock and the wall clock. `now` must not be before the last change of drift.
    func moment(_ now: MonotonicTime) -> Moment {
        let beats = beats(at: now)
        var wall = ClusterTime(
            milliseconds: Self.epoch + Int64(beats / Self.million) + wallOffset)
        if let frozen, now < frozen.until { wall = frozen.wall }
        return Moment(
            monotonic: MonotonicTime(nanoseconds: beats + bootOffset), wall: wall)
    }

    /// How far drift has put the oscillator ahead of virtual time, in milliseconds.
    func driftError(at now: MonotonicTime) -> Int64 {
        (Int64(beats(at: now)) - Int64(now.nanoseconds)) / Int64(Self.million)
    }

    /// The first virtual time at which the boot clock shows at least `reading`.
    ///
    /// If that was before the last change of drift, the result is only an approximation.
    func worldTime(_ reading: MonotonicTime) -> MonotonicTime {
        guard reading.nanoseconds > bootOffset else { return .zero }
        let beats = reading.nanoseconds - bootOffset
        guard beats > counted else {
            return MonotonicTime(nanoseconds: since - min(since, counted - beats))
        }
        guard drift != 0 else {
            return MonotonicTime(nanoseconds: saturating(since, beats - counted))
        }
        let product = (beats - counted).multipliedFullWidth(by: Self.million)
        guard product.high < speed else { return MonotonicTime(nanoseconds: .max) }
        let (quotient, remainder) = speed.dividingFullWidth(product)
        return MonotonicTime(
            nanoseconds: saturating(since, saturating(quotient, remainder > 0 ? 1 : 0)))
    }

    private func saturating(_ a: UInt64, _ b: UInt64) -> UInt64 {
        let (sum, isTooMuch) = a.addingReportingOverflow(b)
        return isTooMuch ? .max : sum
    }

    /// Changes the drift from now on. The oscillator's count does not jump.
    mutating func setDrift(_ partsPerMillion: Int64, at now: MonotonicTime) {
        precondition(
            abs(partsPerMillion) < Int64(Self.million), "a drift of \(partsPerMillion) ppm")
        counted = beats(at: now)
        since = now.nanoseconds
        drift = partsPerMillion
    }

    /// Freezes the wall clock until `end`. It then jumps to the time that it would have shown without the freeze.
    mutating func freeze(at now: MonotonicTime, until end: MonotonicTime) {
        frozen = (moment(now).wall, end)
    }

    /// Ends a freeze of the wall clock.
    mutating func thaw() { frozen = nil }
}
