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
    /// The bytes of it that are in the file.
    private(set) var writtenBytes = 0
    /// The offset of the next part.
    private var expectedOffset = 0
    /// Parts that have arrived before the next expected one. There are fewer of them than the sender's window holds.
    private var early: [Write] = []
    /// After a failed write, no part is accepted before this time.
    private var pausedUntil = MonotonicTime.zero
    /// This member's own snapshot, whose blocks the deltas of this transfer may refer to.
    private(set) var basis: SnapshotBasis?
    /// The snapshot's sender, while this member sends it the signature of the basis.
    ///
    /// Receipts are withheld meanwhile, so that the sender sends no more parts.
    private(set) var signatureReceiver: MemberID?
    /// False once a transfer with a basis has failed.
    private var usesBasis: Bool = true

    /// True from the moment that the last part is written until ``reset()``: the file is being verified.
    var isVerifying: Bool { writtenBytes == snapshot?.byteCount }

    /// True from the moment that the last part is accepted until ``reset()``.
    var hasAllParts: Bool { expectedOffset == snapshot?.byteCount }

    func isPaused(at now: MonotonicTime) -> Bool { now < pausedUntil }

    /// Starts the transfer of a snapshot in place of another.
    /// - Returns: False if it is the current one.
    @discardableResult
    mutating func begin(_ incoming: Snapshot) -> Bool {
        guard incoming != snapshot else { return false }
        reset()
        snapshot = incoming
        return true
    }

    /// Accepts a part. A part of another snapshot replaces the current transfer.
    /// - Returns: The jobs that write it and the parts that waited for it; none if it is not the next part.
    mutating func accept(_ part: SnapshotPart) -> [LogReader.SnapshotJob] {
        begin(part.snapshot)
        let job: LogReader.SnapshotJob = .receive(part.bytes, at: part.offset)
        return order(Write(offset: part.offset, byteCount: part.bytes.count, job: job))
    }

    /// Accepts a delta of the current snapshot.
    /// - Returns: The same jobs as for a part; none if it refers to another basis.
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

    /// Whether to buffer an out-of-order part: it must be new and within the sender's window, and the buffer not full.
    private func mayHold(_ part: Write) -> Bool {
        part.offset > expectedOffset
            && (part.offset - expectedOffset) / SnapshotSender.windowParts < part.byteCount
            && early.count < SnapshotSender.windowParts - 1
            && !early.contains { $0.offset == part.offset }
    }

    /// - Returns: False if the basis must not be used.
    mutating func beginSigning(_ new: SnapshotBasis, for sender: MemberID) -> Bool {
        guard usesBasis, signatureReceiver == nil, !hasAllParts else { return false }
        // Drop the buffered parts, because a buffered delta refers to the previous basis.
        (basis, signatureReceiver, early) = (new, sender, [])
        return true
    }

    mutating func endSigning() { signatureReceiver = nil }

    /// Disables deltas for later transfers, if the current transfer has a basis.
    mutating func distrustBasis() { if basis != nil { usesBasis = false } }

    /// Records how many bytes the file has.
    /// - Returns: The current snapshot; nil if the count can only belong to an earlier transfer.
    mutating func wrote(through byteCount: Int) -> Snapshot? {
        guard let snapshot, byteCount <= expectedOffset else { return nil }
        writtenBytes = byteCount
        return snapshot
    }

    /// Ends the transfer, so that the next one starts with the first part.
    mutating func reset() {
        (snapshot, writtenBytes, expectedOffset) = (nil, 0, 0)
        (basis, signatureReceiver, early) = (nil, nil, [])
    }

    /// Ends the transfer after a failed write, and gives the disk a second to recover.
    mutating func pause(at now: MonotonicTime) {
        reset()
        pausedUntil = now + .seconds(1)
    }
}
