// SPDX-License-Identifier: Apache-2.0

/// Decides, from one poll of the plan after another, what to tell the user and when to stop waiting.
struct PlanProgress {
    enum Verdict: Equatable {
        case waiting
        /// Nothing has changed for a while. This is reported once for each standstill.
        case stalled
        case done
    }

    private let isCancel: Bool
    private var last: PlanStatus?
    private var changedAt = Duration.zero
    private var hasWarned = false

    /// A preferred leader that is down or behind never takes over, and the data is in place anyway.
    private static let leaderTimeout = Duration.seconds(15)
    static let stallSeconds = 30

    /// - Parameter isCancel: True if the plan only cleans up, which may have to wait for nodes that are down.
    init(isCancel: Bool = false) { self.isCancel = isCancel }

    /// - Parameter time: The time since the wait began.
    mutating func record(_ status: PlanStatus, at time: Duration) -> Verdict {
        if status != last { (last, changedAt, hasWarned) = (status, time, false) }
        let idle = time - changedAt
        if status.isDone || status.isSettled && idle >= Self.leaderTimeout { return .done }
        if isCancel, idle >= .seconds(5) { return .done }
        guard !hasWarned, idle >= .seconds(Self.stallSeconds) else { return .waiting }
        hasWarned = true
        return .stalled
    }
}
