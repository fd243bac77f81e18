// SPDX-License-Identifier: Apache-2.0

/// A replica's part in the steps of a standby.
struct StandbyDuties: Sendable {
    /// The last step that this member has appended, and its term.
    var lastStep: LogEnd = .zero
    /// True while the log holds parts of a copy that no snapshot could stand for.
    var isCopying: Bool = false
    /// The copy that replaces the state at the applied index.
    var copy: CompletedCopy?
    /// When to write its snapshot; nil while that is in progress, or if there is no copy.
    var installAt: MonotonicTime?
}

extension Replica {
    /// Appends a step, if this member leads and `state` is the state that the step will meet.
    /// - Parameter count: The ``StandbyState/stepCount`` from which the caller has derived the step.
    package mutating func append(
        _ step: StandbyStep, after count: UInt64, to state: StandbyState, at now: Moment
    ) {
        guard core.mayAppend, followsLeader, state.stepCount == count, standby.copy == nil,
            standby.lastStep.term < core.term || standby.lastStep.index <= applyQueue.applied,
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
                append(.tick, at: now)
                return
            }
            time = sourceTime
        }
        let entry: LogEntry = LogEntry(
            step, group: group, term: core.term, index: core.log.lastIndex.next, time: time)
        standby.lastStep = LogEnd(term: entry.term, index: entry.index)
        appendToWindow(entry)
        announcer.expedite(entry.index)
        self.step(.append([entry.stub]), at: now)
    }

    /// Call it after ``applied(_:own:deadline:at:)`` for an entry that holds a step.
    package mutating func applied(
        _ action: StandbyStep.Action, _ state: StandbyState, _ copy: CompletedCopy?, at now: Moment
    ) {
        (standby.isCopying, standby.copy) = (state.copiedBytes != nil, copy)
        if copy != nil { standby.installAt = now.monotonic }
        if action == .install, copy == nil { applyQueue.awaitsCopy = false }
    }

    @inline(never)
    mutating func installCopyIfDue(at now: Moment) {
        guard let copy = standby.copy, let time = standby.installAt, now.monotonic >= time else {
            return
        }
        guard !snapshots.local.isInProgress, core.settledIndex >= applyQueue.applied else {
            return standby.installAt = now.monotonic + .milliseconds(10)
        }
        standby.installAt = nil
        output.readerJobs.append(.snapshot(.shipping(.install(copy, appliedOrigin, log.map))))
    }

    /// True if a finished snapshot holds the copy, so that the member has to load it.
    func isCopy(_ snapshot: Snapshot) -> Bool {
        standby.copy != nil && snapshot.last.index == applyQueue.applied
    }

    mutating func retryCopy(at now: Moment) {
        if standby.copy != nil { standby.installAt = now.monotonic + .seconds(1) }
    }
}
