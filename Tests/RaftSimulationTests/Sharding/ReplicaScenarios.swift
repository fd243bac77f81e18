// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVGateway
import KVStateMachine
import Raft
import RaftSimulation
import Testing

@testable import KVSimulation

struct ReplicaScenarios {
    @Test(
        "a replica that was reported lost settles if its directory comes back before the group knows",
        .slow
    )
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
        restart { host.volume.mount() }
        try script.run { cluster.processes[node]?.replica(of: script.source)?.status.leader != nil }
        script.run(milliseconds: 100)
        try script.settle()
        #expect(
            cluster.processes[node]?.replica(of: script.source)?.query(0, ["GET", "k{a}"]).outline
                == "x")
    }

    @Test(
        "a leader keeps the member that it has added while the directory is slow to record it",
        .slow)
    func slowDirectory() throws {
        let script = try MoveScript()
        let cluster = script.cluster
        let nodes = script.nodes(of: script.source)
        let successor = script.nodes(of: script.target)[0]
        cluster.directory.inject(.transfer(asking: .leader, to: .member(successor)))
        try script.run { cluster.directory.leader == successor }
        func newMembers() -> [MemberID] {
            let members = cluster.leader(of: script.source)?.status.configuration?.members ?? []
            return members.map(\.id).filter { $0.rawValue > 3 }
        }
        let host = try #require(cluster.host(script.followers(of: script.source)[0]))
        cluster.replication.hidden = Set(host.volume.names)
        cluster.directory.inject(.crash(.member(host.id), .kill, downFor: .milliseconds(1)))
        host.volume.unmount()
        try script.run { !newMembers().isEmpty }
        let added = newMembers()
        cluster.directory.hosting?.drops = { from, _, message in
            if case .frame(_, nil) = message { nodes.contains(from) } else { false }
        }
        script.run(milliseconds: 1500)
        #expect(newMembers() == added)
    }

    @Test(
        "a group serves again with its old members when a majority's volumes come back", .slow,
        arguments: [true, false])
    func missingVolumes(withRestart: Bool) throws {
        let script = try MoveScript()
        let cluster = script.cluster
        script.call("SET k{a} x")
        let hosts = try script.followers(of: script.source).compactMap(cluster.host)
        cluster.replication.hidden = Set(hosts.flatMap(\.volume.names))
        func restart(after change: (SimulatedVolume) -> Void) {
            for host in hosts {
                cluster.directory.inject(.crash(.member(host.id), .kill, downFor: .milliseconds(1)))
                change(host.volume)
            }
        }
        restart { $0.unmount() }
        try script.run {
            cluster.groups.map?.group(script.source)?.replicas.count { $0.state == .lost } == 2
        }
        if withRestart {
            restart { $0.mount() }
        } else {
            // No replica runs on the empty volumes, so they can be replaced under the processes.
            try #require(hosts.allSatisfy { $0.volume.names.isEmpty })
            for host in hosts { host.volume.mount() }
        }
        try script.settle()
        #expect(script.call("GET k{a}") == ["x"])
    }

    @Test("restarted replicas serve other nodes only after their own node has a current map", .slow)
    func restartWithoutDirectory() throws {
        let script = try MoveScript()
        let cluster = script.cluster
        let (near, far) = (script.nodes(of: script.target)[0], script.nodes(of: script.source))
        try #require(!far.contains(near))
        script.call("SET k{a} x")
        cluster.directory.hosting?.drops = { _, to, message in
            if case .frame(_, nil) = message { far.contains(to) } else { false }
        }
        for node in far {
            cluster.directory.inject(.crash(.member(node), .kill, downFor: .milliseconds(1)))
        }
        script.run(milliseconds: 100)
        try script.run { cluster.leader(of: script.source)?.backEnd?.isServing == true }
        script.run(milliseconds: 1000)
        #expect(script.call("SET k{a} y", on: script.connect(to: near)) == ["TRYAGAIN"])
        try script.settle()
        #expect(script.call("GET k{a}") == ["x"])
    }

    @Test(
        "nodes that are cut off from the directory refuse a deleted user, and serve the others",
        .slow)
    func revokedUser() throws {
        let script = try MoveScript()
        let cluster = script.cluster
        let (near, far) = (
            script.nodes(of: script.target)[0], try script.followers(of: script.source)
        )
        cluster.directory.inject(.transfer(asking: .leader, to: .member(near)))
        try script.run { cluster.directory.leader == near }
        script.call("ACL SETUSER app on >secret ~* +@all", "SET k{a} x")
        let user = script.connect(to: far[0])
        #expect(script.call("AUTH app secret", on: user) == ["OK"])
        cluster.directory.hosting?.drops = { _, to, message in
            if case .frame(_, nil) = message { far.contains(to) } else { false }
        }
        let version = try #require(cluster.group(script.source)).peekAtReference {
            $0.definitionsVersion
        }
        let deletion = script.send("ACL DELUSER app", on: script.connect(to: near))
        try script.run {
            cluster.group(script.source)?.peekAtReference { $0.definitionsVersion } != version
        }
        #expect(try script.send("SET k{a} y", on: user)().contains("NOPERM"))
        #expect(try deletion() == "1")
        // Until the node has taken the users from its replica, it may accept the login, but the group refuses the user.
        let early = script.call("AUTH app secret", "GET k{a}", on: script.connect(to: far[1]))
        #expect(early == ["OK", "NOPERM"] || early == ["WRONGPASS", "x"])
        let replies = script.call("AUTH app secret", "GET k{a}", on: script.connect(to: far[1]))
        #expect(replies[0].contains("WRONGPASS") && replies[1] == "x")
    }

    @Test("a group that has missed a change of functions gets it ahead of the next call", .slow)
    func missedFunctionChange() throws {
        let script = try MoveScript()
        let cluster = script.cluster
        let (near, far) = (script.nodes(of: script.target)[0], script.nodes(of: script.source))
        cluster.directory.inject(.transfer(asking: .leader, to: .member(near)))
        try script.run { cluster.directory.leader == near }
        let client = script.connect(to: near)
        func load(returning number: Int) -> [String] {
            let code =
                "#!lua name=lib\nredis.register_function('f', function() return \(number) end)"
            return cluster.call([["FUNCTION", "LOAD", "REPLACE", code]], on: client).map(\.outline)
        }
        #expect(load(returning: 1) == ["lib"])
        #expect(script.call("FCALL f 1 k{a}") == ["1"])
        // The group's leader hears of the change neither from the directory nor from the node that was asked.
        let leader = try script.leader(of: script.source)
        cluster.directory.hosting?.drops = { from, to, message in
            if case .frame(_, nil) = message { return to == leader }
            if case .packet = message { return from == near && far.contains(to) }
            return false
        }
        #expect(load(returning: 2) == ["INDOUBT"])
        let follower = script.connect(to: try script.followers(of: script.source)[0])
        #expect(script.call("FCALL f 1 k{a}", on: follower) == ["2"])
    }

    @Test("a group that has yet to be upgraded redirects outdated writes, as it does reads", .slow)
    func revokedUserDuringUpgrade() throws {
        var far: [MemberID] = []
        // Before machine version 17, groups start at version 12.
        let release4: (inout SimulationProfile) -> Void = {
            ($0.versions.count, $0.versions.isMixed) = (
                UInt64(KVStore.machineVersions.upperBound.rawValue) - 15, false
            )
        }
        let script = try MoveScript(
            profile: release4,
            prepare: { cluster in
                cluster.directory.hosting?.drops = { _, to, message in
                    guard case .frame(let frame, let group) = message else { return false }
                    guard group != nil else { return far.contains(to) }
                    guard case .versionQuestion? = try? WireMessage.decode(frame.head, frame.tail).1
                    else { return false }
                    return true
                }
            })
        let cluster = script.cluster
        let near = script.nodes(of: script.target)[0]
        cluster.directory.inject(.transfer(asking: .leader, to: .member(near)))
        try script.run { cluster.directory.leader == near }
        script.call("SET k{a} x")
        let admin = script.connect(to: try script.leader(of: script.source))
        script.call("ACL SETUSER app on >secret ~* +@all", on: admin)
        let followers = try script.followers(of: script.source)
        let user = script.connect(to: followers[0])
        #expect(script.call("AUTH app secret", on: user) == ["OK"])
        far = followers
        script.call("ACL DELUSER app", on: admin)
        // A script makes the group log the users.
        script.call("EVAL return(1) 1 k{a}", on: admin)
        let version = cluster.leader(of: script.source)?.status.machineVersion
        #expect(try #require(version) < StoreFeature.selfHealing.version)
        #expect(try script.send("SET k{a} y", on: user)() != "OK")
        #expect(script.call("GET k{a}", on: admin) == ["x"])
    }

    @Test("the barrier of a backup that has died delays replies, and then ends by itself", .slow)
    func abandonedBarrier() throws {
        let script = try MoveScript()
        let cluster = script.cluster
        let hold = KVCommand(MoveStep.hold(BackupBarrier(id: 1, milliseconds: 300)))
        let start = cluster.scheduler.now
        cluster.leader(of: script.source)?.propose([hold]) { _ in }
        try script.run { cluster.groups.slots[script.source]?.barrier != nil }
        let connection = script.connect(to: try script.followers(of: script.source)[0])
        #expect(script.call("SET k{a} x", on: connection) == ["OK"])
        #expect(cluster.scheduler.now - start >= .milliseconds(300))
        try script.run { cluster.groups.slots[script.source]?.barrier == nil }
    }

    @Test("a pause of moves counts from its log entry, and not from the time on the client's node")
    func pauseInLogTime() throws {
        var (settings, profile) = (ClusterSettings(), SimulationProfile())
        (settings.groupCount, profile.network.delay) = (
            2, Delay(.milliseconds(5), .milliseconds(6))
        )
        let cluster = ShardedCluster(settings, profile)
        cluster.directory.start()
        try #require(SettlementChecker(cluster: cluster).settle())
        var length: Int64?
        cluster.onCommit = { _, store in
            guard length == nil, let end = store.clusterMap?.pausedUntil, end > 0 else { return }
            length = end - store.clusterTime.milliseconds
        }
        cluster.callUntilServed(
            [["KV.GROUP", "PAUSE", "1000"]],
            through: cluster.nodeIDs.first { $0 != cluster.directory.leader })
        #expect(length == 1000)
    }

    @Test("a dead node's replicas are rebuilt, two at a time", .slow)
    func boundedHealing() throws {
        var (settings, profile) = (ClusterSettings(), SimulationProfile())
        (profile.members, settings.zoneCount, settings.groupCount) = (4, 3, 6)
        settings.replaceAfter = .milliseconds(300)
        let cluster = ShardedCluster(settings, profile)
        cluster.directory.start()
        try #require(SettlementChecker(cluster: cluster).settle())
        var most = 0
        cluster.onCommit = { [unowned cluster] _, _ in
            let copying = cluster.groups.map?.groups.count { group in
                group.placement.nodes.contains { group.replica(on: $0)?.isKnownVoter != true }
            }
            most = max(most, copying ?? 0)
        }
        #expect(DeadNodeDrill(cluster: cluster).run(killing: [cluster.nodeIDs[0]]) != nil)
        #expect(most == 2 && cluster.directory.failure == nil)
    }

    @Test("a run of whole nodes frees its cluster", .slow)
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
