// SPDX-License-Identifier: Apache-2.0

/// The reason why a node could not take a snapshot or a backup.
public enum BackupError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The node has no state of the requested consistency, it stopped, or the task was cancelled.
    case unavailable(ReadError)
    /// The node repeatedly failed to write or read its snapshot. Its events give the cause.
    case snapshotFailed
    /// The backup file could not be written or verified.
    case file(RaftError)

    /// A sentence that describes the error and what to do about it.
    public var description: String {
        switch self {
        case .unavailable(.unavailable), .unavailable(.deadlineExceeded):
            "cannot take a backup: the member could not confirm that its state is current; check that "
                + "a majority is running, or use the consistency .stale"
        case .unavailable(.overloaded):
            "cannot take a backup: too many reads are pending; try again later"
        case .unavailable(.stopped):
            "cannot take a backup: this member has stopped; try another member"
        case .unavailable(.cancelled): "the backup was cancelled"
        case .snapshotFailed:
            "the member could not write or read its snapshot; check its events and its free disk space"
        case .file(let error): error.message
        }
    }
}
