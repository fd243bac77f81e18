// SPDX-License-Identifier: Apache-2.0

// Invariants that debug builds assert after every event-loop iteration. The simulator checks them in every build.

extension Replica {
    /// The first invariant that does not hold; nil if all do.
    var invariantViolation: String? {
        if let violation = core.invariantViolation { return violation }
        let (applied, dispatched): (LogIndex, LogIndex) = (
            applyQueue.applied, applyQueue.dispatched
        )
        if applied > dispatched { return "applied \(applied) beyond dispatched \(dispatched)" }
        if dispatched > core.commitIndex {
            return "dispatched \(dispatched) beyond commit \(core.commitIndex)"
        }
        if snapshotIndex > applied { return "snapshot \(snapshotIndex) beyond applied \(applied)" }
        if core.log.base.index > applied {
            return "compacted \(core.log.base.index) beyond applied \(applied)"
        }
        if log.window.last != core.log.lastIndex {
            return "the window ends at \(log.window.last), the log at \(core.log.lastIndex)"
        }
        if log.window.first != core.sizes.first {
            return "the window begins at \(log.window.first), the sizes at \(core.sizes.first)"
        }
        if log.window.first > core.durability.durableIndex.next {
            return "entries before \(log.window.first) were evicted before they were durable"
        }
        if applyQueue.appliedTime > timekeeper.lastStamp {
            return "an applied entry is later than the log's last timestamp"
        }
        if !output.actions.isEmpty { return "a handler's actions were not performed" }
        let outbox: Outbox = proposals.outbox
        if outbox.sentBytes < 0 || outbox.sentBytes > outbox.byteCount {
            return "\(outbox.sentBytes) of \(outbox.byteCount) bytes are sent"
        }
        if outbox.sentTerm > core.term {
            return "commands were sent in the future term \(outbox.sentTerm)"
        }
        if core.role == .leader, !timekeeper.isKnown { return "a leader without a clock" }
        return nil
    }
}

extension Member {
    /// The first invariant of the member, its replica or its core that does not hold; nil if all do.
    package mutating func invariantViolation() -> String? {
        switch phase {
        case .loading, .bootstrapping:
            return replica == nil && !isReady ? nil : "a replica before the log was read"
        case .repairing, .ended: return replica == nil ? nil : "a replica without a state"
        case .recovering, .closing: return nil
        case .serving, .draining:
            if !isTransportStarted { return "serving without a transport" }
            if founding?.isEstablished != true { return "serving before the bootstrap has ended" }
            if replica?.identity != founding?.identity {
                return "the replica does not belong to the directory"
            }
            if replica?.disks.isFull != room.isFull {
                return "the replica and the member disagree on a full disk"
            }
            return replica?.firstInvariantViolation()
        }
    }
}

extension Member.Phase {
    /// True if a member may go from `earlier` to this phase. In particular, a member that is stopping never serves
    /// again, and it closes only once.
    func mayFollow(_ earlier: Member.Phase) -> Bool {
        switch (earlier, self) {
        case (.loading, .bootstrapping), (.loading, .recovering), (.loading, .closing),
            (.bootstrapping, .bootstrapping), (.bootstrapping, .recovering),
            (.bootstrapping, .closing),
            (.recovering, .repairing), (.recovering, .serving), (.recovering, .closing),
            (.repairing, .repairing), (.repairing, .recovering), (.repairing, .closing),
            (.serving, .recovering), (.serving, .draining), (.serving, .closing),
            (.draining, .draining), (.draining, .closing), (.closing, .ended):
            true
        case (.loading, _), (.bootstrapping, _), (.recovering, _), (.repairing, _), (.serving, _),
            (.draining, _), (.closing, _), (.ended, _):
            false
        }
    }
}
