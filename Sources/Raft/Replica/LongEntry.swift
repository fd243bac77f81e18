// SPDX-License-Identifier: Apache-2.0

/// Measures an entry that takes a long time to apply.
///
/// The other members apply the same entry at about the same time, and send nothing during a step that cannot pause. A
/// new leader would be just as busy. So missing heartbeats do not cause an election during that time, and reads keep
/// waiting.
struct LongEntry: Sendable {
    /// The time spent applying the current entry.
    private var nanoseconds: UInt64 = 0
    /// The applied index when the last slice of work was measured. It identifies the entry being measured: the next
    /// one.
    private var applied: LogIndex = .zero

    /// The longest that another member is assumed to lag behind this one in applying a slow entry.
    private static var maximumLag: Interval { .seconds(5) }

    func isUnderWay(after applied: LogIndex) -> Bool { nanoseconds > 0 && applied == self.applied }

    /// Adds the duration of the latest slice of work on the entry that is being applied.
    /// - Parameter silentSince: When the leader's next heartbeat was due; nil if this member follows no leader.
    /// - Returns: The time until which other members may be busy with the entry; nil if the entry has taken less than
    ///   `threshold`.
    mutating func add(
        _ slice: Interval, isHalfway: Bool, applied: LogIndex, threshold: Interval,
        silentSince: MonotonicTime?, at now: MonotonicTime
    ) -> MonotonicTime? {
        let total: Interval = Interval(nanoseconds: nanoseconds + slice.nanoseconds)
        nanoseconds = !isHalfway ? 0 : (applied == self.applied ? total : slice).nanoseconds
        self.applied = applied
        guard total >= threshold else { return nil }
        // A busy leader still sends heartbeats between entries, so its silence is excused only for as long as this one
        // entry has taken. Otherwise a backlog of many entries would keep postponing the election.
        let end: MonotonicTime = silentSince.map { min(now, $0 + total) } ?? now
        return end + min(total * 2, Self.maximumLag)
    }
}
