// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RaftSimulation

/// Checks that a server says "there is no other copy" of a value only if the simulator has made that true.
struct LostValueChecker {
    /// True if the member has been the only voter since its values were damaged. A reply may be sent later.
    private var hasBeenAlone: Bool = false

    private static let marker: [UInt8] = Array("no other copy".utf8)

    /// Takes what a member sends to its clients in one iteration.
    mutating func check(_ outputs: [ServerOutput], isDamagedSoleVoter: Bool) -> SimulationFailure? {
        if isDamagedSoleVoter { hasBeenAlone = true }
        for case .send(_, let bytes) in outputs where Self.containsMarker(bytes) {
            guard hasBeenAlone else { return Self.failure }
            cover(.lostValueRefused)
        }
        return nil
    }

    static var failure: SimulationFailure {
        SimulationFailure(
            property: "a value counts as lost only if no other voter has a copy",
            found: KVError.valueLost.message,
            expected: "that error only from a sole voter whose values were damaged")
    }

    private static func containsMarker(_ bytes: [UInt8]) -> Bool {
        bytes.indices.contains { bytes[$0] == marker[0] && bytes[$0...].starts(with: marker) }
    }
}
