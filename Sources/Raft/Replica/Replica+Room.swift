// SPDX-License-Identifier: Apache-2.0

// Full disks: what makes the data grow is refused before it is proposed, on every member, as soon as the leader says so.
extension Replica {
    /// Whether commands that make the data grow are not to be proposed: the leader's disk is full, or those of so many
    /// others that they may be all that is left of a majority.
    package func refusesGrowth(at now: Moment) -> Bool {
        disks.isAnyFull && disks.refusesGrowth(core, at: now.monotonic)
    }

    /// Hands leadership over to a member with room, if this one has none and a majority has.
    mutating func leaveToOneWithRoom(at now: Moment) {
        guard disks.isFull, core.leadership != nil, !transfers.contains(where: { $0.token == nil }),
            let successor = disks.successor(core, at: now.monotonic)
        else { return }
        wantLeader(successor, for: nil, at: now)
    }

    /// What others are told: a leader speaks for the group, everybody else of its own disk.
    func isFull(at now: Moment) -> Bool {
        core.role == .leader ? refusesGrowth(at: now) : disks.isFull
    }

    /// Notes what a frame says of its sender.
    mutating func hear(_ header: FrameHeader, from peer: MemberID) {
        guard disks.heard(from: peer, isFull: header.isFull, header.logSpace) else { return }
        // What has made room there may make some here, but only now: a majority with room lets the data grow again, and
        // beside the log that this brings no snapshot may ever fit.
        if disks.isFull, applyQueue.applied > snapshots.local.pendingIndex { wantSnapshot() }
    }
}

// What a full disk can do without.
extension Replica {
    /// Has a part of a segment made ahead, if all of it leaves room for the next snapshot: without one the log would never get shorter.
    mutating func prepareSegment(_ part: Range<Int>, isForBulk: Bool = false) {
        disks.logBudget.fit(toStateBytes: snapshots.local.nextSizeBound)
        output.readerJobs.append(
            .prepareSegment(
                part, reserve: snapshots.reserve + disks.logBudget.reserve, isForBulk: isForBulk))
    }

    /// Has a snapshot taken that lets go of the log so far, if that has grown by a good part of it since this was last
    /// tried, or that is long ago; and the one before the newest thrown away, with the log that it needs.
    /// - Returns: Whether there may be more room soon, see ``keptOnly(_:at:)``.
    mutating func makeRoom(at now: Moment) -> Bool {
        snapshots.local.requestToReclaimSpace(applied: applyQueue.applied, at: now.monotonic)
        guard let newest = snapshots.local.candidateToKeepAlone else { return false }
        output.readerJobs.append(.snapshot(.keepOnly(newest)))
        return true
    }

    /// The newest snapshot is the only one, and whole: it needs no more of the log than follows it.
    /// - Parameter snapshot: Nil if it is damaged, and needs all there is.
    mutating func keptOnly(_ snapshot: Snapshot?, at now: Moment) {
        guard let snapshot else { return snapshotDamaged(snapshotIndex) }
        guard snapshots.local.keptAlone(snapshot) else { return }
        compactLog(through: snapshot.last.index, at: now)
        renewLogBudget()
    }

    /// Requests a snapshot before the log of a full disk has used up its budget.
    @inline(never)
    mutating func limitLog() {
        disks.logBudget.fit(toStateBytes: snapshots.local.nextSizeBound)
        guard disks.logBudget.needsSnapshot, applyQueue.applied > snapshotIndex,
            snapshots.local.candidateToKeepAlone == nil
        else { return }
        snapshots.local.requestIfConvenient(isSending: false, rank: 0)
    }

    /// Call it when the log before the newest snapshot has been deleted.
    mutating func renewLogBudget() {
        let rest: Int = LogBudget.cost(
            ofEntries: core.log.lastIndex - snapshotIndex, byteCount: logBytes)
        disks.logBudget.usedBytes = min(disks.logBudget.usedBytes, rest)
    }
}
