// SPDX-License-Identifier: Apache-2.0

/// Tracks the snapshots that a leader sends to followers, with a sliding window and retransmission for each.
///
/// Methods that advance a transfer return the disk reads whose results are to be sent.
struct SnapshotSender: Sendable {
    /// The result of processing a follower's acknowledgment of snapshot bytes.
    enum Progress: Sendable {
        /// The snapshot transfer continues with these disk reads, if any.
        case continues([LogReader.Job])
        /// The follower has the whole snapshot.
        case delivered
    }

    private struct Transfer: Sendable {
        let follower: MemberID
        let snapshot: Snapshot
        /// The snapshot bytes that the follower has acknowledged.
        var acknowledged = 0
        /// The snapshot bytes that have been requested from the disk in order to be sent.
        var sent = 0
        /// When the follower last acknowledged snapshot bytes, or a part was last retransmitted.
        var lastActivity: MonotonicTime
        var pace: TransferPace
        /// When the follower last sent a frame of any kind.
        var lastContact: MonotonicTime
        /// The block signatures of the follower's own snapshot, if it has sent any.
        var signature: BasisSignature?
        /// The number of retransmissions since the follower's last acknowledgment.
        var unansweredCount: Int = 0

        /// The time at which the snapshot transfer is cancelled unless the follower sends a frame.
        ///
        /// It grows with the acknowledged bytes, because the follower may be verifying the file, at an assumed 20 MB/s.
        var contactDeadline: MonotonicTime {
            lastContact + pace.silenceLimit + Interval(nanoseconds: 50 * UInt64(acknowledged))
        }
    }

    private let partBytes: Int
    /// The snapshot transfers in progress, at most one for each follower.
    private var transfers: [Transfer] = []
    /// The followers that wait for the next snapshot, because the newest is damaged.
    private var waiting: [MemberID] = []
    /// The followers whose snapshot transfers were cancelled because they stopped responding.
    private var silent: [MemberID] = []
    /// The window size and the increased timeouts to use for each follower that stopped responding during a snapshot
    /// transfer and then came back. They apply until a transfer to it completes.
    ///
    /// Never iterated, so hash order does not matter.
    private var slowPaces: [MemberID: TransferPace] = [:]
    /// The last snapshot that each follower has acknowledged in full. Never iterated.
    private var delivered: [MemberID: Snapshot] = [:]

    private var failures: TransferFailures = TransferFailures()

    static let windowParts = 4

    init(partBytes: Int) { self.partBytes = partBytes }

    /// True while at least one snapshot transfer is in progress.
    var isSending: Bool { !transfers.isEmpty }

    /// True while the leader's next snapshot should wait, because a follower that is being sent one needs the log after
    /// it. Followers whose transfers keep failing do not count.
    var holdsLog: Bool { transfers.contains { !failures.isFailing($0.follower) } }

    /// True while a snapshot transfer is running or waits to restart, so that ``heard(from:at:)`` must see every frame.
    var tracksContact: Bool { !transfers.isEmpty || !silent.isEmpty || failures.isAnySuspended }

    /// True while no snapshot may be sent to this follower, because its transfers keep failing.
    func isSuspended(_ follower: MemberID) -> Bool { failures.isSuspended(follower) }

    /// The earliest time at which a snapshot part must be retransmitted; nil if no transfer is in progress.
    var deadline: MonotonicTime? {
        transfers.isEmpty ? nil : transfers.map { $0.lastActivity + $0.pace.timeout }.min()
    }

    /// The snapshot that a follower is being sent, if any.
    func snapshot(for follower: MemberID) -> Snapshot? {
        transfers.first { $0.follower == follower }?.snapshot
    }

    /// The size of the snapshot part that begins at an offset.
    func partSize(of snapshot: Snapshot, at offset: Int) -> Int {
        min(partBytes, snapshot.byteCount - offset)
    }

