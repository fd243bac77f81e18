// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVSimulation
@testable import RaftSimulation

@Suite struct `Diagnosis of a state machine behind servers` {
    @Test func `the experiments blame nothing on the store, which is deterministic`() {
        var profile = SimulationProfile()
        profile.clients.count = 3
        let cluster = SimulatedCluster<VersionedStore>(
            seed: 1, profile: profile, environment: (), workload: .usersAndSessions)
        cluster.start()
        cluster.startClients()
        #expect(cluster.run(within: .seconds(60)) { cluster.machines.log.records.count >= 40 })
        cluster.machines.stations[0].restoredAt = LogIndex(20)
        let traceHash = cluster.report.traceHash
        let failure = SimulationFailure(property: "a member differs", found: "1", expected: "2")
        #expect(cluster.machines.diagnose(failure) == failure)
        #expect(cluster.report.traceHash == traceHash)
    }
}
