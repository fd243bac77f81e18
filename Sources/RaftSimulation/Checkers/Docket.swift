// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Collects the property violations that the checkers report, and keeps only the first.
///
/// All checkers share one docket, so that the scheduler has only one flag to test after every event.
final class Docket {
    private(set) var failure: SimulationFailure?
    /// True once there is a failure, or the run has ended early without one.
    private(set) var isClosed: Bool = false
    /// For an additional Raft group or a second cluster: its name, and the collector that gets its failures too.
    private var parent: (place: String, docket: Docket)?
    /// Replays the log to find out why a member's state or output is wrong, and returns the failure to report.
    var diagnose: ((SimulationFailure) -> SimulationFailure)?
    /// The positions of the commands that the simulator has chosen to crash members and that change no state. Every
    /// state machine of the simulation skips them; see ``CrashingCommands/Bug/isInert``.
    var skipped: [CommandPosition] = []

    init() {}

    init(of group: GroupID, reportingTo docket: Docket) {
        report(to: docket, from: "group \(group.rawValue)")
    }

    func report(to docket: Docket, from place: String) { parent = (place, docket) }

    /// Replaces the recorded failure, if there is one, with its root cause.
    func replace(with cause: SimulationFailure) { (failure, isClosed) = (cause, true) }

    func close() { isClosed = true }

    /// The commands of an entry that every state machine of the run skips; nil if there are none.
    func precautions(for entry: LogEntry) -> Precautions? {
        guard skipped.contains(where: { $0.index == entry.index }) else { return nil }
        return Precautions(skipping: skipped.filter { $0.index == entry.index }.map(\.offset))
    }

    /// Reports that a member has a wrong state or output, with a diagnosis if there is one.
    func noteDifference(_ property: String, found: String, expected: String) {
        guard failure == nil else { return }
        let difference = SimulationFailure(property: property, found: found, expected: expected)
        note(diagnose?(difference) ?? difference)
    }

    /// Records a violated property, unless the run is already over.
    func note(_ property: String, found: String, expected: String) {
        note(SimulationFailure(property: property, found: found, expected: expected))
    }

    /// Records a violated property, unless the run is already over, and passes it on to the whole run's collector.
    func note(_ failure: SimulationFailure) {
        guard !isClosed, parent?.docket.isClosed != true else { return }
        (self.failure, isClosed) = (failure, true)
        guard let (place, docket) = parent else { return }
        docket.note(
            SimulationFailure(
                property: failure.property, found: "in \(place): \(failure.found)",
                expected: failure.expected, diagnosis: failure.diagnosis))
    }
}
