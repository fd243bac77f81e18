// SPDX-License-Identifier: Apache-2.0

import RaftSimulation

/// The simulator of the key-value store.
package enum RaftSim {
    /// Receives how often a run of the caching workloads has reached each coverage point.
    package typealias CoverageHandler = @Sendable ([CachingCoveragePoint: Int]) -> Void

    static let command = makeCommand(workload: .usersAndSessions)

    /// Does what the command line says, and ends the process.
    package static func main() { command.main() }

    /// Does what the arguments say.
    /// - Returns: The exit code.
    package static func run(_ arguments: [String], coverage: @escaping CoverageHandler) -> Int32 {
        makeCommand(workload: .usersAndSessions(coverage: coverage)).run(arguments)
    }

    private static func makeCommand(workload: SimulationWorkload<VersionedStore>)
        -> SimulationCommand<VersionedStore>
    {
        SimulationCommand(
            name: "raftsim", environment: (), workload: workload,
            profiles: NamedProfile.withWorkloads.map(\.requiringPoints))
    }
}
