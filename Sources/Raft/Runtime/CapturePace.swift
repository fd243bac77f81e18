// SPDX-License-Identifier: Apache-2.0

/// How much of the loop's time a capture gets.
///
/// Beside commands a quarter, in short slices with rests between them: a loop that never sleeps is the last to get a core
/// back. But what changes meanwhile has to be kept for the capture, so one that falls behind gets a longer slice in every turn.
struct CapturePace {
    /// What a capture does in a turn.
    enum Step: Equatable {
        case work(Interval)
        case rest(until: MonotonicTime)
    }

    private var appliedBytes = 0
    private var writtenBytes = 0
    private var lastApplied: MonotonicTime?
    private var lastSlice = MonotonicTime.zero
    /// How many more hurry from their beginning, as one was given up: short commands may have much kept.
    private var hurriedCaptures = 0

    private static let shortestSlice = Interval(nanoseconds: 250_000)
    private static let longestSlice = Interval(nanoseconds: 750_000)
    private static let hurriedSlice = Interval.milliseconds(2)
    /// How many times as long as a slice the rest before it is.
    private static let restFactor: UInt64 = 3
    /// For how long after a command more are expected.
    private static let busyTime = Interval.milliseconds(100)
    /// By how many bytes of commands a capture may be behind; it makes up for one with every six that it writes.
    private static let toleratedBytes = 24 << 20

    /// Notes that commands of so many bytes were applied.
    mutating func applied(_ byteCount: Int, at now: MonotonicTime) {
        appliedBytes += byteCount
        lastApplied = now
    }

    /// Notes a slice that has ended.
    mutating func wrote(
        _ byteCount: Int, isFirst: Bool, _ progress: CaptureProgress, at now: MonotonicTime
    ) {
        if isFirst { (appliedBytes, writtenBytes) = (0, 0) }
        writtenBytes += byteCount
        lastSlice = now
        switch progress {
        case .more: break
        case .done: hurriedCaptures = max(0, hurriedCaptures - 1)
        case .overrun: hurriedCaptures = 16
        }
    }

    /// What a capture that is under way does now.
    func step(at now: MonotonicTime) -> Step {
        if hurriedCaptures > 0 || appliedBytes > Self.toleratedBytes + writtenBytes / 6 {
            return .work(Self.hurriedSlice)
        }
        guard let lastApplied, now < lastApplied + Self.busyTime else {
            return .work(Self.longestSlice)
        }
        let end = lastSlice + Self.shortestSlice * Self.restFactor
        guard now >= end else { return .rest(until: end) }
        let earned = Interval(nanoseconds: (now - lastSlice).nanoseconds / Self.restFactor)
        return .work(min(earned, Self.longestSlice))
    }
}
