// SPDX-License-Identifier: Apache-2.0

/// Has a member write and acknowledge new entries before it applies older ones, unless a proposal or a read waits here.
///
/// A follower hears of a commit with the next entries. The leader waits for these; to apply first would take the
/// processor from the thread that writes them, or hold up the acknowledgement. Who watches the state sees it later by
/// that, a millisecond at most.
struct LogPrecedence {
    /// Until when at most applying waits; nil if it does not.
    private(set) var end: MonotonicTime?
    /// Whether the last turn has left something to apply: then nothing comes before that.
    var isApplyingBehind = false
    private var wasAsked = false
    private var hasAnswered = false

    /// A disk that takes longer leaves time enough.
    private static let patience = Interval.milliseconds(1)

    /// Notes that the log lane was given something to write.
    mutating func asked() { wasAsked = true }

    /// Notes that it has done something.
    mutating func answered() { hasAnswered = true }

    /// Sets ``end``, once in a turn.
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
