// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Limits the slices of long reads in one iteration: by the clock if the process has one, and otherwise by their steps.
struct SliceBudget {
    private let clock: (@Sendable () -> MonotonicTime)?
    private let end: UInt64
    private var slicesLeft: Int

    init(_ options: LongReadOptions, _ services: ProcessServices) {
        clock = services.currentTime
        end = (clock?().nanoseconds ?? 0) + 1000 * UInt64(options.iterationSteps)
        // Steps are only estimates, so a clock may allow many more.
        slicesLeft = (clock == nil ? 1 : 32) * options.iterationSteps / options.sliceSteps
    }

    /// Call it after each slice.
    mutating func allowsAnotherSlice() -> Bool {
        slicesLeft -= 1
        return slicesLeft > 0 && clock?().nanoseconds ?? 0 < end
    }
}
