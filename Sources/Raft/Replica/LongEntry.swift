// SPDX-License-Identifier: Apache-2.0

/// Measures an entry that takes long to apply.
///
/// The other members apply the same entry at about the same time, and send nothing during a step that cannot pause. A new
/// leader would be just as busy. So their silence is no reason for an election, and reads keep waiting.
struct LongEntry: Sendable {
    /// The time spent on the current entry.
    private var nanoseconds: UInt64 = 0
    /// The entry before it.
    private var applied: LogIndex = .zero

    /// The longest that another member is assumed to lag behind this one.
    private static var maximumLag: Interval { .seconds(5) }

    func isUnderWay(after applied: LogIndex) -> Bool { nanoseconds > 0 && applied == self.applied }

    /// Adds a slice of applying that has ended now.
    /// - Parameter silentSince: When the leader's next heartbeat was due; nil if this member follows no leader.
    /// - Returns: Until when other members may be busy with the entry; nil if it is shorter than the threshold.
    mutating func add(
        _ slice: Interval, isHalfway: Bool, applied: LogIndex, threshold: Interval,
        silentSince: MonotonicTime?, at now: MonotonicTime
    ) -> MonotonicTime? {
        let total: Interval = Interval(nanoseconds: nanoseconds + slice.nanoseconds)
        nanoseconds = !isHalfway ? 0 : (applied == self.applied ? total : slice).nanoseconds
        self.applied = applied
        guard total >= threshold else { return nil }
        // A leader sends heartbeats between entries, so one entry must explain its whole silence. A backlog explains nothing.
        let end: MonotonicTime = silentSince.map { min(now, $0 + total) } ?? now
        return end + min(total * 2, Self.maximumLag)
    }
}
