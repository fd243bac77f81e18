// SPDX-License-Identifier: Apache-2.0

// Handles the completion of work by the disk and the state machine.
extension Replica {
    // MARK: The log

    /// Records that writes to the log have become durable.
    package mutating func logJobsDone(_ done: LogJobsDone, at now: Moment) {
        log.finish(done)
        disks.synced()
        step(.persisted(through: done.through), at: now)
        for (peer, awaited) in proposals.admissions.uncommitted {
            step(.announceSync(to: peer, through: awaited), at: now)
        }
        let evictable: LogIndex = min(core.durability.durableIndex, core.commitIndex)
        if let last = log.evict(through: evictable, keeping: options.windowBytes) {
            step(.evicted(through: last), at: now)
        }
    }

    /// Handles entries that were read back from disk.
    /// - Parameter entries: At least one entry, contiguous from the job's first index.
    package mutating func logReadDone(
        _ read: ReplicaLogRead, _ entries: [LogEntry], at now: Moment
    ) {
        // The entries may have been truncated and replaced during or after the read.
        let current: [LogEntry] = Array(
            entries.enumerated().prefix { offset, entry in
                entry.index == read.job.from + offset
                    && core.log.term(at: entry.index) == .term(entry.term)
            }.map(\.element))
        switch read.purpose {
        case .apply:
            applyQueue.finishRead(from: read.job.from, current, commit: core.commitIndex)
        case .halt: containment.reportHeld(current, into: &output)
        case .follower(let peer):
            let last: LogIndex = current.last?.index ?? read.job.from.previous
            let byteCount: Int = current.reduce(0) { $0 + $1.bytes.count }
            step(
                .fetched(peer, from: read.job.from, through: last, byteCount: byteCount),
                with: .entries(current), at: now)
        }
    }

    // MARK: Applying

    /// Hands out the next committed entries to be applied, in order.
    /// - Parameter maximumBytes: An approximate limit. At least one entry is returned, if one is in memory.
    package mutating func takeCommitted(maximumBytes: Int) -> [LogEntry] {
        let (entries, obstacle): ([LogEntry], ApplyQueue.Obstacle?) = applyQueue.take(
            from: log.window, commit: core.commitIndex, gate: containment.summary.limit,
            maximumBytes: maximumBytes)
        switch obstacle {
        case .evicted(let index):
            readLog(
                from: index, through: min(core.commitIndex, log.window.first.previous), for: .apply)
        case .held(let entry): containment.hold(entry)
        case nil: break
        }
        return entries
    }

    /// Returns how to apply an entry at which a member has crashed: which commands to skip, and whether to hide the
    /// entry from observers, which may have caused the crash. It is nil for any other entry.
    ///
    /// Call it once, just before applying the entry.
    @inline(never)
    package mutating func precautions(for entry: LogIndex) -> Precautions? {
        containment.precautions(for: entry, commit: core.commitIndex, into: &output)
    }

    /// Records that an entry was applied.
    /// - Parameters:
    ///   - own: The sequence number of this incarnation's last command in the entry, if any.
    ///   - deadline: The state machine's next timer.
    /// - Returns: The machine version that is active now.
    @discardableResult
    package mutating func applied(
        _ entry: LogEntry, own: UInt64?, deadline: ClusterTime?, at now: Moment
    ) -> MachineVersion {
        assert(
            core.logContains(LogEnd(term: entry.term, index: entry.index)),
            "an applied entry must be the one in the log")
        applyQueue.finish(entry, machineDeadline: deadline)
        snapshots.local.noteApplied(byteCount: entry.bytes.count)
        if entry.kind == .versions { versions.applied(entry) }
        if entry.kind == .configuration { membership.noteRemoval(through: entry.index, core) }
        if let own { proposals.applied(through: own) }
        proposals.outbox.applied(term: entry.term)
        return versions.active.machine
    }

    /// Records the standby state after a log shipping entry was applied. Call it after ``applied(_:own:deadline:at:)``.
    package mutating func applied(
        _ action: StandbyStep.Action, _ state: StandbyState, _ copy: CompletedCopy?, at now: Moment
    ) {
        standby.applied(state, copy, at: now.monotonic)
        if action == .install, copy == nil { applyQueue.awaitsCopy = false }
    }

    /// Takes a state checksum and compares it with those of the other members, if one is due after an entry.
    mutating func compareState(
        after entry: LogEntry, _ digest: (_ mayTakeLong: Bool) -> StateDigest?, at now: Moment
    ) {
        let mark: StateMark? = ChecksumHandler.take(
            after: entry, &marks, versions, containment, digest, into: &output)
        if let mark { note(mark, at: now) }
    }

