// SPDX-License-Identifier: Apache-2.0

/// Appends the steps of a standby, and installs the copies of the primary's state that they bring.
struct StandbyHandler: Sendable {
    /// The last step that this member has appended, and its term.
    private var lastStep: LogEnd = .zero
    /// True while a copy is incomplete or not installed. Snapshots wait meanwhile, because only the log holds its
    /// parts.
    private(set) var isCopying: Bool = false
    /// The copy that replaces the state at the applied index.
    private(set) var copy: CompletedCopy?
    /// When to write its snapshot; nil while that is in progress, or if there is no copy.
    private(set) var installAt: MonotonicTime?

    /// Appends a step, if this member leads and has applied the step before it.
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
            // The state machine's time must not go back, but followers refuse a time that is weeks ahead.
            let limit: ClusterTime = Timekeeper.jumpLimit(from: time)
            guard sourceTime < limit else {
                // Each attempt of the caller moves time by one step.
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

    /// Takes the copy whose snapshot is to be written now.
    /// - Parameter isReady: False postpones it.
    mutating func takeDueCopy(isReady: Bool, at now: MonotonicTime) -> CompletedCopy? {
        guard let copy, let time = installAt, now >= time else { return nil }
        installAt = isReady ? nil : now + .milliseconds(10)
        return isReady ? copy : nil
    }

    mutating func retryCopy(at now: MonotonicTime) {
        if copy != nil { installAt = now + .seconds(1) }
    }
}
