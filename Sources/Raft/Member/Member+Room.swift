// SPDX-License-Identifier: Apache-2.0

// Handling of a full disk, which does not stop a member. Writes that were already accepted complete in the
// preallocated log segments. Writes that would add data are refused as soon as there is no space for another segment
// and the next snapshot. Whatever has failed for lack of space is retried every second.
extension Member {
    /// Records that a write has failed for lack of space, and tries to free some.
    mutating func noteNoSpace(for need: DiskRoom.Need, at now: Moment) {
        replica?.snapshots.local.noteFreeSpace(0)
        note(lackOf: need, isReclaiming: reclaimDiskSpace(at: now), at: now)
    }

    /// Frees disk space by deleting the retained log and other files that the member can do without.
    /// - Returns: Whether space may become free soon. See ``Replica/reclaimDiskSpace(at:)``.
    mutating func reclaimDiskSpace(at now: Moment) -> Bool {
        retention.requestReview(freeingSpace: true, at: now.monotonic)
        return isParticipating && replica?.reclaimDiskSpace(at: now) ?? false
    }

    private mutating func note(lackOf need: DiskRoom.Need, isReclaiming: Bool, at now: Moment) {
        // Do not declare the disk full at the first failure if any node on it retains old log segments. The nodes
        // delete those before the write is retried, which may end the shortage.
        let mayPass: Bool = !room.isLacking(need) && configuration.logRetentionBudget.usedBytes > 0
        updateDiskSpace {
            $0.lacks(need, isReclaiming: isReclaiming, mayPass: mayPass, at: now.monotonic)
        }
    }

    /// Records that one kind of write no longer lacks disk space.
    mutating func noteSpaceAvailable(for need: DiskRoom.Need) { updateDiskSpace { $0.found(need) } }

    /// Handles the result of a write of value files. A full disk is retried, and any other error stops the member.
    mutating func valuesWritten(_ error: FileError?, at now: Moment) {
        guard let error else { return noteSpaceAvailable(for: .values) }
        guard error.reason != .noSpace else { return noteNoSpace(for: .values, at: now) }
        fail(
            RaftError(
                .inputOutput,
                "stopping after a disk error (\(error)). Check the disk, then restart the member"))
    }

    /// Records whether the disk lacks the space that snapshots and compaction need (``ValueSpace/Reserve``), and if so
    /// tries to free some.
    mutating func noteReserve(isLacking: Bool, at now: Moment) {
        guard isLacking else { return noteSpaceAvailable(for: .reserve) }
        if !room.isLacking(.reserve) { lacksReserve(at: now) }
    }

    private mutating func lacksReserve(at now: Moment) {
        _ = reclaimDiskSpace(at: now)
        note(lackOf: .reserve, isReclaiming: false, at: now)
    }

    private mutating func updateDiskSpace(_ change: (inout DiskRoom) -> Void) {
        let wasFull = room.isFull
        change(&room)
        guard room.isFull != wasFull else { return }
        replica?.disks.isFull = room.isFull
        actions.append(.tell(room.isFull ? .diskFull : .diskHasRoom))
    }

    /// Requests the preallocation of a byte range of the next log segment. The segment must not use the free space that
    /// the nodes on this disk reserve for their snapshots and logs.
    mutating func prepareSegment(_ part: Range<Int>, isForBulk: Bool = false) {
        shareReserve()
        replica?.prepareSegment(part, isForBulk: isForBulk)
    }

    /// Tells the other nodes on this disk how much free space this one reserves, and notes how much they reserve.
    mutating func shareReserve() {
        let stateBytes: Int = replica?.snapshots.local.nextSizeBound ?? 0
        replica?.disks.logBudget.fit(toStateBytes: stateBytes)
        // Reserve no more disk space for the log's growth than the size of the state. Otherwise hundreds of small
        // groups on one disk would claim all of it for logs that they do not write.
        let logBytes: Int = min(stateBytes, replica?.disks.logBudget.reserve ?? 0)
        let others: Int = diskShare.claim(stateBytes + logBytes)
        replica?.snapshots.sharedReserve = others
    }

    /// The disk counts as nearly full if its free space, less the space reserved for a snapshot, is below this size.
    var scarceBytes: Int { 8 * logOptions.segmentBytes }

    /// Reports a warning when free space becomes low, before the disk is full.
    mutating func warnIfScarce(_ freeBytes: Int?) {
        guard let freeBytes, let reserve = replica?.snapshots.reserve else { return }
        let isScarce = freeBytes < reserve + scarceBytes
        if isScarce, !room.isScarce { actions.append(.tell(.diskFillsUp(freeBytes))) }
        room.isScarce = isScarce
    }

    /// Retries the writes that failed for lack of space and are due.
    mutating func retryFailedWrites(at now: Moment) {
        let due = room.takeDue(at: now.monotonic)
        for need in due {
            switch need {
            // Nothing to do here: the code that writes value files retries its failed writes itself.
            case .values: break
            // There is no write to retry for the space that snapshots and compaction need. Try to free space again, and
            // count it as lacking until a measurement of the disk shows otherwise.
            case .reserve: lacksReserve(at: now)
            case .log: actions.append(.write(.tryAgain))
            // Only a serving member needs a preallocated next log segment, because recovery discards it. Preallocate
            // the whole segment, because success with a part would not prove that there is enough space.
            case .spare: if isParticipating { prepareSegment(0..<logOptions.segmentBytes) }
            }
        }
        if !due.isEmpty { replica?.transferToMemberWithSpace(at: now) }
    }
}