    /// Starts to send a snapshot to a follower, in place of any current transfer to it.
    mutating func start(
        _ snapshot: Snapshot, to follower: MemberID, at now: MonotonicTime
    ) -> [LogReader.Job] {
        let signature: BasisSignature? =
            transfers.first { $0.follower == follower && $0.snapshot == snapshot }?.signature
        cancel(follower)
        transfers.append(
            Transfer(
                follower: follower, snapshot: snapshot, lastActivity: now,
                pace: slowPaces[follower] ?? TransferPace(), lastContact: now, signature: signature)
        )
        let reads = fillWindow(of: transfers.count - 1)
        // Verify a snapshot that the follower has already received in full: it may have rejected the file as corrupt,
        // or only have asked twice. Reading the file tells which, and costs far less than taking a new snapshot.
        guard delivered.removeValue(forKey: follower) == snapshot else { return reads }
        return [.snapshot(.verify(snapshot))] + reads
    }

    /// Records how many bytes of a snapshot a follower has.
    mutating func acknowledge(
        _ byteCount: Int, of snapshot: Snapshot, by follower: MemberID, at now: MonotonicTime
    ) -> Progress {
        let index = transfers.firstIndex { $0.follower == follower && $0.snapshot == snapshot }
        guard let index else { return .continues([]) }
        guard byteCount < snapshot.byteCount else {
            transfers.remove(at: index)
            (delivered[follower], slowPaces[follower]) = (snapshot, nil)
            failures.forget(follower)
            return .delivered
        }
        var transfer = transfers[index]
        if byteCount == 0, transfer.acknowledged > 0, failures.add(follower, at: now) {
            return .continues(abandon(transfer))
        }
        // Ignore a lower byte count, which is usually from an acknowledgment that was overtaken.
        // A follower that has started over reports zero, or repeats its count after a retransmission.
        guard byteCount >= transfer.acknowledged || byteCount == 0 || transfer.unansweredCount > 0
        else { return .continues([]) }
        // Take no timing sample after a retransmission, because it is not known which send the acknowledgment answers.
        if byteCount != transfer.acknowledged, transfer.unansweredCount == 0 {
            transfer.pace.advanced(after: now - transfer.lastActivity)
        }
        // Even a repeated byte count restarts the timeout, because it shows that earlier parts are still arriving.
        transfer.lastActivity = now
        // The follower may have started over, or have received much of the file from an earlier leader.
        if byteCount < transfer.acknowledged || byteCount > transfer.sent {
            transfer.sent = byteCount
        }
        transfer.acknowledged = byteCount
        transfer.signature?.isSealed = true
        transfer.unansweredCount = 0
        transfers[index] = transfer
        return .continues(fillWindow(of: index))
    }

    /// Records a page of the block checksums of a follower's own snapshot, which allow sending it deltas. A page that
    /// declares no blocks asks to stop sending deltas. The follower's next acknowledgment marks the checksums as
    /// complete.
    mutating func add(_ page: SignaturePage, from follower: MemberID, at now: MonotonicTime) {
        let index: Int? = transfers.firstIndex {
            $0.follower == follower && $0.snapshot == page.snapshot
        }
        guard let index else { return }
        let isKnown: Bool = transfers[index].signature?.seed == page.seed
        guard page.blockCount > 0 else {
            if isKnown { transfers[index].signature = nil }
            return
        }
        if !isKnown { transfers[index].signature = BasisSignature(like: page) }
        transfers[index].signature?.add(page)
        (transfers[index].lastActivity, transfers[index].unansweredCount) = (now, 0)
    }

    /// Restarts every snapshot transfer that has timed out from its first unacknowledged part.
    mutating func retransmit(at now: MonotonicTime) -> [LogReader.Job] {
        var reads: [LogReader.Job] = []
        for index in transfers.indices
        where now - transfers[index].lastActivity >= transfers[index].pace.timeout {
            transfers[index].pace.timedOut()
            transfers[index].lastActivity = now
            transfers[index].sent = transfers[index].acknowledged
            transfers[index].unansweredCount += 1
            // After many timeouts, send whole parts instead of deltas against the follower's own snapshot. The follower
            // may have restarted without that snapshot, or with a release that cannot decode deltas.
            if transfers[index].unansweredCount > 7 { transfers[index].signature = nil }
            reads += fillWindow(of: index)
        }
        return reads
    }

