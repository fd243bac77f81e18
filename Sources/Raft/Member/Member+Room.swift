// SPDX-License-Identifier: Apache-2.0

// A full disk ends nobody. What was accepted is finished in the segments that the log has made ahead; what would make
// the data grow is refused, as soon as there is no room for another of these and for the next snapshot; and what there
// was no room for is tried again every second.
extension Member {
    /// Something found no room.
    mutating func lacksRoom(for need: DiskRoom.Need, at now: Moment) {
        replica?.snapshots.local.noteFreeSpace(0)
        note(lackOf: need, isMakingRoom: makeRoom(at: now), at: now)
    }

    /// Gives up the retained log, and what else a full disk can do without.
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

    /// Something found room.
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

    /// The free space has been compared with the ``ValueSpace/Reserve``.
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

    /// Orders part of a spare segment, which has to leave the space that the nodes on this disk need.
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

    /// Says so in time when there is not much room left.
    mutating func warnIfScarce(_ freeBytes: Int?) {
        guard let freeBytes, let reserve = replica?.snapshots.reserve else { return }
        let isScarce = freeBytes < reserve + scarceBytes
        if isScarce, !room.isScarce { actions.append(.tell(.diskFillsUp(freeBytes))) }
        room.isScarce = isScarce
    }

    /// Tries again what there was no room for.
    mutating func lookForRoom(at now: Moment) {
        let due = room.takeDue(at: now.monotonic)
        for need in due {
            switch need {
            // The value files try again by themselves.
            case .values: break
            // It is lacking until a measurement finds it.
            case .reserve: lacksReserve(at: now)
            case .log: actions.append(.write(.tryAgain))
            // Recovery throws a spare away, and whoever takes part orders one. All of it: only that shows that there is room.
            case .spare: if takesPart { prepareSegment(0..<logOptions.segmentBytes) }
            }
        }
        if !due.isEmpty { replica?.leaveToOneWithRoom(at: now) }
    }
}
