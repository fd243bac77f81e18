// SPDX-License-Identifier: Apache-2.0

/// Where everything that judges reports what does not hold; the first report counts.
///
/// One place for all of them, because it is looked at after every event.
final class Docket {
    private(set) var failure: SimulationFailure?
    /// Replays the log to find out why a member differs, and returns the failure to report.
    var diagnose: ((SimulationFailure) -> SimulationFailure)?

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
        if self.failure == nil { self.failure = failure }
    }
}
