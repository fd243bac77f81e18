// SPDX-License-Identifier: Apache-2.0

package import Raft

extension SimulatedCluster where Machine: ~Copyable {
    /// The group's standby state, which records how it follows another cluster, after the last committed entry.
    package var standby: StandbyState { machines.reference.applier.standby }

    /// Creates a second cluster with its own hosts and network, in the same virtual time. `name` identifies it in
    /// traces and failures.
    ///
    /// Call this method before this cluster starts. Each Raft group may be a standby of the group with the same id in
    /// the other cluster.
    package func addCluster(_ name: String, seed: UInt64, profile: SimulationProfile)
        -> SimulatedCluster
    {
        let other: SimulatedCluster = SimulatedCluster(
            seed: seed, profile: profile, environment: machines.environment,
            workload: machines.workload)
        (world.peer, other.world.peer) = (other.world, world)
        scheduler.join(other.scheduler, as: name)
        if scheduler.isTracing {
            other.observe { [weak scheduler] in scheduler?.log("\(name) \($0)") }
        }
        return other
    }

    /// Sets the source cluster whose client sessions and idempotency tokens this standby takes over
    /// when it is promoted.
    package func setSource(_ source: SimulatedCluster) { world.peer = source.world }
}
