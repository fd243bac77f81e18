// SPDX-License-Identifier: Apache-2.0

/// Detects a stalled disk. A stall produces no error, so it is detected by timing the log jobs.
struct DiskWatch: Sendable {
    /// How long a log write may take before the stall is reported.
    static let patience = Interval.milliseconds(500)

    private var asked: UInt64 = 0
    private var answered: UInt64 = 0
    /// When the current wait for the disk began: at the last completion, or when a job was submitted to an idle disk.
    private var waitingSince = MonotonicTime.zero
    private var isTold = false

    /// Records that the log jobs through `sequence` were submitted.
    mutating func asked(_ sequence: UInt64, at now: MonotonicTime) {
        if asked == answered { waitingSince = now }
        asked = sequence
    }

    /// Records that the log jobs through `sequence` have completed.
    /// - Returns: The length of the stall that this ends, if that stall was reported.
    mutating func answered(through sequence: UInt64, at now: MonotonicTime) -> Interval? {
        let silence = now - waitingSince
        answered = sequence
        waitingSince = now
        defer { isTold = false }
        return isTold ? silence : nil
    }

    /// Stops waiting for the submitted log jobs.
    /// - Returns: The length of the disk stall that this ends, if that stall was reported.
    mutating func forget(at now: MonotonicTime) -> Interval? { answered(through: asked, at: now) }

    /// Returns how long the disk has made no progress on pending jobs; nil if none are pending.
    func silence(at now: MonotonicTime) -> Interval? {
        asked == answered ? nil : now - waitingSince
    }

    /// Returns the length of the current disk stall once it is long enough to report. Each stall is returned only once.
    mutating func takeStall(at now: MonotonicTime) -> Interval? {
        guard !isTold, let silence = silence(at: now), silence >= Self.patience else { return nil }
        isTold = true
        return silence
    }
}
