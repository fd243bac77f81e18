// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import Testing

/// Addresses that lead to somebody else for a while.
@Suite struct `Addresses that change hands` {
    @Test(.slow) func `a member that is not where it was is missed, and found when it is back`() {
        for seed in UInt64(1)...4 {
            let cluster = Cluster.running(seed: seed)
            let leader = cluster.requireLeader()
            let (lost, other) = (cluster.followers[0], cluster.followers[1])
            cluster.inject(
                .wrongAddress(
                    of: .member(lost), reaching: .member(other), lasting: .seconds(4)))
            _ = cluster.add(1, on: leader)
            cluster.run(for: .seconds(3))
            #expect(cluster.count(of: .wrongOneFound) > 0)
            #expect(cluster.value(at: other) == 1 && cluster.value(at: lost) == 0)
            // Whoever was refused dials again within a second.
            #expect(cluster.run(within: .seconds(3)) { cluster.value(at: lost) == 1 })
            cluster.finish()
        }
    }

    @Test(.slow) func `another cluster with the same configuration changes nothing`() {
        for seed in UInt64(1)...4 {
            let cluster = Cluster.running(seed: seed)
            let leader = cluster.requireLeader()
            cluster.inject(.foreignCluster(at: [cluster.followers[0]], lasting: .seconds(4)))
            let call = cluster.add(1, on: leader)
            #expect(cluster.run(within: .seconds(2)) { cluster.isApplied(call) })
            cluster.run(for: .seconds(1))
            #expect(cluster.count(of: .wrongOneFound) > 0)
            cluster.finish()
            for member in cluster.members { #expect(cluster.value(at: member) == 1) }
        }
    }

    @Test(.slow)
    func `a member that is started among strangers stops, and serves when they are gone`() {
        let cluster = Cluster.running()
        let member = cluster.followers[0]
        cluster.inject(.crash(.member(member), .kill, downFor: .milliseconds(500)))
        cluster.inject(
            .foreignCluster(at: cluster.members.filter { $0 != member }, lasting: .seconds(6)))
        #expect(cluster.run(within: .seconds(6)) { cluster.count(of: .strangersOnly) > 0 })
        cluster.finish()
    }
}
