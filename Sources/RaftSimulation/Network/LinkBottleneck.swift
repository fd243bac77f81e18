// SPDX-License-Identifier: Apache-2.0

import Raft

/// A fault of a link that lets heartbeats pass, but not entries.
struct LinkBottleneck {
    enum Kind {
        /// Writes of more than `limit` bytes do not arrive while the fault lasts, as with a wrong MTU.
        case size(limit: Int)
        case rate(bytesPerSecond: Int)
    }

    let kind: Kind
    let until: MonotonicTime

    /// Returns the earliest arrival time of `count` bytes, given that the bytes before them arrive at `previous`.
    func arrival(ofBytes count: Int, after previous: MonotonicTime) -> MonotonicTime {
        switch kind {
        case .size(let limit): count > limit ? until : .zero
        case .rate(let rate):
            min(until, previous + Interval(nanoseconds: UInt64(count * 1_000_000_000 / rate)))
        }
    }
}
