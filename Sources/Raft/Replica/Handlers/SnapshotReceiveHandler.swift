// SPDX-License-Identifier: Apache-2.0

/// Receives a snapshot, either whole or as a difference from this member's own snapshot.
///
/// The replica creates a new handler for each input.
///
/// `docs/internals/cold-values.md` describes the exchange of differences.
struct SnapshotReceiveHandler {
    private let term: Term
    private let commit: LogIndex
    /// The last index that this member can apply without a snapshot: the commit index, or the applied index if it is
    /// stuck at a crashing command or a lost value.
    private let reachable: LogIndex
    /// The member that this one has asked for a snapshot in place of committed entries.
    private let askedSource: MemberID?
    /// The only member from which this one accepts a snapshot. On a follower, that is the leader. On a leader, it is
    /// the member that the leader has asked for one.
    private let source: MemberID?
    private let hasLostEntry: Bool
    private let partBytes: Int

    init(
        _ core: RaftCore, applied: LogIndex, resolver: HaltResolver?, stall: Stall?,
        hasLostEntry: Bool, partBytes: Int
    ) {
        let isStuck: Bool = resolver != nil || stall != nil
        (term, commit) = (core.term, core.commitIndex)
        reachable = isStuck ? applied : core.commitIndex
        askedSource = resolver?.source ?? stall?.source
        source = core.role == .leader ? askedSource : core.leader
        (self.hasLostEntry, self.partBytes) = (hasLostEntry, partBytes)
    }

    /// Whether a snapshot covers entries that this member cannot apply from its own log.
    func lacks(_ snapshot: Snapshot) -> Bool { snapshot.last.index > reachable }

    func receive(
        _ part: SnapshotPart, from peer: MemberID, _ receiver: inout SnapshotReceiver,
        own: Snapshot?, at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        guard admits(part.snapshot, in: part.term, from: peer, receiver, at: now, into: &output)
        else { return }
        // A sender that restarts the transfer has forgotten the block checksums of this member's snapshot.
        let isStartingOver: Bool =
            part.offset == 0
            && receiver.writtenBytes > SnapshotSender.windowParts * part.bytes.count
        if receiver.begin(part.snapshot) || isStartingOver, part.takesSignatures {
            offer(own, to: peer, &receiver, at: now, into: &output)
        }
        let jobs: [LogReader.SnapshotJob] = receiver.accept(part)
        guard !jobs.isEmpty else { return acknowledgeWrittenParts(receiver, into: &output) }
        output.readerJobs += jobs.map { .snapshot($0) }
    }

    func receive(
        _ delta: SnapshotDelta, from peer: MemberID, _ receiver: inout SnapshotReceiver,
        own: Snapshot?, at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        guard admits(delta.snapshot, in: delta.term, from: peer, receiver, at: now, into: &output)
        else { return }
        if receiver.begin(delta.snapshot) {
            offer(own, to: peer, &receiver, at: now, into: &output)
        }
        let jobs: [LogReader.SnapshotJob] = receiver.accept(delta)
        guard jobs.isEmpty else { return output.readerJobs += jobs.map { .snapshot($0) } }
        if receiver.basis?.seed != delta.seed {
            let withdrawal: SignaturePage = SignaturePage(
                term: term, snapshot: delta.snapshot, seed: delta.seed)
            output.send(.difference(.signature(withdrawal)), to: peer)
        }
        acknowledgeWrittenParts(receiver, into: &output)
    }

    /// Acknowledges the written parts of the incoming snapshot, or starts to verify it once it is complete.
    /// - Parameter byteCount: How much of the incoming snapshot is in the file.
    func written(
        _ byteCount: Int, _ receiver: inout SnapshotReceiver, into output: inout ReplicaOutput
    ) {
        guard let snapshot = receiver.wrote(through: byteCount) else { return }
        guard byteCount == snapshot.byteCount else {
            return acknowledgeWrittenParts(receiver, into: &output)
        }
        receiver.endSigning()
        Self.closeBasis(receiver, into: &output)
        output.readerJobs.append(.snapshot(.adopt(snapshot)))
    }

    /// Pauses the transfer, because a part of the incoming snapshot could not be written.
    static func notWritten(
        _ receiver: inout SnapshotReceiver, at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        closeBasis(receiver, into: &output)
        receiver.pause(at: now)
    }

