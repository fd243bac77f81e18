// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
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
}
