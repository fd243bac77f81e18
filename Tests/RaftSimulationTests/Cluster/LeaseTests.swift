// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import Testing

/// What a leader may answer without asking (dissertation §6.4.1).
@Suite struct `The lease of a leader` {
    private static func cluster(seed: UInt64, leases: Bool = true) -> Cluster {
        var profile = SimulationProfile()
        profile.options.core.usesLeases = leases
        return .running(seed: seed, profile)
    }

    private static func read(_ cluster: Cluster, on member: MemberID) -> CallID {
        cluster.read(.linearizable, on: member) { "\($0.registers[0].value)" }
    }

    private static func isAnswered(_ call: CallID, _ cluster: Cluster) -> Bool {
        if case .answered = cluster.outcome(of: call) { return true }
        return false
    }

    @Test(.slow, arguments: [false, true])
    func `a leader that is cut off answers as long as it lasts, and then no more`(leases: Bool) {
        let cluster = Self.cluster(seed: 1, leases: leases)
        let leader = cluster.requireLeader()
        cluster.run(for: .milliseconds(200))
        cluster.inject(.partition(.isolate(.member(leader)), lasting: .seconds(2)))
        let early = Self.read(cluster, on: leader)
        cluster.run(for: .milliseconds(20))
        #expect(Self.isAnswered(early, cluster) == leases)
        cluster.run(for: .milliseconds(280))
        let late = Self.read(cluster, on: leader)
        cluster.run(for: .milliseconds(20))
        #expect(!Self.isAnswered(late, cluster))
        cluster.finish()
    }

    @Test(.slow, arguments: [false, true])
    func `it ends when members change, as others decide from then on`(isChanged: Bool) {
        let cluster = Self.cluster(seed: 1)
        let leader = cluster.requireLeader()
        cluster.run(for: .milliseconds(200))
        cluster.inject(.partition(.isolate(.member(leader)), lasting: .seconds(2)))
        if isChanged {
            cluster.inject(
                .changeMembers(
                    asking: .member(leader), adding: 0, learning: false,
                    removing: [cluster.followers[0]], turning: []))
        }
        cluster.run(for: .milliseconds(5))
        let read = Self.read(cluster, on: leader)
        cluster.run(for: .milliseconds(20))
        #expect(Self.isAnswered(read, cluster) != isChanged)
        cluster.finish()
    }

    @Test(arguments: [(-10_000, false), (-500_000, true)] as [(Int64, Bool)])
    func `it is seen to break where clocks differ by more than is stated`(
        drift: Int64, breaks: Bool
    ) {
        let cluster = Self.cluster(seed: 1)
        cluster.inject(.driftClock(.member(cluster.requireLeader()), partsPerMillion: drift))
        cluster.run(for: .seconds(2))
        let broken = breaks ? "a lease rests on the promises of a majority" : nil
        #expect(cluster.failure?.property == broken)
    }

    /// A judge compares every answer with what others have committed by then.
    @Test(arguments: quickSample(testSize(quick: 1...4, full: 1...20) as ClosedRange<UInt64>))
    func `nobody else leads while it lasts, whoever loses sight of the leader or is started anew`(
        seed: UInt64
    ) {
        let cluster = Self.cluster(seed: seed)
        let leader = cluster.requireLeader()
        let others = cluster.followers
        cluster.run(for: .milliseconds(200 + seed))
        for other in others {
            if seed % 2 == 0 {
                cluster.inject(.crash(.member(other), .kill, downFor: .milliseconds(1)))
            }
            cluster.inject(.reset(from: .member(leader), to: .member(other)))
        }
        cluster.inject(.partition(.isolate(.member(leader)), lasting: .seconds(1)))
        for _ in 0..<100 {
            _ = cluster.add(1, on: others[0])
            _ = Self.read(cluster, on: leader)
            cluster.run(for: .milliseconds(5))
        }
        cluster.finish()
    }
}
