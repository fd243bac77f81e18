// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Sometimes hits the leader of a group that has just taken a step of a move or a transaction, the leader of the directory,
/// or a coordinator.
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

    /// Takes a step of a move.
    func aim(at group: GroupNumber) {
        if random.isOne(in: rarity) { hitLeader(of: group) }
    }

    /// Takes a step of a transaction. These are much more frequent than those of moves.
    /// - Parameter coordinators: The nodes on which proxy clients wait for replies.
    func aim(at group: GroupNumber, orAt coordinators: @autoclosure () -> [MemberID]) {
        guard isActive, random.isOne(in: 6 * rarity) else { return }
        guard random.isOne(in: 2), let node = coordinators().randomElement(using: &random) else {
            return hitLeader(of: group)
        }
        hit(.member(node))
    }

    private func hitLeader(of group: GroupNumber) {
        cluster.scheduler.after(.milliseconds(random.next(below: 3))) { [unowned self] in
            guard isActive,
                let leader = cluster.leader(of: random.isOne(in: 5) ? .directory : group)
            else { return }
            guard !random.isOne(in: 4) else {
                leader.calls.transferLeadership(to: nil) { _ in }
                leader.node?.wake()
                return
            }
            hit(.member(leader.nodeID))
        }
    }

    private func hit(_ node: FaultTarget) {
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
