// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import Testing

/// With small limits, the registers' commands travel in parts: `add` has 10 bytes, and `set` has 14.
@Suite struct LargeCommandRuns {
    /// A cluster in which `set` travels as 14 parts, one at a time, and `add` as an ordinary command.
    private func slowCluster() -> Cluster {
        var profile = SimulationProfile()
        (profile.options.commandBytes, profile.options.largeCommandBytes) = (10, 100)
        (profile.options.entryBytes, profile.options.forwardBytes) = (1, 2)
        return Cluster.running(profile)
    }

    /// Proposes `set` and runs until some of its parts have been applied.
    private func beginSet(on member: MemberID, in cluster: Cluster) -> CallID {
        let start = cluster.appliedIndex(of: member).rawValue
        let call = cluster.propose([.set(1, 77, limit: 0)], on: member)[0]
        #expect(
            cluster.run(within: .seconds(1)) {
                cluster.appliedIndex(of: member).rawValue >= start + 4
            })
        return call
    }

    @Test func `a later command of the same member does not wait for a large one`() {
        let cluster = slowCluster()
        let member = cluster.followers[0]
        let large = beginSet(on: member, in: cluster)
        let small = cluster.add(5, on: member)
        #expect(cluster.run(within: .seconds(1)) { cluster.isApplied(small) })
        #expect(cluster.outcome(of: large) == .waiting)
        #expect(cluster.run(within: .seconds(1)) { cluster.isApplied(large) })
        #expect(cluster.output(of: large) == 77)
        cluster.finish()
    }

    @Test func `a large command continues under the next leader`() {
        let cluster = slowCluster()
        let member = cluster.followers[0]
        let large = beginSet(on: member, in: cluster)
        cluster.inject(.crash(.member(cluster.requireLeader()), .kill, downFor: .seconds(3)))
        #expect(cluster.run(within: .seconds(2)) { cluster.isApplied(large) })
        cluster.finish()
        #expect(cluster.members.allSatisfy { cluster.value(1, at: $0) == 77 })
    }

    @Test func `the leader drops the parts of a member that has died, although no command follows`()
    {
        let cluster = slowCluster()
        let (member, leader) = (cluster.followers[0], cluster.requireLeader())
        _ = beginSet(on: member, in: cluster)
        cluster.inject(.crash(.member(member), .kill, downFor: .seconds(20)))
        cluster.run(for: .seconds(5))
        let before = cluster.appliedIndex(of: leader)
        cluster.run(for: .seconds(6))
        #expect(cluster.appliedIndex(of: leader) == before.next, "one tick")
        cluster.finish()
        #expect(cluster.members.allSatisfy { cluster.value(1, at: $0) == 0 })
    }

    @Test func `without a majority, a large command is rejected and not left in doubt`() {
        let cluster = slowCluster()
        let member = cluster.followers[0]
        let large = beginSet(on: member, in: cluster)
        for other in cluster.members where other != member {
            cluster.inject(.crash(.member(other), .kill, downFor: .seconds(5)))
        }
        #expect(cluster.run(within: .seconds(4)) { cluster.outcome(of: large) != .waiting })
        #expect(cluster.outcome(of: large) == .rejected)
        cluster.finish()
        #expect(cluster.members.allSatisfy { cluster.value(1, at: $0) == 0 })
    }

    @Test(.slow, arguments: [10, 20])
    func `under random faults, a large command takes effect once, whole or not at all`(
        commandBytes: Int
    ) {
        for seed: UInt64 in testSize(quick: 1...12, full: 1...300) {
            var profile = SimulationProfile.swarm(seed: seed)
            profile.duration = .seconds(5)
            (profile.options.commandBytes, profile.options.largeCommandBytes) = (commandBytes, 200)
            profile.options.entryBytes = 4
            profile.options.snapshotLogBytes = min(profile.options.snapshotLogBytes, 2000)
            let simulation = Simulation<Registers>(
                seed: seed, profile: profile, environment: (), workload: Registers.workload)
            let cluster = simulation.makeCluster()
            simulation.run(on: cluster)
            #expect(cluster.failure == nil, "\(cluster.report)")
        }
    }
}
