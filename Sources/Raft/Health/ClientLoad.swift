// SPDX-License-Identifier: Apache-2.0

/// Decides whether a leader's links are slow only because they also carry its replies to clients.
struct ClientLoad: Sendable {
    var traffic: ClientTraffic?
    /// When the current measurement of client traffic began, and the number of bytes sent to clients until then.
    private var start: (time: MonotonicTime, byteCount: UInt64)?
    private var busyUntil: MonotonicTime = .zero
    /// An uncommitted entry that is watched to see whether entries still commit, and when the watch began.
    private var uncommitted: (index: LogIndex, since: MonotonicTime)?

    /// Decides whether replies to clients explain a leader's slow links. Call it in each health check.
    /// - Returns: True if the leader has recently sent clients more bytes than link probes need, and
    ///   entries still commit.
    mutating func explainsSlowLinks(_ core: RaftCore, _ clock: HealthClock) -> Bool {
        guard let byteCount = traffic?.byteCount, core.role == .leader else {
            (start, uncommitted) = (nil, nil)
            return false
        }
        let (time, before): (MonotonicTime, UInt64) = start ?? (clock.now, byteCount)
        start = (time, before)
        if clock.now - time >= clock.limit {
            start = (clock.now, byteCount)
            // If the leader has sent clients at least the bytes of two link probes, attribute slow links to that
            // traffic. Do so for as long as one late probe makes a link count as blocked.
            if byteCount &- before >= 2 * UInt64(clock.probeBytes) {
                busyUntil = clock.now + clock.limit * 20
            }
        }
        if core.commitIndex >= uncommitted?.index ?? .zero {
            let last: LogIndex = core.log.lastIndex
            uncommitted = last > core.commitIndex ? (last, clock.running) : nil
        }
        let wait: Interval = clock.running - (uncommitted?.since ?? clock.running)
        // Client traffic explains slow links only while entries still commit. Allow a long wait for a commit, because a
        // saturated link drops packets, and TCP can take seconds to resend them.
        return clock.now < busyUntil && wait < clock.limit * 5
    }
}
