// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Owns the steps of past moves and transactions, and proposes them again, as a leader does whose messages were delayed.
///
/// It also aborts moves, as a timeout does, and asks targets to verify a wrong checksum.
final class LateSteps {
    var isActive: Bool = true
    /// True if the log is shipped. A late `finishMove` can be the first, so it then carries its sender's order time.
    var addsStamps: Bool = false

    private unowned let cluster: ShardedCluster
    private var random: SplitMix64
    private var steps: [(group: GroupNumber, command: KVCommand)] = []
    private var handovers: [UInt32: Handover] = [:]
    /// The highest order time at which a move has been seen to change.
    private var orderTime: Int64 = 0

    init(_ cluster: ShardedCluster, random: SplitMix64) {
        self.cluster = cluster
        self.random = random
    }

    /// Takes a change of a group's record.
    func observe(_ old: GroupSlots?, _ new: GroupSlots) {
        guard isActive else { return }
        orderTime = max(orderTime, cluster.group(new.group)?.peekAtReference { $0.orderTime } ?? 0)
        if let move = new.outgoing, move != old?.outgoing { observe(move, of: new.group) }
        if let move = new.incoming,
            move.id != old?.incoming?.id || move.stage != old?.incoming?.stage
        {
            observe(move, of: new.group)
        }
        guard !steps.isEmpty, random.isOne(in: 4) else { return }
        let (group, command) = random.one(of: random.isOne(in: 2) ? steps.suffix(6) : steps)
        let stamps: [KVCommand] =
            addsStamps && group == .directory
            ? [OrderStamp.command(orderTime, isHeartbeat: false)] : []
        propose(stamps + [command], in: group, after: random.next(below: 20_000))
    }

    /// Takes a step of a transaction, and sometimes repeats it during the transaction or long after it.
    func observe(_ step: LoggedStep, of group: GroupNumber) {
        guard isActive, random.isOne(in: 8) else { return }
        propose(
            [step.command], in: group,
            after: random.next(below: random.one(of: [3000, 30_000, 1_500_000])))
    }

    private func observe(_ move: GroupSlots.Outgoing, of group: GroupNumber) {
        let late: [MoveStep]
        switch move.stage {
        case .copying: late = [.begin(id: move.id, move.slots)]
        case .frozen:
            late = [.freeze(id: move.id)]
            if random.isOne(in: 3) {
                propose(
                    [KVCommand(MoveStep.abort(id: move.id))], in: group,
                    after: random.next(below: 6000))
            }
        case .released(let handover):
            handovers[move.id] = handover
            late = [.release(id: move.id), .abort(id: move.id)]
        case .aborted(let wasFrozen):
            late = [.freeze(id: move.id), .release(id: move.id)]
            let outcome: MoveOutcome = .aborted(thawed: wasFrozen ? move.slots : nil)
            steps.append((.directory, KVCommand(DirectoryChange.finishMove(id: move.id, outcome))))
        }
        steps += late.map { (group, KVCommand($0)) }
    }

    private func observe(_ move: GroupSlots.Incoming, of group: GroupNumber) {
        switch move.stage {
        case .receiving:
            steps.append((group, KVCommand(MoveStep.copy(id: move.id, chunk: 0))))
            guard random.isOne(in: 4) else { return }
            let wrong: [KVCommand] = (1...8).map {
                KVCommand(MoveStep.verify(id: move.id, chunks: $0, digest: random.next()))
            }
            propose(wrong, in: group, after: 0) { [violations = cluster.violations] in
                violations.report(
                    "a target refuses a wrong checksum",
                    found: "group \(group) has verified move \(move.id)", expected: "an error")
            }
        case .ready: break
        case .discarded: steps.append((group, KVCommand(MoveStep.discard(id: move.id))))
        case .owned:
            guard let handover = handovers[move.id] else { return }
            steps.append((group, KVCommand(MoveStep.own(id: move.id, handover))))
            steps.append((group, KVCommand(MoveStep.discard(id: move.id))))
            steps.append(
                (
                    .directory,
                    KVCommand(DirectoryChange.finishMove(id: move.id, .moved(handover.slots)))
                ))
        }
    }

    private func propose(
        _ commands: [KVCommand], in group: GroupNumber, after microseconds: UInt64,
        onSuccess: @escaping () -> Void = {}
    ) {
        cluster.scheduler.after(Interval(nanoseconds: microseconds * 1000)) { [weak cluster] in
            cluster?.leader(of: group)?.propose(commands) { if $0 == .ok { onSuccess() } }
        }
    }
}
