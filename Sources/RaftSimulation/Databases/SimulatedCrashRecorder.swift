// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The crash file of a member with a ``SimulatedDatabase``. It is `Sendable` only for the protocol.
final class SimulatedCrashRecorder: ApplyRecorder, @unchecked Sendable {
    private var history: CrashHistory = CrashHistory(isNewMember: true)
    private var run: RunEnd = RunEnd()
    /// What the file holds after a kill, once the member has caught up and no longer keeps the file current.
    private var unmapped: RunEnd?
    private var culprit: CommandPosition?

    /// Begins a run, and returns what the member knows of its earlier ones.
    func start() -> CrashHistory {
        (run, unmapped, culprit) = (RunEnd(), nil, nil)
        run.horizon = history.horizon
        return history
    }

    func move(to position: CommandPosition?) { run.position = position }

    func reached(_ index: LogIndex) { run.applied = max(run.applied, index) }

    func blame(_ command: CommandPosition) { culprit = command }

    func perform(_ outputs: [ContainmentOutput]) {
        for case .horizon(let index) in outputs { run.horizon = index }
    }

    func unmap() { unmapped = unmapped ?? run }

    /// Ends the run.
    /// - Parameter isClosed: False if the process was killed.
    func end(isClosed: Bool) {
        guard isClosed else { return history.record(unmapped ?? run) }
        (run.kind, run.position) = (culprit == nil ? .stopped : .trapped, culprit)
        history.record(run)
    }
}
