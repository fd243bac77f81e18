// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Ends a slice of applying after a few milliseconds, for ``ApplyScheduling/timed``.
final class SliceTimer {
    let heartbeats: HeartbeatRepeater
    private var end: UInt64 = 0

    init(_ heartbeats: HeartbeatRepeater) { self.heartbeats = heartbeats }

    func begin(at now: UInt64) {
        end = SystemClock.coarseNanoseconds() + 5_000_000
        heartbeats.beginSlice(at: now)
    }

    func hasTime() -> Bool { SystemClock.coarseNanoseconds() < end }
}
