// SPDX-License-Identifier: Apache-2.0

/// Makes a member write and acknowledge new entries before it applies older ones.
///
/// A follower learns of a commit together with the next entries, and the leader is waiting for it
/// to acknowledge those. Applying first would take the CPU from the log thread, or delay the
/// acknowledgement. In return, watchers see the state up to a millisecond later. Applying is not
/// delayed while a proposal or a read waits on this member.
struct LogPrecedence {
    /// The latest time until which applying waits for a pending log write, or nil if it does not wait.
    private(set) var end: MonotonicTime?
    /// Whether the last event-loop iteration left committed entries unapplied. If so, applying does not pause to let a
    /// log write go first.
    var isApplyingBehind = false
    private var wasAsked = false
    private var hasAnswered = false

    /// The longest time that applying entries pauses to let a log write go first. A disk that takes longer leaves
    /// enough time to apply entries during the write.
    private static let patience = Interval.milliseconds(1)

    /// Records that a write was submitted to the log thread.
    mutating func asked() { wasAsked = true }

    /// Records that the log thread has completed a job.
    mutating func answered() { hasAnswered = true }

    /// Decides whether applying waits for a pending log write, so that the write is acknowledged
    /// sooner. It sets ``end`` to the end of the wait. Call it once per event-loop iteration.
    /// - Parameter isAwaited: Whether a caller waits for a command or a read.
    mutating func decide(isAwaited: Bool, at now: MonotonicTime) {
        defer { (wasAsked, hasAnswered) = (false, false) }
        if isAwaited || isApplyingBehind || hasAnswered || end.map({ $0 <= now }) ?? false {
            end = nil
        } else if wasAsked, end == nil {
            end = now + Self.patience
        }
    }
}
