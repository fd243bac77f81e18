// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import RaftTransport
import Testing

@Suite struct `Remote clients in the simulator` {
    @Test(.slow) func `remote clients get true outcomes and no command runs twice`() {
        var acknowledged = 0
        for seed in 1...UInt64(testSize(quick: 4, full: 60)) {
            var simulation = Simulation<RemoteCounter>(seed: seed, members: 3)
            simulation.profile.clients.pause = .microseconds(1000, 100_000)
            simulation.remoteClients(3) { random in
                random.next(below: 4) == 0 ? .read { $0.total } : .propose([1, 2])
            }
            let report = simulation.run(for: .seconds(4))
            #expect(report.failure == nil, "seed \(seed)")
            acknowledged += report.acknowledged
        }
        #expect(acknowledged > 100)
    }

    @Test(.slow) func `every branch for an unknown outcome is reached within 100 seeds`() {
        var missing = Set(RemoteCallCoveragePoint.allCases.map(\.rawValue))
        for seed in UInt64(1)...100 where !missing.isEmpty {
            var simulation = Simulation<RemoteCounter>(seed: seed, members: 3)
            simulation.profile.clients.pause = .microseconds(1000, 100_000)
            simulation.remoteClients(3) { _ in .propose([1, 2]) }
            let report = simulation.run(for: .seconds(4))
            #expect(report.failure == nil, "seed \(seed)")
            missing = missing.filter { report.points[$0, default: 0] == 0 }
        }
        #expect(missing.isEmpty)
    }
}
