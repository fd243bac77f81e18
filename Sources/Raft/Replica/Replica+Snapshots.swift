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
        if let step = snapshots.local.nextStep { return step }
        guard !applyQueue.holdsReads else { return .nothing }
        guard !standby.isCopying else { return .nothing }
        if snapshots.local.isRequested { return .begin }
        guard applyQueue.applied > snapshotIndex else { return .nothing }
        return snapshots.local.isDue(isSending: isLogInUse, rank: rank, isReplaying: isReplaying)
            ? .begin : .nothing
    }

    /// True while the next entry to apply is only on disk.
    private var isReplaying: Bool { applyQueue.applied.next < core.sizes.first }

    /// True while a follower or the receiver of a shipment needs entries that the next snapshot would delete.
    private var isLogInUse: Bool {
        snapshots.sender.isSending
            || shipper.needsLog(before: snapshotIndex, base: core.log.base.index)
    }

    /// This member's position in the configuration.
    private var rank: Int { core.configuration.members.firstIndex { $0.id == member } ?? 0 }

    /// Notes how long some applying took.
    package mutating func hasApplied(for time: Interval) { snapshots.local.noteApplied(for: time) }

    /// The last entry that the newest snapshot covers; zero if there is none.
    package var snapshotIndex: LogIndex { snapshots.local.index }

    /// The bytes of entries that the log holds after the newest snapshot.
    package var logBytes: Int { snapshots.local.logBytes }

    /// Whether a snapshot is in progress or has been requested.
    package var isTakingSnapshot: Bool {
        snapshots.local.isInProgress || snapshots.local.isRequested
    }

    /// Requests a snapshot, however short the log is.
    package mutating func wantSnapshot() { snapshots.local.request() }

    /// The state machine holds much data in memory that it could read from a snapshot instead.
    package mutating func machineWantsSnapshot() {
        let rank = rank
        snapshots.local.requestIfConvenient(isSending: snapshots.sender.isSending, rank: rank)
    }

    /// The snapshot metadata at the applied index.
    var appliedOrigin: Origin {
        guard case .term(let term) = core.log.term(at: applyQueue.applied) else {
            preconditionFailure("entry \(applyQueue.applied) was applied and is not in the log")
        }
        let last = LogEnd(term: term, index: applyQueue.applied)
        let step = core.configurations.step(at: applyQueue.applied)
        return Origin(
            last: last, time: applyQueue.appliedTime, configuration: step.configuration,
            configuredAt: step.index, versions: versions.active)
    }

    /// Begins a snapshot of the state machine as it is.
    private mutating func beginSnapshot(with part: CapturedPart) {
        let origin: Origin = appliedOrigin
        let laterBytes: Int =
            isReplaying
            ? snapshots.local.unappliedBytes : core.sizes.byteCount(after: applyQueue.applied)
        snapshots.local.begin(through: origin.last, laterLogBytes: laterBytes)
        let begin: LogReader.SnapshotStep =
            part.marks == nil ? .begin(origin, preamble: part.preamble) : .beginManifest(origin)
        output.readerJobs.append(.snapshot(.write(begin)))
    }

    /// Takes the next part of the state, in the turn in which it was captured.
    package mutating func addToSnapshot(_ part: CapturedPart) {
        if part.isFirst { beginSnapshot(with: part) }
        snapshots.local.partQueued(isLast: part.progress == .done)
        let append: LogReader.SnapshotStep =
            part.marks.map { .appendToManifest(part.bytes, marks: $0) } ?? .append(part.bytes)
        output.readerJobs.append(.snapshot(.write(append)))
        switch part.progress {
        case .more: break
        case .done: output.readerJobs.append(.snapshot(.write(.finish)))
        case .overrun:
            giveUpSnapshot()
            output.readerJobs.append(.snapshot(.write(.abandon)))
        }
    }

    /// The file of the snapshot at an index is corrupt.
    mutating func snapshotDamaged(_ index: LogIndex) { snapshots.local.markDamaged(at: index) }

    mutating func snapshotPartWritten() { snapshots.local.partWritten() }

    /// The snapshot in progress has failed.
    mutating func giveUpSnapshot() { snapshots.local.abandon() }

    mutating func snapshotFinished(_ snapshot: Snapshot, at now: Moment) {
        guard snapshots.local.finish(snapshot) else { return }
        let timeout: Interval = max(Self.followerTimeout, snapshots.local.installTime)
        let catchingUp = core.leadership?.progress.filter {
            $0.mode != .snapshot && now.monotonic - $0.lastContact < timeout
        }
        let index = snapshots.local.compactionIndex(slowestFollower: catchingUp?.map(\.match).min())
        compactLog(through: index, at: now)
        if disks.isFull, !makeRoom(at: now) { renewLogBudget() }
        for peer in snapshots.sender.takePostponed() { sendSnapshot(to: peer, at: now) }
    }

    /// Compaction does not wait for a follower that has not answered for this long.
    private static let followerTimeout = Interval.seconds(2)

    /// Deletes the log segments that nobody needs, after all reads that were requested before.
    /// - Parameter index: Entries up to this are not needed.
    mutating func compactLog(through index: LogIndex, at now: Moment) {
        guard let cut = log.map.firstNeeded(after: index),
            case .term(let term) = core.log.term(at: cut.last)
        else { return }
        step(.compacted(LogEnd(term: term, index: cut.last)), at: now)
        if shipper.isRetaining {
            output.readerJobs.append(
                .retainSegments(
                    RetainedSegment.all(before: cut.segment, in: log.map, shipper.decisions)))
        }
        shipper.decisions.remove(through: cut.last)
        output.readerJobs.append(log.removeSegments(before: cut.segment))
    }
}

