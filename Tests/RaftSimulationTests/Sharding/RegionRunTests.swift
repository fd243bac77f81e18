// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import Testing

@testable import KVSimulation
@testable import RaftSimulation

@Suite struct RegionRunTests {
    @Test func aStandbyTakesOverUnderFaultsAndTheOldPrimaryFollowsIt() {
        var profile: SimulationProfile = .region(seed: 6)
        profile.duration = .milliseconds(500)
        let report: SimulationReport = Simulation(
            seed: 6, profile: profile, environment: (), workload: ShardedRun.workload
        ).run()
        #expect(report.failure == nil)
        #expect(report.script?.totals.contains { $0 == ("switches", 1) } == true)
    }
}
