// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Where everything that judges reports what does not hold; the first report counts.
///
/// One place for all of them, because it is looked at after every event.
final class Docket {
    private(set) var failure: SimulationFailure?
    /// True once there is a failure, or the run has ended early without one.
    private(set) var isClosed: Bool = false
    /// For a hosted group or a second cluster: its name, and the docket that it reports to.
    private var parent: (place: String, docket: Docket)?
    /// Replays the log to find out why a member differs, and returns the failure to report.
    var diagnose: ((SimulationFailure) -> SimulationFailure)?
    /// The commands that have no effect on any state machine of the run; see ``CrashingCommands/Bug/isInert``.
    var skipped: [CommandPosition] = []

    init() {}

    init(of group: GroupID, reportingTo docket: Docket) {
        report(to: docket, from: "group \(group.rawValue)")
    }

    func report(to docket: Docket, from place: String) { parent = (place, docket) }

    /// Reports the cause of the failure so far, if there is one, in its place.
    func replace(with cause: SimulationFailure) { (failure, isClosed) = (cause, true) }

    func close() { isClosed = true }

    /// How every state machine of the run applies an entry.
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

    /// Takes note of a property that did not hold.
    func note(_ property: String, found: String, expected: String) {
        note(SimulationFailure(property: property, found: found, expected: expected))
    }

    /// Takes note of a property that did not hold.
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
