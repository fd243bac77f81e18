// SPDX-License-Identifier: Apache-2.0

/// Decides whether a leader's links are slow only because they also carry its replies to clients.
struct ClientLoad: Sendable {
    var traffic: ClientTraffic?
    /// When the current measurement of client traffic began, and the number of bytes sent to clients until then.
    private var start: (time: MonotonicTime, byteCount: UInt64)?
    private var busyUntil: MonotonicTime = .zero
    /// An entry that is not committed yet, and since when it has been in the log.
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
            // If client traffic was heavy, excuse slow links for as long as a link counts as blocked after a late probe.
            if byteCount &- before >= 2 * UInt64(clock.probeBytes) {
                busyUntil = clock.now + clock.limit * 20
            }
        }
        if core.commitIndex >= uncommitted?.index ?? .zero {
            let last: LogIndex = core.log.lastIndex
            uncommitted = last > core.commitIndex ? (last, clock.running) : nil
        }
        let wait: Interval = clock.running - (uncommitted?.since ?? clock.running)
        // Allow a long wait for a commit, because a full link drops packets, and TCP can take seconds to resend them.
        return clock.now < busyUntil && wait < clock.limit * 5
    }
}
