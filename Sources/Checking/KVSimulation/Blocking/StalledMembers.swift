// SPDX-License-Identifier: Apache-2.0

import Raft

/// Finds the members that apply nothing while the rest of the cluster goes on, because they are cut off or paused.
struct StalledMembers {
    /// A shorter lag is usual on a healthy member.
    private static let threshold = Interval.milliseconds(50)

    /// For each member that is behind, its applied index and when that index was first seen.
    private var lags: [MemberID: (applied: LogIndex?, since: MonotonicTime)] = [:]

    /// Samples a member's progress.
    /// - Returns: True if the member is behind, and has applied nothing since an earlier sample.
    mutating func sample(_ monitor: WaitMonitor, at now: MonotonicTime) -> Bool {
        guard let lag = lags[monitor.member], lag.applied == monitor.applied else {
            lags[monitor.member] = monitor.isBehind ? (monitor.applied, now) : nil
            return false
        }
        return now >= lag.since + Self.threshold
    }
}
