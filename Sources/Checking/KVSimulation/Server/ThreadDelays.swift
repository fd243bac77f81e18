// SPDX-License-Identifier: Apache-2.0

import Raft

/// Draws how long a batch takes to reach another thread, or a thread takes to wake up.
struct ThreadDelays {
    private var random: SplitMix64
    private let longestMicroseconds: UInt64

    init(random: SplitMix64) {
        self.random = random
        longestMicroseconds = [1, 100, 100, 2000, 2000, 20_000][Int(self.random.next(below: 6))]
    }

    /// Half of the delays are zero.
    mutating func draw() -> Interval {
        let microseconds = random.next(below: 2) == 0 ? 0 : random.next(below: longestMicroseconds)
        return Interval(nanoseconds: microseconds * 1000)
    }
}
