// SPDX-License-Identifier: Apache-2.0

// Taking a snapshot. The state machine is captured by whoever owns it.
extension Replica {
    /// What is to be done for a snapshot at the end of a turn.
    package enum SnapshotNeed: Sendable {
        case nothing
        /// It is time for one: the state machine is to be frozen as it is.
        case begin
        /// The next part can be written.
        case part
        /// There is more to write, but no room for it yet.
        case room
    }

    /// What is to be done for a snapshot.
    @inline(never)
    package mutating func glanceAtSnapshot() -> SnapshotNeed {
        if let taking = snapshots.taking {
            if taking.isComplete { return .nothing }
            return taking.unwritten < Snapshots.unwrittenParts ? .part : .room
        }
        guard !holdsReads else { return .nothing }
        if snapshots.isWanted { return .begin }
        guard applied > snapshotIndex else { return .nothing }
        let isLong = logBytes >= options.snapshotLogBytes && logBytes >= snapshotBytes
        guard isLong || snapshots.applyingTime >= longestReplay else { return .nothing }
        return mayReplaceSnapshot ? .begin : .nothing
    }

    /// Whether nobody is being sent the newest snapshot, who needs it and the log that follows it, or only for too long.
    private var mayReplaceSnapshot: Bool {
        snapshots.sending.isEmpty || logBytes >= 4 * snapshotBytes
    }

    /// How many bytes the log has to grow by for the next snapshot: so snapshots never write more than the log.
    ///
    /// A little more on each member than on the one before, so that they take turns.
    private var snapshotBytes: Int {
        let bytes = max(options.snapshotLogBytes, snapshots.newest?.byteCount ?? 0)
        return max(bytes + bytes / 8 * placeAmongMembers, snapshots.retryBytes)
    }

    private var placeAmongMembers: Int {
        core.configuration.members.firstIndex { $0.id == member } ?? 0
    }

    /// How long applying may have taken since the last snapshot, as the next start would: a few bytes of commands can be
    /// much work. More than writing another snapshot takes.
    private var longestReplay: Interval {
        let time = 10_000_000_000 + 20 * UInt64(snapshots.newest?.byteCount ?? 0)
        return Interval(nanoseconds: time + time / 8 * UInt64(placeAmongMembers))
    }

    /// Notes how long some applying took.
    package mutating func hasApplied(for time: Interval) {
        let sum = snapshots.applyingTime.nanoseconds + time.nanoseconds
        snapshots.applyingTime = Interval(nanoseconds: sum)
    }

    /// The last entry that the newest snapshot stands for; zero if there is none.
    package var snapshotIndex: LogIndex { snapshots.newest?.last.index ?? .zero }

    /// Whether one is being taken, or is to be now.
    package var isTakingSnapshot: Bool { snapshots.taking != nil || snapshots.isWanted }

    /// Has the next snapshot taken now.
    package mutating func wantSnapshot() { snapshots.isWanted = true }

    /// The state machine holds much that it could read in a snapshot; one that has failed is not tried again at once.
    package mutating func machineWantsSnapshot() {
        guard snapshots.taking == nil, logBytes >= snapshots.retryBytes,
            mayReplaceSnapshot
        else { return }
        wantSnapshot()
    }

    /// Begins a snapshot of the state machine as it is.
    private mutating func beginSnapshot(preamble: Int?) {
        snapshots.isWanted = false
        snapshots.applyingTime = Interval(nanoseconds: 0)
        guard case .term(let term) = core.log.term(at: applied) else {
            preconditionFailure("entry \(applied) was applied and is not in the log")
        }
        let last = LogEnd(term: term, index: applied)
        snapshots.taking = Snapshots.Taking(
            last: last, logBytes: max(0, logBytes - core.sizes.byteCount(after: applied)))
        let step = core.configurations.step(at: applied)
        let origin = Origin(
            last: last, time: appliedTime, configuration: step.configuration,
            configuredAt: step.index, versions: versions)
        output.readerJobs.append(.snapshot(.write(.begin(origin, preamble: preamble))))
    }

    /// Takes the next part of the state, in the turn in which it was captured.
    package mutating func addToSnapshot(_ part: CapturedPart) {
        if part.isFirst { beginSnapshot(preamble: part.preamble) }
        snapshots.taking?.unwritten += 1
        output.readerJobs.append(.snapshot(.write(.append(part.bytes))))
        switch part.progress {
        case .more: break
        case .done:
            snapshots.taking?.isComplete = true
            output.readerJobs.append(.snapshot(.write(.finish)))
        case .overrun:
            giveUpSnapshot()
            output.readerJobs.append(.snapshot(.write(.abandon)))
        }
    }

    /// The snapshot up to an entry has turned out not to be what was written.
    mutating func snapshotDamaged(_ index: LogIndex) {
        guard index == snapshotIndex else { return }
        snapshots.isNewestDamaged = true
        snapshots.isWanted = true
    }

