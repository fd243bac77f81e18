// SPDX-License-Identifier: Apache-2.0

/// Decides whether a snapshot that is due by size can wait, because the log is cheap to keep and to replay.
///
/// Under steady overwrites, snapshots otherwise write as many bytes as the log. See ``ReplicaOptions/extendedLogBytes``.
struct LogExtension: Sendable {
    let maximumBytes: Int
    /// The free disk space at the last measurement; 0 if it is unknown or the disk is full.
    var freeBytes: Int = 0

    private static let snapshotMultiple: Int = 3
    /// A snapshot is postponed only while the log is smaller than the free disk space divided by this number.
    /// It is large because the log is kept back to the second newest snapshot, and many groups may share the disk.
    private static let freeSpaceDivisor: Int = 64
    private static let replayNanoseconds: UInt64 = 1_000_000_000

    /// Whether the next snapshot may be postponed, because the log is still small and quick to replay.
    /// - Parameter rank: This member's position in the configuration. Limits grow with it, so that members take turns.
    func allows(logBytes: Int, applyTime: Interval, after snapshot: Snapshot?, rank: Int) -> Bool {
        guard let snapshot else { return false }
        // A manifest is otherwise due at up to four times its size. The limit by the data bounds the disk use, because
        // the log of two intervals is kept. Value files that have become empty request a snapshot by themselves.
        let worthwhileBytes: Int =
            snapshot.manifestBytes.map {
                min(Self.snapshotMultiple * 4 * $0, snapshot.byteCount / 3)
            }
            ?? Self.snapshotMultiple * snapshot.byteCount
        let bytes: Int = min(maximumBytes, worthwhileBytes, freeBytes / Self.freeSpaceDivisor)
        return logBytes < bytes + bytes / 8 * rank
            && applyTime.nanoseconds < Self.replayNanoseconds / 8 * UInt64(8 + rank)
    }
}
