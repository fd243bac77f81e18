// SPDX-License-Identifier: Apache-2.0

/// Tracks the snapshot that a member receives from the leader, whose parts must be written in order.
struct SnapshotReceiver: Sendable {
    private struct Write: Sendable {
        let offset: Int
        let byteCount: Int
        let job: LogReader.SnapshotJob
    }

    /// The snapshot that is being received, if any.
    private(set) var snapshot: Snapshot?
    /// The bytes of the incoming snapshot that are in the file.
    private(set) var writtenBytes = 0
    /// The file offset of the next expected snapshot part.
    private var expectedOffset = 0
    /// Snapshot parts that have arrived before the next expected one. There are fewer than the sender's window holds.
    private var early: [Write] = []
    /// After a failed write, no snapshot part is accepted before this time.
    private var pausedUntil = MonotonicTime.zero
    /// This member's own snapshot, from which a delta transfer copies the blocks that the incoming snapshot has too.
    private(set) var basis: SnapshotBasis?
    /// The incoming snapshot's sender, while this member sends it the block checksums of its own snapshot.
    ///
    /// Acknowledgments are withheld meanwhile, so that the sender sends no more parts.
    private(set) var signatureReceiver: MemberID?
    /// Whether snapshots may be received as deltas against this member's own.
    /// It is false once such a transfer has failed.
    private var usesBasis: Bool = true

    /// True while the received snapshot file is being verified: from the write of its last part until ``reset()``.
    var isVerifying: Bool { writtenBytes == snapshot?.byteCount }

    /// True from the moment that the last part of the incoming snapshot is accepted until ``reset()``.
    var hasAllParts: Bool { expectedOffset == snapshot?.byteCount }

    func isPaused(at now: MonotonicTime) -> Bool { now < pausedUntil }

    /// Starts to receive a snapshot, and abandons the transfer of any other.
    /// - Returns: False if that snapshot is already being received.
    @discardableResult
    mutating func begin(_ incoming: Snapshot) -> Bool {
        guard incoming != snapshot else { return false }
        reset()
        snapshot = incoming
        return true
    }

    /// Accepts a part of an incoming snapshot. A part of another snapshot replaces the current transfer.
    /// - Returns: The jobs that write it and the parts that waited for it; none if it is not the next part.
    mutating func accept(_ part: SnapshotPart) -> [LogReader.SnapshotJob] {
        begin(part.snapshot)
        let job: LogReader.SnapshotJob = .receive(part.bytes, at: part.offset)
        return order(Write(offset: part.offset, byteCount: part.bytes.count, job: job))
    }

    /// Accepts a part of the incoming snapshot that is encoded as a delta against this member's own snapshot.
    /// - Returns: The jobs that write it and the parts that waited for it; none if it is not the next part, or is a
    ///   delta against another snapshot.
    mutating func accept(_ delta: SnapshotDelta) -> [LogReader.SnapshotJob] {
        guard let basis, delta.seed == basis.seed else { return [] }
        let job: LogReader.SnapshotJob = .difference(.apply(delta, basis))
        return order(Write(offset: delta.offset, byteCount: delta.byteCount, job: job))
    }

    private mutating func order(_ part: Write) -> [LogReader.SnapshotJob] {
        guard part.offset == expectedOffset else {
            if mayHold(part) { early.append(part) }
            return []
        }
        var jobs: [LogReader.SnapshotJob] = []
        var next: Write? = part
        while let write = next {
            jobs.append(write.job)
            expectedOffset += write.byteCount
            next = early.first { $0.offset == expectedOffset }
            early.removeAll { [expectedOffset] in $0.offset <= expectedOffset }
        }
        return jobs
    }

    /// Whether to buffer an out-of-order snapshot part: it must be new and within the sender's
    /// window, and the buffer not full.
    private func mayHold(_ part: Write) -> Bool {
        part.offset > expectedOffset
            && (part.offset - expectedOffset) / SnapshotSender.windowParts < part.byteCount
            && early.count < SnapshotSender.windowParts - 1
            && !early.contains { $0.offset == part.offset }
    }

    /// Records that this member starts to send the block checksums of its own snapshot, for a delta transfer.
    /// - Returns: False if that snapshot must not be used for deltas.
    mutating func beginSigning(_ new: SnapshotBasis, for sender: MemberID) -> Bool {
        guard usesBasis, signatureReceiver == nil, !hasAllParts else { return false }
        // Drop the parts that were buffered out of order. A delta among them would refer to the block checksums that
        // were sent earlier, not to the new ones.
        (basis, signatureReceiver, early) = (new, sender, [])
        return true
    }

    mutating func endSigning() { signatureReceiver = nil }

    /// Makes all later snapshots arrive whole, if the current transfer uses deltas against this member's own snapshot.
    /// Those deltas may be why the transfer failed.
    mutating func distrustBasis() { if basis != nil { usesBasis = false } }

    /// Records how many bytes of the incoming snapshot have been written to its file.
    /// - Returns: The current snapshot; nil if the count can only belong to an earlier transfer.
    mutating func wrote(through byteCount: Int) -> Snapshot? {
        guard let snapshot, byteCount <= expectedOffset else { return nil }
        writtenBytes = byteCount
        return snapshot
    }

    /// Ends the snapshot transfer, so that the next one starts with the first part.
    mutating func reset() {
        (snapshot, writtenBytes, expectedOffset) = (nil, 0, 0)
        (basis, signatureReceiver, early) = (nil, nil, [])
    }

    /// Ends the snapshot transfer after a failed write, and gives the disk a second to recover.
    mutating func pause(at now: MonotonicTime) {
        reset()
        pausedUntil = now + .seconds(1)
    }
}
