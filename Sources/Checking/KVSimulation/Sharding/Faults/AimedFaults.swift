// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Sometimes hits the leader of a group that has just taken a step of a move or a transaction, the leader of the directory,
/// or a coordinator. It also strikes just after a coverage point, when a rare state exists.
final class AimedFaults {
    var isActive: Bool {
        didSet { timeouts.isActive = isActive && cluster.profile.has(.earlyTimeouts) }
    }
    let timeouts: EarlyTimeouts

    private unowned let cluster: ShardedCluster
    private var random: SplitMix64
    /// One in this many steps is followed by a fault.
    private let rarity: UInt64
    /// How often each coverage point has been reached. Only looked up.
    private var pointCounts: [ServerCoveragePoint: UInt64] = [:]

    init(_ cluster: ShardedCluster, random: SplitMix64) {
        self.cluster = cluster
        self.random = random
        isActive = cluster.profile.has(.aimedFaults)
        timeouts = EarlyTimeouts(cluster, random: random.split("timeouts"))
        rarity = self.random.one(of: [8, 20, 40])
    }

    /// Starts to observe the proposals and coverage points.
    func start() {
        cluster.onSubmit = { [weak timeouts] in timeouts?.observe($0, on: $1) }
        cluster.scheduler.onCoveragePoint = { [weak self] name in
            if let point = ServerCoveragePoint(rawValue: name) { self?.aim(after: point) }
        }
    }

    /// The first few times that a point is reached are the likeliest to be followed by a fault.
    private func aim(after point: ServerCoveragePoint) {
        guard isActive, timeouts.isActive else { return }
        pointCounts[point, default: 0] += 1
        let count: UInt64 = pointCounts[point, default: 0]
        guard random.isOne(in: point.isUnknownOutcome ? 8 * count : 1 + count / 4) else { return }
        let delay: Interval = Interval(
            nanoseconds: random.next(below: random.one(of: [1, 1_000_000, 4_000_000])))
        switch random.next(below: 16) {
        case 0..<10: timeouts.aim(atDecision: point.precedesDecision && !random.isOne(in: 4))
        case 10..<13: cluster.scheduler.after(delay) { [weak self] in self?.severConnections() }
        case _: cluster.scheduler.after(delay) { [weak self] in self?.changeLeader() }
        }
    }

    private func severConnections() {
        guard isActive else { return }
        let node: MemberID = random.one(of: cluster.nodeIDs)
        cluster.scheduler.log("the connections of node \(node) break")
        for other in cluster.nodeIDs where other != node {
            cluster.processes[node]?.sever(from: other)
            cluster.processes[other]?.sever(from: node)
        }
    }

    private func changeLeader() {
        let groups: [GroupNumber] = [.directory] + cluster.dataGroupNumbers
        guard isActive, let leader = cluster.leader(of: random.one(of: groups)) else { return }
        leader.calls.transferLeadership(to: nil) { _ in }
        leader.node?.wake()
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

extension ServerCoveragePoint {
    /// True if a transaction begins whose decision concerns several requests, or only reads.
    fileprivate var precedesDecision: Bool {
        [
            .writeBatchStarted, .popBatchStarted, .mergedPipelineStarted, .readTakesLocks,
            .nextRoundBegan,
        ].contains(self)
    }

    /// True for the branches that handle an unknown outcome. They come first in the list.
    var isUnknownOutcome: Bool { Self.allCases.prefix { $0 != .writeBatchStarted }.contains(self) }
}