    mutating func snapshotPartWritten() { snapshots.taking?.unwritten -= 1 }

    /// The snapshot that was being taken will not be.
    mutating func giveUpSnapshot() {
        snapshots.taking = nil
        snapshots.retryBytes = logBytes + options.snapshotLogBytes / 4
    }

    mutating func snapshotFinished(_ snapshot: Snapshot, at now: Moment) {
        guard let taking = snapshots.taking, taking.last == snapshot.last else { return }
        // One of the same entry takes the other's place on the disk, and what came before both stays.
        let before = snapshots.newest?.last ?? .zero
        if before != snapshot.last { snapshots.previous = before }
        snapshots.newest = snapshot
        snapshots.isNewestDamaged = false
        snapshots.taking = nil
        snapshots.retryBytes = 0
        logBytes -= taking.logBytes
        compactLog(through: min(snapshots.previous.index, needed(at: now)), at: now)
        let awaiting = snapshots.awaiting
        snapshots.awaiting = []
        for peer in awaiting { sendSnapshot(to: peer, at: now) }
    }

    /// What a leader's followers lack that can be reached and are on their way, but not for ever: else whoever has just
    /// taken a state over would need another one by the time it is there.
    private mutating func needed(at now: Moment) -> LogIndex {
        let followers = core.leadership?.progress.filter {
            $0.mode != .snapshot && now.monotonic - $0.lastContact < Snapshots.patience
        }
        let needed = followers?.map(\.match).min() ?? snapshots.previous.index
        let mayWait = needed < snapshots.previous.index && snapshots.waits < Snapshots.longestWait
        snapshots.waits = mayWait ? snapshots.waits + 1 : 0
        return mayWait ? needed : snapshots.previous.index
    }

    /// Gives up those files of the log that nobody needs: they are removed after all reads that were asked for before.
    /// - Parameter index: Entries up to this are not needed.
    mutating func compactLog(through index: LogIndex, at now: Moment) {
        guard let cut = map.firstNeeded(after: index),
            case .term(let term) = core.log.term(at: cut.last)
        else { return }
        step(.compacted(LogEnd(term: term, index: cut.last)), at: now)
        map.remove(before: cut.segment)
        output.readerJobs.append(.removeSegments(before: cut.segment))
    }
}

// Sending one to a member that lacks what the log does not hold any more.
extension Replica {
    mutating func sendSnapshot(to peer: MemberID, at now: Moment) {
        guard let snapshot = snapshots.newest else {
            preconditionFailure(
                "entries after \(core.log.base) are not enough, and there is no state")
        }
        guard !snapshots.isNewestDamaged else {
            if !snapshots.awaiting.contains(peer) { snapshots.awaiting.append(peer) }
            snapshots.isWanted = true
            return
        }
        // It had all of it, and could not go on from there: another one may be better.
        if snapshots.delivered[peer] == snapshot.last { snapshots.isWanted = true }
        snapshots.sending.removeAll { $0.member == peer }
        snapshots.sending.append(
            Snapshots.Sending(member: peer, snapshot: snapshot, lastNews: now.monotonic))
        sendOn(snapshots.sending.count - 1)
    }

    /// Sends a member a state that has lost its own.
    mutating func receive(_ request: SnapshotRequest, from peer: MemberID, at now: Moment) {
        guard core.role == .leader, request.term == core.term,
            request.needed <= core.log.lastIndex + (1 << 20),
            !snapshots.sending.contains(where: {
                $0.member == peer && $0.snapshot.last.index >= request.needed
            })
        else { return }
        if let newest = snapshots.newest, newest.last.index >= request.needed {
            return sendSnapshot(to: peer, at: now)
        }
        // It may have lost entries that were never committed: no other log may ever have been as long.
        var count = 0
        while core.mayAppend, core.log.lastIndex < request.needed, count < 256 {
            append(.tick, at: now)
            count += 1
        }
        if applied >= request.needed, snapshots.taking == nil { wantSnapshot() }
    }

    /// Has the next parts read, as many as may be on their way.
    private mutating func sendOn(_ place: Int) {
        var sending = snapshots.sending[place]
        defer { snapshots.sending[place] = sending }
        while sending.sent < sending.snapshot.byteCount,
            sending.sent - sending.received < 4 * options.snapshotPartBytes
        {
            let count = min(options.snapshotPartBytes, sending.snapshot.byteCount - sending.sent)
            output.readerJobs.append(
                .snapshot(
                    .read(sending.snapshot, from: sending.sent, count: count, for: sending.member)))
            sending.sent += count
        }
    }

