// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Lets the proposals of a replica time out early, so that a run has hundreds of unknown outcomes. See ``PendingProposals``.
///
/// It prefers the kinds of commands that it has seldom seen, and those that follow a coverage point.
final class EarlyTimeouts {
    var isActive: Bool
    /// If set, one in this many proposals times out, whatever its kind.
    var fixedRarity: UInt64?

    private unowned let cluster: ShardedCluster
    private var random: SplitMix64
    /// How often each kind of command has been proposed. Only looked up.
    private var counts: [[UInt8]: UInt64] = [:]
    /// How many more proposals pass before one that is aimed at.
    private var countdowns: [Int] = []
    /// How many of the next decisions of transactions are aimed at.
    private var aimedDecisions: Int = 0
    /// A group in which every proposal times out, for longer than a coordinator waits.
    private var outage: (group: GroupNumber, end: MonotonicTime)?
    private var hasOutageLeft: Bool
    private var awaitsCommit: Bool = false
    private let spacing: UInt64

    init(_ cluster: ShardedCluster, random: SplitMix64) {
        (self.cluster, self.random) = (cluster, random)
        isActive = cluster.profile.has(.earlyTimeouts)
        hasOutageLeft = self.random.isOne(in: 3)
        spacing = self.random.one(of: [4, 8, 16])
    }

    /// Hits one of the next few proposals in the cluster, or the next decision of a transaction.
    func aim(atDecision: Bool) {
        guard isActive else { return }
        if atDecision { aimedDecisions += 1 } else { countdowns.append(random.number(in: 0...5)) }
    }

    /// Lets the next commit of a transaction begin an outage of its group, and spares all other proposals.
    func aimOutageAtCommit() {
        (countdowns, aimedDecisions) = ([], 0)
        (fixedRarity, awaitsCommit) = (.max, true)
    }

    /// Takes a batch that a replica is about to propose. An empty one stands for a membership change.
    func observe(_ batch: ProposalBatch, on replica: ReplicaServer) {
        guard isActive, !replica.calls.pending.isWithholding else { return }
        let (group, now): (GroupNumber, MonotonicTime) = (replica.name.group, cluster.scheduler.now)
        if let outage, outage.group == group, now < outage.end {
            return strike(replica, after: .milliseconds(200), withholds: true, submits: false)
        }
        countdowns = countdowns.map { $0 - 1 }
        let steps: [LoggedStep.Kind] = batch.commands.compactMap {
            (try? LoggedStep(ByteReader(Array($0))))?.kind
        }
        let isAimedAt: Bool =
            countdowns.contains(-1) || aimedDecisions > 0 && steps.contains(.decide)
        if steps.contains(.decide) { aimedDecisions = max(0, aimedDecisions - 1) }
        countdowns.removeAll { $0 < 0 }
        let kind: [UInt8] = batch.commands.last.map(Self.kind) ?? []
        counts[kind, default: 0] += 1
        let rarity: UInt64 =
            fixedRarity ?? min(8 * spacing, 2 + counts[kind, default: 0] * spacing / 16)
        guard isAimedAt || awaitsCommit && steps.contains(.commit) || random.isOne(in: rarity)
        else { return }
        if awaitsCommit || hasOutageLeft && fixedRarity == nil, steps.contains(.commit) {
            (outage, hasOutageLeft, awaitsCommit) = (
                (group, now + .milliseconds(3300)), false, false
            )
            return strike(replica, after: .milliseconds(1), withholds: true, submits: false)
        }
        let delay: Interval = Interval(
            nanoseconds: random.next(below: random.one(of: [1, 200_000, 20_000_000])))
        let withholds: Bool = delay > .milliseconds(1) || random.isOne(in: 3)
        strike(replica, after: delay, withholds: withholds, submits: !random.isOne(in: 3))
    }

    private func strike(
        _ replica: ReplicaServer, after delay: Interval, withholds: Bool, submits: Bool
    ) {
        if withholds { replica.calls.pending.withhold() }
        cluster.scheduler.after(delay) { [weak replica, unowned cluster] in
            guard let replica,
                cluster.processes[replica.nodeID]?.replica(of: replica.name.group) === replica
            else { return }
            cluster.scheduler.log("the proposals of \(replica) time out")
            replica.calls.timeOut(submitsWithheld: submits)
        }
    }

    /// The command's number. For an internal command also the first byte of its argument, which names the step.
    private static func kind(of bytes: ArraySlice<UInt8>) -> [UInt8] {
        var reader: ByteReader = ByteReader(Array(bytes))
        guard let command = try? KVCommand(from: &reader) else { return [] }
        var rest: ArraySlice<UInt8> = bytes
        if command.id.name == "kv.slot" {
            // The envelope's number, its header, and the length of its contents.
            reader = ByteReader(Array(bytes))
            guard
                (try? (reader.read(UInt16.self), reader.readCounted(), reader.read(UInt32.self)))
                    != nil
            else { return [] }
            rest = bytes.dropFirst(reader.position)
            guard (try? KVCommand(from: &reader))?.id.spec.isListed == false else {
                return Array(rest.prefix(2))
            }
        } else if command.id.spec.isListed {
            return Array(rest.prefix(2))
        }
        return Array(rest.prefix(2) + rest.dropFirst(6).prefix(1))
    }
}
