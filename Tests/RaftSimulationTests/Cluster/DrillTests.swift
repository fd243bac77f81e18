// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import RaftSimulation

/// The directed fault sequences reach the situations that they are meant for.
@Suite struct `The drills of a simulation` {
    private static func drill(seed: UInt64) -> (Cluster, Drill) {
        var profile = SimulationProfile()
        profile.options.stateCheckInterval = .milliseconds(500)
        let cluster = Cluster.running(seed: seed, profile)
        let drill = Drill(
            cluster.group, among: cluster.group.members, random: SplitMix64(seed: seed)
        ) {
            cluster.demand($0, of: $1, .seconds(30))
        }
        return (cluster, drill)
    }

    @Test func `a member with a corrupt state is outvoted and rebuilds it`() {
        var detected = 0
        for seed in UInt64(1)...3 {
            let (cluster, drill) = Self.drill(seed: seed)
            CorruptionDrill(drill).run()
            #expect(cluster.failure == nil, "\(cluster.report)")
            #expect(cluster.group.corruption?.isActive == false)
            if cluster.group.corruption?.isDetected == true { detected += 1 }
        }
        #expect(detected == 3)
    }

    @Test func `an uncommitted membership change is overwritten`() {
        let (cluster, drill) = Self.drill(seed: 1)
        MembershipDrills(drill).overwriteChange()
        #expect(cluster.failure == nil, "\(cluster.report)")
        #expect(cluster.count(of: .truncated) > 0)
        #expect(cluster.group.checks.logs.electorate.index == .zero)
    }

    @Test func `a member that was removed while it was down exits`() {
        let (cluster, drill) = Self.drill(seed: 1)
        MembershipDrills(drill).removeAbsentMember()
        #expect(cluster.failure == nil, "\(cluster.report)")
        #expect(cluster.members.count { cluster.refusal(of: $0) != nil } == 1)
    }

    @Test func `corruption survives a restore only from a snapshot of the corrupt state`() throws {
        let (docket, victim) = (Docket(), try #require(MemberID(1)))
        var corruption = StateCorruption(of: victim, from: LogIndex(5), docket: docket)
        corruption.captured(at: LogIndex(4), on: victim)
        corruption.captured(at: LogIndex(5), on: victim)
        var rebuilt = corruption
        rebuilt.restored(from: LogIndex(4), on: victim)
        corruption.restored(from: LogIndex(5), on: victim)
        #expect(!rebuilt.isActive && corruption.isActive)
    }
}
