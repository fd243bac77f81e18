// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import Testing

@Suite struct ExtendedLogRuns {
    private func countSnapshots(seed: UInt64, extendedLogBytes: Int) -> Int {
        var profile = SimulationProfile.swarm(seed: seed)
        profile.duration = .seconds(5)
        profile.member.segmentBytes = 2048
        profile.options.snapshotLogBytes = 100
        profile.options.extendedLogBytes = extendedLogBytes
        let simulation = Simulation<Registers>(
            seed: seed, profile: profile, environment: (), workload: Registers.workload)
        let cluster = simulation.makeCluster()
        // A member extends its log only if it knows its free space.
        for member in cluster.members { cluster.disk(of: member).capacity = 1 << 40 }
        simulation.run(on: cluster)
        #expect(cluster.failure == nil, "\(cluster.report)")
        return cluster.count(of: .snapshotTaken)
    }

    @Test(.slow) func `under random faults, an extended log is safe and needs fewer snapshots`() {
        var (plain, extended) = (0, 0)
        for seed: UInt64 in testSize(quick: 1...3, full: 1...12) {
            plain += countSnapshots(seed: seed, extendedLogBytes: 0)
            extended += countSnapshots(seed: seed, extendedLogBytes: 1 << 20)
        }
        #expect(extended > 0 && extended < plain * 3 / 4)
    }
}