// Sending a snapshot to a member that needs compacted entries.
extension Replica {
    mutating func sendSnapshot(to peer: MemberID, at now: Moment) {
        guard let snapshot = snapshots.local.newest else {
            preconditionFailure(
                "entries after \(core.log.base) are not enough, and there is no state")
        }
        guard !snapshots.local.isNewestDamaged else {
            snapshots.sender.postpone(peer)
            // Requests a replacement again, in case the last attempt has failed.
            return snapshotDamaged(snapshot.last.index)
        }
        output.readerJobs += snapshots.sender.start(snapshot, to: peer, at: now.monotonic)
    }

    /// Sends a snapshot to a member that has no state: it is new, has lost its own, or is halted.
    mutating func receive(_ request: SnapshotRequest, from peer: MemberID, at now: Moment) {
        guard maySendSnapshot(to: peer), request.term == core.term,
            request.needed <= core.log.lastIndex + (1 << 20)
        else { return }
        if let current = snapshots.sender.snapshot(for: peer), current.last.index >= request.needed
        {
            return
        }
        if let newest = snapshots.local.newest, newest.last.index >= request.needed {
            return sendSnapshot(to: peer, at: now)
        }
        // It may have lost entries that were never committed: no other log may ever have been as long.
        var count = 0
        while core.mayAppend, core.log.lastIndex < request.needed, count < 256 {
            append(.tick, at: now)
            count += 1
        }
        if applyQueue.applied >= request.needed, !snapshots.local.isInProgress { wantSnapshot() }
    }

    /// A leader sends snapshots to any member, and a follower to its halted leader. Without a leader, any member helps to repair another.
    private func maySendSnapshot(to peer: MemberID) -> Bool {
        (core.role == .leader || peer == core.leader ?? peer) && mayShareState
    }

    func isSending(_ snapshot: Snapshot, to peer: MemberID) -> Bool {
        maySendSnapshot(to: peer) && snapshots.sender.snapshot(for: peer) == snapshot
    }

    mutating func snapshotRead(
        _ snapshot: Snapshot, from offset: Int, _ bytes: [UInt8], for peer: MemberID,
        at now: Moment
    ) {
        guard isSending(snapshot, to: peer) else { return }
        guard bytes.count == snapshots.sender.partSize(of: snapshot, at: offset) else {
            // The file is unreadable, or has been deleted because there is a newer one.
            if snapshots.local.newest == snapshot { snapshotDamaged(snapshot.last.index) }
            snapshots.sender.cancel(peer)
            return sendSnapshot(to: peer, at: now)
        }
        let part = SnapshotPart(
            term: core.term, snapshot: snapshot, offset: offset, bytes: bytes,
            takesSignatures: true)
        send(.snapshotPart(part), to: peer, at: now)
    }

    mutating func receive(_ receipt: SnapshotReceipt, from peer: MemberID, at now: Moment) {
        guard receipt.term == core.term else { return }
        let progress = snapshots.sender.acknowledge(
            receipt.byteCount, of: receipt.snapshot, by: peer, at: now.monotonic)
        switch progress {
        case .continues(let reads): output.readerJobs += reads
        case .delivered: step(.snapshotSent(peer, through: receipt.snapshot.last), at: now)
        }
    }

