// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Drives the move that the directory has started for a group, while this member leads that group.
///
/// It decides nothing: each step is a command that the source's or the target's log may refuse. A leader that finds a
/// move begun by another aborts it, or completes it if it has been released.
final class SlotMover {
    private(set) var statistics: MoveStatistics = MoveStatistics()
    /// When to call ``advance()``, in milliseconds.
    private(set) var nextCheck: UInt64 = .max
    private let group: GroupNumber
    private let member: MemberState
    private let writes: WriteBatcher
    private let calls: GroupCalls
    /// The copy that this member has begun.
    private var copy: SlotCopy?
    /// True while a read or a command of the mover itself is pending.
    private var isBusy: Bool = false
    /// The last move whose outcome the directory has been told.
    private var reportedMove: UInt32 = 0

    private static var retryMilliseconds: UInt64 { 100 }
    /// The age at which an open transaction counts as stalled. The move then stops blocking new transactions on its
    /// slots.
    private static var drainMilliseconds: Int64 { 1500 }

    init(_ group: GroupNumber, _ backEnd: BackEnd, _ calls: GroupCalls) {
        self.group = group
        member = backEnd.member
        writes = backEnd.writes
        self.calls = calls
    }

    /// Forgets its moves, because the store has been replaced or the replica has stopped.
    ///
    /// After a rejoin, the last move id may be lower, so ids are used again.
    func discard() { (copy, reportedMove) = (nil, 0) }

    /// Takes the next step, if there is one.
    func advance() {
        nextCheck = .max
        guard let move = calls.table?.map.move(involving: group), move.source == group,
            move.id > reportedMove, calls.table?.map.group(group)?.repair == nil,
            member.view.isLeader || copy != nil, !member.isStandby, calls.table?.isStandby == false
        else { return copy = nil }
        guard !isBusy else { return }
        // `release` records the group's clock offset for the target, so wait until the logged offset is correct.
        guard !member.awaitsAlignment else { return nextCheck = member.now + 10 }
        isBusy = true
        // A read runs between commands, and after everything that this member has had a reply to.
        member.node.readOnce(.stale) { [weak self] store in
            self?.isBusy = false
            self?.step(move, store)
        } failure: { [weak self] in
            self?.finishStep(hasSucceeded: false)
        }
    }

    private func step(_ move: ClusterMap.Move, _ store: borrowing KVStore) {
        guard let outgoing = store.slots?.outgoing, outgoing.id >= move.id else {
            return begin(move, store)
        }
        guard outgoing.id == move.id else { return }
        switch outgoing.stage {
        case .copying, .frozen:
            guard let copy, copy.id == move.id, !move.isCancelled else {
                return propose(.abort(id: move.id))
            }
            let sent: Int = copy.sentBytes
            defer { statistics.sentBytes += copy.sentBytes - sent }
            switch copy.advance(in: store, isFrozen: outgoing.stage == .frozen, at: member.now) {
            case .wait(let time): nextCheck = time
            case .freeze: freeze(outgoing, store)
            case .release: propose(.release(id: move.id))
            case .abort: propose(.abort(id: move.id))
            }
        case .released(let handover):
            copy = nil
            isBusy = true
            calls.call(move.target, KVCommand(MoveStep.own(id: move.id, handover))) {
                [weak self] reply in
                if reply == nil { cover(.moveOwnInDoubt) }
                guard reply == .ok else { return self?.finishStep(hasSucceeded: false) ?? () }
                self?.report(move, .moved(handover.slots))
            }
        case .aborted(let wasFrozen):
            copy = nil
            report(move, .aborted(thawed: wasFrozen ? outgoing.slots : nil))
        }
    }

    private func begin(_ move: ClusterMap.Move, _ store: borrowing KVStore) {
        guard !move.isCancelled, let node = calls.node(of: move.target) else {
            return propose(.abort(id: move.id))
        }
        let limits: MoveLimits = member.options.moves
        let slots: SlotRange = store.prefix(
            of: move.slots, keyCount: limits.keyCount, byteCount: limits.byteCount)
        isBusy = true
        writes.append(own: KVCommand(MoveStep.begin(id: move.id, slots))) { [weak self] reply in
            guard let self else { return }
            if reply == nil { cover(.moveBeginInDoubt) }
            if reply == .ok {
                copy = SlotCopy(move, slots, on: node, limits, calls) { [weak self] in
                    self?.advance()
                }
            }
            finishStep(hasSucceeded: reply != nil)
        }
    }

    /// Freezes the slots once they have no open transactions.
    ///
    /// If they have some, the first `freeze` fails, but blocks new transactions. A second `freeze` follows when the
    /// open ones have ended.
    private func freeze(_ move: GroupSlots.Outgoing, _ store: borrowing KVStore) {
        guard let table = store.transactions, let oldest = table.oldestTime(in: move.slots) else {
            return propose(.freeze(id: move.id))
        }
        let isStalled: Bool = member.clusterTime - oldest > Self.drainMilliseconds
        switch (table.drainingMove == move.id, isStalled) {
        case (false, false): propose(.freeze(id: move.id))
        case (false, true): nextCheck = member.now + Self.retryMilliseconds
        case (true, false): nextCheck = member.now + 2
        case (true, true): propose(.abort(id: move.id))
        }
    }

    private func propose(_ step: MoveStep) {
        isBusy = true
        writes.append(own: KVCommand(step)) { [weak self] reply in
            if reply == nil { cover(.moveStepInDoubt) }
            let hasSucceeded: Bool = reply == .ok || reply == .error(.slotsHaveTransactions)
            if !hasSucceeded { self?.copy = nil }
            self?.finishStep(hasSucceeded: hasSucceeded)
        }
    }

    private func report(_ move: ClusterMap.Move, _ outcome: MoveOutcome) {
        isBusy = true
        calls.change(.finishMove(id: move.id, outcome)) { [weak self] reply in
            guard let self else { return }
            if reply != nil { reportedMove = move.id } else { cover(.moveReportInDoubt) }
            if reply == .ok, case .moved = outcome { statistics.completedCount += 1 }
            if reply == .ok, case .aborted = outcome { statistics.abortedCount += 1 }
            finishStep(hasSucceeded: reply != nil)
        }
    }

    private func finishStep(hasSucceeded: Bool) {
        isBusy = false
        if hasSucceeded { advance() } else { nextCheck = member.now + Self.retryMilliseconds }
    }
}
