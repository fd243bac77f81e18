// SPDX-License-Identifier: Apache-2.0

// A full disk ends nobody. What was accepted is finished in the segments that the log has made ahead; what would make
// the data grow is refused, as soon as there is no room for another of these and for the next snapshot; and what there
// was no room for is tried again every second.
extension Member {
    /// Something found no room.
    mutating func lacksRoom(for need: DiskRoom.Need, at now: Moment) {
        replica?.snapshots.local.noteFreeSpace(0)
        let isMakingRoom = takesPart && replica?.makeRoom(at: now) ?? false
        changeRoom { $0.lacks(need, isMakingRoom: isMakingRoom, at: now.monotonic) }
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
        if takesPart { _ = replica?.makeRoom(at: now) }
        changeRoom { $0.lacks(.reserve, isMakingRoom: false, at: now.monotonic) }
    }

    private mutating func changeRoom(_ change: (inout DiskRoom) -> Void) {
        let wasFull = room.isFull
        change(&room)
        guard room.isFull != wasFull else { return }
        replica?.disks.isFull = room.isFull
        actions.append(.tell(room.isFull ? .diskFull : .diskHasRoom))
    }

    /// Says so in time when there is not much room left.
    mutating func warnIfScarce(_ freeBytes: Int?) {
        guard let freeBytes, let reserve = replica?.snapshots.reserve else { return }
        let isScarce = freeBytes < reserve + 8 * logOptions.segmentBytes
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
            case .spare: if takesPart { replica?.prepareSegment(0..<logOptions.segmentBytes) }
            }
        }
        if !due.isEmpty { replica?.leaveToOneWithRoom(at: now) }
    }
}
