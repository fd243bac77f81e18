// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import Testing

/// How members begin and end: the phases of ``Member``, in the world.
@Suite struct `The life of a member` {
    private static let kinds: [CrashKind] = [
        .kill, .powerCut(CrashPolicy(.nothing)), .powerCut(CrashPolicy(.everything)),
    ]

    /// Member 1 draws the cluster's id, member 2 is told it.
    @Test(.long, arguments: kinds, [0, 1])
    func
        `a crash between any two disk operations of the founding and of the next start does no harm`(
            _ kind: CrashKind, _ position: Int
        )
    {
        var operations = 0
        var count = 0
        repeat {
            let cluster = Cluster(seed: 1, environment: ())
            let member = cluster.members[position]
            cluster.crash(member, kind, afterOperations: operations)
            cluster.start()
            #expect(cluster.run(within: .seconds(5)) { cluster.isConverged }, "\(cluster.states)")
            cluster.inject(.crash(.member(member), .kill, downFor: .milliseconds(1)))
            cluster.run(for: .milliseconds(10))
            #expect(cluster.run(within: .seconds(5)) { cluster.isConverged }, "\(cluster.states)")
            #expect(cluster.refusal(of: member) == nil)
            let call = cluster.add(1, on: member)
            #expect(cluster.run(within: .seconds(5)) { cluster.isApplied(call) })
            #expect(cluster.failure == nil, "after \(operations) operations: \(cluster.states)")
            if operations == 0 { count = cluster.disk(of: member).operationCount }
            operations += 1
        } while operations < count
        #expect(count > 40, "the founding and two starts take \(count) operations")
    }

    @Test(.slow) func `a member that is asked to end finishes what clients wait for`() {
        let cluster = Cluster.running()
        for member in [cluster.followers[0], cluster.requireLeader()] {
            let calls = (0..<20).map { _ in cluster.add(1, on: member) }
            cluster.run(for: .milliseconds(1))
            cluster.inject(.crash(.member(member), .stop, downFor: .milliseconds(100)))
            #expect(cluster.run(within: .seconds(3)) { cluster.role(of: member) == nil })
            #expect(calls.allSatisfy(cluster.isApplied))
            #expect(cluster.run(within: .seconds(5)) { cluster.isConverged }, "\(cluster.states)")
        }
        #expect(cluster.count(of: .stopped) == 2)
        #expect(cluster.value(at: cluster.members[0]) == 40)
        cluster.finish()
    }

    @Test(.slow, arguments: [UInt64(1), 2, 3, 4])
    func `who still finishes when all is healed is waited for, not asked for more`(seed: UInt64) {
        let cluster = Cluster.running(seed: seed)
        let member = cluster.followers[0]
        cluster.inject(.partition(.isolate(.member(member)), lasting: .seconds(1)))
        _ = cluster.read(.linearizable, on: member) { _ in "" }
        cluster.run(for: .milliseconds(1))
        cluster.inject(.crash(.member(member), .stop, downFor: .milliseconds(100)))
        cluster.finish()
    }

    @Test(.slow) func `a member that is asked to end while it starts ends, and starts again`() {
        var early = 0
        for moment in UInt64(0)..<80 {
            let cluster = Cluster(seed: 1, environment: ())
            let member = cluster.members[Int(moment % 3)]
            cluster.start()
            cluster.run(for: Interval(nanoseconds: moment * 100_000))
            cluster.inject(.crash(.member(member), .stop, downFor: .milliseconds(1)))
            #expect(cluster.run(within: .seconds(5)) { cluster.isConverged }, "\(cluster.states)")
            early += cluster.count(of: .stoppedWhileStarting)
            #expect(cluster.failure == nil)
        }
        #expect(early > 40)
    }

    @Test func `a program that is started on a directory in use ends, and the first one goes on`() {
        let cluster = Cluster.running()
        let leader = cluster.requireLeader()
        cluster.inject(.startTwice(.leader))
        #expect(cluster.count(of: .startedTwice) == 1)
        let call = cluster.add(1, on: leader)
        #expect(cluster.run(within: .seconds(1)) { cluster.isApplied(call) })
        #expect(cluster.leader == leader)
        cluster.finish()
    }
}
