// SPDX-License-Identifier: Apache-2.0

/// The window and the timeouts of a snapshot transfer.
///
/// On a slow link, a part that seems lost is usually still queued, and heartbeats wait behind it. Retransmissions would
/// lengthen that queue, so the window shrinks and the timeout grows after each one.
struct TransferPace: Sendable {
    /// How many snapshot parts may be in flight.
    private(set) var window: Int = SnapshotSender.windowParts
    /// The retransmission timeout for snapshot parts.
    ///
    /// It starts short, because a follower that has just started drops the first parts. It then adapts to the time
    /// between acknowledgments.
    private(set) var timeout: Interval = Self.shortest
    /// How long the follower may be silent before the snapshot transfer is cancelled.
    private(set) var silenceLimit: Interval = .seconds(2)

    private static let shortest: Interval = .milliseconds(100)
    private static let longest: Interval = .seconds(32)

    /// Adapts the timeout and widens the window after a snapshot part was acknowledged without a retransmission.
    mutating func advanced(after elapsed: Interval) {
        let decayed: Interval = Interval(nanoseconds: timeout.nanoseconds / 2)
        timeout = min(Self.longest, max(Self.shortest, elapsed * 2, decayed))
        window = min(SnapshotSender.windowParts, window + 1)
    }

    mutating func timedOut() {
        timeout = min(max(silenceLimit, timeout), timeout * 2)
        window = 1
    }

    /// The window and timeouts for the next snapshot transfer, after this one was cancelled because the follower was
    /// silent for too long. They apply once the follower responds again.
    var afterSilence: TransferPace {
        var next: TransferPace = self
        next.silenceLimit = min(Self.longest, silenceLimit * 2)
        // Slow down only from the second cancelled transfer on. After the first, the follower may just have restarted,
        // and must not wait long for its first snapshot part.
        if silenceLimit > TransferPace().silenceLimit {
            (next.window, next.timeout) = (1, silenceLimit)
        }
        return next
    }
}
