// SPDX-License-Identifier: Apache-2.0

/// Keeps a member with a full disk working: it bounds the log, and frees space with snapshots.
enum DiskSpaceHandler {
    /// Records whether a frame's sender has a full disk, and may request a snapshot when the sender has freed space.
    @inline(__always)
    static func heard(
        _ header: FrameHeader, from peer: MemberID, _ disks: inout MemberDisks,
        _ local: inout LocalSnapshots, applied: LogIndex, at now: MonotonicTime
    ) {
        guard disks.heard(from: peer, isFull: header.isFull, header.logSpace, at: now) else {
            return
        }
        // The peer has freed space, so a snapshot may free some here too. This is the last chance: a majority with free
        // space lets the data grow again, and then no snapshot may fit beside the log.
        if disks.isFull, applied > local.pendingIndex { local.request() }
    }

    /// Preallocates part of a log segment, if the whole segment would leave enough disk space for the next snapshot.
    ///
    /// That space must stay free, because only a snapshot can shorten the log.
    static func prepareSegment(
        _ part: Range<Int>, isForBulk: Bool, _ budget: inout LogBudget, _ snapshots: SnapshotState,
        into output: inout ReplicaOutput
    ) {
        budget.fit(toStateBytes: snapshots.local.nextSizeBound)
        output.readerJobs.append(
            .prepareSegment(part, reserve: snapshots.reserve + budget.reserve, isForBulk: isForBulk)
        )
    }

    /// Requests a snapshot if it would free enough log, and deletes the snapshot before the newest one.
    /// - Returns: Whether space may become free soon.
    static func reclaim(
        _ local: inout LocalSnapshots, applied: LogIndex, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) -> Bool {
        local.requestToReclaimSpace(applied: applied, at: now)
        local.reconsiderPrevious(at: now)
        guard let newest = local.candidateToKeepAlone else { return false }
        output.readerJobs.append(.snapshot(.keepOnly(newest)))
        return true
    }

    /// On a full disk, requests a snapshot before the log has used up the space that it may still take.
    @inline(never)
    static func limitLog(
        _ budget: inout LogBudget, _ local: inout LocalSnapshots, applied: LogIndex
    ) {
        budget.fit(toStateBytes: local.nextSizeBound)
        guard budget.needsSnapshot, applied > local.index, local.candidateToKeepAlone == nil
        else { return }
        local.requestIfConvenient(isSending: false, rank: 0)
    }

    /// Lowers the disk space that is charged to the log to that of the remaining entries.
    /// Call it after compacting through the newest snapshot.
    static func renew(_ budget: inout LogBudget, _ local: LocalSnapshots, lastIndex: LogIndex) {
        let rest: Int = LogBudget.cost(
            ofEntries: lastIndex - local.index, byteCount: local.logBytes)
        budget.usedBytes = min(budget.usedBytes, rest)
    }
}
