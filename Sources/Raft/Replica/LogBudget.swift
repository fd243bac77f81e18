// SPDX-License-Identifier: Apache-2.0

/// How much more log a group with full disks can take before its next snapshot.
@_documentation(visibility: internal)
public enum LogSpace: UInt8, Sendable {
    /// The log is at most halfway to its growth limit. Any command that does not add data may be proposed.
    case sufficient
    /// The log is more than halfway to its growth limit. Only commands that remove data may be proposed.
    case low
    /// The log has exceeded its growth limit. Only commands that are certain to free space may be proposed.
    case critical
}

/// Limits log growth on a full disk, so that the log does not use the space that the next snapshot needs.
///
/// Only a snapshot lets the log shrink again.
struct LogBudget: Sendable {
    /// The disk space that the log has taken while the disk was full, and that no snapshot has freed.
    var usedBytes: Int = 0
    /// How many bytes the log may grow on a full disk at each of the first two ``LogSpace`` levels, sufficient and low.
    private var levelBytes: Int = 0
    var segmentBytes: Int = 0

    /// An upper bound for the disk space of some log entries, each of which may be written as a padded batch of its own.
    static func cost(ofEntries count: Int, byteCount: Int) -> Int {
        byteCount + count * (BatchHeader.length + SegmentHeader.blockLength)
    }

    var space: LogSpace {
        usedBytes <= levelBytes ? .sufficient : usedBytes <= 2 * levelBytes ? .low : .critical
    }

    var needsSnapshot: Bool { usedBytes > levelBytes / 2 }

    /// The free disk space to keep for the log, in addition to the space for a snapshot.
    ///
    /// It includes two segments, because data can grow by that much before the disk counts as full.
    var reserve: Int { 2 * levelBytes + 2 * segmentBytes }

    mutating func fit(toStateBytes byteCount: Int) {
        levelBytes = min(2 * segmentBytes, max(1 << 20, byteCount / 4))
    }
}
