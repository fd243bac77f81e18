// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RaftSimulation

/// The simulator of the key-value store.
package enum RaftSim {
    static let command = SimulationCommand<VersionedStore>(
        name: "raftsim", environment: (),
        workload: .usersAndSessions, profiles: NamedProfile.withWorkloads)

    /// Does what the command line says, and ends the process.
    package static func main() { command.main() }
}
