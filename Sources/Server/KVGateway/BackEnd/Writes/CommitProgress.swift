// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Tells whether this member's batches are being committed at their usual pace.
struct CommitProgress {
    private var pendingCount: Int = 0
    private var waitingSince: MonotonicTime = .zero
    private var lastLatency: Interval = .milliseconds(100)
    private var hasFailed: Bool = false

    mutating func submitted(at now: MonotonicTime) {
        if pendingCount == 0 { waitingSince = now }
        pendingCount += 1
    }

    mutating func finished(submittedAt start: MonotonicTime, hasFailed: Bool, at now: MonotonicTime)
    {
        pendingCount -= 1
        (waitingSince, lastLatency, self.hasFailed) = (
            now, min(now - start, .milliseconds(100)), hasFailed
        )
    }

    func isStalled(at now: MonotonicTime) -> Bool {
        hasFailed
            || pendingCount > 0
                && (now - waitingSince).nanoseconds > 2 * lastLatency.nanoseconds + 5_000_000
    }
}
