// SPDX-License-Identifier: Apache-2.0

/// Appends the log entries (steps) by which a standby group follows another cluster, and installs
/// the snapshots of that cluster that they carry.
struct StandbyHandler: Sendable {
    /// The index and term of the last standby step (an entry by which this group follows another cluster) that this
    /// member has appended as the leader.
    private var lastStep: LogEnd = .zero
    /// True while this standby has received part or all of a snapshot of its source cluster, but has not installed it.
    /// This member takes no snapshot of its own meanwhile, because only the log holds the received parts.
    private(set) var isCopying: Bool = false
    /// The complete snapshot of the source cluster that replaces this standby's state at the applied index.
    private(set) var copy: CompletedCopy?
    /// When to write the source cluster's state as a local snapshot; nil while that is in progress, or if there is none.
    private(set) var installAt: MonotonicTime?

    /// Appends a step, which changes this standby's record of how far it follows another cluster, to the log.
    /// It does so only if this member leads and has applied the previous step that it appended in this term.
    mutating func append(
        _ step: StandbyStep, to state: StandbyState, group: GroupID, _ core: RaftCore,
        applied: LogIndex, _ timekeeper: inout Timekeeper, at now: Moment,
        into output: inout ReplicaOutput
    ) {
        guard core.mayAppend, copy == nil, lastStep.term < core.term || lastStep.index <= applied,
            step.bytes.count <= StandbyStep.maximumBytes,
            step.note?.count ?? 0 <= StandbyStep.maximumNoteBytes
        else { return }
        var time: ClusterTime = timekeeper.stamp(at: now)
        if step.action == .promote, let sourceTime = state.source?.time, sourceTime > time {
            // When the standby is promoted, its cluster time must catch up with that of its source cluster, because the
            // state machine's time must not go back. But followers refuse a single jump of many weeks.
            let limit: ClusterTime = Timekeeper.jumpLimit(from: time)
            guard sourceTime < limit else {
                // The source cluster's time is too far ahead for one jump. Instead of promoting the standby now,
                // advance cluster time by the most that followers accept, once the previous jump is committed.
                guard core.commitIndex == core.log.lastIndex else { return }
                timekeeper.jump(to: limit, at: now, events: &output.clockEvents)
                return output.request(.append(.tick))
            }
            timekeeper.jump(to: sourceTime, at: now)
            time = sourceTime
        }
        let entry: LogEntry = LogEntry(
            step, group: group, term: core.term, index: core.log.lastIndex.next, time: time)
        lastStep = LogEnd(term: entry.term, index: entry.index)
        output.request(.appendUrgent(entry))
    }

    mutating func applied(_ state: StandbyState, _ copy: CompletedCopy?, at now: MonotonicTime) {
        (isCopying, self.copy) = (state.copiedBytes != nil, copy)
        if copy != nil { installAt = now }
    }

    /// Returns the snapshot that this standby has received from its source cluster, if it is time to write it as a
    /// local snapshot.
    /// - Parameter isReady: Whether the member can start the write now. If false, the write is postponed.
    mutating func takeDueCopy(isReady: Bool, at now: MonotonicTime) -> CompletedCopy? {
        guard let copy, let time = installAt, now >= time else { return nil }
        installAt = isReady ? nil : now + .milliseconds(10)
        return isReady ? copy : nil
    }

    mutating func retryCopy(at now: MonotonicTime) {
        if copy != nil { installAt = now + .seconds(1) }
    }
}
