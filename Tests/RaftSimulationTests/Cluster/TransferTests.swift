// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import Testing

/// Leadership that is handed over, among whole members.
@Suite struct `Leadership transfer` {
    @Test(.slow) func `whoever is wanted leads soon, whomever one asks, and commands only wait`() {
        let cluster = Cluster.running()
        for asked in cluster.members {
            let successor = cluster.followers[Int(asked.rawValue) % 2]
            let call = cluster.add(1, on: cluster.requireLeader())
            cluster.inject(.transfer(asking: .member(asked), to: .member(successor)))
            let later = cluster.members.map { cluster.add(1, on: $0) }
            let isLed = cluster.run(within: .milliseconds(100)) { cluster.leader == successor }
            #expect(isLed, "\(cluster.states)")
            let isDone = cluster.run(within: .milliseconds(100)) {
                (later + [call]).allSatisfy(cluster.isApplied)
            }
            #expect(isDone, "\(cluster.states)")
        }
        #expect(cluster.run(within: .seconds(1)) { cluster.count(of: .handedOver) == 3 })
        cluster.finish()
    }

    // An election that begins when the leader's connections break takes 20 ms at least.
    @Test(.slow) func `a leader that is asked to end has a successor before it does`() {
        let cluster = Cluster.running()
        for _ in 0..<5 {
            // Until the members have all found each other again.
            cluster.run(for: .seconds(2))
            let leader = cluster.requireLeader()
            cluster.inject(.crash(.leader, .stop, downFor: .milliseconds(300)))
            let call = cluster.add(1, on: cluster.followers[0])
            #expect(
                cluster.run(within: .milliseconds(15)) { cluster.isApplied(call) },
                "\(cluster.states)")
            #expect(cluster.run(within: .seconds(5)) { cluster.isConverged }, "\(cluster.states)")
            #expect(cluster.leader != leader)
        }
        cluster.finish()
    }

    @Test(.slow)
    func `all that are asked to end at once do so, and none waits for a successor that is gone`() {
        let cluster = Cluster.running()
        cluster.inject(.crashAll(.stop, downFor: .seconds(3)))
        #expect(
            cluster.run(within: .milliseconds(700)) {
                cluster.members.allSatisfy { cluster.role(of: $0) == nil }
            }, "\(cluster.states)")
        #expect(cluster.run(within: .seconds(9)) { cluster.isConverged }, "\(cluster.states)")
        cluster.finish()
    }

    @Test(.slow)
    func `when the one that is wanted does not take over, whoever asked is told, and writes go on`()
    {
        let cluster = Cluster.running()
        let leader = cluster.requireLeader()
        let successor = cluster.followers[0]
        cluster.inject(.stallDisk(.member(successor), lasting: .seconds(2)))
        let before = cluster.add(1, on: leader)
        #expect(cluster.run(within: .milliseconds(100)) { cluster.isApplied(before) })
        cluster.inject(.transfer(asking: .leader, to: .member(successor)))
        let call = cluster.add(1, on: leader)
        #expect(cluster.run(within: .milliseconds(500)) { cluster.isApplied(call) })
        #expect(cluster.count(of: .notHandedOver) == 1 && cluster.leader == leader)
        cluster.finish()
    }
}
