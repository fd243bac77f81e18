// SPDX-License-Identifier: Apache-2.0

/// How much of the loop's time a capture gets.
///
/// Beside commands, a quarter of the time that they leave over, in short slices: a loop without time to spare can't catch up
/// after a delay, and all clients wait. But meanwhile the log grows, and what changes has to be kept for the capture. So one
/// that is about to fall behind gets a quarter of all time, and one that has fallen behind gets a long slice in every turn.
///
/// Even all time is too little where a few bytes of commands replace a megabyte. So that the log stays bounded, commands wait
/// after a capture was overrun: see ``holdsCommands(at:isUrgent:)``.
struct CapturePace {
    /// What a capture does in a turn.
    enum Step: Equatable {
        case work(Interval)
        case rest(until: MonotonicTime)
    }

    /// True from a capture's first slice until its last one, or until ``stop()``.
    private(set) var isCapturing: Bool = false
    private var appliedBytes = 0
    private var writtenBytes = 0
    private var lastApplied: MonotonicTime?
    private var lastSlice = MonotonicTime.zero
    /// How long the loop had been idle by then.
    private var idleAtLastSlice = Interval(nanoseconds: 0)
    /// How many more hurry from their beginning, as one was given up: short commands may have much kept.
    private var hurriedCaptures = 0
    /// How many were given up since the last one that was done.
    private var overruns = 0

    private static let shortestSlice = Interval(nanoseconds: 250_000)
    private static let longestSlice = Interval(nanoseconds: 750_000)
    private static let hurriedSlice = Interval.milliseconds(2)
    /// Under a flood of writes, the directory keeps growing until the snapshot is done.
    private static let freeingSlice: Interval = .milliseconds(10)
    /// A loop does not sleep for less: it would spin, and never have been idle.
    private static let shortestRest = Interval(nanoseconds: 100_000)
    /// How many times as long as a slice the rest before it is.
    private static let restFactor: UInt64 = 3
    /// How many times as long as a slice it waits for one where commands leave no time over.
    private static let longestRestFactor: UInt64 = 24
    /// For how long after a command more are expected.
    private static let busyTime = Interval.milliseconds(100)
    /// For how long commands wait for a capture whose disk takes nothing.
    private static let diskPatience = Interval.milliseconds(500)
    /// By how many bytes of commands a capture may be behind; it makes up for one with every two that it writes.
    private static let toleratedBytes = 24 << 20

    /// Notes that commands of so many bytes were applied.
    mutating func applied(_ byteCount: Int, at now: MonotonicTime) {
        appliedBytes += byteCount
        lastApplied = now
    }

    /// Notes a slice that has ended.
    /// - Parameter idle: For how long in all the loop has had nothing to do.
    mutating func wrote(
        _ byteCount: Int, isFirst: Bool, _ progress: CaptureProgress, at now: MonotonicTime,
        idle: Interval
    ) {
        if isFirst { (appliedBytes, writtenBytes) = (0, 0) }
        isCapturing = progress == .more
        writtenBytes += byteCount
        (lastSlice, idleAtLastSlice) = (now, idle)
        switch progress {
        case .more: break
        case .done: (hurriedCaptures, overruns) = (max(0, hurriedCaptures - 1), 0)
        case .overrun: (hurriedCaptures, overruns) = (16, overruns + 1)
        }
    }

    /// Notes that the member has given up the capture.
    mutating func stop() { isCapturing = false }

    /// Forgets the measurements of a discarded state machine. A capture still has to be stopped.
    mutating func reset() {
        let wasCapturing: Bool = isCapturing
        self = CapturePace()
        isCapturing = wasCapturing
    }

    /// Whether one that was overrun is to be tried again at once: until commands have waited for all of one.
    var triesAgain: Bool { overruns <= 2 }

    /// Until when at most nothing is applied beside the capture that is under way; nil if commands go on.
    ///
    /// After one that was overrun they wait while it is urgent, after two for all of it. Never for a disk that hangs.
    /// - Parameter isUrgent: Whether the machine is short of room for what it keeps.
    func holdsCommands(at now: MonotonicTime, isUrgent: Bool) -> MonotonicTime? {
        guard overruns >= (isUrgent ? 1 : 2) else { return nil }
        let end = lastSlice + Self.diskPatience
        return now < end ? end : nil
    }

    /// What a capture that is under way does now.
    /// - Parameters:
    ///   - idle: For how long in all the loop has had nothing to do.
    ///   - isUrgent: Whether the machine is short of room for what it keeps, or the disk for the log.
    ///   - freesFiles: Whether large value files wait for a snapshot to be deleted.
    func step(
        at now: MonotonicTime, idle: Interval, isUrgent: Bool, freesFiles: Bool = false
    ) -> Step {
        let tolerated = Self.toleratedBytes + writtenBytes / 2
        if freesFiles, appliedBytes > Self.toleratedBytes / 4 { return .work(Self.freeingSlice) }
        if isUrgent || hurriedCaptures > 0 || appliedBytes > tolerated {
            return .work(Self.hurriedSlice)
        }
        guard let lastApplied, now < lastApplied + Self.busyTime else {
            return .work(Self.longestSlice)
        }
        let factor = appliedBytes > tolerated / 4 * 3 ? Self.restFactor : Self.longestRestFactor
        let slept = idle.nanoseconds - idleAtLastSlice.nanoseconds
        let earned = Interval(
            nanoseconds: max(slept / Self.restFactor, (now - lastSlice).nanoseconds / factor))
        guard earned < Self.shortestSlice else { return .work(min(earned, Self.longestSlice)) }
        let owed = Interval(nanoseconds: Self.shortestSlice.nanoseconds * Self.restFactor - slept)
        let end = now + max(owed, Self.shortestRest)
        return .rest(until: min(end, lastSlice + Self.shortestSlice * factor))
    }
}
