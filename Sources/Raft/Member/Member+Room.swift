// SPDX-License-Identifier: Apache-2.0

// Handling of a full disk, which does not stop a member. Writes that were already accepted complete in the
// preallocated log segments. Writes that would add data are refused as soon as there is no space for another segment
// and the next snapshot. Whatever has failed for lack of space is retried every second.
extension Member {
    /// Records that a write has failed for lack of space, and tries to free some.
    mutating func lacksRoom(for need: DiskRoom.Need, at now: Moment) {
        replica?.snapshots.local.noteFreeSpace(0)
        note(lackOf: need, isMakingRoom: makeRoom(at: now), at: now)
    }

    /// Frees disk space by deleting the retained log and other files that the member can do without.
    /// - Returns: Whether space may become free soon. See ``Replica/makeRoom(at:)``.
    mutating func makeRoom(at now: Moment) -> Bool {
        retention.requestReview(freeingSpace: true, at: now.monotonic)
        return takesPart && replica?.makeRoom(at: now) ?? false
    }

    private mutating func note(lackOf need: DiskRoom.Need, isMakingRoom: Bool, at now: Moment) {
        // The shortage may pass by itself: the nodes on this disk delete their retained logs before the next attempt.
        let mayPass: Bool = !room.isLacking(need) && configuration.logRetentionBudget.usedBytes > 0
        changeRoom {
            $0.lacks(need, isMakingRoom: isMakingRoom, mayPass: mayPass, at: now.monotonic)
        }
    }

    /// Records that one kind of write no longer lacks disk space.
    mutating func hasRoom(for need: DiskRoom.Need) { changeRoom { $0.found(need) } }

    /// Handles the result of a write of value files. A full disk is retried, and any other error stops the member.
    mutating func valuesWritten(_ error: FileError?, at now: Moment) {
        guard let error else { return hasRoom(for: .values) }
        guard error.reason != .noSpace else { return lacksRoom(for: .values, at: now) }
        fail(
            RaftError(
                .inputOutput,
                "stopping after a disk error (\(error)). Check the disk, then restart the member"))
    }

    /// Records whether the disk lacks the space that snapshots and compaction need (``ValueSpace/Reserve``), and if so
    /// tries to free some.
    mutating func noteReserve(isLacking: Bool, at now: Moment) {
        guard isLacking else { return hasRoom(for: .reserve) }
        if !room.isLacking(.reserve) { lacksReserve(at: now) }
    }

    private mutating func lacksReserve(at now: Moment) {
        _ = makeRoom(at: now)
        note(lackOf: .reserve, isMakingRoom: false, at: now)
    }

    private mutating func changeRoom(_ change: (inout DiskRoom) -> Void) {
        let wasFull = room.isFull
        change(&room)
        guard room.isFull != wasFull else { return }
        replica?.disks.isFull = room.isFull
        actions.append(.tell(room.isFull ? .diskFull : .diskHasRoom))
    }

    /// Requests the preallocation of part of a spare segment. It must leave the space that the nodes on this disk
    /// reserve.
    mutating func prepareSegment(_ part: Range<Int>, isForBulk: Bool = false) {
        shareReserve()
        replica?.prepareSegment(part, isForBulk: isForBulk)
    }

    /// Tells the other nodes on this disk how much free space this one reserves, and notes how much they reserve.
    mutating func shareReserve() {
        let stateBytes: Int = replica?.snapshots.local.nextSizeBound ?? 0
        replica?.disks.logBudget.fit(toStateBytes: stateBytes)
        // Reserve no more for the log than the size of the state. Hundreds of small groups must not claim a whole disk
        // for logs that they do not write.
        let logBytes: Int = min(stateBytes, replica?.disks.logBudget.reserve ?? 0)
        let others: Int = diskShare.claim(stateBytes + logBytes)
        replica?.snapshots.sharedReserve = others
    }

    /// With less free space than this beside the reserve for a snapshot, the disk is about to be full.
    var scarceBytes: Int { 8 * logOptions.segmentBytes }

    /// Reports a warning when free space becomes low, before the disk is full.
    mutating func warnIfScarce(_ freeBytes: Int?) {
        guard let freeBytes, let reserve = replica?.snapshots.reserve else { return }
        let isScarce = freeBytes < reserve + scarceBytes
        if isScarce, !room.isScarce { actions.append(.tell(.diskFillsUp(freeBytes))) }
        room.isScarce = isScarce
    }

    /// Retries the writes that failed for lack of space and are due.
    mutating func lookForRoom(at now: Moment) {
        let due = room.takeDue(at: now.monotonic)
        for need in due {
            switch need {
            // Writes of value files are retried by their own code.
            case .values: break
            // The space for snapshots and compaction counts as lacking until a measurement shows otherwise.
            case .reserve: lacksReserve(at: now)
            case .log: actions.append(.write(.tryAgain))
            // Only a serving member needs a spare segment, because recovery discards it. Request the whole segment,
            // because only that proves that there is enough space.
            case .spare: if takesPart { prepareSegment(0..<logOptions.segmentBytes) }
            }
        }
        if !due.isEmpty { replica?.leaveToOneWithRoom(at: now) }
    }
}
