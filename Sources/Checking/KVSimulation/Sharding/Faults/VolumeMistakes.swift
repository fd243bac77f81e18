// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftSimulation

/// Restarts one or two nodes without the folder of their replicas, as after a failed mount, and later puts it back.
final class VolumeMistakes {
    private unowned let cluster: ShardedCluster
    private var random: SplitMix64
    private var unmounted: [SimulatedHost] = []
    private var isActive: Bool = true

    init(_ cluster: ShardedCluster, random: SplitMix64) {
        self.cluster = cluster
        self.random = random
    }

    /// - Parameter times: When the nodes may restart, in milliseconds from now.
    func start(within times: Range<UInt64> = 2000..<8000) {
        cluster.scheduler.after(
            .milliseconds(times.lowerBound + random.next(below: UInt64(times.count)))
        ) { [unowned self] in
            guard isActive else { return }
            unmounted = cluster.nodeIDs.shuffled(using: &random).prefix(random.one(of: [1, 2, 2]))
                .compactMap(cluster.host)
            for host in unmounted {
                restart(host, "without")
                host.volume.unmount()
            }
            cluster.scheduler.after(.milliseconds(random.next(below: 3000))) { [unowned self] in
                end()
            }
        }
    }

    func end() {
        isActive = false
        // A mount hides what was stored meanwhile. No program survives that for a majority, so the operator moves those.
        let created: Set<String> = Set(unmounted.flatMap(\.volume.names))
        for host in exchange(&unmounted, with: []) {
            restart(host, "with")
            host.volume.mount { cluster.replication.isNeeded(directory: $0, hiding: created) }
            cluster.findings.reach(.volumeCameBack)
        }
    }

    private func restart(_ host: SimulatedHost, _ preposition: String) {
        cluster.scheduler.log("node \(host.id) restarts \(preposition) the folder of its replicas")
        cluster.directory.inject(.crash(.member(host.id), .kill, downFor: .milliseconds(20)))
        cluster.replication.hidden.formUnion(host.volume.names)
    }
}