    /// Records this member's state checksum after an entry, and sends it to the other members.
    mutating func note(_ mark: StateMark, at now: Moment) {
        marks.note(mark, among: core.configuration)
        // A member that is still replaying old entries sends no checksums, because no other member needs them.
        guard followsLeader else { return }
        ChecksumHandler.announce(
            mark, core, comparesReplies: containment.comparesReplies, into: &output)
        performActions(at: now)
    }

    /// Records the duration of a slice of applying entries that began at `now`, and postpones
    /// elections if one entry is slow.
    package mutating func hasApplied(for slice: Interval, isHalfway: Bool, at now: Moment) {
        hasApplied(for: slice)
        measureApplying(slice, at: now)
        // This entry has turned out to be slow to apply. Announce its commit now, so that the followers start to apply
        // it before this member reaches work that cannot pause, during which it sends nothing.
        if isHalfway, !longEntry.isUnderWay(after: applyQueue.applied), slice >= .milliseconds(2) {
            announceCommit(at: now)
        }
        guard
            let until = longEntry.add(
                slice, isHalfway: isHalfway, applied: applyQueue.applied,
                threshold: options.core.heartbeatInterval,
                silentSince: core.leaderContact.map { $0 + options.core.heartbeatInterval },
                at: now.monotonic + slice)
        else { return }
        core.busyUntil = max(core.busyUntil, until)
    }

    /// Adds to the time spent applying entries since the last snapshot. Enough of that time triggers the next snapshot.
    package mutating func hasApplied(for time: Interval) { snapshots.local.noteApplied(for: time) }

    /// Records the duration of a slice of applying entries that began at `now`, to detect a member
    /// that is slower than others.
    package mutating func measureApplying(_ slice: Interval, at now: Moment) {
        health.applying.add(
            slice, isTakingSnapshot: snapshots.local.isInProgress, at: now.monotonic)
    }

    /// Tells the health monitor that applying entries has begun to wait, for values on disk or for the thread of a
    /// blocking state machine. The wait counts as applying time until ``measureApplying(_:at:)`` is next called.
    package mutating func awaitValues(at now: Moment) {
        if isApplying { health.applying.beginWait(at: now.monotonic) }
    }

    // MARK: Snapshots

    mutating func snapshotFinished(_ snapshot: Snapshot, at now: Moment) {
        guard
            let index = SnapshotHandler.finish(snapshot, &snapshots.local, core, at: now.monotonic)
        else { return }
        compactLog(through: index, at: now)
        if disks.isFull, !reclaimDiskSpace(at: now) {
            DiskSpaceHandler.renew(&disks.logBudget, snapshots.local, lastIndex: core.log.lastIndex)
        }
        for peer in snapshots.sender.takePostponed() {
            SnapshotSendHandler.start(to: peer, &snapshots, at: now.monotonic, into: &output)
        }
    }

    /// Compacts the log through the newest snapshot, after all older snapshots have been deleted.
    /// - Parameter snapshot: nil if the newest snapshot is damaged, so that the log is still needed.
    mutating func keptOnly(_ snapshot: Snapshot?, at now: Moment) {
        guard let snapshot else { return snapshots.local.markDamaged(at: snapshotIndex) }
        guard snapshots.local.keptAlone(snapshot) else { return }
        compactLog(through: snapshot.last.index, at: now)
        DiskSpaceHandler.renew(&disks.logBudget, snapshots.local, lastIndex: core.log.lastIndex)
    }

    mutating func snapshotRead(
        _ snapshot: Snapshot, from offset: Int, _ bytes: [UInt8], for peer: MemberID, at now: Moment
    ) {
        snapshotSending.send(
            bytes, at: offset, of: snapshot, to: peer, &snapshots, at: now.monotonic, into: &output)
        performActions(at: now)
    }

    /// Handles a completed write of a part of the incoming snapshot.
    /// - Parameter byteCount: How much of the incoming snapshot is in the file.
    mutating func snapshotReceived(_ byteCount: Int, at now: Moment) {
        snapshotReceiving.written(byteCount, &snapshots.receiver, into: &output)
        performActions(at: now)
    }

    mutating func snapshotNotReceived(at now: Moment) {
        SnapshotReceiveHandler.notWritten(&snapshots.receiver, at: now.monotonic, into: &output)
    }

    mutating func snapshotExamined(_ snapshot: Snapshot, at now: Moment) {
        snapshotReceiving.examined(snapshot, &snapshots.receiver, into: &output)
        performActions(at: now)
    }

    @inline(never)
    mutating func take(_ done: DifferenceJob.Done, at now: Moment) {
        switch done {
        case .signed(let basis, let first, let blocks):
            snapshotReceiving.signed(basis, from: first, blocks, &snapshots.receiver, into: &output)
        case .encoded(let delta, let peer):
            snapshotSending.send(delta, to: peer, snapshots.sender, into: &output)
        case .notApplied:
            snapshots.receiver.distrustBasis()
            snapshotNotReceived(at: now)
        }
        performActions(at: now)
    }
}
