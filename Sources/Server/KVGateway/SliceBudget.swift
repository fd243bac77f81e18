// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Limits the slices of long reads in one iteration: by the clock if the process has one, and otherwise by their steps.
package struct SliceBudget {
    private let clock: (@Sendable () -> MonotonicTime)?
    private let end: UInt64
    private var slicesLeft: Int

    package init(_ options: LongReadOptions, _ services: ProcessServices) {
        clock = services.currentTime
        end = (clock?().nanoseconds ?? 0) + 1000 * UInt64(options.iterationSteps)
        // Steps are only estimates, so a clock may allow many more.
        slicesLeft = (clock == nil ? 1 : 32) * options.iterationSteps / options.sliceSteps
    }

    /// How long after the start of the iteration the next slices are due. A write takes several iterations, so after a step that
    /// could not pause for long, some of them run without slices.
    var pauseMilliseconds: UInt64 {
        let excess: UInt64 = (max(end, clock?().nanoseconds ?? 0) - end) / 1_000_000
        return excess < 10 ? 0 : excess + min(excess / 2, 20)
    }

    /// Call it after each slice.
    package mutating func allowsAnotherSlice() -> Bool {
        slicesLeft -= 1
        return slicesLeft > 0 && clock?().nanoseconds ?? 0 < end
    }
}
