// SPDX-License-Identifier: Apache-2.0

// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Testing

@testable import Raft
@testable import RaftSimulation

struct DegradedMemberTests {
    private let cluster: Cluster = Cluster.running()

    private var followers: [SimulatedMember] {
        cluster.group.members.filter { $0 !== cluster.group.leader }
    }

    private var health: GroupHealth {
        cluster.group.leader?.replica?.glanceAtHealth() ?? GroupHealth()
    }

    @Test
    func
        `a slow leader gives up its role although a link between its followers was blocked earlier`()
        throws
    {
        let (world, leader): (World, SimulatedMember) = (
            cluster.world, try #require(cluster.group.leader)
        )
        cluster.run(for: .seconds(3))
        let link: Int = world.network.link(followers[0].position, followers[1].position)
        world.network.links[link].bottleneck = LinkBottleneck(
            kind: .size(limit: 1400), until: cluster.group.now + .seconds(3))
        leader.replica?.health.suspectNetwork()
        cluster.run(for: .seconds(6))
        try #require(health.missingLinks.count == 1)
        SickHostDrill(world: world).run(.slowApplying, on: leader.host)
        #expect(cluster.failure == nil, "\(cluster.report)")
        #expect(cluster.group.leader !== leader)
    }

    @Test func `probes stop backing off as soon as their link works again`() {
        var clock = HealthClock(CoreOptions(), at: .zero)
        var sender = ProbeSender()
        func probes(isFailing: Bool, after time: Interval) -> Bool {
            clock.advance(to: clock.now + time, isBusy: false)
            return sender.takeDue(isFailing: isFailing, clock)
        }
        for _ in 0..<6 { #expect(probes(isFailing: true, after: clock.limit * 12)) }
        #expect(!probes(isFailing: true, after: clock.limit))
        #expect(probes(isFailing: false, after: clock.quick))
        #expect(!probes(isFailing: false, after: clock.quick))
    }

    @Test(.slow, arguments: [true, false])
    func `only a member that the simulator leaves broken may stay degraded`(isLeftBroken: Bool)
        throws
    {
        let victim: SimulatedMember = followers[0]
        cluster.inject(.stallDisk(.member(victim.id), lasting: .seconds(3600)))
        victim.breakage = isLeftBroken ? .stalled : nil
        _ = cluster.add(1, on: cluster.requireLeader())
        cluster.run(for: .seconds(10))
        try #require(health.degradedMembers.map(\.member) == [victim.id])
        cluster.demandRecovery()
        #expect(
            cluster.failure?.property
                == (isLeftBroken ? nil : "a healed member stops being degraded"))
    }
}
