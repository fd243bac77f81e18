// SPDX-License-Identifier: Apache-2.0

/// The times and thresholds of the health checks.
struct HealthClock: Sendable {
    /// How long a link, the disk or the state machine may stall before that counts as a sign of a degraded member:
    /// three election timeouts.
    let limit: Interval
    /// The longest delay that is expected on a healthy link: one election timeout.
    let quick: Interval
    let probeBytes: Int
    /// The time of the last health check.
    private(set) var now: MonotonicTime
    /// A clock that stops while the process is paused or applies a ``LongEntry``, so that links are not blamed for
    /// that time.
    private(set) var running: MonotonicTime = .zero

    init(_ options: CoreOptions, at now: MonotonicTime) {
        (quick, limit) = (options.electionTimeoutMinimum, options.electionTimeoutMinimum * 3)
        // Use smaller link probes where many Raft groups share a process. They share its links, and all
        // may probe at once.
        probeBytes = min(
            options.alignsHeartbeats ? 32 << 10 : 128 << 10, max(4096, options.appendBytes))
        self.now = now
    }

    mutating func advance(to time: MonotonicTime, isBusy: Bool) {
        if !isBusy { running = running + min(time - now, quick) }
        now = time
    }
}