    /// Cancels the snapshot transfers to followers that are down or accept no part, so that they do not delay new
    /// snapshots or keep old files.
    /// - Returns: The jobs that close the snapshots which no other follower is being sent.
    mutating func cancelStalled(at now: MonotonicTime) -> [LogReader.Job] {
        var jobs: [LogReader.Job] = []
        for transfer in transfers {
            if now >= transfer.contactDeadline {
                jobs += abandon(transfer)
                silent.append(transfer.follower)
            } else if transfer.acknowledged == 0, transfer.unansweredCount > 7 {
                failures.suspend(transfer.follower, at: now)
                jobs += abandon(transfer)
            }
        }
        return jobs
    }

    private mutating func abandon(_ transfer: Transfer) -> [LogReader.Job] {
        cancel(transfer.follower)
        guard !transfers.contains(where: { $0.snapshot == transfer.snapshot }) else { return [] }
        return [.snapshot(.close(transfer.snapshot.last.index))]
    }

    /// Cancels a snapshot transfer because the file on this member is gone or unreadable.
    ///
    /// That is not the follower's fault, so its count of failed transfers is reset. Its next transfer may then delay
    /// this member's new snapshots again: see ``holdsLog``.
    mutating func fileWasLost(for follower: MemberID) {
        cancel(follower)
        failures.forget(follower)
    }

    /// Records that a follower has sent a frame, which keeps its snapshot transfer from being cancelled.
    /// - Returns: True if the last snapshot transfer to this follower was cancelled, and a new one may start now.
    mutating func heard(from follower: MemberID, at now: MonotonicTime) -> Bool {
        if let index = transfers.firstIndex(where: { $0.follower == follower }) {
            transfers[index].lastContact = now
        }
        guard let index = silent.firstIndex(of: follower) else {
            return failures.resume(follower, at: now)
        }
        silent.remove(at: index)
        slowPaces[follower] = (slowPaces[follower] ?? TransferPace()).afterSilence
        return true
    }

    private mutating func fillWindow(of index: Int) -> [LogReader.Job] {
        var transfer = transfers[index]
        var reads: [LogReader.Job] = []
        assert(transfer.acknowledged <= transfer.sent, "acknowledged bytes must count as sent")
        while transfer.sent < transfer.snapshot.byteCount,
            transfer.sent - transfer.acknowledged < transfer.pace.window * partBytes
        {
            let count = partSize(of: transfer.snapshot, at: transfer.sent)
            let (snapshot, start): (Snapshot, Int) = (transfer.snapshot, transfer.sent)
            let job: LogReader.SnapshotJob =
                if let signature = transfer.signature, signature.isSealed {
                    .difference(
                        .encode(snapshot, start..<start + count, signature, for: transfer.follower))
                } else {
                    .read(snapshot, from: start, count: count, for: transfer.follower)
                }
            reads.append(.snapshot(job))
            transfer.sent += count
        }
        transfers[index] = transfer
        return reads
    }

    /// Postpones the snapshot transfer to a follower until this member has taken a new snapshot, because the newest one
    /// is damaged.
    mutating func postpone(_ follower: MemberID) {
        if !waiting.contains(follower) { waiting.append(follower) }
    }

    /// Removes and returns the followers that wait for the next snapshot.
    mutating func takePostponed() -> [MemberID] {
        defer { waiting = [] }
        return waiting
    }

    mutating func cancel(_ follower: MemberID) {
        transfers.removeAll { $0.follower == follower }
        silent.removeAll { $0 == follower }
    }

    /// Cancels the snapshot transfers to everyone but the given peers.
    mutating func cancelAll(except peers: [Peer]) {
        transfers.removeAll { transfer in !peers.contains { $0.id == transfer.follower } }
        silent.removeAll { follower in !peers.contains { $0.id == follower } }
        failures.forgetAll(except: peers)
    }

    /// Cancels all snapshot transfers, including postponed ones.
    mutating func stepDown() {
        transfers.removeAll()
        waiting.removeAll()
        silent.removeAll()
        slowPaces.removeAll()
        failures = TransferFailures()
    }
}
