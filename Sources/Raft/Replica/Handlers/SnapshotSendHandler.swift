// SPDX-License-Identifier: Apache-2.0

/// Sends snapshots to members that need compacted entries or have no state.
///
/// The replica creates a new handler for each input.
struct SnapshotSendHandler {
    private let term: Term
    private let isLeader: Bool
    private let leader: MemberID?
    private let mayShareState: Bool

    init(_ core: RaftCore, mayShareState: Bool) {
        (term, isLeader, leader) = (core.term, core.role == .leader, core.leader)
        self.mayShareState = mayShareState
    }

    /// Starts to send the newest snapshot.
    static func start(
        to peer: MemberID, _ snapshots: inout SnapshotState, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) {
        guard let snapshot = snapshots.local.newest else {
            preconditionFailure("member \(peer) needs compacted entries, and there is no snapshot")
        }
        guard !snapshots.sender.isSuspended(peer) else { return }
        guard !snapshots.local.isNewestDamaged else {
            snapshots.sender.postpone(peer)
            // Request a new snapshot in place of the damaged one again, in case the last attempt has failed.
            return snapshots.local.markDamaged(at: snapshot.last.index)
        }
        output.readerJobs += snapshots.sender.start(snapshot, to: peer, at: now)
    }

    /// Restarts a cancelled snapshot transfer if the follower still needs a snapshot.
    ///
    /// A member under repair is not covered here, because it repeats its own request.
    @inline(never)
    static func resume(
        to peer: MemberID, _ snapshots: inout SnapshotState, _ core: RaftCore,
        at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        guard snapshots.sender.heard(from: peer, at: now),
            core.leadership?.progress.first(where: { $0.member == peer })?.mode == .snapshot
        else { return }
        start(to: peer, &snapshots, at: now, into: &output)
    }

    /// Cancels stalled snapshot transfers, and retransmits the parts that seem to have been lost.
    static func retransmit(
        _ sender: inout SnapshotSender, at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        output.readerJobs += sender.cancelStalled(at: now)
        output.readerJobs += sender.retransmit(at: now)
    }

    /// Answers a snapshot request from a member that is new, has lost its state, or is halted.
    func receive(
        _ request: SnapshotRequest, from peer: MemberID, _ snapshots: inout SnapshotState,
        _ core: RaftCore, applied: LogIndex, at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        guard maySend(to: peer), request.term == term,
            request.needed <= core.log.lastIndex + (1 << 20)
        else { return }
        if let current = snapshots.sender.snapshot(for: peer), current.last.index >= request.needed
        {
            return
        }
        if let newest = snapshots.local.newest, newest.last.index >= request.needed {
            return Self.start(to: peer, &snapshots, at: now, into: &output)
        }
        // The requesting peer may have lost entries that were never committed, so it may need a snapshot at an index
        // beyond the end of this log. Append empty entries (ticks) until the log reaches that index.
        if core.mayAppend, core.log.lastIndex < request.needed {
            for _ in 0..<min(request.needed - core.log.lastIndex, 256) {
                output.request(.append(.tick))
            }
        }
        if applied >= request.needed, !snapshots.local.isInProgress { snapshots.local.request() }
    }

    func receive(
        _ receipt: SnapshotReceipt, from peer: MemberID, _ sender: inout SnapshotSender,
        at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        guard receipt.term == term else { return }
        switch sender.acknowledge(receipt.byteCount, of: receipt.snapshot, by: peer, at: now) {
        case .continues(let reads): output.readerJobs += reads
        case .delivered: output.request(.step(.snapshotSent(peer, through: receipt.snapshot.last)))
        }
    }

    /// Sends a snapshot part that has been read from disk.
    func send(
        _ bytes: [UInt8], at offset: Int, of snapshot: Snapshot, to peer: MemberID,
        _ snapshots: inout SnapshotState, at now: MonotonicTime, into output: inout ReplicaOutput
    ) {
        guard maySend(to: peer), snapshots.sender.snapshot(for: peer) == snapshot else { return }
        guard bytes.count == snapshots.sender.partSize(of: snapshot, at: offset) else {
            // The snapshot file is unreadable, or has been deleted because there is a newer snapshot.
            if snapshots.local.newest == snapshot {
                snapshots.local.markDamaged(at: snapshot.last.index)
            }
            snapshots.sender.fileWasLost(for: peer)
            return Self.start(to: peer, &snapshots, at: now, into: &output)
        }
        let part: SnapshotPart = SnapshotPart(
            term: term, snapshot: snapshot, offset: offset, bytes: bytes, takesSignatures: true)
        output.send(.snapshotPart(part), to: peer)
    }

    /// Sends a snapshot part that has been encoded as its difference from the receiver's own snapshot.
    func send(
        _ delta: consuming SnapshotDelta, to peer: MemberID, _ sender: SnapshotSender,
        into output: inout ReplicaOutput
    ) {
        guard maySend(to: peer), sender.snapshot(for: peer) == delta.snapshot else { return }
        delta.term = term
        output.send(.difference(.delta(delta)), to: peer)
    }

    /// Whether this member may send a snapshot to a peer.
    ///
    /// A leader may send one to any member, and a follower only to its (halted) leader. While no leader is known, any
    /// member may send one to repair another.
    private func maySend(to peer: MemberID) -> Bool {
        (isLeader || peer == leader ?? peer) && mayShareState
    }
}
