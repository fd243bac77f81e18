// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import RaftSimulation

struct HostedGroupTests {
    private func profile(hosts: Int = 3, groups: Int) -> SimulationProfile {
        var profile = SimulationProfile()
        (profile.members, profile.hostedGroups, profile.duration) = (hosts, groups, .seconds(2))
        profile.clients.count = 1
        return profile
    }

    private func start(
        _ profile: SimulationProfile,
        _ workload: SimulationWorkload<Registers> = SimulationWorkload()
    ) throws -> SimulatedCluster<Registers> {
        let cluster = SimulatedCluster(
            seed: 1, profile: profile, environment: (), workload: workload)
        cluster.start()
        try converge(cluster)
        return cluster
    }

    private func converge(_ cluster: SimulatedCluster<Registers>) throws {
        let groups = [cluster] + cluster.hostedGroups
        try #require(cluster.run(within: .seconds(5)) { groups.allSatisfy(\.isConverged) })
    }

    @Test(.slow) func `each group keeps its own state through a power cut of all hosts`() throws {
        let cluster = try start(profile(hosts: 4, groups: 3))
        for (number, group) in cluster.hostedGroups.enumerated() {
            _ = group.propose([.add(0, Int64(number + 1))], on: group.members[1])
        }
        cluster.run(for: .milliseconds(200))
        cluster.inject(.crashAll(.powerCut(CrashPolicy(.nothing)), downFor: .milliseconds(10)))
        #expect(cluster.hostedGroups.allSatisfy { $0.leader == nil })
        try converge(cluster)
        let values = cluster.hostedGroups.map { group in
            group.members.map { group.peek(at: $0) { $0.registers[0].value } }
        }
        #expect(values == [[1, 1, 1], [2, 2, 2], [3, 3, 3]])
    }

    @Test(.slow, arguments: [false, true])
    func `a fault of a host deposes the leader of a group on it`(isPause: Bool) throws {
        let cluster = try start(profile(hosts: 4, groups: 2))
        let group = cluster.hostedGroups[1]
        let leader = try #require(group.leader)
        let host = FaultTarget.member(group.host(of: leader))
        cluster.inject(
            isPause
                ? .pause(host, lasting: .seconds(9))
                : .partition(.isolate(host), lasting: .seconds(9)))
        #expect(cluster.run(within: .seconds(3)) { ![nil, leader].contains(group.leader) })
    }

    @Test(.slow) func `a host combines the heartbeats of its groups`() throws {
        let cluster = try start(profile(groups: 12))
        cluster.run(for: .seconds(1))
        let messages = cluster.world.groups.flatMap(\.members).reduce(0) { $0 + $1.sentFrames }
        #expect(cluster.hosts.reduce(0) { $0 + $1.sentFrames } < messages * 9 / 10)
    }

    @Test func `a violated invariant names its group`() throws {
        var workload = SimulationWorkload<Registers>()
        workload.invariant("register 0 stays empty") { $0.registers[0].value == 0 }
        let cluster = try start(profile(groups: 2), workload)
        _ = cluster.hostedGroups[1].propose([.add(0, 1)], on: cluster.members[0])
        cluster.run(for: .seconds(1))
        #expect(cluster.failure?.found.hasPrefix("in group 2: ") == true)
    }

    @Test(.slow) func `a stored case with hosted groups and faults replays exactly`() throws {
        var profile = profile(groups: 2)
        profile.faults.rates = [.init(.powerCut, perTenSeconds: 8), .init(.stop, perTenSeconds: 8)]
        let simulation = Simulation(
            seed: 2, profile: profile, environment: (), workload: Registers.workload)
        let report = simulation.run()
        #expect(report.failure == nil && report.faults > 0)
        let stored = try SimulationCase(json: Array(simulation.stored.jsonText.utf8))
        let replay = Simulation(stored, environment: (), workload: Registers.workload).run(
            recording: .init())
        #expect(replay.traceHash == report.traceHash)
        #expect(
            replay.groupRecordings.map { $0.recording?.calls.isEmpty } == [false, false, false])
    }

    @Test func `a cluster with hosted groups is freed after its run`() throws {
        weak var host: SimulatedHost?
        do { host = try start(profile(groups: 2)).hosts[0] }
        #expect(host == nil)
    }
}
