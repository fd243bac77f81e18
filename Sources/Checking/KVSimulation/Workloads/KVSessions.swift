// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RaftSimulation

extension SimulationWorkload<VersionedStore> {
    /// Users of the gateway, and clients with sessions beside them, of which each increments a key that nobody
    /// else knows of.
    static var usersAndSessions: SimulationWorkload<VersionedStore> { usersAndSessions { _ in } }

    static func usersAndSessions(coverage: @escaping RaftSim.CoverageHandler)
        -> SimulationWorkload<VersionedStore>
    {
        var workload = SimulationWorkload(front: { KVFront(random: $0, coverage: coverage) })
        workload.sessions = SessionWorkload(
            command: { increment(Array("session-\($0)".utf8)) }, output: { .integer(Int64($1)) })
        // Else nobody would wake it in time where nothing is written.
        workload.invariant("nothing expires before the store's next deadline") {
            $0.keepsDeadlines
        }
        return workload
    }

    private static func increment(_ key: [UInt8]) -> KVCommand {
        do throws(KVError) {
            return try KVCommand([Array("INCR".utf8), key])
        } catch {
            preconditionFailure("no increment of \(key): \(error)")
        }
    }
}
