// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import Testing

@Suite struct `Snapshots for a joining member` {
    /// Each disk job takes longer than the member waits before it repeats its request.
    private static func cluster() -> Cluster {
        var profile = SimulationProfile()
        profile.spares = 1
        profile.member.read = .microseconds(700_000, 700_000, oddOneIn: 100, stretch: 1)
        let cluster = Cluster(seed: 1, profile: profile, environment: ())
        cluster.start()
        #expect(cluster.run(within: .seconds(10)) { cluster.leader != nil })
        cluster.run(for: .seconds(1))
        cluster.inject(
            .changeMembers(asking: .leader, adding: 1, learning: false, removing: [], turning: []))
        return cluster
    }

    private func finishJoin(_ cluster: Cluster) {
        #expect(cluster.run(within: .seconds(60)) { cluster.count(of: .snapshotInstalled) == 1 })
        cluster.run(for: .seconds(10))
        #expect(cluster.failure == nil, "\(cluster.report)")
    }

    @Test(.slow) func `a join takes one new snapshot, however slow the disks are`() {
        let cluster = Self.cluster()
        finishJoin(cluster)
        #expect(cluster.count(of: .snapshotTaken) == 1)
    }

    @Test(.slow) func `a snapshot that is corrupt on the leader is replaced`() throws {
        let cluster = Self.cluster()
        #expect(cluster.run(within: .seconds(30)) { cluster.count(of: .snapshotTaken) == 1 })
        let disk = cluster.disk(of: cluster.requireLeader())
        let name = try #require(try disk.list("snapshots").first)
        let file = try disk.open("snapshots/\(name)", .update)
        try disk.write(file, at: 12, [UInt8](repeating: 0xA5, count: 8))
        disk.close(file)
        finishJoin(cluster)
        #expect(cluster.count(of: .snapshotTaken) == 2)
    }
}
