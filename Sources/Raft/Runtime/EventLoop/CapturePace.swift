// SPDX-License-Identifier: Apache-2.0

/// Decides how much of the event loop's time an incremental snapshot gets.
///
/// While commands are being applied, the snapshot gets a quarter of the spare time, in short
/// slices. A loop without spare time cannot catch up after a delay, and all clients would wait.
///
/// However, the log grows during a snapshot, and the state machine must retain the old version of
/// whatever changes. So a snapshot that is about to fall behind gets a quarter of the total time.
/// One that has fallen behind gets a long slice in every iteration.
///
/// Even the total time is not enough if a few bytes of commands replace a megabyte of state. To
/// keep the log bounded, commands wait after a snapshot was overrun; see
/// ``holdsCommands(at:isUrgent:)``.
struct CapturePace {
    /// What a snapshot does in one event-loop iteration.
    enum Step: Equatable {
        case work(Interval)
        case rest(until: MonotonicTime)
    }

    /// True from an incremental snapshot's first slice until its last one, or until ``stop()``.
    private(set) var isCapturing: Bool = false
    private var appliedBytes = 0
    private var writtenBytes = 0
    private var lastApplied: MonotonicTime?
    private var lastSlice = MonotonicTime.zero
    /// The event loop's total idle time at the end of the snapshot's last slice of work.
    private var idleAtLastSlice = Interval(nanoseconds: 0)
    /// The number of further snapshots that get long time slices from their start, because an
    /// earlier one was overrun: too much of the state changed while it was written.
    ///
    /// The bytes of commands do not predict an overrun, because short commands can make the machine
    /// retain much data.
    private var hurriedCaptures = 0
    /// The number of snapshots since the last completed one that were overrun: they were abandoned because too much of
    /// the state changed while they were written.
    private var overruns = 0

    private static let shortestSlice = Interval(nanoseconds: 250_000)
    private static let longestSlice = Interval(nanoseconds: 750_000)
    private static let hurriedSlice = Interval.milliseconds(2)
    /// The time that a snapshot gets per event-loop iteration while obsolete value files wait for it to finish, because
    /// only then can they be deleted.
    ///
    /// It is long, because under a flood of writes the data directory keeps growing until then.
    private static let freeingSlice: Interval = .milliseconds(10)
    /// The shortest pause between two slices of a snapshot. With a shorter one, the event loop
    /// would spin instead of sleeping, and record no idle time.
    private static let shortestRest = Interval(nanoseconds: 100_000)
    /// The ratio of the pause before a slice of snapshot work to the length of that slice.
    private static let restFactor: UInt64 = 3
    /// The ratio of a snapshot's pauses to its slices of work if commands leave the event loop no spare time.
    private static let longestRestFactor: UInt64 = 24
    /// For how long after applying a command the event loop counts as busy, so that a snapshot pauses between slices.
    private static let busyTime = Interval.milliseconds(100)
    /// Applying may be paused so that a snapshot can finish. If the snapshot writes nothing for this long, its disk is
    /// assumed to hang, and applying resumes.
    private static let diskPatience = Interval.milliseconds(500)
    /// The bytes of commands that may be applied while a snapshot is written. Beyond that, the snapshot has fallen
    /// behind, and gets a long slice of every event-loop iteration.
    ///
    /// The allowance grows by one byte for every two bytes that the snapshot writes.
    private static let toleratedBytes = 24 << 20

    /// Records that `byteCount` bytes of commands were applied.
    mutating func applied(_ byteCount: Int, at now: MonotonicTime) {
        appliedBytes += byteCount
        lastApplied = now
    }

    /// Records the end of a slice of snapshot work that wrote `byteCount` bytes.
    /// - Parameter idle: The event loop's total idle time so far.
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

    /// Records that the member has abandoned the snapshot in progress.
    mutating func stop() { isCapturing = false }

    /// Forgets the measurements of a discarded state machine. A snapshot in progress still needs a call of `stop()`.
    mutating func reset() {
        let wasCapturing: Bool = isCapturing
        self = CapturePace()
        isCapturing = wasCapturing
    }

    /// Whether a snapshot that was abandoned because too much of the state changed (an overrun) is retried at once.
    ///
    /// Retries end after the third overrun in a row, because commands already waited for all of that attempt.
    var triesAgain: Bool { overruns <= 2 }

    /// Returns the time until which applying commands pauses so that the current snapshot can finish, or nil if
    /// applying continues.
    ///
    /// A snapshot is overrun, and abandoned, if too much of the state changes while it is written. After one overrun,
    /// applying pauses while `isUrgent` is true. After two, it pauses for the whole snapshot. It resumes if the disk
    /// hangs.
    /// - Parameter isUrgent: Whether the state machine is running out of space for the old data that it retains for the
    ///   snapshot.
    func holdsCommands(at now: MonotonicTime, isUrgent: Bool) -> MonotonicTime? {
        guard overruns >= (isUrgent ? 1 : 2) else { return nil }
        let end = lastSlice + Self.diskPatience
        return now < end ? end : nil
    }

    /// Decides whether the event loop writes more of the current snapshot now or pauses it, and for how long.
    /// - Parameters:
    ///   - idle: The event loop's total idle time so far.
    ///   - isUrgent: Whether the state machine is running out of space for the data that it
    ///     retains, or the disk is running out of space for the log.
    ///   - freesFiles: Whether there are large value files that can be deleted once the snapshot is
    ///     done.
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
