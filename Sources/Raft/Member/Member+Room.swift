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
    /// - Returns: See ``Replica/makeRoom(at:)``.
    mutating func makeRoom(at now: Moment) -> Bool {
        retention.requestReview(freeingSpace: true, at: now.monotonic)
        return takesPart && replica?.makeRoom(at: now) ?? false
    }

    private mutating func note(lackOf need: DiskRoom.Need, isMakingRoom: Bool, at now: Moment) {
        // The nodes on this disk give up their retained logs before the next attempt.
        let mayPass: Bool = !room.isLacking(need) && configuration.logRetentionBudget.usedBytes > 0
        changeRoom {
            $0.lacks(need, isMakingRoom: isMakingRoom, mayPass: mayPass, at: now.monotonic)
        }
    }

    /// Records that a need no longer lacks space.
    mutating func hasRoom(for need: DiskRoom.Need) { changeRoom { $0.found(need) } }

    /// A write of value files has ended.
    mutating func valuesWritten(_ error: FileError?, at now: Moment) {
        guard let error else { return hasRoom(for: .values) }
        guard error.reason != .noSpace else { return lacksRoom(for: .values, at: now) }
        fail(
            RaftError(
                .inputOutput,
                "stopping after a disk error (\(error)). Check the disk, then restart the member"))
    }

    /// Handles the result of comparing the free space with the ``ValueSpace/Reserve``.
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

    /// Tells the other nodes on this disk what this one needs, and notes what they need.
    mutating func shareReserve() {
        let stateBytes: Int = replica?.snapshots.local.nextSizeBound ?? 0
        replica?.disks.logBudget.fit(toStateBytes: stateBytes)
        // Hundreds of small groups must not claim a whole disk for logs that they do not write.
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
            // The value files try again by themselves.
            case .values: break
            // The reserve counts as lacking until a measurement of the free space shows otherwise.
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
