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

    /// True from the moment that the last part is written until ``reset()``: the file is being verified.
    var isVerifying: Bool { writtenBytes == snapshot?.byteCount }

    /// True from the moment that the last part is accepted until ``reset()``.
    var hasAllParts: Bool { expectedOffset == snapshot?.byteCount }

    func isPaused(at now: MonotonicTime) -> Bool { now < pausedUntil }

    /// Accepts a part. A part of another snapshot replaces the current transfer.
    /// - Returns: The job that writes it; nil if it is not the next part.
    mutating func accept(_ part: SnapshotPart) -> LogReader.SnapshotJob? {
        if part.snapshot != snapshot {
            reset()
            snapshot = part.snapshot
        }
        guard part.offset == expectedOffset else { return nil }
        expectedOffset += part.bytes.count
        return .receive(part.bytes, at: part.offset)
    }

    /// Records how many bytes the file has.
    /// - Returns: The current snapshot; nil if the count can only belong to an earlier transfer.
    mutating func wrote(through byteCount: Int) -> Snapshot? {
        guard let snapshot, byteCount <= expectedOffset else { return nil }
        writtenBytes = byteCount
        return snapshot
    }

    /// Ends the transfer, so that the next one starts with the first part.
    mutating func reset() { (snapshot, writtenBytes, expectedOffset) = (nil, 0, 0) }

    /// Ends the transfer after a failed write, and gives the disk a second to recover.
    mutating func pause(at now: MonotonicTime) {
        reset()
        pausedUntil = now + .seconds(1)
    }
}
