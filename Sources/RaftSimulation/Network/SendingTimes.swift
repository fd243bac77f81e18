// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The send times of a connection's frames that have not arrived yet.
struct SendingTimes {
    /// The stream offset at which each frame ends, and the time at which it was sent, sorted by offset. The list is
    /// short, so a linear search is enough.
    private var times: [(end: Int, time: MonotonicTime)] = []

    /// Records the send time of a queued frame that ends at the given stream position.
    mutating func note(end: Int, at now: MonotonicTime) { times.append((end, now)) }

    /// Returns the send time of the frame that ends at this stream position, or zero if no frame ends there.
    ///
    /// It also discards the records up to that position.
    mutating func time(endingAt end: Int) -> MonotonicTime {
        let passed = times.firstIndex { $0.end > end } ?? times.count
        guard passed > 0 else { return .zero }
        let last = times[passed - 1]
        times.removeFirst(passed)
        return last.end == end ? last.time : .zero
    }
}
