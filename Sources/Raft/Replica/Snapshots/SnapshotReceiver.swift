// SPDX-License-Identifier: Apache-2.0

/// Tracks the snapshot that a member receives from the leader, whose parts must be written in order.
struct SnapshotReceiver: Sendable {
    /// The snapshot that is being received, if any.
    private(set) var snapshot: Snapshot?
    /// The bytes of it that are in the file.
    private(set) var writtenBytes = 0
    /// The offset of the next part.
    private var expectedOffset = 0
    /// After a failed write, no part is accepted before this time.
    private var pausedUntil = MonotonicTime.zero
    /// What the deltas of this transfer may refer to.
    private(set) var basis: SnapshotBasis?
    /// The sender, while it is being sent the signature of the basis. Receipts wait meanwhile, so that no more parts come.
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
    /// - Returns: The job that writes it; nil if it is not the next part.
    mutating func accept(_ part: SnapshotPart) -> LogReader.SnapshotJob? {
        begin(part.snapshot)
        guard part.offset == expectedOffset else { return nil }
        expectedOffset += part.bytes.count
        return .receive(part.bytes, at: part.offset)
    }

    /// Accepts a delta of the current snapshot.
    /// - Returns: The job that writes it; nil if it is not the next part, or refers to another basis.
    mutating func accept(_ delta: SnapshotDelta) -> LogReader.SnapshotJob? {
        guard let basis, delta.seed == basis.seed, delta.offset == expectedOffset else {
            return nil
        }
        expectedOffset += delta.byteCount
        return .difference(.apply(delta, basis))
    }

    /// - Returns: False if the basis must not be used.
    mutating func beginSigning(_ new: SnapshotBasis, for sender: MemberID) -> Bool {
        guard usesBasis, signatureReceiver == nil, !hasAllParts else { return false }
        (basis, signatureReceiver) = (new, sender)
        return true
    }

    mutating func endSigning() { signatureReceiver = nil }

    /// Has later transfers do without a basis, if this one has one.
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
        (basis, signatureReceiver) = (nil, nil)
    }

    /// Ends the transfer after a failed write, and gives the disk a second to recover.
    mutating func pause(at now: MonotonicTime) {
        reset()
        pausedUntil = now + .seconds(1)
    }
}