    mutating func snapshotRead(
        _ snapshot: Snapshot, from offset: Int, _ bytes: [UInt8], for peer: MemberID,
        at now: Moment
    ) {
        guard core.role == .leader,
            snapshots.sending.contains(where: { $0.member == peer && $0.snapshot == snapshot })
        else { return }
        let count = min(options.snapshotPartBytes, snapshot.byteCount - offset)
        guard bytes.count == count else {
            // It was thrown away meanwhile, as there is a newer one; or it can't be read.
            if snapshots.newest == snapshot { snapshots.isNewestDamaged = true }
            snapshots.sending.removeAll { $0.member == peer }
            return sendSnapshot(to: peer, at: now)
        }
        let part = SnapshotPart(
            term: core.term, snapshot: snapshot, offset: offset, bytes: bytes)
        send(.snapshotPart(part), to: peer, at: now)
    }

    mutating func receive(_ receipt: SnapshotReceipt, from peer: MemberID, at now: Moment) {
        guard receipt.term == core.term,
            let place = snapshots.sending.firstIndex(where: {
                $0.member == peer && $0.snapshot == receipt.snapshot
            })
        else { return }
        guard receipt.byteCount < receipt.snapshot.byteCount else {
            snapshots.sending.remove(at: place)
            snapshots.delivered[peer] = receipt.snapshot.last
            step(.snapshotSent(peer, through: receipt.snapshot.last), at: now)
            return
        }
        let isBehind = receipt.byteCount < snapshots.sending[place].received
        if receipt.byteCount != snapshots.sending[place].received {
            snapshots.sending[place].hear(at: now.monotonic)
        }
        snapshots.sending[place].received = receipt.byteCount
        // It may have begun anew, or have got much of it from an earlier leader.
        if isBehind || receipt.byteCount > snapshots.sending[place].sent {
            snapshots.sending[place].sent = receipt.byteCount
        }
        sendOn(place)
    }

    /// Sends again what seems to have got lost.
    mutating func sendSnapshotsAgain(at now: Moment) {
        for place in snapshots.sending.indices
        where now.monotonic - snapshots.sending[place].lastNews >= snapshots.sending[place].patience
        {
            snapshots.sending[place].patience = min(
                Snapshots.patience, snapshots.sending[place].patience * 2)
            snapshots.sending[place].lastNews = now.monotonic
            snapshots.sending[place].sent = snapshots.sending[place].received
            sendOn(place)
        }
    }

    var snapshotDeadline: MonotonicTime? {
        snapshots.sending.map { $0.lastNews + $0.patience }.min()
    }
}

// Receiving one.
extension Replica {
    mutating func receive(_ part: SnapshotPart, from peer: MemberID, at now: Moment) {
        guard part.term == core.term, peer == core.leader,
            now.monotonic >= snapshots.receivesFrom
        else { return }
        let snapshot = part.snapshot
        guard lacks(snapshot) else {
            return acknowledge(snapshot, byteCount: snapshot.byteCount, at: now)
        }
        if let job = Snapshots.Receiving.take(part, into: &snapshots.receiving) {
            output.readerJobs.append(.snapshot(job))
        } else {
            acknowledge(snapshot, byteCount: snapshots.receiving?.written ?? 0, at: now)
        }
    }

    /// - Parameter byteCount: So much of what is received is in the file.
    mutating func snapshotReceived(_ byteCount: Int, at now: Moment) {
        // More than has come is of another snapshot, which came before.
        guard let receiving = snapshots.receiving, byteCount <= receiving.expected else { return }
        guard byteCount < receiving.snapshot.byteCount else {
            return output.readerJobs.append(.snapshot(.adopt(receiving.snapshot)))
        }
        snapshots.receiving?.written = byteCount
        acknowledge(receiving.snapshot, byteCount: byteCount, at: now)
    }

    /// What was received has been looked at. Only now the leader hears that all is there: it would go on with entries, have
    /// them rejected, and take that for a sign that the snapshot was of no use.
    mutating func snapshotExamined(_ snapshot: Snapshot, at now: Moment) {
        if snapshots.receiving?.snapshot == snapshot { snapshots.receiving = nil }
        acknowledge(snapshot, byteCount: snapshot.byteCount, at: now)
    }

    /// What was received could not be written: it begins anew, but not at once.
    mutating func snapshotNotReceived(at now: Moment) {
        snapshots.receiving = nil
        snapshots.receivesFrom = now.monotonic + .seconds(1)
    }

    /// Whether a snapshot takes the member further than its own log.
    func lacks(_ snapshot: Snapshot) -> Bool {
        snapshot.last.index > core.commitIndex
    }

    private mutating func acknowledge(_ snapshot: Snapshot, byteCount: Int, at now: Moment) {
        guard let leader = core.leader, leader != member else { return }
        let receipt = SnapshotReceipt(
            term: core.term, snapshot: snapshot, byteCount: byteCount)
        send(.snapshotReceipt(receipt), to: leader, at: now)
    }
}
