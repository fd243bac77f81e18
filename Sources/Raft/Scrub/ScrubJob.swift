// SPDX-License-Identifier: Apache-2.0

/// One step of a scrub, for the reader thread.
package enum ScrubJob: Sendable {
    /// Reads the time of the last full scrub from its file. If none is stored, the given time is stored as the start of
    /// the wait for the first scrub.
    case recall(ClusterTime)
    /// Begins a scrub pass by opening the snapshots. With `files`, only the values in those value files are verified.
    case begin(files: [UInt32]?)
    /// Verifies the next values, or the next part of a snapshot file.
    case proceed
    /// Verifies a limited number of write batches from the start of a range of the log, all in one segment.
    case log(Range<LogPosition>)
    /// Stores the time of a full scrub.
    case record(ClusterTime)
}

/// The result of a ``ScrubJob``.
package struct ScrubReport: Sendable {
    enum Subject: Sendable {
        /// The time read from the ``ScrubRecord``: when the last full scrub ended or, if `hasFinished` is false, when
        /// the member began to wait for its first.
        case recalled(ClusterTime, hasFinished: Bool)
        /// How many bytes of values and snapshots have been verified, and how many there are in total.
        case snapshots(done: Int, total: Int, isFinished: Bool)
        /// Where the verification of the log continues; `next` is nil if the segment is damaged.
        case log(segment: UInt64, next: LogPosition?)
        case recorded
    }

    var subject: Subject
    var readBytes: Int = 0
    /// The bytes to count against the scrub's rate limit, which are more than ``readBytes`` for short reads.
    var cost: Int = 0
    /// The first damage that only a new snapshot can repair.
    var error: RaftError?
    /// The number of findings of damage that only a new snapshot can repair.
    var findingCount: Int = 0
    /// True if a snapshot is damaged, so that the scrub could not verify the values that the snapshot refers to.
    var hidesValues: Bool = false

    mutating func note(_ found: RaftError) {
        error = error ?? found
        findingCount += 1
    }
}

extension LogPosition {
    /// The position before the header of a segment.
    static func start(of segment: UInt64) -> LogPosition {
        LogPosition(segment: segment, offset: 0)
    }
}
