// SPDX-License-Identifier: Apache-2.0

extension SimulatedCluster where Machine: ~Copyable {
    /// Starts recording the run's events for an HTML timeline, discarding any earlier recording.
    ///
    /// Recording does not affect the run.
    /// - Parameter limits: How much to keep.
    public func record(_ limits: SimulationRecording.Limits = SimulationRecording.Limits()) {
        world.record(limits)
    }

    /// The timeline data recorded so far, or `nil` if ``record(_:)`` has not been called.
    /// - Complexity: O(*n* log *n*) in the size of the recording.
    public var recording: SimulationRecording? {
        group.recorder?.recording(of: group, seed: seed)
    }
}
