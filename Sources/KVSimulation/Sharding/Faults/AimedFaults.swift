// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Sometimes hits the leader of a group that has just taken a step of a move, or the leader of the directory.
final class AimedFaults {
    var isActive: Bool

    private unowned let cluster: ShardedCluster
    private var random: SplitMix64
    /// One in this many steps is followed by a fault.
    private let rarity: UInt64

    init(_ cluster: ShardedCluster, random: SplitMix64) {
        self.cluster = cluster
        self.random = random
        isActive = cluster.directory.profile.has(.aimedFaults)
        rarity = self.random.one(of: [8, 20, 40])
    }

    func aim(at group: GroupNumber) {
        guard random.isOne(in: rarity) else { return }
        cluster.scheduler.after(.milliseconds(random.next(below: 3))) { [unowned self] in
            guard isActive,
                let leader = cluster.leader(of: random.isOne(in: 5) ? .directory : group)
            else { return }
            guard !random.isOne(in: 4) else {
                leader.calls.transferLeadership(to: nil) { _ in }
                leader.node?.wake()
                return
            }
            let node: FaultTarget = .member(leader.nodeID)
            let time: Interval = .milliseconds(1 + random.next(below: random.one(of: [100, 1000])))
            let faults: [Fault] = [
                .crash(node, .kill, downFor: time), .crash(node, .stop, downFor: time),
                .crash(node, .powerCut(random.one(of: CrashPolicy.all)), downFor: time),
                .pause(node, lasting: time), .partition(.isolate(node), lasting: time),
                .stallDisk(node, lasting: time),
            ]
            cluster.directory.plan([DatedFault(at: .milliseconds(0), random.one(of: faults))])
        }
    }
}
