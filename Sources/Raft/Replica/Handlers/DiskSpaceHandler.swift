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
        // The peer's disk is no longer full, so a snapshot may free space on this member's disk too. Take it now: once
        // a majority has free space, the data may grow again, and then a snapshot may no longer fit beside the log.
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

    /// On a full disk, requests a snapshot early enough that the log can be compacted before it exhausts `budget`.
    @inline(never)
    static func limitLog(
        _ budget: inout LogBudget, _ local: inout LocalSnapshots, applied: LogIndex
    ) {
        budget.fit(toStateBytes: local.nextSizeBound)
        guard budget.needsSnapshot, applied > local.index, local.candidateToKeepAlone == nil
        else { return }
        local.requestIfConvenient(isSending: false, rank: 0)
    }

    /// Lowers the disk space that `budget` counts as used by the log to what the entries after the newest snapshot can
    /// occupy. Call it after compacting through that snapshot.
    static func renew(_ budget: inout LogBudget, _ local: LocalSnapshots, lastIndex: LogIndex) {
        let rest: Int = LogBudget.cost(
            ofEntries: lastIndex - local.index, byteCount: local.logBytes)
        budget.usedBytes = min(budget.usedBytes, rest)
    }
}
