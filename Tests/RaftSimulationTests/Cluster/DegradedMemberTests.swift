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
        cluster.group.leader?.replica?.groupHealth() ?? GroupHealth()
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

    @Test func `a link whose probes have backed off is verified again when the leader is cut off`()
        throws
    {
        let (world, leader) = (cluster.world, try #require(cluster.group.leader))
        cluster.run(for: .seconds(3))
        let link = world.network.link(followers[0].position, followers[1].position)
        world.network.links[link].bottleneck = LinkBottleneck(
            kind: .size(limit: 1400), until: cluster.group.now + .seconds(25))
        for tick in 0..<400 where tick < 240 || !health.missingLinks.isEmpty {
            if tick == 239 { try #require(health.missingLinks.count == 1) }
            leader.replica?.health.suspectNetwork()
            cluster.run(for: .milliseconds(100))
        }
        try #require(health.missingLinks.isEmpty)
        cluster.run(for: .seconds(3))
        SickHostDrill(world: world).run(.dropsLongMessages, on: leader.host)
        #expect(cluster.failure == nil, "\(cluster.report)")
        #expect(cluster.group.leader !== leader)
    }

    @Test
    func `the links of a new leader are probed at once, although their probes have backed off`()
        throws
    {
        let (world, successor) = (cluster.world, followers[0])
        cluster.run(for: .seconds(3))
        let link = world.network.link(successor.position, followers[1].position)
        let end = cluster.group.now + .seconds(25)
        world.network.links[link].bottleneck = LinkBottleneck(kind: .size(limit: 1400), until: end)
        func probe(ticks: Int) {
            for _ in 0..<ticks {
                cluster.group.leader?.replica?.health.suspectNetwork()
                cluster.run(for: .milliseconds(100))
            }
        }
        probe(ticks: 250)
        try #require(health.missingLinks.count == 1)
        _ = cluster.group.transfers.transfer(asking: successor, to: .member(successor.id))
        probe(ticks: 10)
        try #require(cluster.group.leader === successor)
        #expect(health.missingLinks.isEmpty)
    }

    @Test
    func `a link works again when its newest probe is on time, although an older one was lost`() {
        var clock = HealthClock(CoreOptions(), at: .zero)
        var receiver = ProbeReceiver()
        for number: UInt32 in [1, 2] { receiver.announce(number, grace: .seconds(0), clock) }
        for _ in 0..<4 { clock.advance(to: clock.now + clock.quick, isBusy: false) }
        receiver.check(clock)
        #expect(receiver.state(clock) == .blocked)
        receiver.announce(3, grace: .seconds(0), clock)
        receiver.arrive(3, clock)
        #expect(receiver.state(clock) == .verified)
    }

    @Test func `a receiver waits for the newest probe although an older one has passed the link`() {
        let clock = HealthClock(CoreOptions(), at: .zero)
        var receiver = ProbeReceiver()
        receiver.announce(5, grace: .seconds(0), clock)
        #expect(!receiver.isWaiting)
        for number: UInt32 in [6, 7] { receiver.announce(number, grace: .seconds(0), clock) }
        receiver.arrive(6, clock)
        #expect(receiver.state(clock) == .verified && receiver.isWaiting)
        receiver.arrive(7, clock)
        #expect(!receiver.isWaiting)
    }

    @Test func `a blocked link stays blocked while its frames crowd out the reports`() {
        var clock = HealthClock(CoreOptions(), at: .zero)
        var peer = PeerHealth(.highest)
        func link(after count: Int, greets: Bool) -> LinkState {
            for _ in 0..<count {
                clock.advance(to: clock.now + clock.quick, isBusy: false)
                peer.lastFrame = clock.now
                if greets { peer.greet(at: clock.now) }
                _ = peer.check(clock)
            }
            return peer.link
        }
        for number: UInt32 in [1, 2] { peer.incoming.announce(number, grace: .seconds(0), clock) }
        #expect(link(after: 1, greets: true) == .open)
        #expect(link(after: 3, greets: false) == .blocked)
        #expect(link(after: 30, greets: false) == .blocked)
        #expect(link(after: 1, greets: true) == .open)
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
