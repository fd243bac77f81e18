// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import Testing

@Suite struct `A snapshot that arrives during a shutdown` {
    @Test(.slow) func `ends the wait for clients`() {
        var profile = SimulationProfile()
        (profile.options.snapshotLogBytes, profile.member.segmentBytes) = (2000, 2048)
        profile.options.leaderWait = .seconds(30)
        let cluster = Cluster.running(profile)
        let (leader, laggard) = (cluster.requireLeader(), cluster.followers[0])
        cluster.inject(.partition(.isolate(.member(laggard)), lasting: .seconds(10)))
        cluster.run(for: .seconds(3))
        for _ in 0..<300 {
            let call = cluster.add(1, on: leader)
            #expect(cluster.run(within: .seconds(1)) { cluster.isApplied(call) })
        }
        // The member waits for the result of this call before it stops.
        _ = cluster.add(1, to: 1, on: laggard)
        cluster.run(for: .milliseconds(10))
        cluster.inject(.crash(.member(laggard), .stop, downFor: .seconds(1)))
        cluster.run(for: .seconds(1))
        #expect(cluster.role(of: laggard) != nil)
        #expect(cluster.run(within: .seconds(10)) { cluster.role(of: laggard) == nil })
        cluster.finish()
        #expect(cluster.value(at: laggard) == 300)
    }
}
