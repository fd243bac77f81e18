// SPDX-License-Identifier: Apache-2.0

import KVServer
import KVStateMachine
import Raft
import RaftSimulation
import Testing

@testable import KVSimulation

struct ReplicaScenarios {
    @Test("a replica that was reported lost is replaced even if its directory comes back first")
    func lostReplicaComesBack() throws {
        let script = try MoveScript()
        let cluster = script.cluster
        script.call("SET k{a} x")
        let node = try script.followers(of: script.source)[0]
        let host = try #require(cluster.host(node))
        func restart(after change: () -> Void) {
            cluster.directory.inject(.crash(.member(node), .kill, downFor: .milliseconds(1)))
            change()
        }
        // The group's nodes do not hear of the loss until the replica runs again.
        let nodes = script.nodes(of: script.source)
        let successor = script.nodes(of: script.target)[0]
        cluster.directory.inject(.transfer(asking: .leader, to: .member(successor)))
        try script.run { cluster.directory.leader == successor }
        cluster.replication.hidden = Set(host.volume.names)
        restart(after: host.volume.unmount)
        try script.run {
            cluster.groups.map?.group(script.source)?.replica(on: node)?.state == .lost
        }
        cluster.directory.hosting?.drops = { _, to, message in
            if case .frame(_, nil) = message { nodes.contains(to) } else { false }
        }
        restart(after: host.volume.mount)
        try script.run { cluster.processes[node]?.replica(of: script.source)?.status.leader != nil }
        script.run(milliseconds: 100)
        try script.settle()
        #expect(
            cluster.processes[node]?.replica(of: script.source)?.query(0, ["GET", "k{a}"]).outline
                == "x")
    }

    @Test("a run of whole nodes frees its cluster")
    func noLeak() throws {
        var profile = NamedProfile.ofNodes[0].draw(2)
        profile.duration = .milliseconds(2500)
        profile.clients.count = 1
        profile.features = Feature.allCases.map(\.rawValue) + [Hazard.adminCommands.rawValue]
        weak var disk: SimulatedDisk?
        weak var scheduler: Scheduler?
        do {
            let simulation = Simulation(
                seed: 2, profile: profile, environment: (), workload: ShardedRun.workload)
            let cluster = simulation.makeCluster()
            simulation.run(on: cluster)
            #expect(cluster.failure == nil)
            (disk, scheduler) = (cluster.hosts[0].volume.disks.first, cluster.scheduler)
            try #require(disk != nil)
        }
        #expect(disk == nil && scheduler == nil)
    }
}