    /// Acknowledges the last part of the incoming snapshot, after the snapshot has been verified or rejected.
    ///
    /// With an earlier acknowledgment, the leader would continue with entries, this member would reject them, and the
    /// leader would send the snapshot again.
    func examined(
        _ snapshot: Snapshot, _ receiver: inout SnapshotReceiver, into output: inout ReplicaOutput
    ) {
        if receiver.snapshot == snapshot {
            // Prepare for a new transfer, without deltas, as if the snapshot had been rejected. That is harmless if the
            // snapshot is valid, because the member then loads it and replaces this replica.
            receiver.distrustBasis()
            receiver.reset()
        }
        acknowledge(snapshot, byteCount: snapshot.byteCount, into: &output)
    }

    /// Sends one page of the block checksums of this member's own snapshot, so that the sender can omit those blocks.
    func signed(
        _ basis: SnapshotBasis, from first: Int, _ blocks: [BlockSignature],
        _ receiver: inout SnapshotReceiver, into output: inout ReplicaOutput
    ) {
        guard receiver.basis == basis, let incoming = receiver.snapshot,
            let sender = receiver.signatureReceiver
        else { return }
        let page: SignaturePage = SignaturePage(
            term: term, snapshot: incoming, seed: basis.seed, blockBytes: basis.blockBytes,
            blockCount: basis.blockCount, first: first, blocks: blocks)
        // Send the block checksums only if the snapshot's sender is still the member that this one accepts snapshots
        // from. Do not redirect them to a new leader: it may run an older release that closes the connection on
        // receiving them.
        let isWanted: Bool = sender == source
        if isWanted { output.send(.difference(.signature(page)), to: sender) }
        let next: Int = basis.page(from: first).upperBound
        if isWanted, next < basis.blockCount {
            return output.readerJobs.append(.snapshot(.difference(.sign(basis, first: next))))
        }
        receiver.endSigning()
        acknowledgeWrittenParts(receiver, into: &output)
    }

    /// Whether the parts of a snapshot are accepted from a peer. A snapshot that is not needed is acknowledged in full.
    private func admits(
        _ snapshot: Snapshot, in term: Term, from peer: MemberID, _ receiver: SnapshotReceiver,
        at now: MonotonicTime, into output: inout ReplicaOutput
    ) -> Bool {
        guard term == self.term, peer == source, !hasLostEntry, !receiver.isPaused(at: now) else {
            return false
        }
        guard lacks(snapshot) else {
            acknowledge(snapshot, byteCount: snapshot.byteCount, into: &output)
            return false
        }
        return snapshot.last.index > commit || peer == askedSource
    }

    /// Starts to send the block signatures of this member's newest snapshot, if a delta transfer is worthwhile.
    private func offer(
        _ own: Snapshot?, to sender: MemberID, _ receiver: inout SnapshotReceiver,
        at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        guard let own, let incoming = receiver.snapshot,
            let basis = SnapshotBasis(
                own, for: incoming, partBytes: partBytes, seed: now.nanoseconds),
            receiver.beginSigning(basis, for: sender)
        else { return }
        output.readerJobs.append(.snapshot(.difference(.sign(basis, first: 0))))
    }

    /// Closes this member's own snapshot from which a delta transfer has copied blocks, so that the value files that
    /// only this snapshot refers to can be deleted.
    private static func closeBasis(_ receiver: SnapshotReceiver, into output: inout ReplicaOutput) {
        guard let basis = receiver.basis else { return }
        output.readerJobs.append(.snapshot(.close(basis.snapshot.last.index)))
    }

    private func acknowledgeWrittenParts(
        _ receiver: SnapshotReceiver, into output: inout ReplicaOutput
    ) {
        guard let snapshot = receiver.snapshot, !receiver.isVerifying,
            receiver.signatureReceiver == nil
        else { return }
        acknowledge(snapshot, byteCount: receiver.writtenBytes, into: &output)
    }

    private func acknowledge(_ snapshot: Snapshot, byteCount: Int, into output: inout ReplicaOutput)
    {
        guard let source else { return }
        let receipt: SnapshotReceipt = SnapshotReceipt(
            term: term, snapshot: snapshot, byteCount: byteCount)
        output.send(.snapshotReceipt(receipt), to: source)
    }
}