    /// Sends the parts again that seem to have been lost.
    mutating func sendSnapshotsAgain(at now: Moment) {
        output.readerJobs += snapshots.sender.cancelSilent(at: now.monotonic)
        output.readerJobs += snapshots.sender.retransmit(at: now.monotonic)
    }

    /// Sends the newest snapshot to a follower that has come back and still needs one. A member under repair asks by itself.
    @inline(never)
    mutating func resumeSnapshot(to peer: MemberID, at now: Moment) {
        guard snapshots.sender.heard(from: peer, at: now.monotonic),
            core.leadership?.progress.first(where: { $0.member == peer })?.mode == .snapshot
        else { return }
        sendSnapshot(to: peer, at: now)
    }
}

// Receiving a snapshot.
extension Replica {
    mutating func receive(_ part: SnapshotPart, from peer: MemberID, at now: Moment) {
        guard admits(part.snapshot, in: part.term, from: peer, at: now) else { return }
        // A sender that starts over has forgotten the signature.
        let isStartingOver: Bool =
            part.offset == 0
            && snapshots.receiver.writtenBytes > SnapshotSender.windowParts * part.bytes.count
        if snapshots.receiver.begin(part.snapshot) || isStartingOver, part.takesSignatures {
            offerBasis(to: peer, at: now)
        }
        let jobs: [LogReader.SnapshotJob] = snapshots.receiver.accept(part)
        guard !jobs.isEmpty else { return acknowledgeWrittenParts(at: now) }
        output.readerJobs += jobs.map { .snapshot($0) }
    }

    /// Whether the parts of a snapshot are taken from a peer. One that is not needed is acknowledged in full.
    mutating func admits(
        _ snapshot: Snapshot, in term: Term, from peer: MemberID, at now: Moment
    ) -> Bool {
        guard term == core.term, peer == snapshotSource, health.lostEntry == nil,
            !snapshots.receiver.isPaused(at: now.monotonic)
        else { return false }
        guard lacks(snapshot) else {
            acknowledge(snapshot, byteCount: snapshot.byteCount, at: now)
            return false
        }
        return snapshot.last.index > core.commitIndex || peer == askedSource
    }

    mutating func acknowledgeWrittenParts(at now: Moment) {
        guard let snapshot = snapshots.receiver.snapshot, !snapshots.receiver.isVerifying,
            snapshots.receiver.signatureReceiver == nil
        else { return }
        acknowledge(snapshot, byteCount: snapshots.receiver.writtenBytes, at: now)
    }

    /// - Parameter byteCount: How much of the incoming snapshot is in the file.
    mutating func snapshotReceived(_ byteCount: Int, at now: Moment) {
        guard let snapshot = snapshots.receiver.wrote(through: byteCount) else { return }
        guard byteCount == snapshot.byteCount else { return acknowledgeWrittenParts(at: now) }
        snapshots.receiver.endSigning()
        closeBasis()
        output.readerJobs.append(.snapshot(.adopt(snapshot)))
    }

    /// The incoming snapshot has been verified or rejected. Only now is its last part acknowledged: the leader would
    /// otherwise continue with entries, have them rejected, and send the snapshot again.
    mutating func snapshotExamined(_ snapshot: Snapshot, at now: Moment) {
        if snapshots.receiver.snapshot == snapshot {
            // If the snapshot is sound, this replica is about to be replaced.
            snapshots.receiver.distrustBasis()
            snapshots.receiver.reset()
        }
        acknowledge(snapshot, byteCount: snapshot.byteCount, at: now)
    }

    /// A part of the incoming snapshot could not be written.
    mutating func snapshotNotReceived(at now: Moment) {
        closeBasis()
        snapshots.receiver.pause(at: now.monotonic)
    }

    /// Whether a snapshot takes the member further than its own log.
    func lacks(_ snapshot: Snapshot) -> Bool {
        let isStuck: Bool = containment.resolver != nil || currentStall != nil
        return snapshot.last.index > (isStuck ? applyQueue.applied : core.commitIndex)
    }

    /// The member that this one has asked for a snapshot in place of committed entries.
    private var askedSource: MemberID? { containment.resolver?.source ?? currentStall?.source }

    /// The member that may send this one a snapshot.
    var snapshotSource: MemberID? {
        core.role == .leader ? askedSource : core.leader
    }

    private mutating func acknowledge(_ snapshot: Snapshot, byteCount: Int, at now: Moment) {
        guard let source = snapshotSource else { return }
        let receipt = SnapshotReceipt(
            term: core.term, snapshot: snapshot, byteCount: byteCount)
        send(.snapshotReceipt(receipt), to: source, at: now)
    }
}
