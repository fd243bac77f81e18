// SPDX-License-Identifier: Apache-2.0

package import KVGateway
package import KVStateMachine
import Raft

/// Ends the transactions that their coordinators have left open, while this member leads its group.
///
/// It decides nothing: a lock is released only after the home's log has aborted the transaction.
package final class TransactionResolver {
    private struct Deadline {
        var time: UInt64
        /// What ``LockGrace`` adds to the time; nil for a decision, and for a lock that is abandoned or has timed out.
        var extra: UInt64?
        let isDecided: Bool
    }

    /// When to call ``advance(mayAct:)``, in milliseconds.
    package private(set) var nextCheck: UInt64 = .max
    private let member: MemberState
    private let writes: WriteBatcher
    private let locks: LockQueue
    private let calls: GroupCalls
    /// When each open transaction is resolved. Only looked up.
    private var deadlines: [TransactionID: Deadline] = [:]
    private var lockGrace: LockGrace = LockGrace()
    private var pipelineLocks: PipelineLockExpiry = PipelineLockExpiry()
    /// The value of `mayAct` at the last check that found an open transaction. A change to true marks a new leader.
    private var couldAct: Bool = false
    private var resolvedCount: UInt64 = 0
    private var finishes: [KVCommand] = []
    /// The transactions whose clients have disconnected, and since when. Only looked up.
    private var abandoned: [TransactionID: UInt64] = [:]

    /// The time that a coordinator gets for each phase before the resolver takes over. Each KiB of data adds a
    /// millisecond.
    private static var graceMilliseconds: UInt64 { LockGrace.baseMilliseconds }
    private static var pollMilliseconds: UInt64 { 100 }
    private static var batchMilliseconds: UInt64 { 20 }
    /// A call to a node that has died takes long to fail, so the next attempt does not wait for that.
    private static var retryMilliseconds: UInt64 { 300 }

    package init(_ backEnd: BackEnd, _ locks: LockQueue, _ calls: GroupCalls) {
        (member, writes, self.locks, self.calls) = (backEnd.member, backEnd.writes, locks, calls)
    }

    package var statistics: TransactionStatistics {
        var figures: TransactionStatistics = TransactionStatistics()
        guard let table = locks.table else { return figures }
        let times: [Int64] =
            table.locks.all.filter { !table.isDecided($0.id) }.map(\.time)
            + table.decisions.map(\.time)
        (figures.openCount, figures.lockedKeyCount) = (times.count, table.locks.keyCount)
        figures.oldestMilliseconds = times.min().map { max(0, member.clusterTime - $0) } ?? 0
        (figures.waitingCount, figures.waitCount) = (locks.waitingCount, locks.waitCount)
        (figures.timeoutCount, figures.resolvedCount) = (locks.timeoutCount, resolvedCount)
        return figures
    }

    /// Proposes a step whose coordinator does not wait for it.
    package func post(_ command: KVCommand) {
        // No client waits for a `finish` without a lock, so several can share one entry.
        guard case .finish(let id, _) = TransactionStep(command), locks.table?.locks[id] == nil
        else { return writes.append(own: command) }
        finishes.append(command)
        nextCheck = min(nextCheck, member.now + Self.batchMilliseconds)
    }

    package func abandon(_ id: TransactionID) {
        (abandoned[id], deadlines[id]) = (member.now, nil)
        nextCheck = min(nextCheck, member.now + Self.batchMilliseconds)
    }

    /// Call it after every entry.
    @inline(__always)
    package func applied() {
        guard nextCheck == .max, locks.table?.hasOpenTransactions == true else { return }
        nextCheck = member.now + Self.pollMilliseconds
    }

    /// Resolves the open transactions whose deadlines have passed, if `mayAct` is true.
    ///
    /// Followers track the deadlines too, so that a new leader does not start to wait again.
    ///
    /// A restart loses them, so a new leader also goes by the times in the log. Otherwise frequent restarts would keep a lock for ever.
    package func advance(mayAct: Bool) {
        for command in exchange(&finishes, with: []) { writes.append(own: command) }
        // unordered: the result is a dictionary
        abandoned = abandoned.filter { member.now < $0.value + Self.graceMilliseconds }
        lockGrace.forgetOldTimeouts(at: member.now)
        let earlier: [TransactionID: Deadline] = exchange(&deadlines, with: [:])
        guard let table = locks.table, table.hasOpenTransactions else { return nextCheck = .max }
        nextCheck = member.now + Self.pollMilliseconds
        let isNewLeader: Bool = !exchange(&couldAct, with: mayAct) && mayAct
        let takeover: Int64 = isNewLeader ? member.clusterTime : 0
        if mayAct {
            let steps: [TransactionStep] = pipelineLocks.review(
                table.locks, calls.table, at: member.now, takeover: takeover)
            for step in steps { conclude(step) }
        } else {
            // Reset the timers of pipeline locks, because a pipeline cannot make progress during an election.
            pipelineLocks = PipelineLockExpiry()
        }
        // While a backup or a move waits for open transactions, slow coordinators get no extra time.
        let isDraining: Bool = mayAct && (member.now < locks.drainsUntil || isAwaitedByMove(table))
        func isDue(_ id: TransactionID, since start: Int64, byteCount: Int, lockedSlot: UInt16?)
            -> Bool
        {
            let (isDecided, transfer): (Bool, UInt64) = (lockedSlot == nil, UInt64(byteCount >> 10))
            var deadline: Deadline =
                earlier[id].flatMap { $0.isDecided == isDecided ? $0 : nil }
                ?? firstDeadline(of: id, lockedSlot: lockedSlot, transfer: transfer)
            defer { deadlines[id] = deadline }
            let extra: UInt64 = isDraining ? 0 : deadline.extra ?? 0
            let isOld: Bool = takeover - start > Self.graceMilliseconds + transfer + extra
            guard mayAct, member.now >= deadline.time + extra || isOld else { return false }
            if let given = deadline.extra.take(), let lockedSlot {
                lockGrace.noteTimeout(of: id, slot: lockedSlot, extra: given, at: member.now)
            }
            deadline.time = member.now + Self.retryMilliseconds + transfer
            return true
        }
        for lock in table.locks.all
        where lock.pipeline == nil && !table.isDecided(lock.id)
            && isDue(
                lock.id, since: lock.time, byteCount: Int(lock.byteCount), lockedSlot: lock.slot)
        {
            abort(lock.id, homeSlot: lock.homeSlot, slot: lock.slot)
        }
        for decision in table.decisions
        where isDue(
            decision.id, since: decision.time, byteCount: decision.byteCount, lockedSlot: nil)
        {
            complete(decision)
        }
    }

    private func isAwaitedByMove(_ table: TransactionTable) -> Bool {
        guard table.drainingMove != 0, let move = member.node.inspect({ $0.slots?.outgoing }) else {
            return false
        }
        return move.id == table.drainingMove && move.stage == .copying
    }

    /// - Parameter lockedSlot: nil for a decision.
    private func firstDeadline(of id: TransactionID, lockedSlot: UInt16?, transfer: UInt64)
        -> Deadline
    {
        let isDecided: Bool = lockedSlot == nil
        if let time = abandoned[id] { return Deadline(time: time, isDecided: isDecided) }
        return Deadline(
            time: member.now + Self.graceMilliseconds + transfer,
            extra: lockedSlot.map { lockGrace.extraMilliseconds(for: id, slot: $0) },
            isDecided: isDecided)
    }

    private func abort(_ id: TransactionID, homeSlot: UInt16, slot: UInt16) {
        send(.abort(id, slot: homeSlot), to: homeSlot) { [weak self] outcome in
            if outcome == nil { cover(.resolverAbortInDoubt) }
            guard case .aborted = outcome else { return }
            self?.conclude(.abort(id, slot: slot))
        }
    }

    private func complete(_ decision: TransactionDecision) {
        let id: TransactionID = decision.id
        var replies: [KVReply?] = decision.commits.map { _ in nil }
        var missingCount: Int = replies.count
        for (index, var commit) in decision.commits.enumerated() {
            commit.isRecovery = true
            send(.commit(commit), to: commit.slot) { [weak self] outcome in
                if outcome == nil { cover(.resolverCommitInDoubt) }
                guard case .committed(let reply) = outcome else { return }
                (replies[index], missingCount) = (reply, missingCount - 1)
                if missingCount == 0 { self?.conclude(.finishing(id, replies)) }
            }
        }
    }

    private func conclude(_ step: TransactionStep) {
        resolvedCount += 1
        writes.append(own: KVCommand(step))
    }

    private func send(
        _ step: TransactionStep, to slot: UInt16, completion: @escaping (StepOutcome?) -> Void
    ) {
        cover(.transactionResolved)
        guard let table = calls.table, let group = table[table.map.owners[slot].group],
            !group.replicas.isEmpty
        else { return }
        // Use the local replica if there is one. Otherwise try another replica in each attempt.
        let turn: Int = Int(member.now / Self.retryMilliseconds) % group.replicas.count
        let node: MemberID = group.replicas[0] == table.node ? table.node : group.replicas[turn]
        calls.call(group.id, on: node, KVCommand(step)) { completion($0.flatMap(StepOutcome.init)) }
    }
}
